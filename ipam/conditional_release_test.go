// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// A pod starts between the list and the write of a CNI GC. The runtime could not name it as valid, and it must
// keep its address all the same (INV-2, INV-8).
func TestGCLeavesASandboxThatIsNewerThanItsList(t *testing.T) {
	t.Run("an ordinary pod", func(t *testing.T) {
		w, ended := smallWorld(t), pod("node-a", "u1", "c1")
		had := w.mustAttach(ended, 1, 0)
		delete(w.ledger, ended.Attachment())
		c := w.interrupted(memstore.Update, "blocks", func() { w.mustAttach(pod("node-a", "u2", "c2"), 1, 0) })
		if got, err := c.DetachOthers(t.Context(), "net", "node-a", nil); err != nil || !slices.Equal(got, had) {
			t.Errorf("released %v, %v; want %v", got, err, had)
		}
		w.verify()
	})
	t.Run("a sticky pod", func(t *testing.T) {
		w := stickyWorld(t)
		had := w.mustGet(w.c, inSet("node-a", 1))
		c := w.interrupted(memstore.Update, "blocks", func() { w.mustGet(w.c, displacing(inSet("node-a", 2))) })
		w.create(c.DetachOthers(t.Context(), "net", "node-a", nil))
		w.onlySticky("c2", had...)
	})
}

// The owner gets its address again between the list and the write. The release was meant for the earlier
// allocation (INV-8).
func TestReleaseByHandleLeavesANewerAllocation(t *testing.T) {
	w, o := smallWorld(t), pod("node-a", "u1", "c1")
	w.mustAttach(o, 1, 0)
	c := w.interrupted(memstore.Update, "blocks", func() {
		w.mustDetach(o)
		w.mustGet(w.c, with(request(o, 0, 0), "10.0.0.0"))
	})
	if got, err := c.ReleaseByHandle(t.Context(), SandboxHandle("net", "c1"), ""); err != nil || len(got) > 0 {
		t.Errorf("released %v, %v", got, err)
	}
	w.verify()
}

// The target of a migration arrives between the list and the write of the source's DEL. That changes the
// sequence, and the DEL must still remove the source (INV-3).
func TestDELOfASourceSurvivesTheArrivalOfItsTarget(t *testing.T) {
	w, addr := smallWorld(t), addrOf("10.0.0.1")
	source, target := pod("node-a", "u1", "c1"), pod("node-b", "u2", "c2")
	w.record(addr, block.Slot{Type: block.VM, Handle: "vm", Active: source})
	c := w.interrupted(memstore.Update, "blocks", func() { w.setOwner(addr, block.OwnerUpdate{Alternate: &target}) })
	w.create(nil, w.detach(c, source))
	if s := w.slot(addr); s.Active.HasPod() || s.Alternate != target {
		t.Errorf("the record is %+v, want only the target in it", s)
	}
}

// The DEL of a sandbox, and a CNI GC without valid attachments, take only the records that are theirs (INV-2),
// and all of those (INV-3).
func TestWhichRecordsADELAndAGCTake(t *testing.T) {
	const stays, released, cleared = "stays", "released", "loses its sandbox"
	ended, other := pod("node-a", "u1", "c1"), pod("node-b", "u2", "c2")
	adopted := pod("node-a", "u1", "")
	sandbox, workload := SandboxHandle("net", "c1"), WorkloadHandle(ended.Namespace, ended.Pod)
	on := func(o block.Owner, network, ifName string) block.Owner {
		o.Network, o.IfName = network, ifName
		return o
	}
	slot := func(typ block.Type, h block.HandleID, active block.Owner) block.Slot {
		return block.Slot{Type: typ, Handle: h, Active: active}
	}
	for name, tt := range map[string]struct {
		record  block.Slot
		del, gc string
	}{
		"the sandbox":                   {slot(block.Workload, sandbox, ended), released, released},
		"another interface":             {slot(block.Workload, sandbox, on(ended, "net", "net1")), stays, released},
		"another network":               {slot(block.Workload, "blue.c1", on(ended, "blue", "eth0")), stays, stays},
		"the pod's next sandbox":        {slot(block.Workload, "net.c3", pod("node-a", "u1", "c3")), stays, released},
		"borrowed by another node":      {slot(block.Workload, "net.c2", other), stays, stays},
		"a handle of a library user":    {slot(block.Workload, "mine", ended), released, stays},
		"an unknown type":               {slot("future", sandbox, ended), stays, stays},
		"a DRA device":                  {slot(block.DRA, sandbox, ended), stays, stays},
		"adopted":                       {slot(block.Workload, workload, adopted), released, stays},
		"adopted, network guessed":      {slot(block.Workload, workload, on(adopted, "guess", "eth0")), released, stays},
		"adopted, interface unknown":    {slot(block.Workload, workload, on(adopted, "net", "")), released, stays},
		"adopted, another interface":    {slot(block.Workload, workload, on(adopted, "blue", "net1")), stays, stays},
		"adopted, another handle":       {slot(block.Workload, "mine", adopted), stays, stays},
		"adopted, another pod":          {slot(block.Workload, workload, pod("node-a", "u3", "")), stays, stays},
		"sticky":                        {slot(block.Sticky, workload, ended), cleared, cleared},
		"sticky, adopted":               {slot(block.Sticky, workload, adopted), cleared, stays},
		"sticky, the next sandbox":      {slot(block.Sticky, workload, pod("node-a", "u1", "c3")), stays, cleared},
		"sticky, moved to another node": {slot(block.Sticky, workload, other), stays, stays},
		"a VM":                          {slot(block.VM, "vm", ended), cleared, cleared},
		"the target of a VM":            {block.Slot{Type: block.VM, Handle: "vm", Active: other, Alternate: ended}, cleared, cleared},
	} {
		t.Run(name, func(t *testing.T) {
			for call, want := range map[string]string{"DEL": tt.del, "GC": tt.gc} {
				w, addr := smallWorld(t), addrOf("10.0.0.3")
				w.mustAttach(ended, 1, 0) // so that the block is written in every case
				w.record(addr, tt.record)
				before := w.slot(addr)
				if call == "DEL" {
					w.mustDetach(ended)
				} else {
					w.create(w.c.DetachOthers(t.Context(), "net", "node-a", nil))
				}
				got, after := "is damaged", w.slot(addr)
				switch {
				case after == before:
					got = stays
				case after.State == block.Cooling:
					got = released
				case after.Active.Node != "node-a" && after.Alternate == (block.Owner{}) && (after.Active == other) == (before.Active == other):
					got = cleared
				}
				if got != want {
					t.Errorf("%s: the record %s, want %q: %+v", call, got, want, after)
				}
			}
		})
	}
}

// Two empty pod UIDs do not make two pods the same (INV-2).
func TestDELWithoutAPodUIDLeavesAdoptedRecords(t *testing.T) {
	w, ended, addr := smallWorld(t), pod("node-a", "", "c1"), addrOf("10.0.0.3")
	w.mustAttach(ended, 1, 0)
	w.record(addr, block.Slot{Type: block.Workload, Handle: WorkloadHandle(ended.Namespace, ended.Pod), Active: pod("node-a", "", "")})
	w.mustDetach(ended)
	if s := w.slot(addr); s.State != block.Allocated {
		t.Errorf("the adopted address is %s", s.State)
	}
}

// A release with an incomplete key could match the records of others (INV-2).
func TestReleaseNeedsItsWholeKey(t *testing.T) {
	w, ctx := smallWorld(t), t.Context()
	for name, err := range map[string]error{
		"no handle":             errorOf(w.c.ReleaseByHandle(ctx, "", "")),
		"GC without network":    errorOf(w.c.DetachOthers(ctx, "", "node-a", nil)),
		"GC without node":       errorOf(w.c.DetachOthers(ctx, "net", "", nil)),
		"DEL without network":   w.detach(w.c, block.Owner{ContainerID: "c1", IfName: "eth0"}),
		"DEL without container": w.detach(w.c, block.Owner{Network: "net", IfName: "eth0"}),
		"DEL without interface": w.detach(w.c, block.Owner{Network: "net", ContainerID: "c1"}),
		"blocks of no node":     w.c.ReleaseHostAffinities(ctx, "", false),
	} {
		if !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v, want ErrInvalid", name, err)
		}
	}
}

// Each release of one call has its own outcome, and is made although a later one in its block is skipped (INV-3).
func TestReleaseIPsOfOneBlock(t *testing.T) {
	w, ended, running := smallWorld(t), pod("node-a", "u1", "c1"), pod("node-a", "u2", "c2")
	w.mustAttach(ended, 2, 0)
	w.mustAttach(running, 1, 0)
	held, err := w.c.HostAllocations(t.Context(), "node-a")
	w.create(nil, err)
	rs := []Release{held[2].Release(), held[0].Release(), held[1].Release(), held[2].Release(), {Release: block.Release{Addr: addrOf("192.0.2.1")}}}
	rs[0].BlockUID = "another"
	rs[3].Seq--
	got, err := w.c.ReleaseIPs(t.Context(), rs)
	want := []block.Outcome{block.StaleSeq, block.Released, block.Released, block.StaleSeq, 0}
	if !errors.Is(err, ErrNotInPool) || !slices.Equal(got.Outcomes, want) || !slices.Equal(got.Retry, rs[4:]) {
		t.Errorf("got %+v, %v; want %v, and the last release to retry", got, err, want)
	}
	delete(w.ledger, ended.Attachment())
	w.verify()
}

// Something happens between the caller's read and the write of its release. The outcome must say what became
// of the address, because the caller looks again only at those that are not released (INV-3, INV-8).
func TestOutcomeOfAnOvertakenRelease(t *testing.T) {
	o, addr := pod("node-a", "u1", "c1"), addrOf("10.0.0.0")
	beforeWrite := func(act func(*world)) func(*world, *memstore.Faults) {
		return func(w *world, f *memstore.Faults) { w.interrupt(f, memstore.Update, "blocks", func() { act(w) }) }
	}
	for name, tt := range map[string]struct {
		happen func(*world, *memstore.Faults)
		want   block.Outcome
		state  block.State
	}{
		"a new sandbox takes over": {beforeWrite(func(w *world) { w.mustAttach(pod("node-a", "u1", "c2"), 1, 0) }), block.StaleSeq, block.Allocated},
		"the record is renewed":    {beforeWrite(func(w *world) { w.mustAttach(pod("node-a", "u2", "c1"), 1, 0) }), block.StaleSeq, block.Allocated},
		"the block is restored":    {beforeWrite((*world).recreateBlocks), block.StaleSeq, block.Allocated},
		"the block is deleted":     {beforeWrite((*world).loseBlocks), block.AlreadyFree, block.Free},
		"the reply is lost":        {func(_ *world, f *memstore.Faults) { f.Plan(1, memstore.LostReply) }, block.Released, block.Cooling},
		"the write fails":          {func(_ *world, f *memstore.Faults) { f.Plan(1, memstore.CrashBefore) }, 0, block.Allocated},
	} {
		t.Run(name, func(t *testing.T) {
			w := smallWorld(t)
			w.mustAttach(o, 1, 0)
			seen, err := w.c.Locate(t.Context(), addr)
			w.create(nil, err)
			c, f := w.process("collector")
			c.store.Pools = withoutPool{c.store.Pools, "v4"} // the release names its block, so it needs no pool
			tt.happen(w, f)
			got, err := c.ReleaseIPs(t.Context(), []Release{seen[0].Release()})
			failed := tt.want == 0
			if got.Outcomes[0] != tt.want || (err != nil) != failed || (len(got.Retry) == 1) != failed {
				t.Errorf("got %+v, %v; want %v", got, err, tt.want)
			}
			if got := w.slot(addr).State; got != tt.state {
				t.Errorf("the address is %s, want %s", got, tt.state)
			}
		})
	}
}

// The cache of an agent lacks an address that a plugin process has allocated. Only a consistent list may say
// that a sandbox has no address (INV-3, INV-10).
func TestAddressThatTheCacheLacksIsFound(t *testing.T) {
	w, o := smallWorld(t), pod("node-a", "u1", "c1")
	had := w.mustAttach(o, 1, 0)
	s, f := w.mem.Client("agent")
	f.StaleBy(60)
	c := New(s, Options{Clock: w.clock, Warm: &Warm{}})
	if got, err := c.AttachmentIPs(t.Context(), o.Attachment(), "node-a"); err != nil || !slices.Equal(addrs(got), had) {
		t.Errorf("the sandbox has %v, %v; want %v", addrs(got), err, had)
	}
	if got, err := c.HostAllocations(t.Context(), "node-a"); err != nil || len(got) != 1 {
		t.Errorf("the node has %v, %v; want %v", got, err, had)
	}
	if got, err := c.Locate(t.Context(), had...); err != nil || len(got) != 1 || got[0].Pool.Name != "v4" {
		t.Errorf("located %v, %v; want %v", got, err, had)
	}
	w.create(nil, w.detach(c, o))
	w.verify()
}

// The sweep and the VM monitor release what these lookups return, so they must not return the address of
// another node, sandbox or interface (INV-2).
func TestLookupsReturnOnlyTheirOwnAddresses(t *testing.T) {
	w, ctx := smallWorld(t), t.Context()
	w.config(func(c *datastore.Config) { c.IPCooldown = time.Minute })
	local, borrower, ended, target := pod("node-a", "u0", "c0"), pod("node-b", "u1", "c1"), pod("node-a", "u2", "c2"), pod("node-a", "u3", "c3")
	for _, o := range []block.Owner{local, borrower, ended} {
		w.mustAttach(o, 1, 0)
	}
	w.mustDetach(ended)
	w.record(addrOf("10.0.0.3"), block.Slot{Type: block.VM, Handle: "vm", Active: pod("node-b", "u4", "c4"), Alternate: target})

	held, err := w.c.HostAllocations(ctx, "node-a")
	if err != nil || len(held) != 2 || held[0].Active != local || held[1].Alternate != target {
		t.Errorf("node-a has %+v, %v", held, err)
	}
	for o, want := range map[block.Owner]bool{
		local: true, target: true, ended: false, pod("node-a", "u9", "c9"): false, {ContainerID: "c0", IfName: "net1"}: false,
	} {
		if got, err := w.c.SandboxHas(ctx, "node-a", o.ContainerID, o.IfName); err != nil || got != want {
			t.Errorf("SandboxHas(%s, %s): %t, %v", o.ContainerID, o.IfName, got, err)
		}
		if got, err := w.c.HasOwnAllocation(ctx, "node-a", func(s block.Slot) bool { return s.Holds(o.Attachment()) }); err != nil || got != want {
			t.Errorf("HasOwnAllocation(%s, %s): %t, %v", o.ContainerID, o.IfName, got, err)
		}
	}
	if has, err := w.c.HasOwnAllocation(ctx, "node-a", func(s block.Slot) bool { return s.Active == borrower }); err != nil || has {
		t.Errorf("node-a has the address of a borrower: %t, %v", has, err)
	}
	e := w.blocks()[0]
	want := Assignment{Addr: held[0].Addr, Block: e.Key, BlockUID: e.UID, Seq: w.slot(held[0].Addr).Seq}
	if r := held[0].Release(); r != (Release{block.Release{Addr: want.Addr, Seq: want.Seq, Handle: "net.c0", BlockUID: e.UID}, e.Key}) {
		t.Errorf("the release of %+v is %+v", want, r)
	}
	if got, err := w.c.IPsByHandle(ctx, "net.c0", ""); err != nil || !reflect.DeepEqual(got, []Assignment{want}) {
		t.Errorf("the handle has %+v, %v; want %+v", got, err, want)
	}
	found, err := w.c.Locate(ctx, addrOf("10.0.0.2"), addrOf("10.0.0.1"), addrOf("192.0.2.1"))
	if err != nil || len(found) != 1 || found[0].Active != borrower {
		t.Errorf("located %+v, %v", found, err)
	}
	got, err := w.c.ReleaseByHandle(ctx, SandboxHandle("net", "c1"), "")
	if err != nil || !slices.Equal(got, []netip.Addr{addrOf("10.0.0.1")}) {
		t.Errorf("the release of one handle frees %v, %v", got, err)
	}
}

// The block also has a released sticky address that still names the pod. That must not cancel the write which
// releases its other address (INV-3).
func TestDELBesideAReleasedStickyAddress(t *testing.T) {
	w, o := smallWorld(t), pod("node-a", "u1", "c1")
	w.mustAttach(o, 1, 0)
	w.record(addrOf("10.0.0.3"), block.Slot{Type: block.Sticky, Handle: "sticky", Active: pod("node-a", "u1", "")})
	w.create(w.c.ReleaseByHandle(t.Context(), "sticky", ""))
	w.mustDetach(o)
	w.verify()
}

// A block is deleted between the read and the write. A DEL has nothing left to do (INV-10), and an ADD must not
// return an address that no block records (INV-1).
func TestBlockIsDeletedBeforeTheWrite(t *testing.T) {
	older, o := pod("node-a", "u0", "c0"), pod("node-a", "u1", "c1")
	calls := map[string]func(*world, *Client) error{"DEL": func(w *world, c *Client) error { return w.detach(c, older) }}
	for kind, r := range requestsAfter(older, o) {
		calls[kind] = attachRun(r)
	}
	for name, call := range calls {
		t.Run(name, func(t *testing.T) {
			w := smallWorld(t)
			w.mustAttach(older, 1, 0)
			delete(w.ledger, older.Attachment())
			w.create(nil, call(w, w.interrupted(memstore.Update, "blocks", w.loseBlocks)))
			w.verify()
		})
	}
}
