// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"net/http"
	"net/netip"
	"os"
	"testing"

	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// The DEL of the sandbox "old" releases an address only if no later sandbox of its pod can have it (INV-2, INV-3).
func TestDelKeepsWhatTheNextSandboxMayUse(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.3")
	runs := func(id string) func(*wiredNode) {
		return func(n *wiredNode) {
			n.readySandboxes = map[string]sweep.Sandbox{id: {ID: id, PodUID: "u1", Ready: true}}
		}
	}
	isIn := func(namespace uint64, ifName string) func(*wiredNode) {
		return func(n *wiredNode) {
			n.interfaces = []containers.Interface{{Addr: addr, Name: ifName, Namespace: namespace}}
		}
	}
	isOnHost := func(n *wiredNode) {
		n.interfaces = []containers.Interface{{Addr: addr, Name: "eth0", Namespace: 2, OnHost: true}}
	}
	isBlind := func(n *wiredNode) { n.machine.look = nil }
	for name, tt := range map[string]struct {
		sandbox, netns string // in the record, and in the DEL
		node           func(*wiredNode)
		isReported     bool
		nextIfName     string // the next sandbox has an entry for this interface
		isKept         bool
	}{
		"another sandbox is READY":          {netns: "1", node: runs("new"), isKept: true},
		"only its own sandbox is READY":     {netns: "1", node: runs("old")},
		"the IP is in another namespace":    {netns: "1", node: isIn(2, "eth0"), isKept: true},
		"the IP is in its own namespace":    {netns: "1", node: isIn(1, "eth0")},
		"the IP is on another interface":    {netns: "1", node: isIn(2, "net1"), isKept: true},
		"the IP is on the host":             {netns: "1", node: isOnHost},
		"the DEL has no namespace":          {node: isIn(1, "eth0"), isKept: true},
		"nobody can tell":                   {netns: "1", node: isBlind, isKept: true},
		"restored, first DEL":               {sandbox: "old", netns: "1", node: runs("new")},
		"restored, repeated DEL":            {sandbox: "old", node: runs("new"), nextIfName: "eth0", isKept: true},
		"restored, on another interface":    {sandbox: "old", node: isIn(2, "net1"), nextIfName: "net1", isKept: true},
		"restored, nobody can tell":         {sandbox: "old", node: isBlind},
		"restored, only the entry tells":    {sandbox: "old", node: isBlind, nextIfName: "eth0", isKept: true},
		"restored, the IP is in no sandbox": {sandbox: "old", node: func(*wiredNode) {}, isReported: true},
	} {
		onWiredNode(t, func(n *wiredNode) {
			n.start()
			n.api.set(nodePath, http.StatusServiceUnavailable) // so that no comparison corrects the record meanwhile
			o := sandboxOwner("u1")
			o.ContainerID = tt.sandbox
			handle := ipam.WorkloadHandle(o.Namespace, o.Pod)
			if tt.sandbox != "" {
				handle = ipam.SandboxHandle(o.Network, tt.sandbox)
			}
			if tt.isReported {
				n.putPod(newPod("u1", addr.String()))
			}
			n.book(addr.String(), block.Workload, handle, o)
			if tt.nextIfName != "" {
				o.ContainerID, o.IfName = "new", tt.nextIfName
				n.enter("", addr.String(), o)
			}
			n.locked(func() { tt.node(n) })
			n.must(n.agent.Del(t.Context(), agentapi.DelRequest{Attachment: attachment("old"), Pod: addOf("old", "u1").Pod, Netns: tt.netns}))
			if isKept := n.record(addr).State == block.Allocated; isKept != tt.isKept {
				t.Errorf("%s: kept %t", name, isKept)
			}
		})
	}
}

// The agent gives a record the sandbox that runs, so that only the DEL of that sandbox releases it.
func TestRecordGetsTheRunningSandbox(t *testing.T) {
	for name, recorded := range map[string]block.Attachment{
		"by the collector":       {IfName: "net1"},
		"by a released agent":    {Network: "office", IfName: "net1"},
		"for an earlier sandbox": {Network: "lan", ContainerID: "old", IfName: "net1"},
	} {
		onWiredNode(t, func(n *wiredNode) {
			o := sandboxOwner("u1")
			o.Network, o.ContainerID, o.IfName = recorded.Network, recorded.ContainerID, recorded.IfName
			handle := ipam.WorkloadHandle(o.Namespace, o.Pod)
			if o.ContainerID != "" {
				handle = ipam.SandboxHandle(o.Network, o.ContainerID)
			}
			addr := n.book("10.0.0.3", block.Workload, handle, o)
			if o.ContainerID != "" { // no report corrects the record of an ADD
				o.ContainerID = "u1"
				n.enter("", addr.String(), o)
			}
			p := newPod("u1")
			p.Annotations[multus.StatusKey] = `[{"name":"shop/office","interface":"net1","ips":["10.0.0.3"]}]`
			n.putPod(p)
			n.setReady("u1")
			n.start()
			for _, sandbox := range []string{"old", "u1"} {
				r := agentapi.DelRequest{Attachment: agentapi.Attachment{Network: "lan", ContainerID: sandbox, IfName: "net1"}, Netns: "1"}
				n.must(n.agent.Del(t.Context(), r))
				if s := n.record(addr); (s.State == block.Allocated) != (sandbox == "old") {
					t.Errorf("%s: after the DEL of %s the record is %+v", name, sandbox, s)
				}
			}
		})
	}
}

// The report of a pod without an entry makes no owner. It withholds the address until the sandbox's DEL (INV-1, INV-3).
func TestReportOnlyWithholds(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		addr := netip.MustParseAddr("10.0.0.3")
		n.setReady("u1")
		n.start()
		n.putPod(newPod("u1", addr.String()))
		n.agent.defaultSpace.recovery.RequestComparison()
		settle()
		if n.wantNeverAssigned(addr.String()); n.record(addr).State == block.Allocated {
			t.Errorf("the record is %+v", n.record(addr))
		}
		n.setReady()
		for _, netns := range []string{"1", ""} {
			n.must(n.agent.Del(n.t.Context(), agentapi.DelRequest{Attachment: attachment("u1"), Pod: addOf("u1", "u1").Pod, Netns: netns}))
		}
		if got := n.runPod(newPod("u2")); got != addr {
			t.Errorf("the last pod got %s instead of %s", got, addr)
		}
	})
}

// Without a runtime, the repeated DEL of a dead sandbox must not keep the agent from withholding the address of the
// next one, which has no entry (INV-1).
func TestRepeatedDelDoesNotHideARunningPod(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		addr := netip.MustParseAddr("10.0.0.3")
		n.start()
		n.putPod(newPod("u1", addr.String()))
		n.locked(func() { n.interfaces = []containers.Interface{{Addr: addr, Name: "eth0", Namespace: 2}} })
		n.del("u1", attachment("old"))
		n.agent.defaultSpace.recovery.RequestComparison()
		settle()
		n.wantNeverAssigned(addr.String())
	})
}

// A namespace that was not read may have the address (INV-2). An unreadable process hides none (INV-3).
func TestAddressCountsAsUsedUnlessAllNamespacesAreRead(t *testing.T) {
	seen := map[netip.Addr]string{netip.IPv6Loopback(): "host"}
	for name, tt := range map[string]struct {
		evidence containers.Evidence
		isUsed   bool
	}{"everything": {containers.Evidence{}, true}, "a namespace": {containers.Evidence{Addresses: seen, Unread: os.ErrPermission}, true}, "a process": {containers.Evidence{Addresses: seen}, false}} {
		m := new(wiredNode).describeMachine()
		m.look = func(context.Context, []string) (containers.Evidence, error) { return tt.evidence, os.ErrPermission }
		if got := m.HasOtherSandbox(t.Context(), ipam.DetachRequest{}, heldBy("u1", "c1", "10.0.0.3")); got != tt.isUsed {
			t.Errorf("%s is unreadable: used %t", name, got)
		}
	}
}
