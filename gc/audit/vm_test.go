// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// vmStage is the input of a case about a VM.
type vmStage struct {
	snapshot.Snapshot
	snapshottest.Cast
}

const (
	stopped, running   = snapshottest.LineStopped, snapshottest.LineRunning
	migrating, swapped = snapshottest.LineMigrating, snapshottest.LineSwapped
	targetOnly         = snapshottest.LineTargetOnly
)

func deleted(s *vmStage)  { s.VMUID, s.VMI = "", vmipam.Instance{} }
func switched(s *vmStage) { s.HandOff().Ready = true }
func failed(s *vmStage)   { s.HandOff().Failed = true }

func lostTarget(ago time.Duration) func(*vmStage) {
	return func(s *vmStage) {
		failed(s)
		s.VMI.Migration.TargetLost = s.At.Add(-ago)
	}
}

var vmCases = []struct {
	name, line, pods string
	plant            func(*vmStage)
	want             Code // of the only finding; "" for none
	what             string
}{
	{name: "a stopped VM (case D20)", line: stopped},
	{name: "a running VM", line: running, pods: "src"},
	{name: "source and target report one address (case S2)", line: migrating, pods: "src dst"},
	{name: "the source has had its DEL", line: targetOnly, pods: "src dst", plant: func(s *vmStage) { s.HandOff() }},
	{name: "the owners are swapped", line: swapped, pods: "src dst", plant: switched},
	{name: "a failed migration (case D19)", line: migrating, pods: "src dst", plant: failed},
	{name: "the failed target has had its DEL", line: running, pods: "src dst", plant: failed},
	{name: "post-copy has failed", line: swapped, pods: "src dst", plant: func(s *vmStage) { failed(s); s.VMI.Migration.PostCopy = true }},
	{name: "the source of a lost target may still exit", line: swapped, pods: "src dst", plant: lostTarget(time.Second)},
	{name: "the pod of a deleted VM runs", line: running, pods: "src", plant: deleted},
	{name: "the pod of a deleted VM may run", line: running, plant: func(s *vmStage) { s.VMUID, s.NodesAre = "", owner.Silent }},
	{name: "a user of the library wrote the slot", line: "1 allocated h 1020 type=vm", pods: "src", plant: deleted},
	{name: "no KubeVirt and no VM", line: "1 allocated h 1020 type=vm", plant: func(s *vmStage) { s.NoKubeVirt = errors.New("no CRD") }},
	{"a deleted VM (case K44)", stopped, "", deleted, LeakedAddress, "allocated to VM shop/db since 2026-12-01T10:02:00Z, and that VM is deleted"},
	{"a deleted VM has no dead owner", running, "", deleted, LeakedAddress, "that VM is deleted"},
	{"a restored VM has the name", stopped, "", func(s *vmStage) { s.VMUID = "v2" }, "", ""},
	{"an unplugged interface", stopped, "src", func(s *vmStage) { s.Pods = nil }, LeakedAddress, "that VM runs without the address"},
	{"a dead active owner", running, "", nil, DeadOwner, "pod shop/src on node node-a was deleted"},
	{"a dead target", migrating, "src", switched, DeadOwner, "pod shop/dst on node node-b was deleted"},
	{"a third pod", migrating, "src dst web", nil, UsedByAnother, "used by pod shop/web on node node-a, and allocated to VM shop/db on node node-a"},
	{"the guest runs in a pod that is no owner", running, "src dst", switched, UsedByAnother, "used by pod shop/dst"},
	{"the switch was missed", migrating, "src dst", switched, OwnersNotSwapped, "the guest in pod shop/dst on node node-b"},
	{"the way back was missed", swapped, "src dst", failed, OwnersNotSwapped, "the guest in pod shop/src on node node-a"},
	{"the source has outlived a lost target", swapped, "src dst", lostTarget(time.Hour), OwnersNotSwapped, "the guest in pod shop/src"},
	{"no intent", stopped, "", func(s *vmStage) { s.Handles = nil }, HandleIncomplete, "net.shop-db does not exist"},
	{"an empty intent", stopped, "", func(s *vmStage) { s.Handles["net.shop-db"] = datastore.Handle{} }, HandleIncomplete, "does not list it"},
	{"an unreadable intent", stopped, "", func(s *vmStage) {
		s.Handles, s.Unreadable = nil, []snapshot.Unreadable{{Object: s.HandleObject("net.shop-db"), Err: errors.New("no JSON")}}
	}, UnreadableObject, "no JSON"},
	{"INV-2 no KubeVirt", stopped, "", func(s *vmStage) { s.VMUID, s.NoKubeVirt = "", errors.New("no CRD") }, UnknownVirtualMachines, "no CRD"},
}

func TestVMs(t *testing.T) {
	for _, tc := range vmCases {
		t.Run(tc.name, func(t *testing.T) {
			var s vmStage
			s.Snapshot, s.Cast = snapshottest.WithVM(t, tc.line, strings.Fields(tc.pods)...)
			s.At = at("12:00:00")
			if tc.plant != nil {
				tc.plant(&s)
			}
			found := append(Objects(s.Snapshot, nil), Owners(s.Snapshot, s.Cast)...)
			for _, f := range found {
				if f.Code != tc.want || !strings.Contains(f.What, tc.what) || f.Severity != SeverityProblem {
					t.Errorf("%s %s: %s; want the problem %q: %s", f.Severity, f.Code, f.What, tc.want, tc.what)
				}
			}
			if tc.want != "" && len(found) != 1 {
				t.Errorf("%d findings, want one", len(found))
			}
		})
	}
}

// The collector releases the addresses of a deleted VM also with leakGracePeriod 0.
func TestDeletedVMWhileTheCollectionIsOff(t *testing.T) {
	s, c := snapshottest.WithVM(t, stopped)
	s.At, c.VMUID = at("12:00:00"), ""
	if f := WithCollector(Owners(s, c), owner.Present, 0)[0]; f.Severity != SeverityNotice {
		t.Errorf("%s: %s", f.Severity, f.Action)
	}
}

// To delete its pod does not take an address from a VM.
func TestAdviceForVMs(t *testing.T) {
	vm, _ := snapshottest.WithVM(t, stopped)
	for want, s := range map[bool]snapshot.Snapshot{true: vm, false: snapshottest.Sound(t)} {
		s.Pools[0].Spec.Gateway = pool.Gateway{Addr: s.Blocks[0].Addr(1)}
		f := Objects(s, nil)[0]
		if f.Code != GatewayInUse || strings.Contains(f.What, "VM shop/db") != want || strings.Contains(f.Action.String(), owner.NewVMAddress.String()) != want {
			t.Errorf("with a VM %v: %s: %s", want, f.What, f.Action)
		}
	}
}
