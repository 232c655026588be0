// SPDX-License-Identifier: Apache-2.0

package recorded

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/vmipam"
)

// OwnerKind says which operations find and release an address.
type OwnerKind string

// The kinds of owners.
const (
	Pod          OwnerKind = "pod"
	StickyPod    OwnerKind = "sticky pod"
	Claim        OwnerKind = "IPAMClaim"
	VM           OwnerKind = "VM"
	MigratingVM  OwnerKind = "migrating VM"
	Service      OwnerKind = "Service"
	SharingGroup OwnerKind = "sharing group"
	Tunnel       OwnerKind = "tunnel"
	Other        OwnerKind = "other owner" // a program that uses the library has chosen the handle
)

func classifyOwner(addr netip.Addr, s block.Slot) OwnerKind {
	switch {
	case ipam.SandboxOwns(s):
		return Pod
	case s.IsSticky() && s.Active.Keeper.IsClaim():
		return Claim
	case s.IsSticky():
		return StickyPod
	case s.OfVM() && s.Alternate.HasPod():
		return MigratingVM
	case s.OfVM():
		return VM
	case s.OfService() && s.Active.SharingKey != "":
		return SharingGroup
	case s.OfService():
		return Service
	case tunnel.Allocation{Addr: addr, Slot: s}.IsTunnelAddress():
		return Tunnel
	}
	return Other
}

// owner has the addresses of one handle, and one of their slots as the release read it.
type owner struct {
	kind  OwnerKind
	slot  block.Slot
	addrs []netip.Addr // in order
}

// parseOwners reads the output of testdata/reader.
func parseOwners(listing []byte) ([]owner, error) {
	var records []struct{ Slots map[netip.Addr]block.Slot }
	if err := json.Unmarshal(listing, &records); err != nil {
		return nil, fmt.Errorf("parse the recorded listing: %w", err)
	}
	slots := map[netip.Addr]block.Slot{}
	for _, r := range records {
		maps.Copy(slots, r.Slots)
	}
	var owners []owner
	for _, addr := range slices.SortedFunc(maps.Keys(slots), netip.Addr.Compare) {
		s := slots[addr]
		if s.State != block.Allocated || s.Type == block.WindowsReserved { // the block owns the latter
			continue
		}
		i := slices.IndexFunc(owners, func(o owner) bool { return o.slot.Handle == s.Handle })
		if i < 0 {
			i = len(owners)
			owners = append(owners, owner{kind: classifyOwner(addr, s), slot: s})
		}
		owners[i].addrs = append(owners[i].addrs, addr)
	}
	return owners, nil
}

// CheckOwners uses up a store that holds the records of the release. listing is what testdata/reader
// printed for these records with the library of the release.
//
// First every address is looked up by its block's labels. That must precede all writes, because a write
// replaces the labels of the release with today's. Then a new pod gets addresses, and none of them may
// be in use. Then each recorded owner makes its usual request, which must return the recorded addresses.
// Then it releases them, and every other address must stay. The requests are built from the owner's
// identity, so a change in how a handle is derived from it makes the check fail.
func (r Release) CheckOwners(t *testing.T, store datastore.Store, listing []byte) {
	t.Helper()
	owners, err := parseOwners(listing)
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range r.Owners {
		if !slices.ContainsFunc(owners, func(o owner) bool { return o.kind == kind }) {
			t.Errorf("no address in the records of %s is recognized as that of a %s", r.Commit, kind)
		}
	}
	lib := ipam.New(store, ipam.Options{})
	c := client{store: store, lib: lib, vms: vmipam.New(lib, store, nil)}
	want := map[netip.Addr]block.HandleID{}
	for _, o := range owners {
		if err := c.findByLabels(t.Context(), o); err != nil {
			t.Fatalf("the addresses of the %s with the handle %s, stored by %s, are not found today: %v", o.kind, o.slot.Handle, r.Commit, err)
		}
		for _, addr := range o.addrs {
			want[addr] = o.slot.Handle
		}
	}
	if err := c.addNewPod(t.Context(), owners, want); err != nil {
		t.Fatalf("ADD of a new pod to the records of %s: %v", r.Commit, err)
	}
	for _, o := range owners {
		name := fmt.Sprintf("the %s with the handle %s, stored by %s,", o.kind, o.slot.Handle, r.Commit)
		if err := c.requestAndRelease(t.Context(), o); err != nil {
			t.Fatalf("%s cannot use its addresses %v today: %v", name, o.addrs, err)
		}
		for _, addr := range o.addrs {
			delete(want, addr)
		}
		got, err := c.listAllocated(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("%s has released its addresses. A missing address breaks INV-2, an extra one breaks INV-3 (-want +got):\n%s", name, diff)
		}
	}
}

// client performs the operations of all kinds of owners with today's library.
type client struct {
	store datastore.Store
	lib   *ipam.Client
	vms   *vmipam.Client
}

// otherNode has no record in any recorded store. Owners that can move request their addresses there,
// so that they cannot find them in the node's own blocks.
const otherNode = "node-new"

func (c client) listAllocated(ctx context.Context) (map[netip.Addr]block.HandleID, error) {
	blocks, err := c.store.Blocks.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return nil, err
	}
	all := map[netip.Addr]block.HandleID{}
	for _, b := range blocks {
		for addr, s := range b.Value.All() {
			if s.State == block.Allocated && s.Type != block.WindowsReserved {
				all[addr] = s.Handle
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

// addNewPod allocates from the recorded blocks of the first pod's node, and adds the result to inUse.
func (c client) addNewPod(ctx context.Context, owners []owner, inUse map[netip.Addr]block.HandleID) error {
	i := slices.IndexFunc(owners, func(o owner) bool { return o.kind == Pod })
	if i < 0 {
		return errors.New("no pod is recorded")
	}
	got, err := c.lib.Attach(ctx, ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Num6: 1, Host: pool.Node{Name: owners[i].slot.Active.Node},
		Owner: block.Owner{Network: "pods", ContainerID: "new", IfName: "eth0"},
	}})
	if err != nil {
		return err
	}
	for _, a := range got.All() {
		if handle, taken := inUse[a.Addr]; taken {
			return fmt.Errorf("it got %v, which %s has: breaks INV-1", a.Addr, handle)
		}
		inUse[a.Addr] = ipam.SandboxHandle("pods", "new")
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
		node := tunnel.Node{Name: o.slot.Active.Node, UID: o.slot.Active.NodeUID}
		kind := tunnel.Allocation{Addr: o.addrs[0], Slot: o.slot}.TunnelType()
		r := ipam.AssignRequest{AutoAssignRequest: o.buildRequest(node.AddressOwner(kind), node.Name)}
		r.Type, r.Use, r.Handle = kind.AddressType(), pool.UseTunnel, ipam.TunnelHandle(kind.AddressType(), node.Name)
		return c.assignAndRelease(ctx, o, r)
	default:
		_, err := c.lib.ReleaseByHandle(ctx, o.slot.Handle, "")
		return err
	}
}

// buildRequest asks for as many addresses as o has. It does not name them.
func (o owner) buildRequest(who block.Owner, node string) ipam.AutoAssignRequest {
	r := ipam.AutoAssignRequest{Owner: who, Host: pool.Node{Name: node}}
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

func (restartedVM) Fate(context.Context, block.Owner) (vmipam.Fate, error) { return vmipam.Ended, nil }

func (c client) restartVMAndRelease(ctx context.Context, o owner) error {
	vm := o.slot.Active
	pod := block.Owner{
		Network: vm.Network, IfName: vm.IfName, Namespace: vm.Namespace, Keeper: vm.Keeper,
		Pod: "next-launcher", PodUID: "next-launcher", ContainerID: "next-sandbox",
	}
	cluster := restartedVM{vmipam.Instance{Namespace: vm.Namespace, Name: vm.VM, UID: "next-instance", VMUID: vm.VMUID, Pods: []string{pod.PodUID}}}
	launcher := vmipam.Launcher{VMI: vm.VM, VMIUID: cluster.instance.UID, Interfaces: []string{vm.IfName}}
	got, err := c.vms.Attach(ctx, cluster, launcher, ipam.AttachRequest{AutoAssignRequest: o.buildRequest(pod, otherNode)})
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
