// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"context"
	"net/netip"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/ipam/block"
)

// NodeView is what the checks of pods know about the node. Its functions answer from memory.
type NodeView struct {
	Pods func() []kube.PodState
	// Network returns the network of the pods' first interface.
	Network func() podnetwork.Network
	// FindRecord returns the node's record of an address in the default address space, or the zero Record.
	FindRecord func(context.Context, netip.Addr) Record
}

// Record is the record of an address.
type Record struct {
	block.Slot
	Gateway netip.Addr // that came with the address; invalid if the pool may have changed since
}

// findSandbox returns the record of addr, if it belongs to a sandbox of p. The status of a pod can be outdated, and its
// annotations forged.
func (n NodeView) findSandbox(ctx context.Context, p kube.PodState, addr netip.Addr) (r Record, ok bool) {
	r = n.FindRecord(ctx, addr)
	return r, r.State == block.Allocated && p.Is(r.Active.PodUID) && r.Active.ContainerID != ""
}

func mayRun(p kube.PodState) bool { return p.IsAlive() && !p.HostNetwork && !p.LacksSandbox }

func nameOf(p kube.PodState) string { return p.Namespace + "/" + p.Name }
