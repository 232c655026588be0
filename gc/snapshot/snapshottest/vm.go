// SPDX-License-Identifier: Apache-2.0

package snapshottest

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/vmipam"
)

// Lines of the address .1 of the VM shop/db. Its source is the pod "src" on node-a, and the target of
// its migration is "dst" on node-b.
const (
	lineVM    = "1 allocated net.shop-db 1020 type=vm since=2026-12-01T10:02:00Z net=net if=eth0 vm=db vmi=i1 vmuid=v1"
	alternate = " alt-net=net alt-if=eth0 alt-vm=db alt-vmi=i1 alt-vmuid=v1"
	target    = alternate + " alt-pod=shop/dst alt-uid=dst alt-cid=c2 alt-node=node-b alt-migration=m1"

	LineStopped    = lineVM + " pod=shop/"
	LineRunning    = lineVM + " pod=shop/src uid=src cid=c1 node=node-a"
	LineMigrating  = LineRunning + target
	LineTargetOnly = LineStopped + target // the source's DEL has come before the switch
	LineSwapped    = lineVM + " pod=shop/dst uid=dst cid=c2 node=node-b" + alternate + " alt-pod=shop/src alt-uid=src alt-cid=c1 alt-node=node-a"
)

// WithVM returns [Sound] with a line of the VM in place of the pod's line. In the Cast the VM and the
// given pods exist, and these pods report the address. With a pod, the VM has an instance.
func WithVM(t testing.TB, line string, pods ...string) (snapshot.Snapshot, Cast) {
	s := Sound(t)
	s.Blocks[0] = Stored(t, Wire(func(w *block.Wire) { w.Slots[0] = line }))
	if unread := s.Blocks[0].Problems(); len(unread) > 0 {
		t.Fatal(unread)
	}
	addr := s.Blocks[0].Addr(1)
	s.Handles = map[block.HandleID]datastore.Handle{"net.shop-db": {Addrs: []netip.Addr{addr}}}
	c := Cast{Nodes: []string{"node-a", "node-b"}, VMUID: "v1"}
	for _, name := range pods {
		c.Pods = append(c.Pods, Running(name, name, addr.String()))
		c.VMI = vmipam.Instance{Namespace: "shop", Name: "db", UID: "i1", VMUID: "v1", Node: "node-a"}
	}
	return s, c
}

// HandOff makes the instance show the migration from "src" to "dst".
func (c *Cast) HandOff() *vmipam.Migration {
	c.VMI.Migration = vmipam.Migration{UID: "m1", SourcePod: "src", TargetPod: "dst", TargetNode: "node-b"}
	return &c.VMI.Migration
}

// VM implements gc.VMFacts.
func (c Cast) VM(o block.Owner) owner.VM {
	if c.NoKubeVirt != nil {
		return owner.VM{}
	}
	return gc.VMOf(o, c.VMUID, gc.VMI{UID: c.VMI.UID, VMUID: c.VMI.VMUID, Running: c.VMI.Node != ""})
}

// Instance implements audit.Facts.
func (c Cast) Instance(block.Owner) vmipam.Instance { return c.VMI }

// VMFault implements audit.Facts.
func (c Cast) VMFault() error { return c.NoKubeVirt }
