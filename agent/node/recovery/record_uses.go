// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file has the second step of the adopter's comparison, which writes the addresses in use into the store.

const (
	// adoptAtOnce limits the addresses of one pool that are assigned at the same time.
	adoptAtOnce = 8
	// adoptTimeout limits the writes of one comparison. The next one continues them.
	adoptTimeout = time.Minute
)

// recordAll records the addresses of a survey, all pools at the same time. Then it repairs the affinities, and makes the
// missing entries.
//
// If all writes of records got an answer, it updates the lists of lost and conflicting addresses.
func (a *adopter) recordAll(ctx context.Context, s survey) error {
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	leave, err := a.Requests.LockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	var mu sync.Mutex
	results := map[finding]monitoring.Adoption{}
	var postponed error
	adoptAll := func(findings []finding) error {
		var g errgroup.Group
		g.SetLimit(adoptAtOnce)
		for _, f := range findings {
			g.Go(func() error {
				result, err := a.adoptAddress(ctx, f, s)
				mu.Lock()
				defer mu.Unlock()
				if errors.Is(err, errPostponed) {
					postponed, err = err, nil
				}
				results[f] = result
				a.pools.setRecorded(f.Addr, err)
				return err
			})
		}
		return g.Wait()
	}
	var pools errgroup.Group
	for _, findings := range s.byPool {
		pools.Go(func() error { return adoptAll(findings) })
	}
	if err = pools.Wait(); err == nil {
		a.noteResults(s, results)
	}
	// No failure stops a later step.
	return cmp.Or(err, a.recordGuestIPs(ctx), a.space.repairAffinities(ctx), a.makeMissingEntries(ctx, s.sandboxes), postponed)
}

func (a *adopter) noteResults(s survey, results map[finding]monitoring.Adoption) {
	a.mu.Lock()
	defer a.mu.Unlock()
	isAdopted := func(u usage.Use) bool { return results[finding{Use: u}] == monitoring.Adopted }
	a.lostDevices = append(slices.DeleteFunc(s.lostDevices, isAdopted), a.lostDevices[s.numLost:]...) // later losses wait for the next comparison
	a.conflicting = nil
	for f, result := range results {
		if result == monitoring.Conflict {
			a.conflicting = append(a.conflicting, f)
		}
		if result == monitoring.Adopted {
			delete(a.mayBeLost, f)
		}
	}
}

// adoptAddress assigns an address to its user, and logs and counts the result. It returns "" if there is nothing to
// report. An error means that the attempt must be repeated.
func (a *adopter) adoptAddress(ctx context.Context, f finding, s survey) (result monitoring.Adoption, err error) {
	isWritten := true
	if f.IsOfSandbox() {
		isWritten, err = a.recordEntry(ctx, f, s)
	} else {
		err = a.recordUse(ctx, f.Use)
	}
	isTaken := errors.Is(err, ipam.ErrAddressInUse) || errors.Is(err, ipam.ErrAddressCooling)
	log := a.log.With("addr", f.Addr, "namespace", f.Owner.Namespace, "pod", f.Owner.Pod)
	switch {
	case err == nil && !isWritten:
		return "", nil
	case err == nil:
		result = monitoring.Adopted
		log.InfoContext(ctx, "an IP address in use was not recorded for its pod; it is assigned again")
	case errors.Is(err, ipam.ErrNotInPool): // its pool is gone
		return "", nil
	case isTaken && !f.IsOfPod(): // a link gets another address
		return "", nil
	case isTaken && isWritten && f.IsOfSandbox(): // another writer was first, perhaps for the same pod
		return "", errPostponed
	case isTaken && a.isKnownConflict(f):
		return monitoring.Conflict, nil
	case isTaken:
		result = monitoring.Conflict
		log.ErrorContext(ctx, "duplicate IP address: an address in use here belongs to another owner in the store: delete this pod, so that it gets another address; after a restore, first wait five minutes", "err", err)
	case agentapi.AsError(serve.Coded(err)).Code == agentapi.CodeBadConfig:
		result = monitoring.Failed
		log.WarnContext(ctx, "an address in use cannot be assigned to its pod", "err", err)
	default:
		return "", fmt.Errorf("record %s, which is in use on this node: %w", f.Addr, err)
	}
	a.Report(result)
	return result, nil
}

// recordUse writes the address of a device or a tunnel into the store. A device replaces a record that this node may
// change, if all its pods have ended.
func (a *adopter) recordUse(ctx context.Context, u usage.Use) error {
	u.Owner.Node = a.Node
	errTaken := a.book(ctx, u.Booking())
	if !errors.Is(errTaken, ipam.ErrAddressInUse) || !u.IsOfPod() {
		return errTaken
	}
	record, err := a.ipam.AssignmentAttributes(ctx, u.Addr)
	if err != nil || u.Compare(record.Slot) == usage.Recorded {
		return err
	}
	isOfOwnPod := record.Active.Node == a.Node && ipam.RulesOf(record.Type).Owner == ipam.OwnerPod
	hasEntry := a.Ledger.HasHolder(u.Addr, func(e ledger.Entry) bool { return e.Space == a.name })
	if record.Unknown() || hasEntry || (!isOfOwnPod && !record.Outlives()) {
		return errTaken
	}
	for _, o := range record.Sandboxes() {
		if state, err := a.Cluster.HolderState(ctx, o); err != nil || (state != vmipam.Ended && state != vmipam.Ending) {
			return cmp.Or(err, errTaken)
		}
	}
	return a.setOwner(ctx, u.Addr, record.Slot, replaceWith(u.Booking()))
}

func (a *adopter) book(ctx context.Context, b ipam.Booking) error {
	r := ipam.AutoAssignRequest{Handle: b.Handle, Type: b.Type, Owner: b.Owner, Host: pool.Node{Name: a.Node}}
	_, err := a.ipam.AssignIP(ctx, ipam.AssignIPRequest{AutoAssignRequest: r, Addr: b.Addr, InUse: true})
	return err
}

// setOwner changes the record s of addr, unless it has changed since it was read.
func (a *adopter) setOwner(ctx context.Context, addr netip.Addr, s block.Slot, u block.OwnerUpdate) error {
	_, err := a.ipam.SetOwner(ctx, addr, u, block.OwnerPrecondition{Seq: s.Seq, Handle: s.Handle})
	if errors.Is(err, ipam.ErrStale) {
		return errPostponed
	}
	return err
}
