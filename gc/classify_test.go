// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"maps"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

func TestClassify(t *testing.T) {
	grace := Policy{Grace: 15 * time.Minute}
	for _, tt := range []struct {
		name        string
		of          block.Type
		node, owner Presence
		policy      Policy
		gone        time.Duration
		verdict     Verdict
		reason      Reason
	}{
		{"a record that cannot be read, case D20", "", Absent, Absent, grace, time.Hour, Kept, Unreadable},
		{"ordinals of the host", block.WindowsReserved, Absent, Absent, grace, time.Hour, Kept, Reserved},
		{"a type of a newer version", "futureAddress", Absent, Absent, grace, time.Hour, Kept, UnknownType},

		{"a pod", block.Workload, Present, Present, grace, 0, Kept, OwnerExists},
		{"a pod on a node that is gone, or has another name by now, case D4", block.Workload, Absent, Present, grace, 0, Kept, OwnerExists},
		{"a pod that ends", block.Workload, Present, Terminating, grace, time.Hour, Kept, OwnerEnding},
		{"a pod whose status has another address, case D3", block.Workload, Present, Unreported, grace, time.Hour, Kept, OwnerExists},
		{"a pod that may be there", block.Workload, Absent, Unknown, grace, time.Hour, Kept, OwnerNotKnown},
		{"a presence that nobody has defined", block.Workload, Absent, 99, grace, time.Hour, Kept, OwnerNotKnown},

		{"a pod just gone", block.Workload, Present, Absent, grace, 0, Candidate, OwnerGone},
		{"a pod gone for nearly long enough", block.Workload, Unknown, Absent, grace, 15*time.Minute - 1, Candidate, OwnerGone},
		{"a pod gone, or finished (case R10), for long enough", block.Workload, Present, Absent, grace, 15 * time.Minute, Leaked, OwnerGone},
		{"a pod gone with its node", block.Workload, Absent, Absent, grace, 0, Leaked, NodeGone},
		{"collection is off", block.Workload, Present, Absent, Policy{}, time.Hour, Kept, CollectionOff},
		{"collection is off, and the node is gone", block.Workload, Absent, Absent, Policy{}, 0, Leaked, NodeGone},

		{"an older sandbox of a pod", block.Workload, Present, Superseded, grace, 0, Candidate, OwnerHasAnother},
		{"the same for long enough", block.Workload, Present, Superseded, grace, 15 * time.Minute, Leaked, OwnerHasAnother},
		{"the same under a name that no node has, case D4", block.Workload, Absent, Superseded, grace, 0, Candidate, OwnerHasAnother},

		{"a static pod that is not shown, case S6", block.Workload, Present, NodeBound, grace, time.Hour, Kept, StaticPod},
		{"a static pod whose node may be there", block.Workload, Unknown, NodeBound, grace, time.Hour, Kept, StaticPod},
		{"a static pod whose node is gone", block.Workload, Absent, NodeBound, grace, 0, Leaked, NodeGone},

		{"a device of a pod that is gone", block.DRA, Present, Absent, Policy{Grace: time.Second}, time.Second, Leaked, OwnerGone},
		{"a device while collection is off", block.DRA, Present, Absent, Policy{}, 4 * time.Minute, Candidate, OwnerGone},
		{"the same for long enough", block.DRA, Present, Absent, Policy{}, 5 * time.Minute, Leaked, OwnerGone},
		{"a device on a silent node", block.DRA, Silent, Absent, Policy{}, time.Hour, Kept, NodeSilent},
		{"a device on a node that is out of service", block.DRA, OutOfService, Absent, Policy{}, 0, Leaked, NodeOutOfService},

		{"a VM moves", block.VM, Present, Absent, Policy{Grace: time.Minute}, 4 * time.Minute, Candidate, OwnerGone},
		{"a VM is gone", block.VM, Present, Absent, Policy{Grace: time.Minute}, 5 * time.Minute, Leaked, OwnerGone},
		{"a VM is gone, with a longer grace period", block.VM, Present, Absent, grace, 5 * time.Minute, Candidate, OwnerGone},
		{"a VM that may exist, case D20", block.VM, Present, Unknown, grace, time.Hour, Kept, OwnerNotKnown},
		{"a stranger", block.Foreign, Absent, Absent, grace, time.Hour - 1, Kept, Expires},
		{"a stranger after its lifetime", block.Foreign, Unknown, Unknown, Policy{}, time.Hour, Leaked, Expires},
		{"a service", block.LoadBalancer, Unknown, Unknown, grace, time.Hour, Kept, OwnerNotKnown},
	} {
		t.Run(tt.name, func(t *testing.T) {
			verdict, reason := Classify(tt.of, tt.node, tt.owner, tt.policy, tt.gone)
			if verdict != tt.verdict || reason != tt.reason {
				t.Errorf("%v %v, want %v %v", verdict, reason, tt.verdict, tt.reason)
			}
		})
	}
}

// fate returns the expected verdict on an address, by the time since its owner was gone.
type fate func(p Policy, gone time.Duration) (Verdict, Reason)

func stays(why Reason) fate {
	return func(Policy, time.Duration) (Verdict, Reason) { return Kept, why }
}

// goes expects a leak once the owner has been gone for least.
func goes(why Reason, least time.Duration) fate {
	return func(_ Policy, gone time.Duration) (Verdict, Reason) {
		if gone < least {
			return Candidate, why
		}
		return Leaked, why
	}
}

// goesLater expects a leak after the grace period. Without a grace period the address is kept.
func goesLater(why Reason) fate {
	return func(p Policy, gone time.Duration) (Verdict, Reason) {
		if p.Grace == 0 {
			return Kept, CollectionOff
		}
		return goes(why, p.Grace)(p, gone)
	}
}

// goesAsVM expects a leak after the grace period, but not before 5 minutes.
func goesAsVM(why Reason) fate {
	return func(p Policy, gone time.Duration) (Verdict, Reason) {
		return goes(why, max(p.Grace, 5*time.Minute))(p, gone)
	}
}

// Every type is tested with every owner on every node.
func TestClassifyByNode(t *testing.T) {
	nodes := []Presence{Present, Unknown, Silent, OutOfService, Absent}
	const vm = 5 * time.Minute
	exists, ends, unknown := stays(OwnerExists), stays(OwnerEnding), stays(OwnerNotKnown)
	older, static, silent := goesLater(OwnerHasAnother), stays(StaticPod), stays(NodeSilent)
	gone, goneVM, olderVM := goesLater(OwnerGone), goesAsVM(OwnerGone), goesAsVM(OwnerHasAnother)
	node, pods := stays(NodeExists), stays(NodeHasPods)
	pending := func(Policy, time.Duration) (Verdict, Reason) { return Candidate, NodeGone }
	all := func(f fate) []fate { return []fate{f, f, f, f, f} }
	pod := map[Presence][]fate{
		Unknown: all(unknown), Present: all(exists), Unreported: all(exists), Terminating: all(ends), Superseded: all(older),
		NodeBound: {static, static, static, static, goes(NodeGone, 0)},
		Absent:    {gone, gone, silent, goes(NodeOutOfService, 0), goes(NodeGone, 0)},
	}
	ofVM := maps.Clone(pod)
	ofVM[Unplugged] = all(goesAsVM(InterfaceGone))
	ofVM[Superseded] = all(olderVM)
	ofVM[NodeBound] = []fate{static, static, static, static, goesAsVM(NodeGone)}
	ofVM[Absent] = []fate{goneVM, goneVM, silent, goesAsVM(NodeOutOfService), goesAsVM(NodeGone)}
	service := maps.Clone(pod)
	service[Superseded] = all(goes(OwnerHasAnother, 0))
	service[Absent] = []fate{goes(OwnerGone, 0), goes(OwnerGone, 0), silent, goes(NodeOutOfService, 0), goes(NodeGone, 0)}
	tunnel := map[Presence][]fate{}
	for owner := range pod {
		tunnel[owner] = []fate{node, unknown, node, node, pods}
	}
	tunnel[Terminating] = []fate{node, unknown, node, node, pending}
	tunnel[Absent] = []fate{node, unknown, node, node, goes(NodeGone, 0)}
	for of, owners := range map[block.Type]map[Presence][]fate{
		block.Workload: pod, block.LoadBalancer: service, block.VM: ofVM,
		block.IPIPTunnel: tunnel, block.VXLANTunnel: tunnel, block.VXLANV6Tunnel: tunnel, block.WireguardTunnel: tunnel, block.WireguardV6: tunnel,
	} {
		for owner, fates := range owners {
			for i, want := range fates {
				for _, p := range []Policy{{}, {Grace: time.Minute}, {Grace: 15 * time.Minute}} {
					for _, gone := range []time.Duration{0, time.Minute, vm - 1, vm, 15*time.Minute - 1, 15 * time.Minute, time.Hour} {
						verdict, reason := Classify(of, nodes[i], owner, p, gone)
						if v, r := want(p, gone); verdict != v || reason != r {
							t.Errorf("%s, owner %v, node %v, grace %v, gone for %v: %v %v, want %v %v", of, owner, nodes[i], p.Grace, gone, verdict, reason, v, r)
						}
					}
				}
			}
		}
	}
}

// An ADD may take the IP of the previous pod only if that pod cannot run any more (INV-1).
func TestFateOf(t *testing.T) {
	for _, tt := range []struct {
		node, pod Presence
		want      vmipam.Fate
	}{
		{Absent, Absent, vmipam.Ended},
		{OutOfService, Absent, vmipam.Ended},
		{Present, Absent, vmipam.Ending},
		{Unknown, Absent, vmipam.Ending},
		{Silent, Absent, vmipam.Silent},
		{Absent, Present, vmipam.Alive},
		{Absent, Terminating, vmipam.Alive},
		{Absent, Unknown, vmipam.Alive},
		{OutOfService, NodeBound, vmipam.Alive},
	} {
		if got := FateOf(tt.node, tt.pod); got != tt.want {
			t.Errorf("node %v, pod %v: %v, want %v", tt.node, tt.pod, got, tt.want)
		}
	}
}
