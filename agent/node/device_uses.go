// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/internal/dra"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// This file finds the addresses that pods have on DRANET's devices. Only the pods' ResourceClaims report them.

// isOfDevice reports whether the address is on a device from Dynamic Resource Allocation.
func (u use) isOfDevice() bool { return u.deviceHandle != "" }

// mayUseDevices reports whether the pod with this UID may still have its devices. The kubelet prepares them before it
// creates a sandbox, and gives them up after the last one has stopped. sandboxes is nil if no runtime can tell.
func mayUseDevices(uid string, pods []kube.PodState, sandboxes map[string]sweep.Sandbox) bool {
	i := slices.IndexFunc(pods, func(p kube.PodState) bool { return p.Is(uid) })
	if i >= 0 && pods[i].IsAlive() {
		return true
	}
	if sandboxes == nil {
		return i < 0 // a restored API server may not know a running pod
	}
	_, hasSandbox := findNewestSandbox(sandboxes, kube.PodState{Meta: kube.Meta{UID: uid}})
	return hasSandbox
}

// listDeviceUses returns the addresses in an address space that the ResourceClaims of this node's pods report.
func (a *Agent) listDeviceUses(ctx context.Context, space string, pods []kube.PodState) ([]use, error) {
	reported := make([][]ipam.Booking, len(pods))
	var g errgroup.Group
	g.SetLimit(adoptAtOnce)
	for i, p := range pods {
		g.Go(func() error {
			for _, name := range p.ResourceClaims {
				bookings, err := dra.ReadAddresses(ctx, a.cfg, p.Namespace, name)
				if err != nil && !apierrors.IsForbidden(err) { // kube.Rights reports the missing permission
					return err
				}
				reported[i] = append(reported[i], slices.DeleteFunc(bookings, func(b ipam.Booking) bool { return !p.Is(b.Owner.PodUID) })...)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	pools, err := a.spaces.listAllPools(ctx, datastore.Query{MayBeStale: true})
	if err != nil {
		return nil, err
	}
	var uses []use
	for _, b := range slices.Concat(reported...) {
		if home, isKnown := dra.Profile(b.Owner.Network).FindSpace(pools); isKnown && home != space {
			a.spaces.open(home) // If the store has lost the node's blocks there, nothing else would start that space.
			continue
		}
		b.Owner.Node = a.settings.Name
		uses = append(uses, use{addr: b.Addr, owner: b.Owner, deviceHandle: b.Handle})
	}
	return uses, nil
}

// addDeviceUses appends the addresses that ResourceClaims report to uses, and remembers them for pools that appear
// later.
func (a *adopter) addDeviceUses(ctx context.Context, uses []use, pods []kube.PodState, sandboxes map[string]sweep.Sandbox) ([]use, error) {
	if a.devices == nil {
		return uses, nil
	}
	claimed, err := a.devices(ctx, slices.DeleteFunc(slices.Clone(pods), func(p kube.PodState) bool {
		return len(p.ResourceClaims) == 0 || !mayUseDevices(p.UID, pods, sandboxes)
	}))
	if err != nil {
		return nil, err
	}
	for _, u := range claimed {
		if !slices.ContainsFunc(uses, func(known use) bool { return known.addr == u.addr && u.isUsedBy(known.owner) }) {
			uses = append(uses, u)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.claimed = claimed
	return uses, nil
}

// withDeviceAddresses returns a podLister whose pods also report the addresses of their devices in an address space.
// That costs one more list, and only if a pod of another node has a ResourceClaim.
func (a *Agent) withDeviceAddresses(space string, listPods podLister) podLister {
	return func(ctx context.Context, limit int) ([]kube.PodState, bool, error) {
		pods, isSmall, err := listPods(ctx, limit)
		hasClaimElsewhere := func(p kube.PodState) bool { return len(p.ResourceClaims) > 0 && p.Node != a.settings.Name }
		if err != nil || !slices.ContainsFunc(pods, hasClaimElsewhere) {
			return pods, isSmall, err
		}
		bookings, err := dra.ListAddresses(ctx, a.cfg)
		if err != nil && !apierrors.IsForbidden(err) { // kube.Rights reports the missing permission
			return nil, false, err
		}
		pools, err := a.spaces.listAllPools(ctx, datastore.Query{MayBeStale: true})
		if err != nil {
			return nil, false, err
		}
		for _, b := range dra.KeepInSpace(bookings, space, pools) {
			if i := slices.IndexFunc(pods, func(p kube.PodState) bool { return p.Is(b.Owner.PodUID) }); i >= 0 {
				pods[i].Secondary = append(pods[i].Secondary, kubefacts.ReportedAddress{Addr: b.Addr, Interface: b.Owner.IfName})
			}
		}
		return pods, isSmall, nil
	}
}

// describeRecord returns the type, the handle and the owner with which the address of a pod is recorded.
func (u use) describeRecord() (block.Type, block.HandleID, block.Owner) {
	if u.isOfDevice() {
		return block.DRA, u.deviceHandle, u.owner
	}
	o := u.recordedOwner()
	if o.VM == "" { // The address ends with its sandbox, so the owner loses the fields that would make it outlive the pod.
		o.Keeper, o.Retention, o.Named, o.Replaces = "", "", "", ""
	}
	if u.isRebuilt || o.ContainerID == "" {
		return block.Workload, rebuilt.Handle(o.Namespace, o.Pod), o
	}
	return block.Workload, ipam.SandboxHandle(o.Network, o.ContainerID), o
}
