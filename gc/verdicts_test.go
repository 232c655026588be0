// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// podSlot returns the allocation of a sandbox of the pod shop/web on node-a.
func podSlot(sandbox string, edits ...func(*block.Slot)) block.Slot {
	o := block.Owner{Network: "net", Namespace: "shop", Pod: "web", PodUID: "u1", ContainerID: sandbox, IfName: "eth0", Node: "node-a"}
	s := block.Slot{State: block.Allocated, Type: block.Workload, Handle: handleOf(o), Active: o}
	for _, edit := range edits {
		edit(&s)
	}
	return s
}

func isSticky(s *block.Slot)  { s.Type, s.Active.Keeper = block.Sticky, web }
func isOfVM(s *block.Slot)    { s.Type, s.Active.VM, s.Active.VMUID = block.VM, "db", "vm-1" }
func hasNoPod(s *block.Slot)  { s.Active = s.Active.WithoutPod() }
func onNodeB(s *block.Slot)   { s.Active.Node = "node-b" }
func hasNoNode(s *block.Slot) { s.Active.Node = "" }

func hasHandle(h block.HandleID) func(*block.Slot) { return func(s *block.Slot) { s.Handle = h } }

func tunnelSlot() block.Slot {
	return block.Slot{State: block.Allocated, Type: block.IPIPTunnel, Handle: "tunnel", Active: block.Owner{Node: "node-a"}}
}

func otherMachineSlot(since time.Time) block.Slot {
	return block.Slot{State: block.Allocated, Type: block.Foreign, Handle: "stranger", Since: since}
}

func addrAt(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}) }

// allocated is an allocation with the cached presence of its pod.
type allocated struct {
	block.Slot
	pod owner.Presence
}

// putBlocks puts blocks of node-a with this UID into s. Allocation i has addrAt(i), and by default the sequence
// number i+1.
func putBlocks(t *testing.T, s *State, uid string, all ...allocated) {
	t.Helper()
	for from := 0; from < len(all); from += 256 {
		b, err := block.New(netip.PrefixFrom(addrAt(from), 24), block.Host("node-a"), 1, epoch)
		if err != nil {
			t.Fatal(err)
		}
		b, _ = b.Allocate(block.Request{N: min(256, len(all)-from), Handle: "h", Type: block.Workload, Now: epoch})
		b = b.ReplaceSlots(func(ordinal int, _ block.Slot) *block.Slot {
			slot := all[from+ordinal].Slot
			slot.Seq = cmp.Or(slot.Seq, uint64(from+ordinal+1))
			return &slot
		})
		s.ApplyBlock(put(b.CIDR, uid, b))
	}
}

func put[K comparable, V any](key K, uid string, v V) datastore.Change[K, V] {
	return datastore.Change[K, V]{Kind: datastore.Put, Entry: datastore.Entry[K, V]{Key: key, UID: uid, Value: v}}
}

// cached is an OwnerLookup about the allocations of putBlocks. Every node but node-a is Ready. Every keeper is gone, and
// so is every VM but the one with the name "stopped".
type cached struct {
	node owner.Presence
	all  []allocated
}

func (c cached) Node(name string) owner.Presence {
	if name == "node-a" {
		return c.node
	}
	return owner.Present
}

func (c cached) Owners(of ...owner.Holder) []owner.Presence {
	return Each(of, func(h owner.Holder) owner.Presence { return c.all[int(h.Addr.As4()[2])<<8|int(h.Addr.As4()[3])].pod })
}

func (cached) VM(o block.Owner) owner.VM { return owner.VM{Is: presence(o.VM == "stopped")} }
func (cached) Keeping(owner.Holder) owner.Keeping {
	return owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}
}
func (cached) IsOnOtherInterface(h owner.Holder) bool { return h.ContainerID == "elsewhere" }

// leakedOf returns the last bytes of the IPs that a plan releases, in order.
func leakedOf(p Plan) (leaked []int) {
	for _, l := range p.Leaks {
		leaked = append(leaked, int(l.Addr.As4()[3]))
	}
	slices.Sort(leaked)
	return leaked
}

// planAfterGrace returns the plan of the second of two passes that are half an hour apart. Unless the node
// is deleted, the first must release nothing.
func planAfterGrace(t *testing.T, f cached) Plan {
	t.Helper()
	s := NewState()
	putBlocks(t, s, "b1", f.all...)
	if first, _ := s.Scan(f, epoch); f.node != owner.Absent && len(first.Leaks) > 0 {
		t.Errorf("%v are leaked without a grace period", leakedOf(first))
	}
	plan, _ := s.Scan(f, epoch.Add(30*time.Minute))
	return plan
}

// An IP that a live pod does not report is leaked only if the pod reports a later sandbox's IP for the same
// interface. Anything less would release the IP of a running sandbox (INV-2).
func TestOnlyANewerSandboxSupersedes(t *testing.T) {
	old := allocated{podSlot("c1"), owner.Unreported}
	newer := func(edits ...func(*block.Slot)) allocated { return allocated{podSlot("c2", edits...), owner.Present} }
	withoutUID := func(s *block.Slot) { s.Active.PodUID = "" }
	for name, tt := range map[string]struct {
		all    []allocated
		leaked []int
	}{
		"a newer sandbox":               {[]allocated{old, newer()}, []int{0}},
		"a newer sticky sandbox":        {[]allocated{old, newer(isSticky)}, []int{0}},
		"an older sticky sandbox":       {[]allocated{{podSlot("c1", isSticky), owner.Unreported}, newer()}, []int{0}},
		"the newest of two reported":    {[]allocated{newer(func(s *block.Slot) { s.Seq = 9 }), {podSlot("c0"), owner.Present}, old}, []int{2}},
		"the reported one is older":     {[]allocated{newer(), old}, nil},
		"the newer one is not reported": {[]allocated{old, {podSlot("c2"), owner.Unreported}}, nil},
		"on another interface":          {[]allocated{old, {podSlot("elsewhere"), owner.Present}}, nil},
		"the same sandbox":              {[]allocated{old, {podSlot("c1", hasHandle("other")), owner.Present}}, nil},
		"another network":               {[]allocated{old, newer(func(s *block.Slot) { s.Active.Network = "storage" })}, nil},
		"another interface":             {[]allocated{old, newer(func(s *block.Slot) { s.Active.IfName = "net1" })}, nil},
		"another pod": {[]allocated{
			old, {podSlot("c3", func(s *block.Slot) { s.Active.PodUID = "u2" }), owner.Unreported}, newer(func(s *block.Slot) { s.Active.PodUID = "u2" }),
		}, []int{1}},
		"no pod UID is recorded":     {[]allocated{{podSlot("c1", withoutUID), owner.Unreported}, newer(withoutUID)}, nil},
		"no sandbox is recorded":     {[]allocated{{podSlot(""), owner.Unreported}, newer()}, nil},
		"the newer one is a VM's":    {[]allocated{old, newer(isOfVM)}, nil},
		"the newer one has no owner": {[]allocated{old, newer(isSticky, hasNoNode)}, nil},
	} {
		for _, node := range []owner.Presence{owner.Present, owner.Silent} {
			if got := leakedOf(planAfterGrace(t, cached{node, tt.all})); !slices.Equal(got, tt.leaked) {
				t.Errorf("%s, the node is %v: leaked %v, want %v", name, node, got, tt.leaked)
			}
		}
	}
	if interfaceOfHolder(owner.Holder{Addr: addrAt(0)}) == interfaceOfHolder(owner.Holder{Addr: netip.IPv6Loopback()}) {
		t.Error("an IPv6 address can supersede an IPv4 address")
	}
}

// A rebuilt record ends when its interface reports another IP (INV-3). It never ends a record that an ADD has
// written, because its report may be the older of the two (INV-2).
func TestWhenARebuiltRecordEnds(t *testing.T) {
	type slot = block.Slot
	rebuilt := func(sandbox string, pod owner.Presence, edits ...func(*slot)) allocated {
		return allocated{podSlot(sandbox, append(edits, hasHandle("shop.web"))...), pod}
	}
	noInterface := func(s *slot) { s.Active.IfName = "" }
	onNet1 := func(s *slot) { s.Active.IfName = "net1" }
	added := allocated{podSlot("c2"), owner.Present}
	for name, tt := range map[string]struct {
		node   owner.Presence
		all    []allocated
		leaked []int
	}{
		"it is reported":                 {owner.Present, []allocated{rebuilt("", owner.Present)}, nil},
		"another IP is reported":         {owner.Present, []allocated{rebuilt("", owner.Unreported)}, []int{0}},
		"it is the later record":         {owner.Present, []allocated{added, rebuilt("c2", owner.Unreported)}, []int{1}},
		"the other IP is rebuilt too":    {owner.Present, []allocated{rebuilt("", owner.Unreported), rebuilt("", owner.Present)}, []int{0}},
		"only an annotation shows that":  {owner.Present, []allocated{rebuilt("", owner.Unreported, onNet1)}, []int{0}},
		"and the record has a sandbox":   {owner.Present, []allocated{rebuilt("c1", owner.Unreported, onNet1)}, nil},
		"the node is silent":             {owner.Silent, []allocated{rebuilt("", owner.Unreported), added}, nil},
		"no interface":                   {owner.Present, []allocated{rebuilt("", owner.Unreported, noInterface)}, nil},
		"no interface, but a new record": {owner.Present, []allocated{added, rebuilt("", owner.Unreported, noInterface)}, []int{1}},
		"the status is late":             {owner.Present, []allocated{{podSlot("c2"), owner.Unreported}, rebuilt("", owner.Present)}, nil},
		"its name has another pod": {owner.Present, []allocated{
			rebuilt("", owner.Absent), rebuilt("", owner.Present, func(s *slot) { s.Active.PodUID = "u2" }),
		}, []int{0}},
	} {
		if got := leakedOf(planAfterGrace(t, cached{tt.node, tt.all})); !slices.Equal(got, tt.leaked) {
			t.Errorf("%s: leaked %v, want %v", name, got, tt.leaked)
		}
	}
}

// The node is deleted. It keeps its tunnel IP and its blocks while anything may still run there (INV-2, INV-9).
func TestWhatADeletedNodeLoses(t *testing.T) {
	tunnel, gone := allocated{Slot: tunnelSlot()}, allocated{podSlot("c1"), owner.Absent}
	for name, tt := range map[string]struct {
		all         []allocated
		leaked      []int
		losesBlocks bool
	}{
		"two tunnels":                          {[]allocated{tunnel, {Slot: podSlot("", func(s *block.Slot) { s.Type = block.VXLANTunnel })}}, []int{0, 1}, true},
		"a host reservation":                   {[]allocated{tunnel, {Slot: podSlot("c1", func(s *block.Slot) { s.Type = block.WindowsReserved })}}, []int{0}, true},
		"a deleted pod":                        {[]allocated{tunnel, gone}, []int{1}, true},
		"a deleted VM":                         {[]allocated{tunnel, {podSlot("c1", isOfVM), owner.Absent}}, []int{1}, true},
		"a dead launcher of a VM that is kept": {[]allocated{tunnel, {podSlot("c1", isOfVM, func(s *block.Slot) { s.Active.VM = "stopped" }), owner.Absent}}, nil, true},
		"a pod":                                {[]allocated{tunnel, {podSlot("c1"), owner.Present}}, nil, false},
		"a pod with another IP":                {[]allocated{tunnel, {podSlot("c1"), owner.Unreported}}, nil, false},
		"a launcher":                           {[]allocated{tunnel, {podSlot("c1", isOfVM), owner.Present}}, nil, false},
		"the target of a VM without a UID": {[]allocated{tunnel, {podSlot("c1", onNodeB, func(s *block.Slot) {
			s.Type, s.Alternate = block.VM, podSlot("c2").Active
		}), owner.Absent}}, nil, false},
		"a sticky IP without a keeper":     {[]allocated{tunnel, {podSlot("c1", func(s *block.Slot) { s.Type = block.Sticky }), owner.Absent}}, nil, false},
		"a record without a handle":        {[]allocated{{podSlot("c1", hasHandle("")), owner.Absent}}, nil, true},
		"a handle with a live IP":          {[]allocated{gone, {podSlot("c1", onNodeB), owner.Present}}, nil, false},
		"the same with an unpacked record": {[]allocated{gone, {podSlot("c2", hasHandle("net.c1"), onNodeB), owner.Present}}, nil, false},
		"a handle in two forms":            {[]allocated{gone, {podSlot("c2", hasHandle("net.c1")), owner.Absent}}, []int{0, 1}, true},
	} {
		plan := planAfterGrace(t, cached{owner.Absent, tt.all})
		if got := leakedOf(plan); !slices.Equal(got, tt.leaked) || (len(plan.Nodes) > 0) != tt.losesBlocks {
			t.Errorf("%s: leaked %v, want %v; nodes to clear: %v", name, got, tt.leaked, plan.Nodes)
		}
	}
}

// Each IP is judged by its own node, also in a block that has the IPs of several. A node that exists keeps its
// tunnel IP and its blocks, even without pods (INV-2).
func TestSilentNodeLosesNothing(t *testing.T) {
	borrowed := allocated{podSlot("c1", onNodeB), owner.Absent}
	for _, own := range [][]allocated{nil, {{Slot: tunnelSlot()}}, {{podSlot("c2"), owner.Absent}}} {
		plan := planAfterGrace(t, cached{owner.Silent, append([]allocated{borrowed}, own...)})
		if !slices.Equal(leakedOf(plan), []int{0}) || len(plan.Nodes) > 0 {
			t.Errorf("with %+v: leaked %v; nodes to clear: %v", own, leakedOf(plan), plan.Nodes)
		}
	}
}

// A plan that has no room for all IPs of a handle takes none of them, unless that handle is its first (INV-9).
func TestPlanEndsWithAWholeHandle(t *testing.T) {
	for size, want := range map[int]int{3: Batch / 3 * 3, Batch + 1: Batch + 1} {
		var all []allocated
		for i := range Batch + 2 {
			all = append(all, allocated{podSlot(fmt.Sprint("c", i/size)), owner.Absent})
		}
		if plan := planAfterGrace(t, cached{owner.Present, all}); len(plan.Leaks) != want || !plan.Cut {
			t.Errorf("handles of %d IPs: planned %d, want %d; cut: %t", size, len(plan.Leaks), want, plan.Cut)
		}
	}
}

// No allocation inherits the grace period of another allocation, or of another state of its owner (INV-2, INV-8).
func TestGraceIsOfOneAllocation(t *testing.T) {
	first := func(s *block.Slot) { s.Seq = 1 }
	gone := allocated{podSlot("c1"), owner.Absent}
	for name, tt := range map[string]struct {
		before, after []allocated
		blockUID      string
		leaked        []int
	}{
		"nothing changes":            {[]allocated{gone}, []allocated{gone}, "b1", []int{0}},
		"the block is created again": {[]allocated{gone}, []allocated{gone}, "b2", nil},
		"the IP is allocated again":  {[]allocated{gone}, []allocated{{podSlot("c1", func(s *block.Slot) { s.Seq = 9 }), owner.Absent}}, "b1", nil},
		"another IP has the same sequence number": {
			[]allocated{gone, {podSlot("c2", first), owner.Present}}, []allocated{gone, {podSlot("c2", first), owner.Absent}}, "b1", []int{0},
		},
		"the pod of a superseded IP is deleted": {
			[]allocated{{podSlot("c1"), owner.Unreported}, {podSlot("c2"), owner.Present}}, []allocated{gone, {podSlot("c2"), owner.Absent}}, "b1", nil,
		},
	} {
		s := NewState()
		putBlocks(t, s, "b1", tt.before...)
		s.Scan(cached{owner.Present, tt.before}, epoch)
		putBlocks(t, s, tt.blockUID, tt.after...)
		if plan, _ := s.Scan(cached{owner.Present, tt.after}, epoch.Add(time.Hour)); !slices.Equal(leakedOf(plan), tt.leaked) {
			t.Errorf("%s: leaked %v, want %v", name, leakedOf(plan), tt.leaked)
		}
	}
}

// The record of another machine keeps the IP from pods for its whole lifetime, and no longer (INV-1, INV-3).
func TestRecordOfAnotherMachineExpires(t *testing.T) {
	const lifetime = ipam.OtherMachineLifetime
	all := []allocated{{Slot: otherMachineSlot(epoch.Add(-time.Minute))}, {Slot: otherMachineSlot(epoch.Add(24 * time.Hour))}}
	all[1].Handle = "stranger with a wrong clock"
	s := NewState()
	putBlocks(t, s, "b1", all...)
	for _, step := range []struct {
		after  time.Duration
		leaked []int
	}{{0, nil}, {lifetime - time.Minute - 1, nil}, {lifetime - time.Minute, []int{0}}, {lifetime, []int{0, 1}}} {
		if plan, _ := s.Scan(cached{owner.Absent, all}, epoch.Add(step.after)); !slices.Equal(leakedOf(plan), step.leaked) {
			t.Errorf("after %v: leaked %v, want %v", step.after, leakedOf(plan), step.leaked)
		}
	}
}
