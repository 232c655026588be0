// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// stored has the allocations and the intents of the store.
type stored struct {
	slots   map[netip.Addr]block.Slot
	intents map[block.HandleID]datastore.Handle
}

// read decodes the store only if it has changed.
func (w *world) read() stored {
	if now := w.mem.Snapshot(); now != w.lastState {
		w.lastState, w.lastRead = now, w.decode()
	}
	return w.lastRead
}

func (w *world) decode() stored {
	s := stored{map[netip.Addr]block.Slot{}, map[block.HandleID]datastore.Handle{}}
	blocks, err := w.plain.store.Blocks.List(w.t.Context(), datastore.Query{})
	if err != nil {
		w.t.Fatalf("list blocks: %v", err)
	}
	for _, e := range blocks {
		for addr, slot := range e.Value.All() {
			if slot.State == block.Allocated {
				s.slots[addr] = slot
			}
		}
	}
	intents, err := w.plain.store.Handles.List(w.t.Context(), datastore.Query{})
	if err != nil {
		w.t.Fatalf("list intents: %v", err)
	}
	for _, e := range intents {
		s.intents[e.Key] = e.Value
	}
	return s
}

func (s stored) String() string {
	var b strings.Builder
	for _, addr := range slices.SortedFunc(maps.Keys(s.slots), netip.Addr.Compare) {
		slot := s.slots[addr]
		fmt.Fprintln(&b, addr, slot.Type, slot.Handle, slot.Active, slot.Alternate)
	}
	return fmt.Sprint(&b, "intents: ", s.intents)
}

func (s stored) belongsTo(addr netip.Addr, v *vm) bool {
	slot := s.slots[addr]
	return slot.Type == block.VM && slot.Active.Namespace == v.namespace && slot.Active.VM == v.name
}

// names reports whether p is an owner of any address.
func (s stored) names(p *pod) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.slots)), func(slot block.Slot) bool {
		return slot.Active.PodUID == p.uid || slot.Alternate.PodUID == p.uid
	})
}

// expect is called before an ADD. The returned function judges and notes the answer.
func (w *world) expect(p *pod, network string) func(got []netip.Addr) {
	v, want := p.vm, p.uses[network]
	var choice stored
	switch {
	case v == nil || want != nil:
	case w.disabled:
		v.several = true
	case p == v.target:
		want = v.source.uses[network] // cases S2, K35
	case w.hasUnrecordedMove(p, network):
	case (v.several || w.hasOlderOnLink(p, network)) && v.promised[network] != nil:
		choice = w.read()
		delete(v.promised, network)
	default:
		want = v.promised[network] // case S3
	}
	return func(got []netip.Addr) {
		if len(got) != 1+w.num6 || want != nil && !slices.Equal(got, want) {
			w.t.Errorf("breaks INV-2: %v gets %v on %s, want %v\n%s", p, got, network, want, w.read())
		}
		if choice.slots != nil && slices.ContainsFunc(got, func(a netip.Addr) bool { return choice.slots[a].Active.VM != v.name }) {
			w.t.Errorf("breaks INV-2: %v gets %v on %s, which %v did not have\n%s", p, got, network, v, choice)
		}
		p.uses[network] = got
		w.promise(p, network)
	}
}

// hasUnrecordedMove reports whether a migration has moved a link to this network, and the VM has stopped before its target's
// promotion. The record then has the former network, and only a link's hashed name could show a restarted VM its address.
func (w *world) hasUnrecordedMove(p *pod, network string) bool {
	link := p.interfaces[network]
	showsLink := func(o block.Owner) bool { return o.Network == network || (o.IfName == link && !guest.IsOrdinal(link)) }
	return slices.ContainsFunc(p.vm.promised[network], func(addr netip.Addr) bool {
		slot := w.read().slots[addr]
		isShown := showsLink(slot.Active) || (!slot.Active.HasPod() && showsLink(slot.Alternate))
		return slot.Active.VMIUID != p.VMIUID && !isShown
	})
}

// hasOlderOnLink reports whether the VM last ran with another link on this network, and still has the addresses that the
// link of p had before that. They go before the promised ones.
func (w *world) hasOlderOnLink(p *pod, network string) bool {
	s := w.read()
	isOnLink := func(addr netip.Addr) bool {
		o := s.slots[addr].Active
		return s.belongsTo(addr, p.vm) && o.Network == network && o.IfName == p.interfaces[network]
	}
	return !slices.ContainsFunc(p.vm.promised[network], isOnLink) && slices.ContainsFunc(slices.Collect(maps.Keys(s.slots)), isOnLink)
}

// promise notes that the addresses of p on a network have become its VM's.
func (w *world) promise(p *pod, network string) {
	if p.vm == nil || w.disabled {
		return
	}
	if p.persistent[network] = p.uses[network]; p == p.vm.guest {
		p.vm.promised[network] = p.uses[network]
	}
}

// check judges the rules that hold at every moment.
func (w *world) check() {
	w.t.Helper()
	s := w.read()
	if found := slices.Concat(w.judgePods(s), w.judgeVMs(s), s.judgeIntents()); len(found) > 0 {
		w.t.Fatalf("%s\n%s", slices.Min(found), s)
	}
}

func (w *world) judgePods(s stored) (found []string) {
	users := map[netip.Addr]*pod{}
	for _, p := range w.pods {
		for _, addr := range p.uses.all() {
			if other := users[addr]; other != nil && (other == p || p.vm == nil || other.VMIUID != p.VMIUID) {
				found = append(found, fmt.Sprintf("breaks INV-1: %v and %v use %s", other, p, addr))
			}
			if slot := s.slots[addr]; slot.Active.ContainerID != p.sandbox && slot.Alternate.ContainerID != p.sandbox {
				found = append(found, fmt.Sprintf("breaks INV-2: %v uses %s, and is no owner of it", p, addr))
			}
			users[addr] = p
		}
	}
	return found
}

func (w *world) judgeVMs(s stored) (found []string) {
	for _, v := range w.vms {
		for _, addr := range v.promised.all() {
			if !s.belongsTo(addr, v) {
				found = append(found, fmt.Sprintf("breaks INV-2: VM %v has lost %s", v, addr))
			}
		}
	}
	return found
}

func (s stored) judgeIntents() (found []string) {
	for addr, slot := range s.slots {
		if slot.Type == block.VM && !slices.Contains(s.intents[slot.Handle].Addrs, addr) {
			found = append(found, fmt.Sprintf("the intent %s does not list %s", slot.Handle, addr))
		}
	}
	return found
}

// checkFollowed is called after a pass of the monitor over the pod of a guest has succeeded.
func (w *world) checkFollowed(guest *pod) {
	w.t.Helper()
	for network := range guest.uses {
		w.promise(guest, network)
	}
	w.checkActive(guest)
}

func (w *world) checkActive(p *pod) {
	w.t.Helper()
	if s := w.read(); !s.isActive(p) {
		w.t.Fatalf("the guest runs in %v, which is not the active owner of %v\n%s", p, p.uses, s)
	}
}

func (s stored) isActive(p *pod) bool {
	return !slices.ContainsFunc(p.uses.all(), func(a netip.Addr) bool { return s.slots[a].Active.PodUID != p.uid || s.slots[a].Active.Node != p.node })
}

// checkAllComesBack deletes the ordinary pods, and then the VMs one by one. All DELs are lost.
func (w *world) checkAllComesBack() {
	w.t.Helper()
	for _, node := range nodes {
		w.nodes[node] = owner.Present
	}
	for _, p := range w.pods {
		if p.ended || p.vm == nil {
			w.end(p)
		}
	}
	var s stored
	for _, v := range w.vms {
		v.delete()
		for _, p := range w.pods {
			if p.vm == v {
				w.end(p)
			}
		}
		w.do(w.collect)
		s = w.read()
		for addr := range s.slots {
			if s.belongsTo(addr, v) {
				w.t.Fatalf("breaks INV-3: VM %v is gone, and keeps an address\n%s", v, s)
			}
		}
	}
	if len(s.intents) > 0 { // the intent of a pod's addresses goes one round after them
		w.do(w.collect)
		s = w.read()
	}
	if len(s.slots)+len(s.intents) > 0 {
		w.t.Fatalf("breaks INV-3: all VMs and pods are gone, and the store has\n%s", s)
	}
}
