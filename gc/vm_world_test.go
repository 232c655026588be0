// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// virt is KubeVirt with at most one VM.
type virt struct {
	reported []netip.Addr
	vmUID    string
	vmi      VMI
	missing  bool // the kinds are not served
}

// VM implements VMFacts.
func (v virt) VM(o block.Owner) owner.VM {
	if v.missing {
		return owner.VM{}
	}
	return VMOf(o, v.vmUID, v.vmi)
}

func (l live) VM(_ context.Context, o block.Owner) (owner.VM, error) {
	if l.virt.missing {
		return owner.VM{}, errors.New("KubeVirt is not installed")
	}
	vm := l.virt.VM(o)
	vm.Reported = l.virt.reported
	return vm, nil
}

const (
	vmHandle block.HandleID = "net.shop-db"
	vmGrace                 = 15 * time.Minute
)

// guest is a cluster with the VM shop/db, which runs on node-a.
type guest struct {
	*cluster
	pod  block.Owner
	addr netip.Addr // of eth0
}

func newGuest(t *testing.T, grace time.Duration) *guest {
	g := &guest{cluster: newCluster(t)}
	g.config(func(c *datastore.Config) { c.LeakGracePeriod = grace })
	g.pool("v4", "10.0.0.0/24", 28)
	g.virt = virt{vmUID: "vm-1", vmi: VMI{UID: "vmi-1", VMUID: "vm-1", Running: true}}
	g.pod = g.launcher("node-a")
	g.addr = g.plug("eth0")
	return g
}

func (g *guest) vms() *vmipam.Client {
	return NewRunner(Options{Store: g.mem.Store(), Client: g.client()}).vms
}

func (g *guest) launcher(node string) block.Owner {
	o := block.Owner{
		Network: "net", Namespace: "shop", Pod: "db-" + node, PodUID: "uid-" + node, ContainerID: "c-" + node, IfName: "eth0", Node: node,
		VM: "db", VMUID: g.virt.vmUID, VMIUID: g.virt.vmi.UID,
	}
	g.nodes[node], g.pods[o.PodUID] = owner.Present, o
	return o
}

// plug gives an interface of the VM one more address.
func (g *guest) plug(ifName string) netip.Addr {
	o := g.pod
	o.IfName = ifName
	plain := g.run(o.Node, "plain")
	a := g.ledger[plain.PodUID][0]
	g.vanish(plain)
	g.set(a, block.OwnerUpdate{Type: new(block.VM), Handle: new(vmHandle), Active: &o})
	g.must(g.vms().SyncIntent(g.t.Context(), vmHandle, a))
	return a
}

// target adds the target pod of a migration to node-b.
func (g *guest) target() block.Owner {
	o := g.launcher("node-b")
	o.MigrationUID = "migration-1"
	g.set(g.addr, block.OwnerUpdate{Alternate: &o})
	return o
}

func (g *guest) tunnelOn(node string) netip.Addr {
	got, err := g.client().AutoAssign(g.t.Context(), ipam.AutoAssignRequest{
		Num4: 1, Host: pool.Node{Name: node}, Use: pool.UseTunnel, Type: block.IPIPTunnel, Handle: block.HandleID(node), Owner: block.Owner{Node: node},
	})
	g.must(err)
	return got.V4[0].Addr
}

func (g *guest) set(a netip.Addr, u block.OwnerUpdate) {
	_, err := g.client().SetOwner(g.t.Context(), a, u, block.OwnerPrecondition{Seq: g.slot(a).Seq})
	g.must(err)
}

// unplug is the DEL of the active pod of an address.
func (g *guest) unplug(a netip.Addr) { g.must(g.vms().ClearOwner(g.t.Context(), a, g.slot(a).Active)) }

func (g *guest) stop() {
	g.unplug(g.addr)
	g.vanish(g.pod)
	g.virt.vmi = VMI{}
}

func (g *guest) remove() {
	g.stop()
	g.virt = virt{}
}

func (g *guest) slot(a netip.Addr) block.Slot {
	for _, b := range g.blocks() {
		if s, ok := b.Slot(a); ok {
			return s
		}
	}
	return block.Slot{}
}

// has checks that the blocks and the intent of the VM have exactly these addresses.
func (g *guest) has(want ...netip.Addr) {
	g.t.Helper()
	var got []netip.Addr
	for _, b := range g.blocks() {
		for a, s := range b.All() {
			if s.State == block.Allocated && s.Type == block.VM {
				got = append(got, a)
			}
		}
	}
	if !slices.Equal(got, want) {
		g.t.Fatalf("the VM has %v, want %v", got, want)
	}
	e, err := g.mem.Store().Handles.Get(g.t.Context(), vmHandle)
	if !slices.Equal(e.Value.Addrs, want) || e.Value.Releasing || errors.Is(err, datastore.ErrNotFound) != (len(want) == 0) {
		g.t.Fatalf("the intent is %+v, %v; want %v", e.Value, err, want)
	}
}
