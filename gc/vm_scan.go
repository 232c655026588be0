// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// NoNode is the NodeUse.Node of the addresses of Services, of retained addresses and of VMs that have no
// pod, and of the blocks of a virtual owner. No node can have this name.
const NoNode = "no_node"

// DeadOwner is a pod that is gone or finished, and whose sandbox a sticky address or that of a VM still
// names, because its DEL was lost. Once the Verdict is Leaked, the pod is cleared. The address stays.
type DeadOwner struct {
	Addr    netip.Addr
	Slot    block.Slot
	Owner   block.Owner // Slot.Active or Slot.Alternate
	Verdict Verdict
	Reason  Reason
	GoneFor time.Duration // since a pass first found the pod gone
	key     allocation
}

// vmPass is the part of a pass that concerns VMs.
type vmPass struct {
	dead    []DeadOwner
	adopted []aged[ipam.Holding]
}

// userOf returns the node under which an allocation is counted.
func userOf(s *block.Slot) string {
	if s.OfVM() || s.OfService() || s.IsSticky() {
		return cmp.Or(s.Active.Node, s.Alternate.Node, NoNode)
	}
	return s.Active.Node
}

// count counts an allocation that can be without a node. host is the node that has the block.
func (p *pass) count(pool string, s *block.Slot, host string) {
	use := p.useOf(pool, userOf(s))
	use.InUse++
	if use.Node != host && use.Node != NoNode {
		use.Borrowed++
	}
}

// vm judges and counts an allocation of the type block.VM. host is the node that has the block.
func (p *pass) vm(h heldIn, a netip.Addr, host string) {
	s := h.other
	p.count(h.pool, s, host)
	if !s.OfVM() {
		p.keep(s)
		return
	}
	vm, pods := cachedVM(p.facts, s), cachedLaunchers(p.facts, a, s)
	node, owner := vmPresence(vm, pods)
	owner = withClaim(owner, cachedClaim(p.facts, a, s))
	key := h.identity()
	key.part = vm.Running // the grace period of an unplugged interface begins anew with each start
	var absent absence
	if owner != Present {
		absent = p.absent(key, node, owner)
	}
	if vm.AdoptedBy != "" {
		held := ipam.Holding{Addr: a, Attributes: ipam.Attributes{Slot: *s, Block: h.in.cidr, BlockUID: h.in.uid}}
		p.vms.adopted = append(p.vms.adopted, aged[ipam.Holding]{item: held})
	}
	verdict, reason := Classify(block.VM, node, owner, p.policy, p.now.Sub(absent.since))
	if verdict == Kept {
		p.launchers(h, a, pods)
		return
	}
	for _, l := range pods {
		p.node(l.Node).loses = true
	}
	p.suspect(h, Leak{Addr: a, Verdict: verdict, Reason: reason, running: vm.Running}, absent)
}

// launchers judges the pods of an allocation that a VM or a keeper keeps. Only these pods tie the
// address to a node, so a deleted node can go while the address stays (cases D18, K37).
func (p *pass) launchers(h heldIn, a netip.Addr, pods []launcher) {
	for _, l := range pods {
		key := h.identity()
		key.part = cmp.Or(l.PodUID, l.Pod)
		var absent absence
		if l.pod != Present {
			absent = p.absent(key, l.node, l.pod)
		}
		gone := p.now.Sub(absent.since)
		verdict, reason := classifyLauncher(l.node, l.pod, p.policy, gone)
		if verdict == Kept {
			p.node(l.Node).keeps = true
			continue
		}
		p.node(l.Node).loses = true
		p.vms.dead = append(p.vms.dead, DeadOwner{Addr: a, Slot: *h.other, Owner: l.Owner, Verdict: verdict, Reason: reason, GoneFor: gone, key: key})
	}
}

// vmOwners plans the changes of owners in the allocations of VMs.
func (p *pass) vmOwners() {
	var due []aged[DeadOwner]
	for _, d := range p.vms.dead {
		if d.Verdict == Leaked {
			due = append(due, aged[DeadOwner]{d, d.GoneFor})
		}
	}
	p.plan.DeadOwners = batch(p, due, func(x, y DeadOwner) int {
		return cmp.Or(x.Addr.Compare(y.Addr), cmp.Compare(x.Owner.Pod, y.Owner.Pod))
	})
	p.plan.Rebind = batch(p, p.vms.adopted, func(x, y ipam.Holding) int { return x.Addr.Compare(y.Addr) })
}
