// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// An ADD takes over the address of its own pod or VM without asking whether anybody runs. So a name, or a field that
// is empty on both sides, must not make two owners the same (INV-1).
func TestWhichOwnersAreTheSame(t *testing.T) {
	type owner = block.Owner
	for name, tt := range map[string]struct {
		a, b             owner
		pod, sandbox, vm bool
	}{
		"one sandbox":           {owner{PodUID: "u", ContainerID: "c"}, owner{PodUID: "u", ContainerID: "c"}, true, true, false},
		"two sandboxes":         {owner{PodUID: "u", ContainerID: "c"}, owner{PodUID: "u", ContainerID: "d"}, true, false, false},
		"two interfaces":        {owner{PodUID: "u", IfName: "eth0"}, owner{PodUID: "u", IfName: "net1"}, true, false, false},
		"a sandbox without UID": {owner{PodUID: "u", ContainerID: "c"}, owner{ContainerID: "c"}, true, false, false},
		"two adopted pods":      {owner{Pod: "p", PodUID: "u"}, owner{Pod: "p", PodUID: "v"}, false, false, false},
		"two pods without UID":  {owner{Pod: "p", ContainerID: "c"}, owner{Pod: "p", ContainerID: "d"}, false, false, false},
		"a restored VM":         {owner{PodUID: "u", VM: "db", VMUID: "1"}, owner{VM: "db", VMUID: "2"}, false, false, true},
		"two VMs":               {owner{PodUID: "u", VM: "db", VMUID: "1"}, owner{VM: "web", VMUID: "1"}, false, false, false},
		"two namespaces":        {owner{PodUID: "u", Namespace: "a", VM: "db", VMUID: "1"}, owner{VM: "db", VMUID: "1"}, false, false, false},
		"a VM without UID":      {owner{PodUID: "u", VM: "db"}, owner{VM: "db", VMUID: "1"}, false, false, false},
	} {
		if pod, sandbox, vm := isPod(tt.a)(tt.b), isSandbox(tt.a)(tt.b), isSameVM(tt.a, tt.b); pod != tt.pod || sandbox != tt.sandbox || vm != tt.vm {
			t.Errorf("%s: the same pod %t, sandbox %t, VM %t", name, pod, sandbox, vm)
		}
	}
}

// Only the source and the target of one migration may share an address (INV-1).
func TestWhichPodIsTheSource(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*arrival, *block.Owner)
		want   bool
	}{
		"the launcher on the VMI's node":  {func(*arrival, *block.Owner) {}, true},
		"a launcher with an ordinary IP":  {func(_ *arrival, o *block.Owner) { o.VMIUID, o.PodUID = "", "listed" }, true},
		"another pod on that node":        {func(_ *arrival, o *block.Owner) { o.VMIUID = "" }, false},
		"a launcher of an earlier run":    {func(_ *arrival, o *block.Owner) { o.VMIUID = "earlier" }, false},
		"a launcher on another node":      {func(_ *arrival, o *block.Owner) { o.Node = "node-c" }, false},
		"the new pod is no target":        {func(a *arrival, _ *block.Owner) { a.launcher.MigrationUID = "" }, false},
		"the guest has arrived":           {func(a *arrival, _ *block.Owner) { a.launcher.Arrived = true }, false},
		"the new pod is on the same node": {func(a *arrival, _ *block.Owner) { a.Node.Name = "node-a" }, false},
	} {
		a := arrival{launcher: Launcher{MigrationUID: "m"}, vmi: Instance{UID: "vmi", Node: "node-a", Pods: []string{"listed"}}}
		a.Node.Name = "node-b"
		o := block.Owner{PodUID: "u", VMIUID: "vmi", Node: "node-a"}
		tt.change(&a, &o)
		if got := a.isSource(o); got != tt.want {
			t.Errorf("%s: it is the source: %t", name, got)
		}
	}
}

// launcherOn returns the first interface of a pod of the run vmiUID.
func launcherOn(node, uid, vmiUID string) block.Owner {
	return block.Owner{
		Network: "pods", IfName: "eth0", Namespace: "shop", Pod: uid, PodUID: uid, ContainerID: uid, Node: node, VM: "db", VMUID: "vm", VMIUID: vmiUID,
	}
}

// arrivalOnNodeB is the ADD of the pod "new". With a migration it is the target, and the guest runs in "source".
func arrivalOnNodeB(migrationUID string) arrival {
	a := arrival{
		launcher: Launcher{MigrationUID: migrationUID, Interfaces: []string{"eth0", "net1"}},
		vmi:      Instance{Name: "db", UID: "vmi", VMUID: "vm", Node: "node-a", Pods: []string{"listed"}, Migration: Migration{SourcePod: "source"}},
	}
	a.V4.Count, a.Node.Name, a.Owner = 1, "node-b", launcherOn("node-b", "new", "vmi")
	return a
}

func changed(o block.Owner, change func(*block.Owner)) block.Owner {
	change(&o)
	return o
}

// A pod that an ADD takes off an address is no longer protected by it. So the other pod of a migration must stay (INV-2),
// and every other pod must go, which makes the ADD ask whether it has ended (INV-1).
func TestOwnersAfterAnADD(t *testing.T) {
	me, source := launcherOn("node-b", "new", "vmi"), launcherOn("node-a", "source", "vmi")
	other, earlier := launcherOn("node-c", "other", "vmi"), launcherOn("node-c", "earlier", "earlier")
	waiting := changed(me, func(o *block.Owner) { o.MigrationUID = "m" })
	oldSandbox := func(o *block.Owner) { o.ContainerID = "old" }
	reported := changed(source, func(o *block.Owner) { o.ContainerID = "" })
	for name, tt := range map[string]struct {
		migration     string
		before, after owners
	}{
		"a target":                        {"m", owners{active: source}, owners{source, waiting}},
		"a target after a missed switch":  {"m", owners{other, source}, owners{source, waiting}},
		"a target without its source":     {"m", owners{earlier, other}, owners{active: me}},
		"a promoted target":               {"m", owners{changed(me, oldSandbox), source}, owners{me, source}},
		"a former source":                 {"", owners{other, changed(me, oldSandbox)}, owners{other, me}},
		"a source from a report":          {"m", owners{active: changed(reported, func(o *block.Owner) { o.Network = "guessed" })}, owners{reported, waiting}},
		"a target's new sandbox":          {"m", owners{source, changed(waiting, oldSandbox)}, owners{source, waiting}},
		"a source after its DEL":          {"", owners{me.WithoutPod(), other}, owners{me, other}},
		"a start after an earlier target": {"", owners{earlier.WithoutPod(), earlier}, owners{active: me}},
	} {
		if got := arrivalOnNodeB(tt.migration).ownersAfterAdd(block.Slot{Active: tt.before.active, Alternate: tt.before.alternate}); got != tt.after {
			t.Errorf("%s: the owners are %+v, want %+v", name, got, tt.after)
		}
	}
}

// The interface keeps the address that is in use and releases the others (INV-3). It neither takes nor releases one
// that belongs to another interface, network or running pod (INV-1, INV-2).
func TestWhatAnInterfaceKeepsAndReleases(t *testing.T) {
	const keeps, releases, leaves = "keeps", "releases", "leaves"
	me, source := launcherOn("node-b", "new", "vmi"), launcherOn("node-a", "source", "vmi")
	stopped, camera := me.WithoutPod(), block.NewKeeper(block.ClaimKind, "camera")
	named := func(o block.Owner, ifName string) block.Owner {
		return changed(o, func(o *block.Owner) { o.IfName = ifName })
	}
	restarted := changed(me, func(o *block.Owner) { o.ContainerID = "old" })
	claimed := changed(stopped, func(o *block.Owner) { o.Keeper = camera })
	onBlue := changed(stopped, func(o *block.Owner) { o.Network = "blue" })
	other := launcherOn("node-c", "other", "vmi")
	guessed := changed(me, func(o *block.Owner) { o.Network, o.ContainerID = "guessed", "" })
	for name, tt := range map[string]struct {
		migration    string
		isRequested  bool   // the request names the first address
		older, newer owners // of two addresses; the second has the higher sequence
		want         [2]string
	}{
		"two unused ones":                {"", false, owners{active: stopped}, owners{active: stopped}, [2]string{releases, keeps}},
		"its sandbox has one":            {"", false, owners{active: me}, owners{active: restarted}, [2]string{keeps, releases}},
		"its pod has one":                {"", false, owners{active: restarted}, owners{active: stopped}, [2]string{keeps, releases}},
		"its claim has one":              {"", false, owners{active: claimed}, owners{active: stopped}, [2]string{keeps, releases}},
		"one is of an earlier VM":        {"", false, owners{active: stopped}, owners{active: changed(stopped, func(o *block.Owner) { o.VMUID = "old" })}, [2]string{keeps, releases}},
		"an earlier run has the surplus": {"", false, owners{active: me}, owners{active: launcherOn("node-c", "earlier", "earlier")}, [2]string{keeps, releases}},
		"the guest has one":              {"m", false, owners{active: source}, owners{active: launcherOn("node-a", "dead", "vmi")}, [2]string{keeps, leaves}},
		"the interface has moved":        {"", false, owners{active: named(stopped, "net1")}, owners{active: onBlue}, [2]string{leaves, keeps}},
		"a spare one":                    {"", false, owners{active: stopped}, owners{active: named(stopped, "gone")}, [2]string{keeps, leaves}},
		"a spare one on another network": {"", false, owners{active: named(me, "gone")}, owners{active: named(onBlue, "gone")}, [2]string{leaves, leaves}},
		"the pod's other interface":      {"m", false, owners{source, named(me, "net1")}, owners{stopped, named(source, "net1")}, [2]string{leaves, leaves}},
		"requested and unused":           {"", true, owners{active: named(stopped, "net1")}, owners{active: stopped}, [2]string{keeps, releases}},
		"requested and in use":           {"", true, owners{active: named(me, "net1")}, owners{active: named(stopped, "net1")}, [2]string{leaves, leaves}},
		"a target has the surplus":       {"", false, owners{active: me}, owners{active: other}, [2]string{keeps, leaves}},
		"the source is the alternate":    {"m", false, owners{named(other, "net1"), source}, owners{active: named(stopped, "net1")}, [2]string{keeps, leaves}},
		"active on another interface":    {"", false, owners{named(source, "net1"), other}, owners{active: named(stopped, "net1")}, [2]string{leaves, leaves}},
		"its pod has reported one":       {"", false, owners{active: guessed}, owners{active: stopped}, [2]string{keeps, releases}},
	} {
		var slots []ipam.Located
		for i, o := range []owners{tt.older, tt.newer} {
			s := ipam.Located{Pool: pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/26")}.WithDefaults()}}
			s.Addr = block.AddrAt(s.Pool.Spec.CIDR, i+1)
			s.Slot = block.Slot{State: block.Allocated, Type: block.VM, Handle: "h", Seq: uint64(i), Active: o.active, Alternate: o.alternate}
			slots = append(slots, s)
		}
		a := arrivalOnNodeB(tt.migration)
		a.Owner.Keeper = camera
		if tt.isRequested {
			a.Request.Request = a.WithNamed([]netip.Addr{slots[0].Addr})
		}
		chosen, err := a.chooseAddrs(slots)
		got := [2]string{leaves, leaves}
		for _, s := range chosen.keep {
			got[s.Seq] = keeps
		}
		for _, s := range a.releasableSurplus(chosen) {
			got[s.Seq] = releases
		}
		if err != nil || got != tt.want {
			t.Errorf("%s: got %v, %v; want %v", name, got, err, tt.want)
		}
	}
}

// A record without a sandbox may name the wrong network, so only its interface ties it to an ADD. Otherwise an
// interface would take the address that the guest uses on another network (INV-1).
func TestReportedAddressStaysWithItsInterface(t *testing.T) {
	for ifName, want := range map[string]int{"eth0": 1, "net1": 0, "net2": 0} { // the target has no net2
		source := launcherOn("node-a", "source", "vmi")
		source.Network, source.ContainerID, source.IfName = "blue", "", ifName
		var s ipam.Located
		s.Slot = block.Slot{State: block.Allocated, Type: block.Workload, Handle: "h", Active: source}
		own, spare := arrivalOnNodeB("m").findCandidates([]ipam.Located{s})
		if len(own) != want || len(spare) > 0 {
			t.Errorf("the source reports an address on %s: eth0 has %d own and %d spare addresses, want %d and 0", ifName, len(own), len(spare), want)
		}
	}
}

// Every pod with an address of the claim is a rival, unless it belongs to this run or has ended (INV-1).
func TestWhichPodIsARival(t *testing.T) {
	ended := launcherOn("node-c", "ended", "earlier")
	for o, want := range map[block.Owner]bool{
		launcherOn("node-c", "stranger", "other"): true,
		launcherOn("node-c", "stranger", ""):      true,
		launcherOn("node-a", "source", "vmi"):     false,
		launcherOn("node-a", "listed", ""):        false,
		ended:                                     false,
	} {
		var h ipam.Allocation
		h.Active = o
		if _, got := arrivalOnNodeB("").findRival([]ipam.Allocation{h}, []block.Hold{{By: ended}}); got != want {
			t.Errorf("pod %s of the run %q is a rival: %t", o.Pod, o.VMIUID, got)
		}
	}
}

// A pod that names its address keeps it in any pool. Only the pod that has it already may share it with a node (INV-1).
func TestWhichRulesApplyToAKeptAddress(t *testing.T) {
	for _, tt := range []struct {
		pod                string
		isStatic, isOfNode bool
		want               permit.Outcome
	}{{"new", true, true, permit.Granted}, {"new", false, false, permit.Another}, {"old", true, false, permit.Granted}, {"old", true, true, permit.Refused}} {
		a, s := arrivalOnNodeB(""), ipam.Located{Pool: pool.Pool{Name: "v4"}}
		a.V4.Pools, s.Addr = []string{"other"}, netip.MustParseAddr("10.0.0.2")
		s.Slot = block.Slot{State: block.Allocated, Type: block.VM, Active: launcherOn("node-b", tt.pod, "vmi")}
		if tt.isStatic {
			a.Request.Request = a.WithNamed([]netip.Addr{s.Addr})
		}
		if tt.isOfNode {
			a.HostAddrs = a.ListFixed()
		}
		if got := a.judge(s); got.Outcome != tt.want {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

func TestOnlyARunningGuestKeepsAnAddressThatExcludesItsNamespace(t *testing.T) {
	for _, network := range []string{"pods", "renamed"} {
		for migrationUID, want := range map[string]permit.Outcome{"m": permit.Granted, "": permit.Refused} {
			a, s := arrivalOnNodeB(migrationUID), ipam.Located{Pool: pool.Pool{Name: "v4"}}
			a.Owner.Network, s.Addr = network, netip.MustParseAddr("10.0.0.2")
			a.reservations = []pool.Reservation{{NamespaceSelector: "team=other", Hosts: []pool.MACReservation{{Addrs: []netip.Addr{s.Addr}}}}}
			s.Slot = block.Slot{State: block.Allocated, Type: block.VM, Active: launcherOn("node-a", "source", "vmi")}
			if got := a.judge(s); got.Outcome != want {
				t.Errorf("network %s, migration %q: got %+v", network, migrationUID, got)
			}
		}
	}
}

func TestFactsAboutAnAddressOfTheVM(t *testing.T) {
	const mac = "02:00:00:00:00:01"
	addr := netip.MustParseAddr("10.0.0.1")
	reserveFor := func(a *arrival, mac string) {
		a.reservations = []pool.Reservation{{Hosts: []pool.MACReservation{{MAC: mac, Addrs: []netip.Addr{addr}}}}}
	}
	leaveToOthers := func(a *arrival) { a.ForOtherInterfaces = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")} }
	type held = choice.Held
	for name, tt := range map[string]struct {
		change func(*arrival, *block.Owner)
		want   held
	}{
		"the guest has it":        {func(*arrival, *block.Owner) {}, held{IsOfInterface: true, IsSurelyOwn: true, IsInGuest: true}},
		"on an unplugged link":    {func(_ *arrival, o *block.Owner) { o.IfName = "podB" }, held{IsInGuest: true}},
		"on this link's old name": {func(_ *arrival, o *block.Owner) { o.IfName = "net1" }, held{IsOfInterface: true, IsSurelyOwn: true, IsInGuest: true}},
		"on another old name":     {func(_ *arrival, o *block.Owner) { o.IfName = "net2" }, held{IsOfInterface: true, IsInGuest: true}},
		"this link is being added": {
			func(a *arrival, o *block.Owner) { o.IfName, a.vmi.GuestLinks = "net1", []string{"podB", "net1"} }, held{IsInGuest: true},
		},
		"an earlier run had it": {func(_ *arrival, o *block.Owner) { o.IfName, o.VMIUID = "net1", "earlier" }, held{}},
		"with the same claim": {
			func(a *arrival, o *block.Owner) {
				a.Owner.Keeper = block.NewKeeper(block.ClaimKind, "lan")
				o.IfName, o.VMIUID, o.Keeper = "podB", "earlier", a.Owner.Keeper
			},
			held{IsOfInterface: true, IsOfClaim: true},
		},
		"it is reserved for this link": {func(a *arrival, _ *block.Owner) { reserveFor(a, mac) }, held{IsOfInterface: true, IsSurelyOwn: true, IsInGuest: true}},
		"or for another MAC address": {
			func(a *arrival, _ *block.Owner) { reserveFor(a, "02:00:00:00:00:02") }, held{IsOfInterface: true, IsSurelyOwn: true, IsInGuest: true, IsReservedForOtherMAC: true},
		},
		"another link is to get it": {
			func(a *arrival, _ *block.Owner) { leaveToOthers(a) }, held{IsOfInterface: true, IsSurelyOwn: true, IsInGuest: true, IsForOtherInterface: true},
		},
		"but this sandbox has it": {func(a *arrival, o *block.Owner) { leaveToOthers(a); *o = a.Owner }, held{IsOfInterface: true, IsSurelyOwn: true, IsOfPod: true, IsInSandbox: true}},
		"on a link that is being added": {
			func(a *arrival, o *block.Owner) { *o, a.vmi.GuestLinks = a.Owner, []string{"podB", "net1"} }, held{IsOfInterface: true, IsSurelyOwn: true, IsOfPod: true, IsInSandbox: true},
		},
	} {
		a, last := arrivalOnNodeB("m"), launcherOn("node-a", "source", "vmi")
		a.MAC, a.Owner.IfName, last.IfName = mac, "podA", "podA"
		a.launcher.Interfaces, a.vmi.GuestLinks = []string{"eth0", "podA"}, []string{"podA", "net1", "podB", "net2"}
		tt.change(&a, &last)
		var s ipam.Located
		s.Addr, s.Slot = addr, block.Slot{State: block.Allocated, Type: block.VM, Active: last}
		got := a.describe(s)
		tt.want.Addr, tt.want.Verdict, tt.want.Obstacle = addr, got.Verdict, got.Obstacle // other tests cover the last two
		if got != tt.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
