// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"testing"

	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// Each case changes this one: after a loss the address is free, the pod exists, and no runtime can tell (INV-13).
func TestDecide(t *testing.T) {
	type changes []func(*evidence)
	own := func(v *evidence) { v.record.Slot = slotOf(sandboxOwner("u1")) }
	other := func(v *evidence) { v.record.Slot = slotOf(sandboxOwner("u2")); v.record.Seq = v.address.Seq + 1 }
	older := func(v *evidence) { v.record.Seq = v.address.Seq - 1 }
	cooling := func(v *evidence) { v.record.State, v.record.Seq = block.Cooling, v.address.Seq }
	newBlock := func(v *evidence) { v.record.BlockUID = "b2" }
	fromReport := func(v *evidence) { v.record.Handle = block.RebuiltHandle("shop", v.record.Active.Pod) }
	elsewhere := func(v *evidence) { v.record.Active.Node = "node-b" }
	sticky := func(v *evidence) { v.record.Slot = stickySlot(v.record.Slot, statefulSet) }
	retained := func(v *evidence) { v.record.Active.Node, v.record.Active.ContainerID = "", "" }
	typed := func(to block.Type) func(*evidence) { return func(v *evidence) { v.record.Type = to } }
	ofInstance := func(uid string) func(*evidence) {
		return func(v *evidence) { v.entry, v.record.Slot = launcherEntry(), vmSlot(v.record.Slot, uid) }
	}
	guess := func(v *evidence) { v.entry.IsGuess = true }
	wasListed := func(v *evidence) { v.entry.WasListed = true }
	unlisted := func(v *evidence) { v.sandboxes = ready() }
	runs := func(v *evidence) { v.sandboxes = ready("u1") }
	hasStopped := func(v *evidence) { v.sandboxes = map[string]sweep.Sandbox{v.entry.ContainerID: {}} }
	bothRun := func(v *evidence) { v.sandboxes = ready("u1", "u2") }
	rival := func(v *evidence) { v.hasRival = true }
	noPod := func(v *evidence) { v.hasPod = false }
	noLoss := func(v *evidence) { v.mayBeLost = false }
	alternate := func(uid string) func(*evidence) { return func(v *evidence) { v.record.Alternate = sandboxOwner(uid) } }
	whereabouts := func(v *evidence) { v.isOfWhereabouts = true }
	for _, tt := range []struct {
		name    string
		changes changes
		want    verdict
	}{
		{"a lost record", changes{}, writeRecord},
		{"recorded", changes{own}, leaveAlone},
		{"recorded from its report", changes{own, fromReport}, replaceRecord},
		{"a sandbox that is starting", changes{unlisted}, writeRecord},
		{"a sandbox that is gone", changes{unlisted, wasListed}, leaveAlone},
		{"listed before, and no runtime now", changes{wasListed}, writeRecord},
		{"the pod was lost too", changes{noPod}, writeRecord},
		{"released", changes{noLoss}, leaveAlone},
		{"released, and the pod is gone", changes{noLoss, noPod}, endEntry},
		{"released, but it runs", changes{noLoss, noPod, cooling, runs}, writeRecord},
		{"it cools down from this sandbox", changes{cooling}, endEntry},
		{"it cools down in a backup", changes{cooling, older}, writeRecord},
		{"it cools down in another block", changes{cooling, newBlock}, writeRecord},
		{"a stranger's", changes{other, typed(block.Foreign)}, writeRecord},
		{"a guess, free", changes{guess}, writeRecord},
		{"a guess, recorded", changes{guess, own, fromReport}, leaveAlone},
		{"a guess displaces nobody", changes{guess, other, older, runs}, leaveAlone},
		{"an earlier pod of this node", changes{other, older}, replaceRecord},
		{"a later pod of this node, and the pod is gone", changes{other, noPod}, reportConflict},
		{"a later report on this node", changes{other, fromReport, bothRun}, replaceRecord},
		{"two pods of this node run", changes{other, older, bothRun}, reportConflict},
		{"an ordinary pod elsewhere", changes{other, older, elsewhere, runs}, reportConflict},
		{"an earlier sticky pod elsewhere", changes{other, older, elsewhere, sticky, rival, runs}, replaceRecord},
		{"a sticky pod elsewhere, and no runtime can tell", changes{other, older, elsewhere, sticky, rival}, reportConflict},
		{"a deleted sticky pod elsewhere, and no runtime can tell", changes{other, older, elsewhere, sticky}, replaceRecord},
		{"both pods are deleted, and no runtime can tell", changes{other, older, elsewhere, sticky, noPod}, reportConflict},
		{"a sticky pod elsewhere, and this sandbox was never listed", changes{other, older, elsewhere, sticky, unlisted, rival}, reportConflict},
		{"a sticky pod elsewhere, and this sandbox has stopped", changes{other, older, elsewhere, sticky, hasStopped}, reportConflict},
		{"a later sticky pod elsewhere", changes{other, elsewhere, sticky, runs}, reportConflict},
		{"retained before", changes{other, sticky, retained, older, noPod}, replaceRecord},
		{"retained since", changes{other, sticky, retained}, replaceRecord},
		{"retained since, and the pod is gone", changes{other, sticky, retained, noPod}, reportConflict},
		{"an earlier device", changes{other, older, typed(block.DRA)}, replaceRecord},
		{"an earlier device elsewhere", changes{other, older, elsewhere, typed(block.DRA)}, reportConflict},
		{"a later device", changes{other, typed(block.DRA)}, reportConflict},
		{"a Service's", changes{other, older, typed(block.LoadBalancer)}, reportConflict},
		{"of an unknown type", changes{other, older, typed("newer")}, reportConflict},
		{"the other launcher", changes{other, elsewhere, ofInstance("vmi")}, joinVM},
		{"an earlier instance", changes{other, elsewhere, older, ofInstance("earlier"), runs}, joinVM},
		{"a later instance", changes{other, elsewhere, ofInstance("later")}, reportConflict},
		{"recorded as the second launcher", changes{other, ofInstance("vmi"), alternate("u1")}, leaveAlone},
		{"two later launchers", changes{other, elsewhere, ofInstance("vmi"), alternate("u3")}, reportConflict},
		{"two earlier launchers", changes{other, elsewhere, older, rival, ofInstance("vmi"), alternate("u3")}, joinVM},
		{"another VM", changes{other, older, ofInstance("x"), func(v *evidence) { v.entry.VM = "db" }}, replaceRecord},
		{"another pod's, with the same sequence", changes{other, elsewhere, func(v *evidence) { v.record.Seq = v.address.Seq }}, reportConflict},
		{"a VM in another namespace", changes{other, older, ofInstance("x"), func(v *evidence) { v.entry.Namespace = "lab" }}, replaceRecord},
		{"stopped, and still listed", changes{hasStopped, wasListed}, writeRecord},
		{"a later report, and the pod is gone", changes{other, fromReport, noPod}, replaceRecord},
		{"another interface of its sandbox", changes{own, runs, func(v *evidence) { v.entry.IfName = "net1" }}, replaceRecord},
		{"a record that names no pod", changes{other, older, func(v *evidence) { v.record.Active = block.Owner{} }}, reportConflict},
		{"whereabouts serves, and only the sandbox is left", changes{whereabouts, noPod, runs}, leaveAlone},
		{"a guess, recorded without a sandbox", changes{guess, noLoss, noPod, func(v *evidence) { v.record.Slot = reportedSlot() }}, leaveAlone},
		{"a guess, retained after its pod", changes{guess, own, sticky, retained, noLoss, noPod}, endEntry},
	} {
		e := entryOf("u1", "10.0.0.2")
		v := evidence{node: "node-a", entry: e, address: e.Addresses[0], record: ipam.Attributes{BlockUID: "b1"}, hasPod: true, mayBeLost: true}
		for _, change := range tt.changes {
			change(&v)
		}
		if got := v.decide(); got != tt.want {
			t.Errorf("%s: got verdict %d, want %d", tt.name, got, tt.want)
		}
	}
}

const statefulSet = "StatefulSet.apps/web"

func stickySlot(s block.Slot, keeper block.Keeper) block.Slot {
	s.Type, s.Active.Keeper = block.Sticky, keeper
	s.Handle = s.Active.StickyHandle()
	return s
}

func vmSlot(s block.Slot, instance string) block.Slot {
	s.Type, s.Active.VM, s.Active.VMUID, s.Active.VMIUID = block.VM, "vm", "vm-uid", instance
	return s
}

func launcherEntry() ledger.Entry {
	return with(entryOf("u1", "10.0.0.2"), func(e *ledger.Entry) { e.VM, e.VMIUID = "vm", "vmi" })
}

func TestReplacedRecordStaysStickyOnlyForItsKeeper(t *testing.T) {
	claim := block.NewKeeper(block.ClaimKind, "db")
	for name, tt := range map[string]struct {
		owner         block.Owner
		keeper, claim block.Keeper
		staysSticky   bool
	}{
		"its name":        {onNodeB("u1"), statefulSet, "", true},
		"another name":    {onNodeB("u2"), statefulSet, "", false},
		"another network": {with(onNodeB("u1"), func(o *block.Owner) { o.Network = "lan" }), statefulSet, "", false},
		"its claim":       {onNodeB("u2"), claim, claim, true},
		"another's claim": {onNodeB("u1"), claim, "", false},
		"a new claim":     {onNodeB("u1"), statefulSet, claim, false},
	} {
		e, want := entryOf("u1", "10.0.0.2"), sandboxOwner("u1")
		if e.Claim = tt.claim; tt.staysSticky {
			want.Keeper = tt.keeper
		}
		if got := replacementOf(e, stickySlot(slotOf(tt.owner), tt.keeper), "node-a"); (got.Type == nil) != tt.staysSticky || *got.Active != want {
			t.Errorf("%s: got %+v for %+v", name, got, *got.Active)
		}
	}
}

func TestInstanceDecidesWhichLauncherIsActive(t *testing.T) {
	for name, tt := range map[string]struct {
		recorded, node string
		migration      vmipam.Migration
		want           string
	}{
		"the source":                  {"vmi", "node-a", vmipam.Migration{TargetNode: "node-b"}, "u1,u2"},
		"the guest has left":          {"vmi", "node-a", vmipam.Migration{TargetNode: "node-b", Ready: true}, "u2,u1"},
		"the migration has failed":    {"vmi", "node-a", vmipam.Migration{TargetNode: "node-b", Ready: true, Failed: true}, "u1,u2"},
		"the target":                  {"vmi", "node-b", vmipam.Migration{TargetNode: "node-a", TargetPod: "pod-u1"}, "u2,u1"},
		"the guest has arrived":       {"vmi", "node-b", vmipam.Migration{TargetNode: "node-a", TargetPod: "pod-u1", Ready: true}, "u1,u2"},
		"it is in another pod here":   {"vmi", "node-a", vmipam.Migration{TargetNode: "node-a", TargetPod: "pod-u2", Ready: true}, "u2,u1"},
		"another pod here has failed": {"vmi", "node-a", vmipam.Migration{TargetNode: "node-a", TargetPod: "pod-u2", Failed: true}, "u1,u2"},
		"an earlier instance":         {"earlier", "node-b", vmipam.Migration{}, "u1,"},
	} {
		vmi := vmipam.Instance{UID: "vmi", Node: tt.node, Migration: tt.migration}
		active, alternate := placeLauncher(launcherEntry(), vmSlot(slotOf(onNodeB("u2")), tt.recorded), "node-a", vmi)
		if got := active.PodUID + "," + alternate.PodUID; got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestLauncherIsNotItsOwnPartner(t *testing.T) {
	active, alternate := placeLauncher(launcherEntry(), vmSlot(slotOf(nextSandbox()), "vmi"), "node-a", vmipam.Instance{})
	if active.ContainerID != "u1" || alternate.HasPod() {
		t.Errorf("got %+v and %+v", active, alternate)
	}
}

func TestRecordOfAGuessRemainsAGuess(t *testing.T) {
	if b := bookingOf(with(entryOf("u1", "10.0.0.2"), asGuess), addr2, "node-a"); b.Handle != reportedSlot().Handle {
		t.Errorf("got %+v", b)
	}
}
