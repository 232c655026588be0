// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam/block"
)

// rereadBlocks compares the caches of all address spaces with the store, and then with the ledger.
func (s *backend) rereadBlocks(ctx context.Context) error {
	return serve.ForEachUsed(ctx, s.spaces, func(of *serve.Space) error { return s.findSpace(of.Name).recovery.Reread(ctx) })
}

// listAllocations returns what the ledger and the caches of all address spaces give to this node, for the sweep.
func (a *Agent) listAllocations(ctx context.Context) (all []sweep.Allocation, err error) {
	leave, err := a.lockHost(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	type place struct {
		key  ledger.Key
		addr netip.Addr
	}
	index := map[place]int{}
	for _, e := range a.backend.ledger.Select(func(ledger.Entry) bool { return true }) {
		mayHaveLink := a.mayHaveForgottenLink(e)
		for _, address := range e.Addresses {
			index[place{e.Key, address.Addr}] = len(all)
			all = append(all, sweep.Allocation{
				Space: e.Space, Addr: address.Addr, Owner: e.Owner(a.settings.Name), Type: block.Workload, Seq: address.Seq, HasEntry: true, WasListed: e.WasListed,
				MayHaveLink: mayHaveLink,
			})
		}
	}
	for _, space := range a.spaces.list() {
		for _, h := range space.recovery.ListCached() {
			for _, o := range []block.Owner{h.Active, h.Alternate} {
				// No DEL ends an ordinary record without a sandbox that a user of the library has made.
				isOfLibrary := o.ContainerID == "" && h.Type.EndsWithSandbox() && !block.IsRebuilt(h.Slot)
				if o.Node != a.settings.Name || h.Unknown() || isOfLibrary {
					continue
				}
				if i, hasEntry := index[place{ledger.EntryOf(space.served.Name, o).Key, h.Addr}]; hasEntry {
					all[i].Type = h.Type
					continue
				}
				all = append(all, sweep.Allocation{Space: space.served.Name, Addr: h.Addr, Owner: o, Type: h.Type, Seq: h.Seq, Age: a.cluster.clock.Since(h.ChangedAt())})
			}
		}
	}
	return all, nil
}

// mayHaveForgottenLink is sweep.Allocation.MayHaveLink. A namespace that the agent cannot see counts as gone.
func (a *Agent) mayHaveForgottenLink(e ledger.Entry) bool {
	if e.WasListed || !e.Netns.IsKnown() {
		return false
	}
	exists, _ := a.machine.hasNetns(e.Netns)
	return exists
}

// markForgotten leaves the interface of h to the node's next ADD, because only the plugin may enter its namespace.
func (s *backend) markForgotten(ctx context.Context, h sweep.Allocation) error {
	leave, err := s.lockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	key := ledger.EntryOf(h.Space, h.Owner).Key
	for _, e := range s.ledger.Select(func(e ledger.Entry) bool { return e.Key == key && !e.IsForgotten }) {
		s.log.WarnContext(ctx, "the container runtime has forgotten a sandbox that still has an IP address; the IP is released when Allod next serves "+
			"a new pod on this node, or when you unmount the network namespace", "addr", h.Addr, "namespace", e.Namespace, "pod", e.Pod, "netns", e.Netns.Path)
	}
	return s.ledger.MarkForgotten(key)
}

func (s *backend) markListed(ctx context.Context, isListed func(containerID string) bool) error {
	leave, err := s.lockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return s.ledger.MarkListed(isListed)
}

// unnamed stands in a DEL for the network or the sandbox that a record lacks. The pod's UID then finds the record.
const unnamed = "unknown"

// detachLost serves the DEL that a sandbox never had.
func (s *backend) detachLost(ctx context.Context, h sweep.Allocation) error {
	o := h.Owner
	r := agentapi.DelRequest{
		Attachment: agentapi.Attachment{Network: cmp.Or(o.Network, unnamed), ContainerID: cmp.Or(o.ContainerID, unnamed), IfName: o.IfName},
		Pod:        agentapi.Pod{Namespace: o.Namespace, Name: o.Pod, UID: o.PodUID}, AddressSpace: h.Space,
	}
	leave, err := s.turns.take(ctx, r.Attachment)
	if err != nil {
		return err
	}
	defer leave()
	s.dels.forget(r.Attachment, "") // whatever an earlier DEL has released, something is left
	return s.server.Release(ctx, r)
}

// listAlivePods is sweep.Sweeper.ListAlive.
func (a *Agent) listAlivePods() map[string]bool { return a.listPodUIDs(kube.PodState.IsAlive) }

// listUnfinishedPods is sweep.Sweeper.ListUnfinished. It hardly waits for the first list of pods, because the other
// rules of the sweep work without it.
func (a *Agent) listUnfinishedPods(ctx context.Context) (uids map[string]bool, areKnown bool) {
	ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	if a.cluster.WaitSynced(ctx) != nil {
		return nil, false
	}
	return a.listPodUIDs(func(p kube.PodState) bool { return !p.Terminal }), true
}

// listPodUIDs returns the UIDs by which the runtime knows the pods that match.
func (a *Agent) listPodUIDs(matches func(kube.PodState) bool) map[string]bool {
	uids := map[string]bool{}
	for _, p := range a.cluster.SelectPods(matches) {
		uids[cmp.Or(p.ConfigHash(), p.UID)] = true
	}
	return uids
}
