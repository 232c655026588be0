// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct/containers"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/tunnel"
)

// machine is what a process reads from its node's kernel in order to allocate and release addresses.
type machine struct {
	addrs           func() ([]netip.Addr, error) // that no pod may get
	podLink         func(netip.Addr) (string, error)
	tunnelAddresses func() map[netip.Addr]tunnel.Type
	// look and namespaceAt are nil if the process cannot see the network namespaces of pods.
	look        func(ctx context.Context, ids []string) (containers.Signs, error)
	namespaceAt func(path string) (uint64, error)
}

// isUsedOutside is a podrequest.StillUsedFunc that looks for the address in the other network namespaces than that of the DEL.
// The name of the interface does not matter, because the next sandbox can have the address on another one.
// In doubt a record stays, unless it names the sandbox.
func (m machine) isUsedOutside(ctx context.Context, r agentapi.DelRequest, h ipam.Holding) bool {
	own, _ := m.namespaceAt(r.Netns) // without one, every namespace is another
	signs, err := m.look(ctx, nil)
	isInDoubt := signs.Unread != nil || (err != nil && len(signs.Addresses) == 0)
	return (isInDoubt && h.Active.ContainerID == "") || slices.ContainsFunc(signs.Interfaces, func(i containers.Interface) bool {
		return i.Addr == h.Addr && i.Namespace != own && !i.OnHost
	})
}

// isStillUsed is the agent's podrequest.StillUsedFunc. It asks the container runtime, or else looks at the network namespaces.
// If it can do neither, a record stays unless it names the sandbox and no running pod reports it.
func (a *Agent) isStillUsed(ctx context.Context, r agentapi.DelRequest, h ipam.Holding) bool {
	limited, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	sandboxes, err := a.listSandboxes(limited)
	switch {
	case err == nil:
		delete(sandboxes, r.ContainerID)
		_, hasOther := sweep.FindNewest(sandboxes, kube.Meta{UID: r.Pod.UID}.Is)
		return hasOther
	case a.machine.look != nil:
		return a.machine.isUsedOutside(ctx, r, h)
	}
	reportsIt := func(p kube.PodState) bool {
		return p.Is(r.Pod.UID) && p.IsAlive() && slices.Contains(p.ListReported(), h.Addr)
	}
	isMirror := func(p kube.PodState) bool { return p.ConfigHash() == r.Pod.UID }
	if r.Netns != "" && len(a.cluster.SelectPods(isMirror)) > 0 {
		return false // The collector never releases the address of a static pod, so the sandbox's first DEL has to.
	}
	return h.Active.ContainerID == "" || len(a.cluster.SelectPods(reportsIt)) > 0
}
