// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// cluster plays Kubernetes and KubeVirt. It never touches the store.
type cluster struct {
	nodes  map[string]owner.Presence
	vms    []*vm
	pods   []*pod
	serial int
}

// byNetwork has the addresses of a pod or a VM, which has one interface on each of its networks.
type byNetwork map[string][]netip.Addr

func (b byNetwork) all() []netip.Addr { return slices.Concat(slices.Collect(maps.Values(b))...) }

type vm struct {
	namespace, name string
	uid             string            // "" without a VirtualMachine
	interfaces      map[string]string // of its next launcher, by network
	vmi             vmipam.Instance   // zero while stopped
	running         bool              // the guest has booted
	guest           *pod              // runs the guest, or is about to
	source, target  *pod              // of the migration under way

	promised byNetwork // the next start must get these addresses
	unbound  bool      // orphaned or adopted, and the collector has not seen that yet
	several  bool      // it ran without persistence, so an interface may have several addresses to choose from
}

type pod struct {
	vmipam.Launcher
	vm                 *vm // nil for an ordinary pod
	uid, node, sandbox string
	interfaces         map[string]string
	ended              bool      // deleted or finished
	hasGuest           bool      // on a silent node such a pod runs on after its end
	gotGuestBack       bool      // its migration failed after the switch
	uses               byNetwork // the answers of its ADDs, while its sandbox runs
	persistent         byNetwork // the part of uses that belongs to the VM
}

func (p *pod) String() string { return p.uid + "@" + p.node }
func (v *vm) String() string  { return v.namespace + "/" + v.name }

func (p *pod) networks() []string { return slices.Sorted(maps.Keys(p.interfaces)) }
func (p *pod) attached() bool     { return len(p.uses) == len(p.interfaces) }

func (p *pod) owner(network string) block.Owner {
	o := block.Owner{Network: network, IfName: p.interfaces[network], Namespace: "shop", Pod: p.uid, PodUID: p.uid, ContainerID: p.sandbox, Node: p.node}
	if p.vm != nil {
		o.Namespace = p.vm.namespace
	}
	return o
}

func (c *cluster) id(kind string) string {
	c.serial++
	return fmt.Sprint(kind, c.serial)
}

func (c *cluster) create(namespace, name string) *vm {
	v := &vm{namespace: namespace, name: name, uid: c.id("vm"), interfaces: map[string]string{podNet: "eth0"}, promised: byNetwork{}}
	c.vms = append(c.vms, v)
	return v
}

func (c *cluster) newPod(node string) *pod {
	p := &pod{uid: c.id("pod"), node: node, interfaces: map[string]string{podNet: "eth0"}}
	c.newSandbox(p)
	c.pods = append(c.pods, p)
	return p
}

func (c *cluster) newSandbox(p *pod) {
	p.sandbox, p.uses, p.persistent = c.id("sandbox"), byNetwork{}, byNetwork{}
}

func (c *cluster) launch(v *vm, node string) *pod {
	p := c.newPod(node)
	p.vm, p.interfaces = v, maps.Clone(v.interfaces)
	p.Launcher = vmipam.Launcher{VMI: v.name, VMIUID: v.vmi.UID, Interfaces: slices.Sorted(maps.Values(v.interfaces))}
	v.vmi.Pods = append(v.vmi.Pods, p.uid)
	return p
}

func (c *cluster) start(v *vm, node string) *pod {
	v.vmi = vmipam.Instance{Namespace: v.namespace, Name: v.name, UID: c.id("vmi")}
	v.guest = c.launch(v, node)
	return v.guest
}

func (v *vm) boot() {
	v.running, v.vmi.Node = true, v.guest.node
	v.moveGuest(v.guest)
}

// moveGuest ends the promise of every address that p lacks.
func (v *vm) moveGuest(p *pod) {
	v.guest.hasGuest = false
	v.guest, p.hasGuest, v.promised = p, true, maps.Clone(p.persistent)
}

// migrate never turns the hashed name of a link into an ordinal one. KubeVirt gives a target those only if its source has them.
func (c *cluster) migrate(v *vm, node string) *pod {
	for network, link := range v.guest.interfaces {
		if guest.IsOrdinal(v.interfaces[network]) {
			v.interfaces[network] = link
		}
	}
	v.source, v.target = v.guest, c.launch(v, node)
	v.target.MigrationUID = c.id("migration")
	return v.target
}

func (v *vm) handedOff() bool { return v.vmi.Migration.UID == v.target.MigrationUID }

func (v *vm) handOff() {
	v.vmi.Migration = vmipam.Migration{UID: v.target.MigrationUID, SourcePod: v.source.uid, TargetPod: v.target.uid, TargetNode: v.target.node}
}

func (v *vm) switchOver() {
	v.handOff()
	v.vmi.Migration.Ready = true
	v.moveGuest(v.target)
}

func (v *vm) complete() {
	v.vmi.Migration.Completed, v.vmi.Node = true, v.target.node
	v.source, v.target = nil, nil
}

// fail is also an abort. Before the hand-off the VMI shows nothing of it.
func (v *vm) fail() {
	if v.handedOff() {
		v.vmi.Migration.Completed, v.vmi.Migration.Failed = true, true
	}
	v.source.gotGuestBack = v.source.gotGuestBack || v.guest == v.target
	v.moveGuest(v.source)
	v.source, v.target = nil, nil
}

// deleteInstance leaves the pods, as a deletion by force does.
func (v *vm) deleteInstance() {
	if v.uid == "" || v.unbound {
		v.promised = byNetwork{}
	}
	v.vmi, v.running, v.unbound = vmipam.Instance{}, false, false
	v.guest, v.source, v.target = nil, nil, nil
}

func (v *vm) delete() {
	v.uid, v.several = "", false
	v.deleteInstance()
}

// changeOwner orphans the running VMI, or lets the VirtualMachine with this UID adopt it.
func (v *vm) changeOwner(uid string) { v.uid, v.unbound = uid, true }

// end ends a pod without its DEL.
func (c *cluster) end(p *pod) {
	if p.ended = true; !p.hasGuest || c.nodes[p.node] != owner.Silent {
		p.uses = byNetwork{}
	}
}

func (c *cluster) find(namespace, name string) *vm {
	return c.vms[slices.IndexFunc(c.vms, func(v *vm) bool { return v.namespace == namespace && v.name == name })]
}

var errNoInstance = errors.New("the VMI does not exist")

func (c *cluster) Instance(_ context.Context, namespace, name string) (vmipam.Instance, error) {
	v := c.find(namespace, name)
	vmi := v.vmi
	if vmi.UID == "" {
		return vmi, errNoInstance
	}
	vmi.VMUID = cmp.Or(v.uid, vmi.UID)
	return vmi, nil
}

func (c *cluster) HolderState(_ context.Context, o block.Owner) (vmipam.HolderState, error) {
	return gc.HolderStateOf(c.nodes[o.Node], c.presence(owner.Holder{Owner: o})), nil
}

func (c *cluster) presence(h owner.Holder) owner.Presence {
	if slices.ContainsFunc(c.pods, func(p *pod) bool { return p.uid == h.PodUID && !p.ended }) {
		return owner.Present
	}
	return owner.Absent
}

func (c *cluster) Node(name string) owner.Presence            { return c.nodes[name] }
func (c *cluster) Owners(of ...owner.Holder) []owner.Presence { return gc.Each(of, c.presence) }

func (c *cluster) VM(o block.Owner) owner.VM {
	v := c.find(o.Namespace, o.VM)
	return gc.VMOf(o, v.uid, gc.VMI{UID: v.vmi.UID, VMUID: v.uid, Running: v.running && c.nodes[v.vmi.Node] == owner.Present})
}

// live is a cluster as gc.LiveLookup.
type live struct{ c *cluster }

func (l live) Node(_ context.Context, name string) (owner.Presence, error) {
	return l.c.Node(name), nil
}

func (l live) Owner(_ context.Context, h owner.Holder) (owner.Presence, error) {
	return l.c.presence(h), nil
}
func (l live) VM(_ context.Context, o block.Owner) (owner.VM, error) { return l.c.VM(o), nil }
