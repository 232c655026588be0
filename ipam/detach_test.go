// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

type usedAddresses map[netip.Addr]bool

func (u usedAddresses) IsStillUsed(_ context.Context, _ DetachRequest, h Allocation) bool {
	return u[h.Addr]
}

// bookRebuilt records an address as the collector or an agent does after a loss.
func (w *world) bookRebuilt(o block.Owner) netip.Addr {
	w.t.Helper()
	b := Booking{Addr: netip.MustParseAddr("10.0.0.2"), Handle: WorkloadHandle(o.Namespace, o.Pod), Type: block.Workload, Owner: o}
	if err := w.c.Book(w.t.Context(), pool.Node{Name: o.Node}, []Booking{b})[0]; err != nil {
		w.t.Fatal(err)
	}
	return b.Addr
}

// A DEL releases a rebuilt record of its own interface, whatever network was guessed (INV-3), and no other (INV-2).
func TestWhichRebuiltRecordADelReleases(t *testing.T) {
	for name, tt := range map[string]struct {
		recorded                            block.Attachment
		isStillUsed, isSoleHost, isReleased bool
	}{
		"only the interface":          {recorded: block.Attachment{IfName: "eth0"}, isReleased: true},
		"only the network":            {recorded: block.Attachment{Network: "net"}, isReleased: true},
		"only another network":        {recorded: block.Attachment{Network: "lan"}},
		"another interface":           {recorded: block.Attachment{Network: "net", IfName: "net1"}},
		"another interface, one host": {recorded: block.Attachment{Network: "net", IfName: "net1"}, isSoleHost: true, isReleased: true},
		"the next sandbox has the IP": {recorded: block.Attachment{IfName: "eth0"}, isStillUsed: true},
		"the sandbox":                 {recorded: block.Attachment{Network: "a guess", ContainerID: "c1", IfName: "eth0"}, isReleased: true},
		"the sandbox, but still used": {recorded: block.Attachment{Network: "net", ContainerID: "c1", IfName: "eth0"}, isStillUsed: true},
		"another sandbox":             {recorded: block.Attachment{Network: "net", ContainerID: "c2", IfName: "eth0"}},
		"the sandbox's next one":      {recorded: block.Attachment{Network: "net", ContainerID: "c1", IfName: "net1"}},
	} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/30", size(30))
		w.c.store.IsSoleHost = tt.isSoleHost
		ended := pod("node-a", "u1", "c1")
		o := ended
		o.Network, o.ContainerID, o.IfName = tt.recorded.Network, tt.recorded.ContainerID, tt.recorded.IfName
		addr := w.bookRebuilt(o)
		got, err := w.c.Detach(t.Context(), DetachRequest{
			Attachment: ended.Attachment(), Namespace: o.Namespace, Pod: o.Pod, PodUID: o.PodUID, Node: o.Node,
			Checker: usedAddresses{addr: tt.isStillUsed},
		})
		if err != nil || (len(got) == 1) != tt.isReleased {
			t.Errorf("%s: released %v: %v", name, got, err)
		}
	}
}

// The DEL of a dead sandbox must not make the sticky address of a running pod look free for the next pod (INV-1).
func TestStickyAddressThatIsStillUsedKeepsItsNode(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/30", size(30))
	r := request(pod("node-a", "u1", "c1"), 1, 0)
	r.Owner.Keeper, r.Sticky = "StatefulSet.apps/db", &Sticky{}
	got, err := w.attach(w.c, r)
	if err != nil {
		t.Fatal(err)
	}
	for _, isUsed := range []bool{true, false} {
		_, err := w.c.Detach(t.Context(), DetachRequest{Attachment: r.Owner.Attachment(), Checker: usedAddresses{got[0]: isUsed}})
		if s := w.slot(got[0]); err != nil || s.Retained() == isUsed {
			t.Errorf("used %t: %+v: %v", isUsed, s, err)
		}
	}
}

// A report may be older than the record, so recording it takes nothing from another pod or sandbox (INV-2).
func TestAddressInUseIsNotTakenOver(t *testing.T) {
	for _, reported := range []block.Owner{pod("node-a", "u1", "c0"), pod("node-a", "u0", "")} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/30", size(30))
		recorded := pod("node-a", "u1", "c1")
		addr := w.bookRebuilt(recorded)
		r := request(reported, 0, 0).AutoAssignRequest
		r.Handle, r.Type = w.slot(addr).Handle, block.Workload
		_, err := w.c.AssignIP(t.Context(), AssignIPRequest{AutoAssignRequest: r, Addr: addr, InUse: true})
		if !errors.Is(err, ErrAddressInUse) || w.slot(addr).Active != recorded {
			t.Errorf("%+v: the record is %+v: %v", reported, w.slot(addr), err)
		}
	}
}

// A sandbox finds the rebuilt record of its interface, although that has no network or a wrong one.
func TestRebuiltRecordServesItsPod(t *testing.T) {
	for _, sandbox := range []string{"", "c0", "c1"} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/30", size(30))
		next := pod("node-a", "u1", "c1")
		o := next
		o.Network, o.ContainerID = "a guess", sandbox
		addr := w.bookRebuilt(o)
		if has, err := w.c.AttachmentIPs(t.Context(), next.Attachment(), "node-a"); err != nil || (len(has) == 1) != (sandbox == "c1") {
			t.Errorf("recorded for %q: CHECK finds %v: %v", sandbox, has, err)
		}
		if got := w.mustAttach(next, 1, 0); got[0] != addr || !SandboxOwns(w.slot(addr)) {
			t.Errorf("recorded for %q: ADD returns %v, and the record is %+v", sandbox, got, w.slot(addr))
		}
	}
}

func TestAddressOfAVMWithoutAPodIsRecordedOnNoNode(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/30", size(30))
	r := AssignIPRequest{AutoAssignRequest: auto("node-a", "lan.shop-db", 0, 0), Addr: netip.MustParseAddr("10.0.0.2"), InUse: true}
	r.Type, r.Owner = block.VM, block.Owner{Network: "lan", Namespace: "shop", VM: "db", VMUID: "vm"}
	if _, err := w.c.AssignIP(t.Context(), r); err != nil || w.slot(r.Addr).Active != r.Owner {
		t.Errorf("the record is %+v: %v", w.slot(r.Addr), err)
	}
}

func TestWhichAttachmentADelEnds(t *testing.T) {
	for name, tt := range map[string]struct {
		a                     block.Attachment
		anyNetwork, isGuessed bool
		known                 []string
		want                  bool
	}{
		"its own":                    {a: block.Attachment{Network: "net", ContainerID: "c1", IfName: "eth0"}, want: true},
		"another sandbox":            {a: block.Attachment{Network: "net", ContainerID: "c2", IfName: "eth0"}, anyNetwork: true, isGuessed: true},
		"another interface":          {a: block.Attachment{Network: "net", ContainerID: "c1", IfName: "net1"}, anyNetwork: true, isGuessed: true},
		"another network":            {a: block.Attachment{Network: "old", ContainerID: "c1", IfName: "eth0"}},
		"a guessed network":          {a: block.Attachment{Network: "old", ContainerID: "c1", IfName: "eth0"}, isGuessed: true, want: true},
		"a renamed network":          {a: block.Attachment{Network: "old", ContainerID: "c1", IfName: "eth0"}, anyNetwork: true, known: []string{"old"}, want: true},
		"the interface is on either": {a: block.Attachment{Network: "old", ContainerID: "c1", IfName: "eth0"}, anyNetwork: true, known: []string{"old", "net"}},
	} {
		r := DetachRequest{Attachment: block.Attachment{Network: "net", ContainerID: "c1", IfName: "eth0"}, AnyNetwork: tt.anyNetwork}
		if got := r.Among(tt.known).Ends(tt.a, tt.isGuessed); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestDelNamesThePodOfARecordWithoutASandbox(t *testing.T) {
	for _, tt := range []struct {
		owner  block.Owner
		podUID string
		want   bool
	}{
		{block.Owner{PodUID: "u1"}, "u1", true},
		{block.Owner{PodUID: "u1", ContainerID: "c2"}, "u1", false},
		{block.Owner{PodUID: "u2"}, "u1", false},
		{block.Owner{}, "", false},
	} {
		if got := (DetachRequest{PodUID: tt.podUID}).NamesPodOf(tt.owner); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}
