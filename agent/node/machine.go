// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"math"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/tunnel"
)

// machine is what a process reads from its node's kernel in order to allocate and release addresses.
type machine struct {
	addrs           func() ([]netip.Addr, error) // that no pod may get
	podLink         func(netip.Addr) (string, error)
	tunnelAddresses func() map[netip.Addr]tunnel.Type
	bootID          string
	uptime          func() time.Duration
	hasNetns        func(agentapi.Netns) (bool, error)
	// look and namespaceAt are nil if the process cannot see the network namespaces of pods.
	look        func(ctx context.Context, ids []string) (containers.Evidence, error)
	namespaceAt func(path string) (uint64, error)
}

// readUptime returns the time since the boot. If the kernel does not tell, nothing counts as older than the boot.
func readUptime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		return math.MaxInt64
	}
	return time.Duration(t.Nano())
}

// HasOtherSandbox implements recovery.SandboxFinder. It looks for the address in the other network namespaces than that of the DEL.
// The name of the interface does not matter, because the next sandbox can have the address on another one.
// In doubt a record stays.
func (m machine) HasOtherSandbox(ctx context.Context, r ipam.DetachRequest, h ipam.Allocation) bool {
	own, _ := m.namespaceAt(r.Netns) // without one, every namespace is another
	addrs, isComplete := m.listOutside(ctx, own)
	return !isComplete || slices.Contains(addrs, h.Addr)
}

// listOutside returns the addresses in all network namespaces but the host's and one more.
func (m machine) listOutside(ctx context.Context, namespace uint64) (addrs []netip.Addr, isComplete bool) {
	seen, err := m.look(ctx, nil)
	for _, i := range seen.Interfaces {
		if i.Namespace != namespace && !i.OnHost {
			addrs = append(addrs, i.Addr)
		}
	}
	return addrs, seen.Unread == nil && (err == nil || len(seen.Addresses) > 0)
}

// HasOtherSandbox implements recovery.SandboxFinder. It asks the container runtime, or else looks at the network namespaces.
// If it can do neither, a record stays.
func (a recoveryHost) HasOtherSandbox(ctx context.Context, r ipam.DetachRequest, h ipam.Allocation) bool {
	limited, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	sandboxes, err := a.listSandboxes(limited)
	switch {
	case err == nil:
		delete(sandboxes, r.ContainerID)
		_, hasOther := sweep.FindNewest(sandboxes, kube.Meta{UID: r.PodUID}.Is)
		return hasOther
	case a.machine.look != nil:
		return a.machine.HasOtherSandbox(ctx, r, h)
	}
	// The collector never releases the address of a static pod, so the sandbox's first DEL has to.
	isMirror := func(p kube.PodState) bool { return p.ConfigHash() == r.PodUID }
	return r.Netns == "" || len(a.cluster.SelectPods(isMirror)) == 0
}
