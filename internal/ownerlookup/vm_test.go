// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

var db = block.Owner{Namespace: "shop", VM: "db", VMUID: uidA, VMIUID: uidB}

func TestOnlyARunningGuestCounts(t *testing.T) {
	for _, tt := range []struct {
		phase, node string
		deleted     *metav1.Time
		want        string
	}{
		{"Running", "node-1", nil, uidB},
		{"Running", "node-1", &metav1.Time{Time: time.Unix(1, 0)}, ""},
		{"Running", "deleted-node", nil, ""},
		{"Scheduled", "node-1", nil, ""},
		{"Succeeded", "node-1", nil, ""},
	} {
		vmi := &unstructured.Unstructured{Object: map[string]any{
			"metadata": map[string]any{"namespace": "shop", "name": "db", "uid": uidB},
			"status":   map[string]any{"phase": tt.phase, "nodeName": tt.node},
		}}
		vmi.SetDeletionTimestamp(tt.deleted)
		f := still(t, nil, "node-1")
		if err := f.virt.instances.Set([]any{vmi}); err != nil || !reflect.DeepEqual(f.VM(db), owner.VM{Is: owner.Present}) {
			t.Errorf("%+v, with one kind unread: %+v, %v", tt, f.VM(db), err)
		}
		if err := f.virt.vms.Set(nil); err != nil || !reflect.DeepEqual(f.VM(db), owner.VM{Is: owner.Present, Running: tt.want}) {
			t.Errorf("%+v: %+v, %v", tt, f.VM(db), err)
		}
	}
}

func TestVMsAreWatchedOnDemand(t *testing.T) {
	f := still(t, nil)
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		absent := &cache.ListWatch{WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) {
			calls.Add(1)
			return nil, apierrors.NewNotFound(VMResource.GroupResource(), "")
		}}
		f.virt = newKubeVirt(absent, absent, slog.New(slog.DiscardHandler))
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		running.Go(func() { f.virt.run(t.Context()) })
		for range 2 {
			calls.Store(0)
			<-time.After(time.Hour)
			if calls.Load() != 0 || f.VMFault() != nil {
				t.Fatalf("without a question: %d calls, %v", calls.Load(), f.VMFault())
			}
			f.VM(db)
			<-time.After(time.Minute)
			if vm := f.VM(db); calls.Load() == 0 || f.VMFault() == nil || vm.Is != owner.Unknown {
				t.Fatalf("after a question: %d calls, %v, %+v", calls.Load(), f.VMFault(), vm)
			}
			<-time.After(idleTimeout + time.Second)
		}
	})
}

const (
	vmPath  = "/namespaces/shop/virtualmachines/db"
	vmiPath = "/namespaces/shop/virtualmachineinstances/db"
)

// runningInstance returns the instance of db on node-1, with a controller of this kind unless that is "".
func runningInstance(controller string) *unstructured.Unstructured {
	vmi := object("VirtualMachineInstance", "db", uidB, map[string]any{"status": map[string]any{"phase": "Running", "nodeName": "node-1"}})
	if controller != "" {
		vmi.SetOwnerReferences([]metav1.OwnerReference{{Kind: controller, UID: "vm-2", Controller: new(true)}})
	}
	return vmi
}

// A VM is gone only if both kinds are known, and neither has an object with its name (INV-2).
func TestCachedVM(t *testing.T) {
	none, vm := []any{}, []any{object("VirtualMachine", "db", "vm-2", nil)}
	for name, tt := range map[string]struct {
		vms, instances []any // nil: not read yet
		of             block.Owner
		want           owner.VM
	}{
		"both are gone":               {none, none, db, owner.VM{Is: owner.Absent}},
		"the record has no name":      {none, none, block.Owner{Namespace: "shop", VMUID: uidA}, owner.VM{}},
		"the record has no namespace": {none, none, block.Owner{VM: "db", VMUID: uidA}, owner.VM{}},
		"VMs are not known":           {nil, none, db, owner.VM{}},
		"instances are not known":     {none, nil, db, owner.VM{}},
		"it is stopped":               {vm, none, db, owner.VM{Is: owner.Present}},
		"a VM has adopted it":         {vm, []any{runningInstance("VirtualMachine")}, db, owner.VM{Is: owner.Present, AdoptedBy: "vm-2"}},
		"a replica set controls it":   {none, []any{runningInstance("VirtualMachineInstanceReplicaSet")}, db, owner.VM{Is: owner.Present}},
	} {
		f := served(t, nil)
		fill(t, f.keepers.cacheOf(namespaceKind)) // A missing namespace counts only once a watch has failed.
		if tt.vms != nil {
			fill(t, f.virt.vms, tt.vms...)
		}
		if tt.instances != nil {
			fill(t, f.virt.instances, tt.instances...)
		}
		if got := f.VM(tt.of); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}

// A guest that counts as running can lose an IP that it does not use. So its launcher must run on a Ready node, and
// every read must succeed (INV-2).
func TestLiveVM(t *testing.T) {
	const nodePath, launchers = "/nodes/node-1", "labelSelector=kubevirt.io%2Fcreated-by%3D" + uidB
	nodeThatIs := func(ready corev1.ConditionStatus) *corev1.Node {
		n := node("node-1", ready)
		n.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}
		return n
	}
	launcher := func(change ...func(*corev1.Pod)) any { return listOf("PodList", web(uidA, change...)) }
	exists := owner.VM{Is: owner.Present}
	runs := owner.VM{Is: owner.Present, Running: uidB, Reported: []netip.Addr{netip.MustParseAddr("10.0.0.5")}}
	for name, tt := range map[string]struct {
		changed map[string]any // nil deletes the object
		want    owner.VM
	}{
		"it runs":                       {nil, runs},
		"it is stopped":                 {map[string]any{vmiPath: nil}, exists},
		"only the instance is left":     {map[string]any{vmPath: nil, vmiPath: runningInstance("")}, runs},
		"both are gone":                 {map[string]any{vmPath: nil, vmiPath: nil}, owner.VM{Is: owner.Absent}},
		"it is starting":                {map[string]any{vmiPath: object("VirtualMachineInstance", "db", uidB, map[string]any{"status": map[string]any{"nodeName": "node-1"}})}, exists},
		"its node is silent":            {map[string]any{nodePath: nodeThatIs(corev1.ConditionUnknown)}, exists},
		"its node is deleted":           {map[string]any{nodePath: nil}, exists},
		"its launcher lacks a network":  {map[string]any{launchers: launcher(reports("10.0.0.5"), asksForLAN)}, owner.KeepingIdle(runs)},
		"its launcher has finished":     {map[string]any{launchers: launcher(in(corev1.PodSucceeded))}, exists},
		"its launcher is being deleted": {map[string]any{launchers: launcher(deleted)}, exists},
		"its launcher is elsewhere":     {map[string]any{launchers: launcher(func(p *corev1.Pod) { p.Spec.NodeName = "node-2" })}, exists},
		"the VM cannot be read":         {map[string]any{namespacePath: shopNamespace, vmPath: garbage, vmiPath: nil}, owner.VM{}},
		"nor can its namespace":         {map[string]any{namespacePath: garbage, vmPath: garbage}, owner.VM{}},
		"its namespace is gone":         {map[string]any{vmPath: garbage}, owner.VM{Is: owner.Absent}},
		"one launcher lacks a network":  {map[string]any{launchers: listOf("PodList", web(uidA, reports("10.0.0.5"), asksForLAN), web(uidB))}, owner.KeepingIdle(runs)},
		"the instance cannot be read":   {map[string]any{vmPath: nil, vmiPath: garbage}, owner.VM{}},
		"the node cannot be read":       {map[string]any{nodePath: garbage}, owner.VM{}},
		"the launchers cannot be read":  {map[string]any{launchers: garbage}, owner.VM{}},
	} {
		objects := map[string]any{nodePath: nodeThatIs(corev1.ConditionTrue), launchers: launcher(reports("10.0.0.5"))}
		objects[vmPath], objects[vmiPath] = inOrder(object("VirtualMachine", "db", uidA, nil), runningInstance(""))
		maps.Copy(objects, tt.changed)
		maps.DeleteFunc(objects, func(_ string, o any) bool { return o == nil })
		if got, err := served(t, objects).Live().VM(t.Context(), db); !reflect.DeepEqual(got, tt.want) || (err != nil) != (tt.want.Is == owner.Unknown) {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, tt.want)
		}
	}
}

// The interface has moved to another network, and its launcher has another address (INV-2).
func TestGuestKeepsTheAddressOfItsInterface(t *testing.T) {
	for state, want := range map[string]owner.Presence{"up": owner.Waiting, "absent": owner.Unplugged} {
		vmi, f := runningInstance(""), still(t, nil, "node-1")
		spec := `{"spec": {"networks": [{"name": "lan", "multus": {}}], "domain": {"devices": {"interfaces": [{"name": "lan", "state": "` + state + `"}]}}}}`
		if err := errors.Join(json.Unmarshal([]byte(spec), &vmi.Object), f.virt.instances.Set([]any{vmi}), f.virt.vms.Set(nil)); err != nil {
			t.Fatal(err)
		}
		s := block.Slot{State: block.Allocated, Type: block.VM, Handle: "lan.shop-db", Active: db}
		s.Active.IfName = "pod094a367b026"
		if _, got := gc.PresenceOf(f, netip.MustParseAddr("10.0.0.1"), s); got != want {
			t.Errorf("%s: %v", state, got)
		}
	}
}
