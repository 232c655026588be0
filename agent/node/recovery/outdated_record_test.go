// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/vmipam"
)

// oneRecord is a store with a single record.
type oneRecord struct {
	*adoptLibrary
	slot         block.Slot
	precondition block.OwnerPrecondition
	errWrite     error
}

func (r *oneRecord) Locate(context.Context, ...netip.Addr) ([]ipam.Located, error) {
	return []ipam.Located{{Holding: ipam.Holding{Attributes: ipam.Attributes{Slot: r.slot}}}}, nil
}

func (r *oneRecord) SetOwner(_ context.Context, _ netip.Addr, u block.OwnerUpdate, p block.OwnerPrecondition) (ipam.Assignment, error) {
	r.precondition = p
	if u.Type != nil {
		r.slot.Type = *u.Type
	}
	if u.Handle != nil {
		r.slot.Handle = *u.Handle
	}
	if u.Alternate != nil {
		r.slot.Alternate = *u.Alternate
	}
	r.slot.Active = *u.Active
	return ipam.Assignment{}, r.errWrite
}

// A running pod takes a record only from pods that have ended, or for which it is a guess (INV-2), and only as it was read (INV-8).
func TestWhichRecordARunningPodTakes(t *testing.T) {
	type slot = block.Slot
	user := usage.Use{Owner: sandboxOwner("u1"), Evidence: usage.Proven}
	annotated := with(user, func(u *usage.Use) { u.Evidence, u.Owner.Network = usage.Annotated, "a guess" })
	ended := slot{State: block.Allocated, Type: block.Workload, Handle: "net.u0", Seq: 7, Active: sandboxOwner("u0")}
	taken := with(ended, func(s *slot) { s.Handle, s.Active = "net.u1", user.Owner })
	guessed := with(ended, func(s *slot) { s.Handle, s.Active.PodUID, s.Active.ContainerID = "shop.pod-u0", "alive", "" })
	revived := with(ended, func(s *slot) { s.Active.PodUID, s.Active.ContainerID = "alive", "deleted" })

	sticky := with(ended, func(s *slot) {
		s.Type, s.Handle, s.Alternate = block.Sticky, "shop.pod-u1", sandboxOwner("u9")
		s.Active.Pod, s.Active.Node, s.Active.Keeper, s.Active.Retention = "pod-u1", "node-b", "StatefulSet.apps/db", block.RetainWhenScaled
	})
	resumed := with(sticky, func(s *slot) {
		s.Active.PodUID, s.Active.ContainerID, s.Active.Node, s.Alternate = "u1", "u1", "node-a", block.Owner{}
	})
	const claim = block.ClaimKind + "/db"
	ofClaim := func(s *slot) { s.Handle, s.Active.Keeper, s.Active.Retention = "claim/shop/db", claim, "" }
	claiming := with(user, func(u *usage.Use) { u.Owner.Keeper = claim })

	vm := with(ended, func(s *slot) {
		s.Type, s.Handle = block.VM, "vm"
		s.Active.Node, s.Active.VM, s.Active.VMUID, s.Active.VMIUID, s.Active.MigrationUID = "node-b", "vm", "vm-uid", "old", "m"
	})
	running := with(vm, func(s *slot) {
		s.Active = user.Owner
		s.Active.VM, s.Active.VMUID, s.Active.VMIUID = "vm", "vm-uid", "new"
	})
	for name, tt := range map[string]struct {
		u            usage.Use
		record, want slot // want is zero if the record must stay
	}{
		"an ended pod's":                  {user, ended, taken},
		"a guess for a running pod":       {user, guessed, taken},
		"the same, with a sandbox":        {u: user, record: with(guessed, func(s *slot) { s.Active.ContainerID = "c" })},
		"the same, on a second interface": {user, with(guessed, func(s *slot) { s.Active.ContainerID, s.Active.IfName = "c", "net1" }), taken},
		"a status against an annotation": {
			with(user, func(u *usage.Use) { u.Evidence = usage.Reported }), with(guessed, func(s *slot) { s.Active.IfName = "net1" }),
			with(taken, func(s *slot) { s.Handle = "shop.pod-u1" }),
		},
		"a guess of another node":         {u: user, record: with(guessed, func(s *slot) { s.Active.Node = "node-b" })},
		"a running pod's earlier sandbox": {user, revived, taken},
		"the same, against a report":      {u: with(user, func(u *usage.Use) { u.Evidence = usage.Reported }), record: revived},
		"two annotations":                 {u: annotated, record: with(guessed, func(s *slot) { s.Active.IfName = "net1" })},
		"a guess against a VM":            {u: with(user, func(u *usage.Use) { u.Owner.VM = "vm" }), record: guessed},
		"a guess against a report":        {u: with(user, func(u *usage.Use) { u.Evidence = usage.Reported }), record: guessed},
		"an ended pod's device":           {user, with(ended, func(s *slot) { s.Type = block.DRA }), taken},
		"a device of another node":        {u: user, record: with(ended, func(s *slot) { s.Type, s.Active.Node = block.DRA, "node-b" })},
		"a tunnel":                        {u: user, record: with(ended, func(s *slot) { s.Type, s.Active = block.VXLANTunnel, block.Owner{Node: "node-a"} })},
		"an unreadable record":            {u: user, record: with(ended, func(s *slot) { s.Raw = "?" })},
		"an unreadable pod":               {u: user, record: with(ended, func(s *slot) { s.Active.PodUID = "unreadable" })},
		"only an annotation has it":       {u: annotated, record: ended},
		"its space is not known":          {u: with(user, func(u *usage.Use) { u.IsGuess = true }), record: ended},
		"its sticky address":              {user, sticky, resumed},
		"the same, from its status":       {with(user, func(u *usage.Use) { u.Owner.IfName = "" }), sticky, resumed},
		"the same, by an annotation":      {annotated, sticky, resumed},
		"the same, retained":              {user, with(sticky, func(s *slot) { s.Active.PodUID, s.Active.Node = "alive", "" }), resumed},
		"the same, retained for itself":   {user, with(sticky, func(s *slot) { s.Active.PodUID, s.Active.ContainerID, s.Active.Node = "u1", "", "" }), resumed},
		"the same, on another network":    {user, with(sticky, func(s *slot) { s.Active.Network = "lan" }), taken},
		"the same, but it has a claim":    {claiming, sticky, taken},
		"its claim's":                     {claiming, with(sticky, ofClaim), with(resumed, ofClaim)},
		"a claim that it lacks":           {user, with(sticky, ofClaim), taken},
		"its VM's":                        {user, vm, running},
		"its stopped VM's":                {user, with(vm, func(s *slot) { s.Active = s.Active.WithoutPod() }), running},
		"another VM's":                    {user, with(vm, func(s *slot) { s.Active.VM = "other" }), taken},
		"a VM of another namespace":       {user, with(vm, func(s *slot) { s.Active.Namespace = "other" }), taken},
		"a VM whose target runs":          {u: user, record: with(vm, func(s *slot) { s.Alternate = sandboxOwner("alive") })},
	} {
		t.Run(name, func(t *testing.T) {
			launcher := func(uid, vmi string) kube.PodState {
				return kube.PodState{Namespace: "shop", Meta: kube.Meta{UID: uid, Launcher: &vmipam.Launcher{VMI: vmi, VMIUID: "new"}}}
			}
			a := adopterOn(nil, kube.PodState{Namespace: "shop"}, launcher("u2", "other"), launcher("u1", "vm"))
			a.answers.isGone = func(_ context.Context, o block.Owner) (bool, error) {
				if o.PodUID == "unreadable" {
					return true, memstore.ErrUnreachable
				}
				return o.PodUID != "alive" && o.HasPod(), nil
			}
			a.hadDel = func(o block.Owner) bool { return o.ContainerID == "deleted" }
			store := &oneRecord{slot: tt.record}
			a.ipam = store
			ok, err := a.correctRecord(t.Context(), tt.u)
			if (err != nil) != (tt.record.Active.PodUID == "unreadable") {
				t.Errorf("got %v", err)
			}
			if tt.want.State != block.Allocated {
				if ok || store.slot != tt.record {
					t.Errorf("got %t, and the record is %+v", ok, store.slot)
				}
				return
			}
			if !ok || store.slot != tt.want || store.precondition.Seq != tt.record.Seq || store.precondition.Handle != tt.record.Handle {
				t.Errorf("got %t and %+v under %+v, want %+v", ok, store.slot, store.precondition, tt.want)
			}
			store.precondition = block.OwnerPrecondition{}
			if ok, err := a.correctRecord(t.Context(), tt.u); !ok || err != nil || store.precondition.Seq != 0 {
				t.Errorf("again: %t, %v, and the record is %+v", ok, err, store.slot)
			}
			a.ipam = &oneRecord{slot: tt.record, errWrite: ipam.ErrStale}
			if ok, err := a.correctRecord(t.Context(), tt.u); ok || err == nil {
				t.Errorf("after a failed write: %t, %v", ok, err)
			}
		})
	}
}

// The sandboxes are listed before the record is read, and a later one may have taken it over meanwhile (INV-2).
func TestEarlierSandboxTakesNoRecordBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, earlier := adopterOn(nil), usage.Use{Owner: sandboxOwner("u1"), Evidence: usage.Proven}
		later := with(earlier.Owner, func(o *block.Owner) { o.ContainerID = "later" })
		a.adds.add(earlier.Owner.ContainerID, "u1", a.pods)
		<-time.After(time.Second)
		a.adds.add(later.ContainerID, "u1", a.pods)
		store := &oneRecord{slot: block.Slot{State: block.Allocated, Type: block.Workload, Handle: "net.later", Active: later}}
		a.ipam = store
		if ok, err := a.correctRecord(t.Context(), earlier); !ok || err != nil || store.slot.Active != later {
			t.Errorf("got %t, %v, and the record names %+v", ok, err, store.slot.Active)
		}
	})
}

// A pod that was deleted by force still runs, and the report of another pod may be older than its ADD (INV-2).
func TestReportTakesNoRecordFromTheLastAdd(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(testAdopter, *usage.Use, *block.Slot)
		want   bool
	}{
		"the record is of the last ADD": {func(testAdopter, *usage.Use, *block.Slot) {}, false},
		"it may be from a backup":       {func(a testAdopter, _ *usage.Use, _ *block.Slot) { a.isInJournal = false }, true},
		"it had a DEL":                  {func(a testAdopter, _ *usage.Use, _ *block.Slot) { a.hadDel = func(block.Owner) bool { return true } }, true},
		"it is a rebuilt one":           {func(_ testAdopter, _ *usage.Use, s *block.Slot) { s.Handle = "shop.pod-u2" }, true},
		"it is a sticky one of another node": {func(_ testAdopter, _ *usage.Use, s *block.Slot) {
			s.Type, s.Active.Node, s.Active.Keeper = block.Sticky, "node-b", block.NewKeeper(block.StatefulSetKind, "db")
		}, true},
		"the use is proven": {func(_ testAdopter, u *usage.Use, _ *block.Slot) { u.Evidence = usage.Proven }, true},
	} {
		a, u := adopterOn(nil), usage.Use{Owner: with(sandboxOwner("u1"), func(o *block.Owner) { o.ContainerID = "" }), Evidence: usage.Reported}
		a.isInJournal, a.answers.isGone = true, func(context.Context, block.Owner) (bool, error) { return true, nil }
		record := block.Slot{State: block.Allocated, Type: block.Workload, Handle: "net.u2", Active: sandboxOwner("u2")}
		tt.change(a, &u, &record)
		if _, ok, err := a.displaceOwner(t.Context(), u, record); ok != tt.want || err != nil {
			t.Errorf("%s: got %t, %v", name, ok, err)
		}
	}
}
