// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// stickyInterval is the time between two looks at the annotations of running pods. A look costs no call.
const stickyInterval = 2 * time.Second

// runStickyUpdates makes the ordinary addresses of running pods sticky if the pods ask for it, until ctx ends. So
// a pod keeps the address that it had when it was annotated, or when the store was restored.
func (a *Agent) runStickyUpdates(ctx context.Context, s *space) error {
	sometimes := rate.Sometimes{Interval: time.Minute}
	for {
		select {
		case <-time.After(loop.UntilNextBeat(stickyInterval)):
		case <-ctx.Done():
			return nil
		}
		if err := a.makeAllSticky(ctx, s); err != nil && ctx.Err() == nil {
			sometimes.Do(func() {
				s.log.WarnContext(ctx, "a sticky pod would lose an address at its next restart; the agent tries again", "err", err)
			})
		}
	}
}

// makeAllSticky calls makeSticky for each address of the pods that can have a keeper. It does nothing while
// recovery compares.
func (a *Agent) makeAllSticky(ctx context.Context, s *space) error {
	pods := map[string]kube.PodState{} // by UID
	canHaveKeeper := func(p kube.PodState) bool {
		p.Deleting = false // if its record was rebuilt, its DEL would release the address
		return podrequest.CanHaveKeeper(p)
	}
	for _, p := range a.cluster.SelectPods(canHaveKeeper) {
		pods[p.UID] = p
	}
	if len(pods) == 0 || s.recovery.Compared.IsShut() {
		return nil
	}
	ctx, cancel := a.pace.WithTimeout(ctx, addTimeout)
	defer cancel()
	leave, err := a.lockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	held, err := s.recovery.IPAM.OwnAllocations(ctx, a.settings.Name)
	for _, h := range held {
		pod, isListed := pods[h.Active.PodUID]
		isPodAddress := h.Type == block.Workload || h.IsSticky()
		if !isListed || !isPodAddress {
			continue
		}
		if block.IsFromReport(h.Slot) || a.backend.turns.mayBeInFlight(agentapi.Attachment(h.Active.Attachment())) {
			continue // recovery or the request may still change the record
		}
		err = errors.Join(err, a.makeSticky(ctx, s, pod, h))
	}
	return err
}

// makeSticky makes one address sticky if its pod asks for it, or records a changed controller or retention.
func (a *Agent) makeSticky(ctx context.Context, s *space, pod kube.PodState, h ipam.Allocation) error {
	ns, err := a.cluster.Namespace(ctx, pod.Namespace)
	if err != nil {
		return err
	}
	o := h.Active
	o.IfName = cmp.Or(o.IfName, vmipam.FirstInterface) // an address from a pod's status has none recorded
	keeping, errAnnotation := podrequest.KeepingOf(agentapi.Attachment(o.Attachment()), pod.Name, ns, pod.Meta)
	o.Keeper, o.Retention = keeping.Keeper, keeping.Retention
	if errAnnotation != nil || keeping.Keeper == "" {
		return nil //nolint:nilerr // the next ADD reports a faulty annotation
	}
	if h.IsSticky() {
		if o == h.Active || o.StickyHandle() != h.Handle {
			return nil // nothing has changed, or the address would have to move to another handle
		}
	} else {
		tied, err := s.mayBeTiedToNodes(ctx, h)
		if err != nil {
			return err
		}
		if (tied && !keeping.Pinned) || !s.recovery.MayOutlive(ctx, pod, h) {
			return nil
		}
		if o.Keeper.IsClaim() && block.IsRebuilt(h.Slot) { // the record's network may be a guess, and the next ADD has the claim's
			claim, err := a.cluster.claims.Get(ctx, o.Namespace, o.Keeper.Name())
			if err != nil {
				return err
			}
			o.Network = claim.Network()
		}
		others, err := s.listStickyOfInterface(ctx, o, h.Addr)
		if err != nil {
			return err
		}
		isInUse := func(other ipam.Allocation) bool { return !other.Retained() && other.Active.PodUID == o.PodUID }
		if block.IsRebuilt(h.Slot) && slices.ContainsFunc(others, isInUse) {
			return nil // the record comes from the report of an earlier sandbox, and ends with that report
		}
		if isQueued, err := a.queue.Has(agentapi.Attachment(h.Active.Attachment())); isQueued || err != nil {
			return err // after the DEL the next pod may be getting a new address, and would then have two
		}
		if err := s.releaseRetained(ctx, others); err != nil {
			return err
		}
	}
	_, err = s.recovery.IPAM.SetOwner(ctx, h.Addr, block.OwnerUpdate{Type: new(block.Sticky), Handle: new(o.StickyHandle()), Active: &o},
		block.OwnerPrecondition{Seq: h.Seq, Handle: h.Handle})
	if errors.Is(err, ipam.ErrStale) {
		return nil // the next look sees the new record
	}
	if err != nil {
		return fmt.Errorf("pod %s: %w", o.PodName(), err)
	}
	s.log.InfoContext(ctx, "an address in use is sticky from now on", "addr", h.Addr, "namespace", o.Namespace, "pod", o.Pod, "retention", o.Retention)
	return nil
}

// listStickyOfInterface returns the sticky addresses of o on its interface and in the family of addr.
func (s *space) listStickyOfInterface(ctx context.Context, o block.Owner, addr netip.Addr) ([]ipam.Allocation, error) {
	all, err := s.recovery.IPAM.StickyAddrs(ctx, o.StickyHandle())
	return slices.DeleteFunc(all, func(h ipam.Allocation) bool {
		isSameInterface := h.Active.Network == o.Network && (h.Active.IfName == o.IfName || o.Keeper.IsClaim())
		return !isSameInterface || h.Addr.Is4() != addr.Is4()
	}), err
}

// releaseRetained releases those sticky addresses that are still kept from an earlier pod. Another address is about
// to replace them. If both stayed, the next pod would get one or the other, depending on its node.
func (s *space) releaseRetained(ctx context.Context, sticky []ipam.Allocation) error {
	var replaced []ipam.Release
	for _, h := range sticky {
		if h.Retained() {
			replaced = append(replaced, h.Release())
		}
	}
	_, err := s.recovery.IPAM.ReleaseIPs(ctx, replaced)
	return err
}

// mayBeTiedToNodes reports whether a setting may restrict the address to some nodes. Such an address is left
// to the next ADD, whose error reaches the author of the pod. The cache answers.
func (s *space) mayBeTiedToNodes(ctx context.Context, h ipam.Allocation) (bool, error) {
	cached := datastore.Query{MayBeStale: true}
	configs, errConfig := s.recovery.Cache.Store().Config.List(ctx, cached)
	pools, errPools := s.recovery.Cache.Store().Pools.List(ctx, cached)
	placement := pool.Placement{StrictAffinity: len(configs) > 0 && configs[0].Value.StrictAffinity}
	worksEverywhere := slices.ContainsFunc(pools, func(e datastore.Entry[string, pool.Pool]) bool {
		return e.Value.Spec.CIDR.Contains(h.Addr) && !placement.CanDependOnNode(e.Value)
	})
	return !worksEverywhere, errors.Join(errConfig, errPools)
}
