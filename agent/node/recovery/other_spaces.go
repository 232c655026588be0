// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/internal/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// A pod reports its addresses without their address space. If a space has a complete record of an address, that is
// one that an ADD has written, the other spaces ignore the report. Otherwise every space that has a pool with the
// address records it as a guess, if the address is free there. The DEL releases the guess in its network's space,
// and the collector the others.

// otherSpaces is what one address space knows about the others.
type otherSpaces struct {
	own   string
	pools []pool.Pool
	held  []ipam.Holding // of this node
}

// readOtherSpaces returns the pools and this node's records in the other address spaces. The caller holds the
// host lock. A space that the API server refuses to show is left out, so that it does not stop the ADDs of s.
func (s *Space) readOtherSpaces(ctx context.Context) (otherSpaces, error) {
	pools, err := s.listPoolsElsewhere(ctx)
	if err != nil {
		return otherSpaces{}, err
	}
	others := otherSpaces{own: s.name, pools: pools}
	if err := s.node.agent.Spaces.OpenUsed(ctx); kube.IsOutage(err) {
		return others, err
	}
	for _, other := range s.node.listSpaces() {
		if other == s {
			continue
		}
		held, err := other.IPAM.OwnHoldings(ctx, s.node.agent.Node)
		if kube.IsOutage(err) {
			return others, err
		}
		others.held = slices.Concat(others.held, held, other.adopter.listLost())
	}
	return others, nil
}

func (s *Space) listPoolsElsewhere(ctx context.Context) ([]pool.Pool, error) {
	pools, err := s.node.agent.Spaces.ListAllPools(ctx)
	return slices.DeleteFunc(pools, func(p pool.Pool) bool { return p.Spec.AddressSpace == s.name }), err
}

// listElsewhere implements clusterView.
func (s *Space) listElsewhere(ctx context.Context, addrs []netip.Addr) (held []ipam.Holding, err error) {
	if len(addrs) == 0 {
		return nil, nil
	}
	pools, _ := s.listPoolsElsewhere(ctx) // without these records more addresses are withheld
	for _, p := range pools {
		if !p.Status.Finalizer || !slices.ContainsFunc(addrs, p.Spec.CIDR.Contains) {
			continue
		}
		blocks, err := s.node.agent.Store.Open(p.Spec.AddressSpace).Blocks.List(ctx, datastore.Query{Pool: p.Name})
		if err != nil {
			return nil, fmt.Errorf("list the blocks of pool %s: %w", p.Name, err)
		}
		for _, e := range blocks {
			for _, addr := range addrs {
				if slot, _ := e.Value.Slot(addr); slot.State == block.Allocated {
					held = append(held, ipam.Holding{Addr: addr, Attributes: ipam.Attributes{Slot: slot}})
				}
			}
		}
	}
	return held, nil
}

// withoutRecorded returns the pods without those of their reported addresses of which held has a complete record.
func withoutRecorded(pods []kube.PodState, held []ipam.Holding) []kube.PodState {
	pods = slices.Clone(pods)
	for i, p := range pods {
		isRecorded := func(addr netip.Addr, ifName string) bool {
			u := usage.Use{Addr: addr, Owner: block.Owner{Namespace: p.Namespace, PodUID: cmp.Or(p.ConfigHash(), p.UID), IfName: ifName}}
			return isProvenElsewhere(u, held)
		}
		pods[i].IPs = slices.DeleteFunc(slices.Clone(p.IPs), func(addr netip.Addr) bool { return isRecorded(addr, vmipam.FirstInterface) })
		pods[i].Secondary = slices.DeleteFunc(slices.Clone(p.Secondary), func(r kubefacts.ReportedAddress) bool { return isRecorded(r.Addr, r.Interface) })
	}
	return pods
}

// isProvenElsewhere reports whether one of the records of other address spaces proves that u belongs there.
func isProvenElsewhere(u usage.Use, held []ipam.Holding) bool {
	return slices.ContainsFunc(held, func(h ipam.Holding) bool { return h.Addr == u.Addr && u.IsProvenBy(h.Slot) })
}

// mayHave reports whether a reported address may belong to another space.
func (o otherSpaces) mayHave(addr netip.Addr) bool {
	return usage.MayBeOfOtherSpace(addr, o.own, o.pools)
}

// markGuesses marks the uses that may belong to another space. A lost allocation with a sandbox is no guess,
// because this space has had it.
func (o otherSpaces) markGuesses(uses []usage.Use, lost []ipam.Holding) {
	for i, u := range uses {
		wasLost := slices.ContainsFunc(lost, func(h ipam.Holding) bool { return u.IsFrom(h) && h.Active.ContainerID != "" })
		if u.IsOfSandbox() && !wasLost && o.mayHave(u.Addr) {
			uses[i].IsGuess = true
		}
	}
}

// listContested returns the reported addresses that held lacks for their pod, and that may stay unrecorded. If two pods
// report one address, a space can record only one of them, and may pick the wrong one. And without a runtime, nobody
// knows whether a pod that is being deleted still runs.
func (o otherSpaces) listContested(pods []kube.PodState, sandboxes map[string]sweep.Sandbox, network string, held []ipam.Holding) []usage.Use {
	var contested []usage.Use
	for _, p := range pods {
		wasDeleted := p.Deleting
		p.Deleting = false
		uses := listUses([]kube.PodState{p}, sandboxes, nil, nil, network)
		o.markGuesses(uses, nil)
		for _, u := range usage.DropRecorded(usage.DropOutdated(uses, uses, held), held) {
			if u.IsGuess || (wasDeleted && sandboxes == nil) {
				contested = append(contested, u)
			}
		}
	}
	return contested
}

func (a *adopter) setContested(uses []usage.Use) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.contested = uses
}

// listContested returns the contested addresses whose pods still use them. No new pod may get one, even after the
// pod that is recorded for it has ended.
func (a *adopter) listContested() (addrs []netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.contested) == 0 {
		return nil
	}
	pods := a.Host.Pods()
	a.contested = slices.DeleteFunc(a.contested, func(u usage.Use) bool {
		reports := func(p kube.PodState) bool {
			isGivenUp := inuse.HasGivenUp(p, u.Owner.ContainerID) // and its next sandbox may need just this address
			return p.Is(u.Owner.PodUID) && slices.Contains(p.ListReported(), u.Addr) && !isGivenUp
		}
		hadDel := u.Owner.ContainerID != "" && a.Requests.HadDel(u.Owner) // otherwise the DEL may be an earlier sandbox's
		return hadDel || !slices.ContainsFunc(pods, reports)
	})
	for _, u := range a.contested {
		addrs = append(addrs, u.Addr)
	}
	return addrs
}

// listLost returns the allocations that the store has lost and not taken back.
func (a *adopter) listLost() []ipam.Holding {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Concat(a.lost, a.remembered)
}
