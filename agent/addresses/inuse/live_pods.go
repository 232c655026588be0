// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/ipam/block"
)

// LiveReader has the methods of ownerlookup.Live that the collector calls.
type LiveReader interface {
	gc.LiveLookup
	gc.LiveSandboxLookup
	gc.LiveVMLookup
	gc.LiveKeeperLookup
}

// LivePodLookup is the live lookup for the collector of one address space. The collector keeps a VM's address while a launcher
// reports it. LivePodLookup hide the reports on other networks, where the address only looks like one of this space.
type LivePodLookup struct {
	LiveReader
	Space    string
	Networks *Networks
	// ListLaunchers is kube.Reader.ListLaunchers.
	ListLaunchers func(ctx context.Context, namespace, vmiUID string) ([]kube.PodState, error)
}

// VM implements gc.LiveVMLookup.
func (f LivePodLookup) VM(ctx context.Context, o block.Owner) (owner.VM, error) {
	vm, err := f.LiveReader.VM(ctx, o)
	if err != nil || len(vm.Reported) == 0 {
		return vm, err
	}
	launchers, err := f.ListLaunchers(ctx, o.Namespace, vm.Running)
	if err != nil {
		return owner.VM{}, err
	}
	vm.Reported = slices.DeleteFunc(vm.Reported, func(addr netip.Addr) bool { return f.isApartInAll(ctx, launchers, o, addr) })
	return vm, nil
}

// isApartInAll reports whether some of the pods report addr, and all of those on networks that Allod does not serve in
// this space. An address in a pod's status counts unless o names a secondary interface, because the collector cannot read
// the configuration of the pod network (INV-2).
func (f LivePodLookup) isApartInAll(ctx context.Context, pods []kube.PodState, o block.Owner, addr netip.Addr) (isApart bool) {
	mayBeOfPodNetwork := cmp.Or(o.IfName, kubeobjects.FirstInterface) == kubeobjects.FirstInterface
	for _, p := range pods {
		if !slices.Contains(p.ListReported(), addr) {
			continue
		}
		isApart, _ = f.Networks.IsApart(ctx, f.Space, p, addr) // after a failed read the report counts
		if !isApart || (mayBeOfPodNetwork && slices.Contains(p.IPs, addr)) {
			return false
		}
	}
	return isApart
}
