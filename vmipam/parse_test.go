// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/internal/multus"
)

var failureTime = time.Date(2026, 3, 2, 10, 0, 5, 0, time.UTC)

func failureAfterSwitch(reason string) string {
	return `{"status": {"migrationState": {"targetNodeDomainReadyTimestamp": "2026-03-02T10:00:00Z",
		"failed": true, "endTimestamp": "2026-03-02T10:00:05Z", "failureReason": "` + reason + `"}}}`
}

var parsedInstances = map[string]Instance{
	`{"metadata": {"namespace": "shop", "name": "db", "uid": "i", "ownerReferences": [
		{"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachine", "name": "db", "uid": "v", "controller": true}]},
	  "status": {"nodeName": "a", "activePods": {"q": "b", "p": "a"}, "migrationState": {
		"migrationUid": "m", "sourcePod": "s", "targetPod": "t", "targetNode": "b", "endTimestamp": null,
		"targetNodeDomainReadyTimestamp": "2026-03-02T10:00:00Z", "abortRequested": true}}}`: {
		Namespace: "shop", Name: "db", UID: "i", VMUID: "v", Node: "a", Pods: []string{"p", "q"},
		Migration: Migration{UID: "m", SourcePod: "s", TargetPod: "t", TargetNode: "b", Ready: true},
	},
	// Case K41: the instances of a replica set have no VM.
	`{"metadata": {"uid": "i", "ownerReferences": [
		{"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachineInstanceReplicaSet", "uid": "r", "controller": true}]}}`: {UID: "i", VMUID: "i"},

	`{"status": {"phase": "WaitingForSync"}}`: {Decentralized: true},

	`{"status": {"migrationState": {"sourceState": {"syncAddress": "192.0.2.1:9185"}}}}`: {Decentralized: true},

	// A receiver, whose first attempt has failed.
	`{"metadata": {"annotations": {"kubevirt.io/create-migration-target": "true"}},
	  "status": {"phase": "Scheduling", "migrationState": {"failed": true}}}`: {Decentralized: true, Migration: Migration{Failed: true}},

	// A receiver that has its guest.
	`{"metadata": {"annotations": {"kubevirt.io/create-migration-target": "true"}}, "status": {"phase": "Running"}}`: {},

	// A sender. It stays like this if the migration is cancelled before the hand-off.
	`{"metadata": {"uid": "i"}, "status": {"phase": "Running", "migrationState": {
		"sourceState": {"virtualMachineInstanceUID": "i", "syncAddress": "192.0.2.2:9185"},
		"targetState": {"virtualMachineInstanceUID": "j", "syncAddress": "192.0.2.1:9185"}}}}`: {UID: "i", VMUID: "i"},

	`{"status": {"phase": "Failed", "migrationState": {"mode": "PostCopy"}}}`: {Finished: true, Migration: Migration{PostCopy: true}},

	`{"status": {"phase": "Succeeded", "migrationState": {"mode": "Paused"}}}`: {Finished: true},

	failureAfterSwitch(""):                      {Migration: Migration{Ready: true, Failed: true, TargetLost: failureTime}},
	failureAfterSwitch("Target pod is down"):    {Migration: Migration{Ready: true, Failed: true, TargetLost: failureTime}},
	failureAfterSwitch("Live migration failed"): {Migration: Migration{Ready: true, Failed: true}},

	// Before the switch the source has the guest, whoever reports the failure.
	`{"status": {"migrationState": {"failed": true, "endTimestamp": "2026-03-02T10:00:05Z"}}}`: {Migration: Migration{Failed: true}},

	`{"metadata": {"uid": "i"}, "status": {"migrationState": {"sourceState": {"virtualMachineInstanceUID": "i"}, "targetState": {}}}}`: {UID: "i", VMUID: "i"},

	`{"status": {"migrationState": {"sourceState": {"virtualMachineInstanceUID": "j"}, "completed": true, "endTimestamp": "2026-03-02T10:00:00Z"}}}`: {
		Migration: Migration{Completed: true},
	},
}

func TestParseInstance(t *testing.T) {
	for text, want := range parsedInstances {
		got, err := ParseInstance([]byte(text))
		if d := cmp.Diff(want, got); d != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", text, err, d)
		}
	}
	if _, err := ParseInstance([]byte(`{"status": {"migrationState": {"failed": "yes"}}}`)); err == nil {
		t.Error("a migration that may have failed was accepted")
	}
}

func TestLauncherOf(t *testing.T) {
	vmi := Reference{APIVersion: "kubevirt.io/v1", Kind: "VirtualMachineInstance", Name: "db", UID: "i", Controller: true}
	labels := map[string]string{"kubevirt.io": "virt-launcher", "kubevirt.io/migrationJobUID": "m"}
	for networks, interfaces := range map[string][]string{
		"":                 {"eth0"},
		"lan, shop/lab@x ": {"eth0", "net1", "x"},
		`[{"name": "lan", "interface": "pod1"}, {"name": "lab"}]`: {"eth0", "pod1", "net2"},
	} {
		got := LauncherOf(vmi, labels, map[string]string{multus.NetworksKey: networks, "kubevirt.io/migration-target-ready-timestamp": "now"})
		if d := cmp.Diff(&Launcher{VMI: "db", VMIUID: "i", MigrationUID: "m", Arrived: true, Interfaces: interfaces}, got); d != "" {
			t.Errorf("%q (-want +got):\n%s", networks, d)
		}
	}
	foreign := vmi
	foreign.APIVersion = "example.com/v1"
	if LauncherOf(foreign, labels, nil) != nil || LauncherOf(vmi, map[string]string{"kubevirt.io": "hotplug-disk"}, nil) != nil {
		t.Error("a pod without a VM counts as a launcher")
	}
}

func FuzzParse(f *testing.F) {
	for text := range parsedInstances {
		f.Add(text)
	}
	f.Add(`[{"interface": "pod1"}, null]`)
	f.Add("a@b,,c")
	f.Fuzz(func(t *testing.T, text string) {
		if i, err := ParseInstance([]byte(text)); err == nil && i.UID != "" && i.VMUID == "" {
			t.Errorf("instance %+v has no identity", i)
		}
		vmi := Reference{APIVersion: "kubevirt.io/v1", Kind: "VirtualMachineInstance", Controller: true}
		l := LauncherOf(vmi, map[string]string{Group: "virt-launcher"}, map[string]string{multus.NetworksKey: text})
		if names := l.Interfaces; names[0] != FirstInterface || slices.Contains(names, "") {
			t.Errorf("interfaces %q", names)
		}
	})
}
