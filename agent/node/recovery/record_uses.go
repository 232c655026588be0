// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/obs"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// This file has the second step of the adopter's comparison, which writes the addresses in use into the store.

const (
	// adoptAtOnce limits the addresses of one pool that are assigned at the same time.
	adoptAtOnce = 8
	// adoptTimeout limits the writes of one comparison. The next one continues them.
	adoptTimeout = time.Minute
)

// recordAll records the addresses of a survey, all pools at the same time, and then repairs the affinities.
//
// If all writes got an answer, it updates the lists of lost, remembered and conflicting addresses.
func (a *adopter) recordAll(ctx context.Context, s survey) error {
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	leave, err := a.Requests.LockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	var mu sync.Mutex
	results := map[usage.Use]obs.Adoption{}
	adoptAll := func(uses []usage.Use) error {
		var g errgroup.Group
		g.SetLimit(adoptAtOnce)
		for _, u := range uses {
			g.Go(func() error {
				result, err := a.adoptAddress(ctx, u)
				a.pools.setRecorded(u.Addr, err)
				mu.Lock()
				defer mu.Unlock()
				results[u] = result
				return err
			})
		}
		return g.Wait()
	}
	var pools errgroup.Group
	for _, uses := range s.byPool {
		pools.Go(func() error { return adoptAll(uses) })
	}
	if err := errors.Join(pools.Wait(), a.space.repairAffinities(ctx)); err != nil {
		return err
	}
	if err := adoptAll(s.furtherGuesses); err != nil { // last, so that a free address goes to the better evidence
		return err
	}
	remembered := slices.DeleteFunc(s.remembered, func(h ipam.Holding) bool {
		for u, result := range results {
			if result == obs.Adopted && u.Addr == h.Addr && u.Owner == h.Active {
				return true
			}
		}
		return a.hasEndedWithDel(ctx, usage.OfHolding(h))
	})
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lost = a.lost[s.numLost:] // later losses wait for the next comparison
	a.remembered = remembered
	a.conflicting = nil
	for u, result := range results {
		if result == obs.Conflict {
			a.conflicting = append(a.conflicting, u)
		}
		if result == obs.Adopted { // its record protects it now, and its own pod must be able to get it again
			a.contested = slices.DeleteFunc(a.contested, func(c usage.Use) bool { return c.Addr == u.Addr && c.Owner.PodUID == u.Owner.PodUID })
		}
	}
	return nil
}

// adoptAddress assigns an address to its user, and logs and counts the result. It waits until no other request
// for the attachment is being served. It returns "" if there is nothing to report, as when a DEL of the
// attachment was served or is queued. An error means that the attempt must be repeated.
func (a *adopter) adoptAddress(ctx context.Context, u usage.Use) (result obs.Adoption, err error) {
	if u.Owner.ContainerID != "" {
		attachment := agentapi.Attachment(u.Owner.Attachment())
		leave, err := a.Requests.TakeTurn(ctx, attachment)
		if err != nil {
			return "", err
		}
		defer leave()
		if queued, err := a.Requests.IsDelQueued(attachment); err != nil || queued {
			return "", err
		}
	}
	if a.hasEndedWithDel(ctx, u) {
		return "", nil
	}
	err = a.writeRecord(ctx, u)
	isTaken := errors.Is(err, ipam.ErrAddressInUse) || errors.Is(err, ipam.ErrAddressCooling)
	log := a.log.With("addr", u.Addr, "namespace", u.Owner.Namespace, "pod", u.Owner.Pod)
	switch {
	case err == nil:
		result = obs.Adopted
		log.InfoContext(ctx, "an IP address in use was not recorded for its pod; it is assigned again")
	case errors.Is(err, ipam.ErrNotInPool): // the address belongs to another plugin
		return "", nil
	case isTaken && (!u.IsOfPod() || u.IsUncertain()): // a link gets another address, and the pod may not have this one
		return "", nil
	case isTaken && a.isKnownConflict(u):
		return obs.Conflict, nil
	case isTaken:
		result = obs.Conflict
		log.ErrorContext(ctx, "duplicate IP address: an address in use here belongs to another owner in the store: delete this pod, so that it gets another address", "err", err)
	case agentapi.AsError(direct.Coded(err)).Code == agentapi.CodeBadConfig:
		result = obs.Failed
		log.WarnContext(ctx, "an address in use cannot be assigned to its pod", "err", err)
	default:
		return "", fmt.Errorf("record %s, which is in use on this node: %w", u.Addr, err)
	}
	a.Report(result)
	return result, nil
}

// hasEndedWithDel reports whether a DEL has ended the use. A device keeps its address from sandbox to sandbox.
// If the sandbox of the use is not known, the DEL may have been that of an earlier one.
func (a *adopter) hasEndedWithDel(ctx context.Context, u usage.Use) bool {
	if !u.IsOfSandbox() || !a.Requests.HadDel(u.Owner) {
		return false
	}
	record := ipam.Holding{Addr: u.Addr, Attributes: ipam.Attributes{Slot: block.Slot{Active: u.Owner}}}
	return u.Owner.ContainerID != "" || !a.Host.IsStillUsed(ctx, agentapi.DelRequest{Pod: agentapi.Pod{UID: u.Owner.PodUID}}, record)
}

// writeRecord writes an address in use into the store. If the address of a pod is allocated already, it tries to
// correct that record instead. The address of a sticky pod is recorded as an ordinary one, and
// runStickyUpdates makes it sticky again.
func (a *adopter) writeRecord(ctx context.Context, u usage.Use) error {
	u.Owner.Node = a.Node
	b := u.Booking()
	r := ipam.AutoAssignRequest{Handle: b.Handle, Type: b.Type, Owner: b.Owner, Host: pool.Node{Name: a.Node}}
	_, err := a.ipam.AssignIP(ctx, ipam.AssignIPRequest{AutoAssignRequest: r, Addr: u.Addr, InUse: true})
	if !errors.Is(err, ipam.ErrAddressInUse) || !u.IsOfPod() {
		return err
	}
	corrected, errCorrect := a.correctRecord(ctx, u)
	if errCorrect != nil {
		return errCorrect
	}
	if corrected {
		return nil
	}
	return err
}
