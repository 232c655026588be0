// SPDX-License-Identifier: Apache-2.0

package recorded

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/vmipam"
)

// client performs the operations of all kinds of owners in one address space, with today's library.
type client struct {
	store datastore.Store
	lib   *ipam.Client
	vms   *vmipam.Client
}

func newClient(all datastore.Store, space string) client {
	store := all.Spaces.Open(space)
	lib := ipam.New(store, ipam.Options{})
	return client{store: store, lib: lib, vms: vmipam.New(lib, store, nil)}
}

// otherNode has no record in any recorded store. Owners that can move request their addresses there,
// so that they cannot find them in the node's own blocks.
const otherNode = "node-new"

// listAllocated returns the handles of the allocated addresses in all address spaces.
func listAllocated(ctx context.Context, store datastore.Store) (map[place]block.HandleID, error) {
	spaces, err := store.Spaces.WithBlocks(ctx, "")
	if err != nil {
		return nil, err
	}
	all := map[place]block.HandleID{}
	for _, space := range append(spaces, "") {
		blocks, err := store.Spaces.Open(space).Blocks.List(ctx, datastore.Query{Strict: true})
		if err != nil {
			return nil, err
		}
		for _, b := range blocks {
			for addr, s := range b.Value.All() {
				if s.State == block.Allocated && s.Type != block.WindowsReserved {
					all[place{space, addr}] = s.Handle
				}
			}
		}
	}
	return all, nil
}

// findByLabels runs each query that must select the blocks of o.
func (c client) findByLabels(ctx context.Context, o owner) error {
	pools, err := c.store.Pools.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return err
	}
	for _, addr := range o.addrs {
		queries := []datastore.Query{{Node: o.slot.Active.Node}, {Node: o.slot.Alternate.Node}, {Sticky: o.slot.StickyHandle()}}
		for _, p := range pools {
			if p.Value.Spec.CIDR.Contains(addr) {
				queries = append(queries, datastore.Query{Pool: p.Key})
			}
		}
		for _, q := range queries {
			blocks, err := c.store.Blocks.List(ctx, q)
			if err != nil {
				return err
			}
			if !slices.ContainsFunc(blocks, func(b datastore.Entry[netip.Prefix, block.Block]) bool { return b.Key.Contains(addr) }) {
				return fmt.Errorf("the query %+v misses the block of %v", q, addr)
			}
		}
	}
	return nil
}

// addNewPods starts pods on the node of the first recorded pod: one that names no pool, and one for each of
// the names. It adds their addresses to inUse.
func addNewPods(ctx context.Context, store datastore.Store, owners []owner, names []poolName, inUse map[place]block.HandleID) error {
	first := slices.IndexFunc(owners, func(o owner) bool { return o.kind == Pod })
	if first < 0 {
		return errors.New("no pod is recorded")
	}
	anyPool := poolName{contains: netip.Addr.IsValid}
	for i, n := range append([]poolName{anyPool}, names...) {
		pod := block.Owner{Network: "pods", ContainerID: fmt.Sprint("new-", i), IfName: "eth0"}
		r := ipam.AutoAssignRequest{Num4: 1, Num6: 1, Host: pool.Node{Name: owners[first].slot.Active.Node}, Owner: pod}
		if n.name != "" {
			r.Num6, r.Pools4 = 0, []string{n.name}
		}
		got, err := newClient(store, n.space).lib.Attach(ctx, ipam.AttachRequest{AutoAssignRequest: r})
		if err != nil {
			return fmt.Errorf("it names the pools %q: %w", r.Pools4, err)
		}
		for _, a := range got.All() {
			if !n.contains(a.Addr) {
				return fmt.Errorf("it got %v, which is outside %s", a.Addr, n.name)
			}
			if handle, taken := inUse[place{n.space, a.Addr}]; taken {
				return fmt.Errorf("it got %v, which %s has: breaks INV-1", a.Addr, handle)
			}
			inUse[place{n.space, a.Addr}] = ipam.SandboxHandle(pod.Network, pod.ContainerID)
		}
	}
	return nil
}

func (c client) requestAndRelease(ctx context.Context, o owner) error {
	switch o.kind {
	case Pod:
		return c.repeatAddAndDelete(ctx, o)
	case StickyPod, Claim:
		return c.replacePodAndRelease(ctx, o)
	case VM:
		return c.restartVMAndRelease(ctx, o)
	case MigratingVM:
		if err := c.finishMigration(ctx, o); err != nil {
			return err
		}
		return c.restartVMAndRelease(ctx, o)
	case Service, SharingGroup:
		r := ipam.AssignRequest{AutoAssignRequest: o.buildRequest(o.slot.Active, "")}
		r.Home = block.Affinity{Type: block.VirtualAffinity, Name: "load-balancer"}
		r.Type, r.Use, r.Handle = block.LoadBalancer, pool.UseLoadBalancer, ipam.ServiceHandle(r.Owner)
		return c.assignAndRelease(ctx, o, r)
	case Tunnel:
		node := tunnel.NodeFacts{Name: o.slot.Active.Node, UID: o.slot.Active.NodeUID}
		kind := tunnel.Allocation{Addr: o.addrs[0], Slot: o.slot}.TunnelType()
		r := ipam.AssignRequest{AutoAssignRequest: o.buildRequest(node.AddressOwner(kind), node.Name)}
		r.Type, r.Use, r.Handle = kind.AddressType(), pool.UseTunnel, ipam.TunnelHandle(kind.AddressType(), node.Name)
		return c.assignAndRelease(ctx, o, r)
	case Device:
		return c.prepareAndReleaseDevice(ctx, o)
	case Stranger:
		return c.avoidAndReleaseStranger(ctx, o)
	default:
		_, err := c.lib.ReleaseByHandle(ctx, o.slot.Handle, "")
		return err
	}
}

// buildRequest asks for as many addresses as o has. It does not name them.
func (o owner) buildRequest(who block.Owner, node string) ipam.AutoAssignRequest {
	r := ipam.AutoAssignRequest{Owner: who, Host: pool.Node{Name: node}, Pools4: o.pools}
	for _, addr := range o.addrs {
		if addr.Is4() {
			r.Num4++
		} else {
			r.Num6++
		}
	}
	return r
}

// checkAssigned returns an error unless a request has returned the addresses of o.
func (o owner) checkAssigned(got ipam.Assigned) error {
	var addrs []netip.Addr
	for _, a := range got.All() {
		addrs = append(addrs, a.Addr)
	}
	if !slices.Equal(addrs, o.addrs) {
		return fmt.Errorf("its request returned %v", addrs)
	}
	return nil
}

func (c client) repeatAddAndDelete(ctx context.Context, o owner) error {
	pod := o.slot.Active
	got, err := c.lib.Attach(ctx, ipam.AttachRequest{AutoAssignRequest: o.buildRequest(pod, pod.Node)})
	if err != nil {
		return err
	}
	if err := o.checkAssigned(got); err != nil {
		return err
	}
	_, err = c.lib.Detach(ctx, ipam.DetachRequest{Attachment: pod.Attachment(), Node: pod.Node})
	return err
}

func (c client) replacePodAndRelease(ctx context.Context, o owner) error {
	pod := o.slot.Active
	if !o.slot.Retained() {
		if _, err := c.lib.Detach(ctx, ipam.DetachRequest{Attachment: pod.Attachment(), Node: pod.Node}); err != nil {
			return err
		}
	}
	pod.PodUID, pod.ContainerID = "next-pod", "next-sandbox"
	if o.kind == Claim {
		pod.Pod = "another-name"
	}
	got, err := c.lib.Attach(ctx, ipam.AttachRequest{AutoAssignRequest: o.buildRequest(pod, otherNode), Sticky: &ipam.Sticky{}})
	if err != nil {
		return err
	}
	if err := o.checkAssigned(got); err != nil {
		return err
	}
	_, err = c.lib.ReleaseByHandle(ctx, pod.StickyHandle(), "")
	return err
}

func (c client) finishMigration(ctx context.Context, o owner) error {
	for _, addr := range o.addrs {
		if err := c.vms.EnsureActiveVMOwnerAttrs(ctx, addr, o.slot.Alternate); err != nil {
			return err
		}
		got, err := c.lib.AssignmentAttributes(ctx, addr)
		if err != nil {
			return err
		}
		if got.Active.PodUID != o.slot.Alternate.PodUID {
			return fmt.Errorf("after the migration the active owner is %+v, want the target %s", got.Active, o.slot.Alternate.Pod)
		}
	}
	return nil
}

// restartedVM is a cluster in which the VM has a new instance, and all its earlier pods have ended.
type restartedVM struct{ instance vmipam.Instance }

func (k restartedVM) Instance(context.Context, string, string) (vmipam.Instance, error) {
	return k.instance, nil
}

func (restartedVM) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	return vmipam.Ended, nil
}

func (c client) restartVMAndRelease(ctx context.Context, o owner) error {
	vm := o.slot.Active
	pod := block.Owner{
		Network: vm.Network, IfName: vm.IfName, Namespace: vm.Namespace, Keeper: vm.Keeper,
		Pod: "next-launcher", PodUID: "next-launcher", ContainerID: "next-sandbox",
	}
	cluster := restartedVM{vmipam.Instance{Namespace: vm.Namespace, Name: vm.VM, UID: "next-instance", VMUID: vm.VMUID, Pods: []string{pod.PodUID}}}
	launcher := vmipam.Launcher{VMI: vm.VM, VMIUID: cluster.instance.UID, Interfaces: []string{vm.IfName}}
	got, err := c.vms.Attach(ctx, cluster, launcher, ipam.AttachRequest{AutoAssignRequest: o.buildRequest(pod, otherNode)}.ToRequest(), nil)
	if err != nil {
		return err
	}
	if err := o.checkAssigned(got); err != nil {
		return err
	}

	// The collector releases the addresses of a deleted VM in these three steps.
	handle := vmipam.Handles(vm)[0]
	if err := c.vms.MarkReleasing(ctx, handle); err != nil {
		return err
	}
	if _, err := c.lib.ReleaseByHandle(ctx, handle, ""); err != nil {
		return err
	}
	if err := c.vms.SyncIntent(ctx, handle); err != nil {
		return err
	}
	if _, err := c.store.Handles.Get(ctx, o.slot.Handle); !errors.Is(err, datastore.ErrNotFound) {
		return errors.Join(errors.New("its IPAMHandle was not deleted"), err)
	}
	return nil
}

func (c client) assignAndRelease(ctx context.Context, o owner, r ipam.AssignRequest) error {
	got, err := c.lib.Assign(ctx, r)
	if err != nil {
		return err
	}
	if err := o.checkAssigned(got.Assigned); err != nil {
		return err
	}
	_, err = c.lib.ReleaseByHandle(ctx, r.Handle, r.Host.Name)
	return err
}

// prepareAndReleaseDevice makes the calls of the agent's webhook. The recorded profile names one IPv4 pool.
//
// The slot lacks the UID of the claim, so the handle cannot be derived here. In test/kube/upgrade, today's agent
// derives it for a device of the released one.
func (c client) prepareAndReleaseDevice(ctx context.Context, o owner) error {
	device := o.slot.Active
	r := ipam.AssignRequest{AutoAssignRequest: o.buildRequest(device, device.Node)}
	r.Type, r.Handle, r.Segment = block.DRA, o.slot.Handle, true
	r.Pools4 = []string{strings.TrimPrefix(device.Network, "allod.io/")}
	got, err := c.lib.Assign(ctx, r)
	if err != nil {
		return err
	}
	if err := o.checkAssigned(got.Assigned); err != nil {
		return err
	}
	held, err := c.lib.HostAllocations(ctx, device.Node)
	if err != nil {
		return err
	}
	var releases []ipam.Release
	for _, h := range held {
		if h.Type == block.DRA && h.Handle == r.Handle {
			releases = append(releases, h.Release())
		}
	}
	_, err = c.lib.ReleaseIPs(ctx, releases)
	return err
}

// avoidAndReleaseStranger checks that no pod gets the stranger's address, and then releases it as the collector does.
func (c client) avoidAndReleaseStranger(ctx context.Context, o owner) error {
	pod := block.Owner{Network: o.slot.Active.Network, ContainerID: "asks-for-stranger", IfName: "eth0"}
	_, err := c.lib.Attach(ctx, ipam.AttachRequest{AutoAssignRequest: o.buildRequest(pod, o.slot.Active.SeenFrom), Addrs: o.addrs})
	if !errors.Is(err, ipam.ErrAddressInUse) {
		return errors.Join(errors.New("a pod that asks for the address is not told that it is in use"), err)
	}
	found, err := c.lib.AssignmentAttributes(ctx, o.addrs[0])
	if err != nil {
		return err
	}
	if !found.IsForeign() || found.Active.MAC == "" {
		return fmt.Errorf("its record is %+v, want a stranger with a MAC address", found.Slot)
	}
	_, err = c.lib.ReleaseIPs(ctx, []ipam.Release{ipam.Allocation{Addr: o.addrs[0], Attributes: found}.Release()})
	return err
}
