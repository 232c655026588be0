// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"net/http"
	"net/netip"
	"testing"

	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// showsOnNet1 is the annotation in which Multus reports an IP of the NetworkAttachmentDefinition shop/definition.
func showsOnNet1(definition string, addr netip.Addr) string {
	return `[{"name":"shop/` + definition + `","interface":"net1","ips":["` + addr.String() + `"]}]`
}

// All pools are lost, and the default one comes back first. The pod's own address space must record the IP
// when its pool follows (INV-1).
func TestPoolOfASpaceComesBackLater(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		p := newPod("u1")
		p.Annotations[multus.StatusKey] = showsOnNet1("netblue", twinAddress)
		n.enter("blue", twinAddress.String(), with(sandboxOwner("u1"), func(o *block.Owner) { o.Network, o.IfName = "netblue", "net1" }))
		n.putPod(p)
		n.setReady("u1")
		n.start()
		spec := pool.Spec{CIDR: netip.PrefixFrom(twinAddress, 32), AddressSpace: "blue", AssignmentMode: pool.Manual}
		_, err := n.store.Spaces.Pools.Create(n.t.Context(), "blue", pool.Pool{Name: "blue", Spec: spec.WithDefaults()})
		n.must(err)
		settle()

		n.putPod(newPod("u2"))
		r := addOf("u2", "u2")
		r.Attachment, r.AddressSpace, r.HostMask = secondInterface("blue", "u2"), "blue", true
		if reply, err := n.agent.Add(n.t.Context(), r); err == nil {
			t.Errorf("u2 got %s, which u1 has", reply.Addresses[0].Addr)
		}
		held, err := ipam.New(n.store.Spaces.Open("blue"), ipam.Options{}).HostAllocations(n.t.Context(), "node-a")
		if err != nil || len(held) != 1 || held[0].Active.PodUID != "u1" {
			t.Errorf("the address space has %v: %v", held, err)
		}
	})
}

// An agent without a runtime releases the rebuilt record of a static pod, because the collector never does (INV-3).
func TestRebuiltRecordOfAStaticPod(t *testing.T) {
	const hash = "0123456789abcdef0123456789abcdef"
	onWiredNode(t, func(n *wiredNode) {
		mirror := newPod("m")
		mirror.Annotations[kubeobjects.HashKey], mirror.Annotations[kubeobjects.MirrorKey] = hash, hash
		n.putPod(mirror)
		o := block.Owner{Namespace: "shop", Pod: mirror.Name, PodUID: hash, IfName: vmipam.FirstInterface, Node: "node-a"}
		addr := n.book("10.0.0.3", block.Workload, ipam.WorkloadHandle("shop", mirror.Name), o)
		n.start()
		n.machine.look = nil
		del := agentapi.DelRequest{Attachment: attachment("c1"), Pod: agentapi.Pod{Namespace: "shop", Name: mirror.Name, UID: hash}}
		n.must(n.agent.Del(n.t.Context(), del))
		if n.record(addr).State != block.Allocated {
			t.Error("the DEL of a sandbox that was stopped earlier has released the IP")
		}
		del.Netns = "/run/netns/c1"
		n.must(n.agent.Del(n.t.Context(), del))
		if n.record(addr).State == block.Allocated {
			t.Error("the first DEL of a sandbox has left the IP")
		}
	})
}

// The NetworkAttachmentDefinition is "office" and its network "lan". The rebuilt record has become sticky (INV-3).
func TestDelOfAClaimWithAGuessedNetwork(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		p := newPod("u1")
		addr := n.bookReport("10.0.0.3", p, "net1")
		p.Annotations["k8s.v1.cni.cncf.io/networks"] = `[{"name":"office","interface":"net1","ipam-claim-reference":"db"}]`
		p.Annotations[multus.StatusKey] = showsOnNet1("office", addr)
		n.api.set(ipamClaimPath, claimFor("lan"))
		n.putPod(p)
		n.setReady("u1")
		n.start()
		n.setReady()
		lan := agentapi.Attachment{Network: "lan", ContainerID: "u1", IfName: "net1"}
		n.must(n.agent.Del(n.t.Context(), agentapi.DelRequest{Attachment: lan, Pod: addOf("u1", "u1").Pod, Netns: "/run/netns/u1"}))
		if s := n.record(addr); !s.Retained() || s.Active.Network != "lan" {
			t.Errorf("the claim's next pod would not get the IP: %s %+v", s.Type, s.Active)
		}
	})
}

// bookMigration writes the record of a VM that migrates from node-b to the sandbox "old" of launcherPod("u1").
func (n *lossyNode) bookMigration() (addr netip.Addr, source, target block.Owner) {
	source = sandboxOwner("src")
	source.Node, source.VM, source.VMUID, source.VMIUID, source.IfName = "node-b", "vm", "vm-uid", "vmi", "net1"
	target = source
	target.Pod, target.PodUID, target.ContainerID, target.Node, target.MigrationUID = "pod-u1", "u1", "old", "node-a", "m"
	addr = n.book("10.0.0.3", block.VM, "vm", source)
	_, err := ipam.New(n.store, ipam.Options{}).SetOwner(n.t.Context(), addr,
		block.OwnerUpdate{Alternate: &target}, block.OwnerPrecondition{Handle: "vm", Seq: n.record(addr).Seq})
	n.must(err)
	return addr, source, target
}

// A restored record names an earlier sandbox of a migration's target. The DEL of that one must not match (INV-2).
func TestTargetGetsItsNewSandbox(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		addr, source, target := n.bookMigration()
		target.ContainerID = "new"
		n.enter("", addr.String(), target)
		p := launcherPod("u1")
		p.Annotations[multus.StatusKey] = showsOnNet1("net", addr)
		n.putPod(p)
		n.locked(func() { n.readySandboxes = map[string]sweep.Sandbox{"new": {ID: "new", PodUID: "u1", Ready: true}} })
		n.start()
		if s := n.record(addr); s.Alternate.ContainerID != "new" || s.Active != source {
			t.Errorf("the owners are %+v and %+v", s.Active, s.Alternate)
		}
	})
}

// A restore brings back an older annotation. It does not outweigh a record of the READY sandbox (INV-2).
func TestOlderAnnotationEndsNoRecord(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		backup, p := n.mem.Snapshot(), newPod("u1")
		addr := n.bookReport("10.0.0.3", p, "net1")
		p.Annotations[multus.StatusKey] = showsOnNet1("lan", addr)
		n.putPod(p)
		n.setReady("u1")
		n.start()
		p.Annotations[multus.StatusKey] = showsOnNet1("lan", addr.Prev())
		n.mem.Restore(backup)
		n.putPod(p)
		settle()
		if n.record(addr).State != block.Allocated {
			t.Errorf("%s is free", addr)
		}
	})
}

// A restored record may name an earlier sandbox of a running pod. Then a valid attachment has no record (INV-2, INV-3).
func TestGCKeepsWhatAValidSandboxMayUse(t *testing.T) {
	for _, valid := range [][]agentapi.Attachment{{}, {attachment("new")}} {
		onWiredNode(t, func(n *wiredNode) {
			n.start()
			n.api.set(nodePath, http.StatusServiceUnavailable) // so that no comparison corrects the record meanwhile
			o := sandboxOwner("u1")
			addr := n.book("10.0.0.3", block.Workload, ipam.SandboxHandle(o.Network, o.ContainerID), o)
			o.ContainerID = "new"
			n.enter("", addr.String(), o)
			n.must(n.agent.GC(n.t.Context(), agentapi.GCRequest{Network: o.Network, Valid: valid}))
			if isKept := n.record(addr).State == block.Allocated; isKept != (len(valid) > 0) {
				t.Errorf("%v are valid; the record is kept: %t", valid, isKept)
			}
		})
	}
}
