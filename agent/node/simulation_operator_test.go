// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the pods of other plugins' networks, and what an operator does to networks, pools and records. The caller holds the mutex.

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/vmipam"
)

var (
	// foreignNetwork is a VLAN that host-local serves. It is isolated, so its addresses are no duplicates.
	foreignNetwork = &network{name: "vlan", definition: "vlan"}
	foreignPods    = []string{"vlan-0", "vlan-1"}
	// The claim and the wirings depend on the names of the other networks.
	renamedNetworks = map[string]*network{"pods": podNetwork, "yard": yardNetwork, "rail": railNetwork}
)

// createForeignPod creates a pod that gets, on the foreign network, the last address that a pod or the VM reports.
func (w *world) createForeignPod(name, like, onNode string) {
	if like == vmName {
		like = w.objects.vm.guestPod
	}
	reports := w.objects.pods[like].listReports()
	if _, exists := w.objects.pods[name]; exists || len(reports) == 0 || w.objects.nodes[onNode] != owner.Present {
		return
	}
	if addr := reports[len(reports)-1].Addr; !railNetwork.canGive(addr) { // a node's subnet has no room for withheld addresses
		w.addPod(pod{name: name, node: onNode, wiring: wiring{asked: []*network{foreignNetwork}, foreignAddr: addr}})
	}
}

// isOnForeignNetwork reports whether a pod of the foreign network may keep an address from others while it has no record.
func (w *world) isOnForeignNetwork(at place) bool {
	for _, p := range w.objects.pods {
		isOfGuest := slices.Contains(p.wiring.nics, nics["vlan"]) && nics["vlan"].addrs[0] == at.addr
		if at.space == "" && (p.wiring.foreignAddr == at.addr || isOfGuest) {
			return true
		}
	}
	return false
}

// nameOf returns the name in the present configuration of a network.
func (w *world) nameOf(n *network) string {
	name := n.name
	if n == podNetwork && w.options.has(otherNetwork) {
		name = "chosen-by-multus"
	}
	if times := w.renames[n]; times > 0 {
		return fmt.Sprint(name, "-", times)
	}
	return name
}

// isOfRenamedNetwork reports whether a sticky address is from before the pod network's last rename. Its pod then gets a new one.
func (w *world) isOfRenamedNetwork(s block.Slot) bool {
	return w.renames[podNetwork] > 0 && s.Active.IfName == "eth0" && s.Active.Network != w.nameOf(podNetwork)
}

// noteGivenUp notes since when a sticky pod has run without its address of the pod network's earlier name.
func (w *world) noteGivenUp() {
	l := &w.judge
	maps.DeleteFunc(l.givenUpAt, func(at place, _ time.Time) bool { return !l.records[at].IsSticky() && l.lastLoss.IsZero() })
	for at, s := range l.records {
		p := w.objects.pods[s.Active.Pod]
		runsWithout := len(p.status) > 0 && !p.reports(at.addr, "eth0")
		if _, isNoted := l.givenUpAt[at]; !isNoted && s.IsSticky() && w.isOfRenamedNetwork(s) && runsWithout {
			l.givenUpAt[at] = time.Now()
		}
	}
}

// writeUsage writes each pool as the collector does for its usage figures, of which pool.Pool has none.
func (w *world) writeUsage() {
	pools := w.mem.Store().Spaces.Pools
	entries, err := pools.List(w.ctx, datastore.Query{})
	w.must(err)
	for _, e := range entries {
		_, err := pools.Update(w.ctx, e)
		w.must(err)
	}
	w.readRecords()
}

// releasePod is "release --force" for the addresses of a pod. An operator does not see a sandbox that is still starting.
func (w *world) releasePod(name string) {
	for _, n := range w.nodes {
		if slices.ContainsFunc(n.sandboxes, func(s *sandbox) bool { return s.pod.name == name && !s.isListed && !s.isStopped }) {
			return
		}
	}
	w.release(func(s block.Slot) bool { return s.Active.Pod == name })
}

// releaseVM is "release --force" for the addresses of the VM, if it has no guest.
func (w *world) releaseVM() {
	if !w.objects.vm.isRunning {
		w.release(func(s block.Slot) bool { return s.OfVM() && len(s.Sandboxes()) == 0 })
	}
}

// release releases the records that match, in the way of the command. That declares the users of their addresses dead.
func (w *world) release(matches func(block.Slot) bool) {
	for _, space := range spaceNames {
		store := w.mem.Store().Spaces.Open(space)
		blocks, err := store.Blocks.List(w.ctx, datastore.Query{})
		w.must(err)
		var leaks []gc.Leak
		for _, b := range blocks {
			for addr, slot := range b.Value.All() {
				if slot.State == block.Allocated && matches(slot) {
					leaks = append(leaks, gc.Leak{Addr: addr, Block: b.Key, BlockUID: b.UID, Slot: slot})
				}
			}
		}
		for _, leak := range leaks {
			for _, u := range w.judge.listUses(place{space, leak.Addr}) {
				u.isForfeit = u.isForfeit || u.isRecordedIn(leak.Slot)
			}
		}
		client := ipam.New(store, ipam.Options{})
		for _, err := range (gc.Releaser{Client: client, VMs: vmipam.New(client, store, nil), Force: true}).Release(w.ctx, leaks) {
			w.must(err)
		}
	}
	if before := w.readRecords(); before != nil {
		w.checkReleases("operator", before)
	}
}

// deleteStuckPod deletes a pod by force. Its kubelet cannot stop it until well after the grace period.
func (w *world) deleteStuckPod(p pod) {
	const stuckFor = 3 * gracePeriod
	if p.uid == "" {
		return
	}
	for _, s := range w.nodes[p.node].sandboxes {
		if s.pod.uid == p.uid {
			s.stuckUntil = time.Now().Add(stuckFor)
		}
	}
	w.after(stuckFor, func() {})
	w.deletePod(p)
}
