// SPDX-License-Identifier: Apache-2.0

package node

import (
	"net/netip"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// createVM creates the instance of launcherPod, and lets VMs keep their addresses.
func (n *wiredNode) createVM() {
	_, err := n.store.Config.Create(n.t.Context(), datastore.DefaultConfig, datastore.Config{AutoAllocateBlocks: true, KubeVirtVMAddressPersistence: true})
	n.must(err)
	n.api.set("/apis/kubevirt.io/v1/namespaces/shop/virtualmachineinstances/vm", map[string]any{
		"metadata": map[string]any{"namespace": "shop", "name": "vm", "uid": "vmi"},
		"status":   map[string]any{"phase": "Running", "nodeName": "node-a", "activePods": map[string]string{"u1": "node-a"}},
	})
}

// Each interface of a removed sandbox loses its addresses long before the next periodic pass, also one that was
// hot-plugged after the runtime last listed the sandbox (INV-3).
func TestSweepServesALostDelPromptly(t *testing.T) {
	for left, p := range map[block.Type]*corev1.Pod{"": newPod("u1"), block.Sticky: stickyPod("u1"), block.VM: launcherPod("u1")} {
		onWiredNode(t, func(n *wiredNode) {
			n.createVM()
			n.setReady("u1")
			n.runsAllParts = true
			n.start()
			first := n.runPod(p)
			p.Status.PodIPs = []corev1.PodIP{{IP: first.String()}}
			n.putPod(p)
			settle()
			r := addOf("u1", "u1")
			r.Pod.Name, r.Network, r.IfName = p.Name, "lan", "pod16477688c0e"
			plugged, err := n.agent.Add(n.t.Context(), r)
			n.must(err)
			if len(n.listEntryFiles()) != 2 {
				t.Errorf("%q: the running sandbox has the entries %v", left, n.listEntryFiles())
			}
			n.setReady()
			p.Status.Phase = corev1.PodFailed
			n.putPod(p)
			settle()
			for _, addr := range []netip.Addr{first, plugged.Addresses[0].Addr} {
				if got := n.record(addr); got.Type != left || len(got.Sandboxes()) > 0 || len(n.listEntryFiles()) > 0 {
					t.Errorf("%q: the record is %+v, and the entries are %v", left, got, n.listEntryFiles())
				}
			}
		})
	}
}

// A sandbox whose network is torn down has ended once its pod has finished (INV-3). A pod that is only being deleted has
// not, and an agent that has not listed its pods cannot tell (INV-2).
func TestSweepOfATornDownSandbox(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.setReady("u1")
		n.runsAllParts = true
		n.start()
		p := newPod("u1")
		addr := n.runPod(p)
		expect := func(when string, want int) {
			<-time.After(10 * time.Second)
			if got := n.record(addr); len(got.Sandboxes()) != want {
				n.t.Fatalf("%s: the record is %+v, want %d sandboxes", when, got, want)
			}
		}
		n.locked(func() {
			n.readySandboxes, n.tornDown = map[string]sweep.Sandbox{"u1": {ID: "u1", PodUID: "u1", Created: time.Now()}}, "u1"
		})
		p.DeletionTimestamp = &metav1.Time{Time: time.Now()}
		n.putPod(p)
		expect("the pod is being deleted", 1)

		n.api.set(podWatchPath, "never answers")
		n.start()
		expect("the pods are not known", 1)

		n.api.set(podWatchPath, nil)
		n.start()
		p.Status.Phase = corev1.PodSucceeded
		n.putPod(p)
		expect("the pod has finished", 0)
	})
}

// A hot-plugged NIC gets no DEL, and both KubeVirt and the kubelet keep what is left of the first launcher. The VM's second
// migration waits until that launcher's network is torn down (INV-1), and not for the grace period (INV-3).
func TestVMWithAHotPluggedNICMigratesTwice(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		plug := func(p *corev1.Pod) (netip.Addr, error) {
			n.putPod(p)
			r := addOf(string(p.UID), string(p.UID))
			r.Pod.Name, r.Network, r.IfName = p.Name, "lan", "pod16477688c0e"
			reply, err := n.agent.Add(n.t.Context(), r)
			if err != nil {
				return netip.Addr{}, err
			}
			return reply.Addresses[0].Addr, nil
		}
		n.createVM()
		n.setReady("u1")
		n.runsAllParts = true
		n.start()
		first := launcherPod("u1")
		addr, err := plug(first)
		n.must(err)
		settle()

		// The agent of node-b has served the first migration, and made its target the active owner.
		was := n.record(addr)
		second := was.Active
		second.Pod, second.PodUID, second.ContainerID, second.Node = "pod-u2", "u2", "u2", "node-b"
		_, err = ipam.New(n.store, ipam.Options{}).SetOwner(n.t.Context(), addr,
			block.OwnerUpdate{Active: &second, Alternate: &was.Active}, block.OwnerPrecondition{Handle: was.Handle, Seq: was.Seq})
		n.must(err)
		n.api.set("/apis/kubevirt.io/v1/namespaces/shop/virtualmachineinstances/vm", map[string]any{
			"metadata": map[string]any{"namespace": "shop", "name": "vm", "uid": "vmi"},
			"status": map[string]any{
				"phase": "Running", "nodeName": "node-b", "activePods": map[string]string{"u1": "node-a", "u2": "node-b", "u3": "node-a", "u4": "node-a"},
			},
		})
		n.locked(func() {
			n.readySandboxes = map[string]sweep.Sandbox{"u1": {ID: "u1", PodUID: "u1", Created: time.Now()}}
		})
		first.Status.Phase = corev1.PodSucceeded
		n.putPod(first)
		migrateBack := func(uid string) (netip.Addr, error) {
			settle()
			target := launcherPod(uid)
			target.Labels["kubevirt.io/migrationJobUID"] = "to-" + uid
			return plug(target)
		}
		if _, err := migrateBack("u3"); err == nil {
			t.Error("the target has got the IP while the network of the first launcher exists")
		}

		n.locked(func() { n.tornDown = "u1" })
		got, err := migrateBack("u4")
		if s := n.record(addr); err != nil || got != addr || s.Active != second || s.Alternate.PodUID != "u4" {
			t.Errorf("the target has got %s and %v, want %s; the record is %+v", got, err, addr, s)
		}
	})
}

// The target of a migration has lost its sandbox in a power cut. The source keeps the address (INV-2, INV-3).
func TestSweepEndsAnAlternateOwner(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		addr, source, _ := n.bookMigration()
		settle()
		n.bootedAt, n.runsAllParts = time.Now(), true
		n.setReady()
		n.start()
		if got := n.record(addr); got.Active != source || got.Alternate.HasPod() {
			t.Errorf("the owners are %+v and %+v", got.Active, got.Alternate)
		}
	})
}

// A record that names no sandbox ends with the last sandbox of its pod, unless a user of the library has made it (INV-2, INV-3).
func TestSweepOfRecordsWithoutASandbox(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		dropSandbox := func(o *block.Owner) { o.ContainerID = "" }
		ended, running := n.bookReport("10.0.0.1", newPod("u1"), "net1"), n.bookReport("10.0.0.2", newPod("u2"), "net1")
		sticky := n.book("10.0.0.3", block.Sticky, "shop.db-0", with(stickyOwner("u3"), dropSandbox))
		ofLibrary := n.book("10.0.0.4", block.Workload, "own", with(sandboxOwner("u4"), dropSandbox))
		<-time.After(time.Hour)
		n.setReady("u2")
		n.runsAllParts = true
		n.start()
		for addr, want := range map[netip.Addr]string{ended: "", running: "u2", ofLibrary: "u4"} {
			if got := n.record(addr).Active.PodUID; got != want {
				t.Errorf("%s belongs to %q, want %q", addr, got, want)
			}
		}
		if got := n.record(sticky); !got.Retained() {
			t.Errorf("the sticky record is %+v", got)
		}
	})
}

// Without its entry, the record of a slow sandbox would be released for its age (INV-2).
func TestSweepSeesEachSandboxOfTheNodeOnce(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.book("10.0.0.4", block.Workload, "own", with(sandboxOwner("u4"), func(o *block.Owner) { o.ContainerID = "" }))
		n.start()
		addr := n.runPod(newPod("u1"))
		if got, err := n.listAllocations(n.t.Context()); len(got) != 1 || got[0].Addr != addr || !got[0].HasEntry {
			t.Errorf("got %+v, %v", got, err)
		}
	})
}
