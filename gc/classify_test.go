// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"maps"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

func TestClassify(t *testing.T) {
	grace := Policy{Grace: 15 * time.Minute}
	for _, tt := range []struct {
		name        string
		of          block.Type
		node, owner owner.Presence
		policy      Policy
		gone        time.Duration
		verdict     Verdict
		reason      owner.Reason
	}{
		{"a record that cannot be read, case D20", "", owner.Absent, owner.Absent, grace, time.Hour, Kept, owner.Unreadable},
		{"ordinals of the host", block.WindowsReserved, owner.Absent, owner.Absent, grace, time.Hour, Kept, owner.Reserved},
		{"a type of a newer version", "futureAddress", owner.Absent, owner.Absent, grace, time.Hour, Kept, owner.UnknownType},

		{"a pod", block.Workload, owner.Present, owner.Present, grace, 0, Kept, owner.OwnerExists},
		{"a pod on a node that is gone, or has another name by now, case D4", block.Workload, owner.Absent, owner.Present, grace, 0, Kept, owner.OwnerExists},
		{"a pod that ends", block.Workload, owner.Present, owner.Terminating, grace, time.Hour, Kept, owner.OwnerEnding},
		{"a pod whose status has another address, case D3", block.Workload, owner.Present, owner.Unreported, grace, time.Hour, Kept, owner.OwnerExists},
		{"a pod that may be there", block.Workload, owner.Absent, owner.Unknown, grace, time.Hour, Kept, owner.OwnerNotKnown},
		{"a presence that nobody has defined", block.Workload, owner.Absent, 99, grace, time.Hour, Kept, owner.OwnerNotKnown},

		{"a pod just gone", block.Workload, owner.Present, owner.Absent, grace, 0, Candidate, owner.OwnerGone},
		{"a pod gone for nearly long enough", block.Workload, owner.Unknown, owner.Absent, grace, 15*time.Minute - 1, Candidate, owner.OwnerGone},
		{"a pod gone, or finished (case R10), for long enough", block.Workload, owner.Present, owner.Absent, grace, 15 * time.Minute, Leaked, owner.OwnerGone},
		{"a pod gone with its node", block.Workload, owner.Absent, owner.Absent, grace, 0, Leaked, owner.NodeGone},
		{"collection is off", block.Workload, owner.Present, owner.Absent, Policy{}, time.Hour, Kept, owner.CollectionOff},
		{"collection is off, and the node is gone", block.Workload, owner.Absent, owner.Absent, Policy{}, 0, Leaked, owner.NodeGone},

		{"an older sandbox of a pod", block.Workload, owner.Present, owner.Superseded, grace, 0, Candidate, owner.OwnerHasAnother},
		{"the same for long enough", block.Workload, owner.Present, owner.Superseded, grace, 15 * time.Minute, Leaked, owner.OwnerHasAnother},
		{"the same under a name that no node has, case D4", block.Workload, owner.Absent, owner.Superseded, grace, 0, Candidate, owner.OwnerHasAnother},

		{"a static pod that is not shown, case S6", block.Workload, owner.Present, owner.NodeBound, grace, time.Hour, Kept, owner.StaticPod},
		{"a static pod whose node may be there", block.Workload, owner.Unknown, owner.NodeBound, grace, time.Hour, Kept, owner.StaticPod},
		{"a static pod whose node is gone", block.Workload, owner.Absent, owner.NodeBound, grace, 0, Leaked, owner.NodeGone},

		{"a device of a pod that is gone", block.DRA, owner.Present, owner.Absent, Policy{Grace: time.Second}, time.Second, Leaked, owner.OwnerGone},
		{"a device while collection is off", block.DRA, owner.Present, owner.Absent, Policy{}, 4 * time.Minute, Candidate, owner.OwnerGone},
		{"the same for long enough", block.DRA, owner.Present, owner.Absent, Policy{}, 5 * time.Minute, Leaked, owner.OwnerGone},
		{"a device on a silent node", block.DRA, owner.Silent, owner.Absent, Policy{}, time.Hour, Kept, owner.NodeSilent},
		{"a device on a node that is out of service", block.DRA, owner.OutOfService, owner.Absent, Policy{}, 0, Leaked, owner.NodeOutOfService},

		{"a VM moves", block.VM, owner.Present, owner.Absent, Policy{Grace: time.Minute}, 4 * time.Minute, Candidate, owner.OwnerGone},
		{"a VM is gone", block.VM, owner.Present, owner.Absent, Policy{Grace: time.Minute}, 5 * time.Minute, Leaked, owner.OwnerGone},
		{"a VM is gone, with a longer grace period", block.VM, owner.Present, owner.Absent, grace, 5 * time.Minute, Candidate, owner.OwnerGone},
		{"a VM that may exist, case D20", block.VM, owner.Present, owner.Unknown, grace, time.Hour, Kept, owner.OwnerNotKnown},
		{"a stranger", block.Foreign, owner.Absent, owner.Absent, grace, time.Hour - 1, Kept, owner.Expires},
		{"a stranger after its lifetime", block.Foreign, owner.Unknown, owner.Unknown, Policy{}, time.Hour, Leaked, owner.Expires},
		{"a service", block.LoadBalancer, owner.Unknown, owner.Unknown, grace, time.Hour, Kept, owner.OwnerNotKnown},
	} {
		t.Run(tt.name, func(t *testing.T) {
			verdict, reason := Classify(tt.of, tt.node, tt.owner, tt.policy, tt.gone)
			if verdict != tt.verdict || reason != tt.reason {
				t.Errorf("%v %v, want %v %v", verdict, reason, tt.verdict, tt.reason)
			}
		})
	}
}

// expectation returns the expected verdict on an address, by the time since its owner was gone.
type expectation func(p Policy, gone time.Duration) (Verdict, owner.Reason)

func stays(why owner.Reason) expectation {
	return func(Policy, time.Duration) (Verdict, owner.Reason) { return Kept, why }
}

// goes expects a leak once the owner has been gone for least.
func goes(why owner.Reason, least time.Duration) expectation {
	return func(_ Policy, gone time.Duration) (Verdict, owner.Reason) {
		if gone < least {
			return Candidate, why
		}
		return Leaked, why
	}
}

// goesLater expects a leak after the grace period. Without a grace period the address is kept.
func goesLater(why owner.Reason) expectation {
	return func(p Policy, gone time.Duration) (Verdict, owner.Reason) {
		if p.Grace == 0 {
			return Kept, owner.CollectionOff
		}
		return goes(why, p.Grace)(p, gone)
	}
}

// goesAsVM expects a leak after the grace period, but not before 5 minutes.
func goesAsVM(why owner.Reason) expectation {
	return func(p Policy, gone time.Duration) (Verdict, owner.Reason) {
		return goes(why, max(p.Grace, 5*time.Minute))(p, gone)
	}
}

// Every type is tested with every owner on every node.
func TestClassifyByNode(t *testing.T) {
	nodes := []owner.Presence{owner.Present, owner.Unknown, owner.Silent, owner.OutOfService, owner.Absent}
	const vm = 5 * time.Minute
	exists, ends, unknown := stays(owner.OwnerExists), stays(owner.OwnerEnding), stays(owner.OwnerNotKnown)
	older, static, silent := goesLater(owner.OwnerHasAnother), stays(owner.StaticPod), stays(owner.NodeSilent)
	gone, goneVM, olderVM := goesLater(owner.OwnerGone), goesAsVM(owner.OwnerGone), goesAsVM(owner.OwnerHasAnother)
	node, pods := stays(owner.NodeExists), stays(owner.NodeHasPods)
	pending := func(Policy, time.Duration) (Verdict, owner.Reason) { return Candidate, owner.NodeGone }
	all := func(f expectation) []expectation { return []expectation{f, f, f, f, f} }
	pod := map[owner.Presence][]expectation{
		owner.Unknown: all(unknown), owner.Present: all(exists), owner.Unreported: all(exists), owner.Terminating: all(ends), owner.Superseded: all(older),
		owner.NodeBound: {static, static, static, static, goes(owner.NodeGone, 0)},
		owner.Absent:    {gone, gone, silent, goes(owner.NodeOutOfService, 0), goes(owner.NodeGone, 0)},
	}
	ofVM := maps.Clone(pod)
	ofVM[owner.Unplugged] = all(goesAsVM(owner.InterfaceGone))
	ofVM[owner.Superseded] = all(olderVM)
	ofVM[owner.NodeBound] = []expectation{static, static, static, static, goesAsVM(owner.NodeGone)}
	ofVM[owner.Absent] = []expectation{goneVM, goneVM, silent, goesAsVM(owner.NodeOutOfService), goesAsVM(owner.NodeGone)}
	service := maps.Clone(pod)
	service[owner.Superseded] = all(goes(owner.OwnerHasAnother, 0))
	service[owner.Absent] = []expectation{goes(owner.OwnerGone, 0), goes(owner.OwnerGone, 0), silent, goes(owner.NodeOutOfService, 0), goes(owner.NodeGone, 0)}
	tunnel := map[owner.Presence][]expectation{}
	for owner := range pod {
		tunnel[owner] = []expectation{node, unknown, node, node, pods}
	}
	tunnel[owner.Terminating] = []expectation{node, unknown, node, node, pending}
	tunnel[owner.Absent] = []expectation{node, unknown, node, node, goes(owner.NodeGone, 0)}
	for of, owners := range map[block.Type]map[owner.Presence][]expectation{
		block.Workload: pod, block.LoadBalancer: service, block.VM: ofVM,
		block.IPIPTunnel: tunnel, block.VXLANTunnel: tunnel, block.VXLANV6Tunnel: tunnel, block.WireguardTunnel: tunnel, block.WireguardV6: tunnel,
	} {
		for owner, results := range owners {
			for i, want := range results {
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
func TestHolderStateOf(t *testing.T) {
	for _, tt := range []struct {
		node, pod owner.Presence
		want      vmipam.HolderState
	}{
		{owner.Absent, owner.Absent, vmipam.Ended},
		{owner.OutOfService, owner.Absent, vmipam.Ended},
		{owner.Present, owner.Absent, vmipam.Ending},
		{owner.Unknown, owner.Absent, vmipam.Ending},
		{owner.Silent, owner.Absent, vmipam.Silent},
		{owner.Absent, owner.Present, vmipam.Alive},
		{owner.Absent, owner.Terminating, vmipam.Alive},
		{owner.Absent, owner.Unknown, vmipam.Alive},
		{owner.OutOfService, owner.NodeBound, vmipam.Alive},
	} {
		if got := HolderStateOf(tt.node, tt.pod); got != tt.want {
			t.Errorf("node %v, pod %v: %v, want %v", tt.node, tt.pod, got, tt.want)
		}
	}
}
