// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// candidate is a pod that may have an address.
type candidate struct {
	owner block.Owner
	// isWeak is set if the sandbox with the address has probably ended. A weak candidate is booked only if
	// no other pod has the address, and is never a conflict.
	isWeak bool
}

// The values of migrations.Difference.Conflict.
const (
	conflicting = true
	harmless    = false
)

// comparison is the result of comparing both sides in one range.
type comparison struct {
	w             *world
	r             *addrRange
	mayHaveServed bool // Allod may have allocations in the range that whereabouts does not know
	candidates    map[netip.Addr][]candidate

	differences   []migrations.Difference
	obstacles     []migrations.Obstacle
	book          []ipam.Booking  // what Allod has yet to record
	release       []ipam.Release  // Allod's outdated records
	nodes         map[string]bool // with a pod in the range
	inUse, booked int             // addresses with a live owner, and how many of them Allod has recorded
}

// compareRange finds the owner of each address of r, and the changes after which Allod has these owners.
//
// It first collects the candidates for each address: from the entries of whereabouts' IPPools, from the
// network-status of pods, and from OverlappingRangeIPReservations. Then it judges the allocations that have no
// candidate, and chooses the owner of each address that has one.
func (w *world) compareRange(r *addrRange) *comparison {
	c := &comparison{w: w, r: r, mayHaveServed: r.mayHaveServed(), candidates: map[netip.Addr][]candidate{}, nodes: map[string]bool{}}
	for _, p := range r.ipPools {
		for a, e := range p.entries {
			if p.stage != booked && r.cidr.Contains(a) {
				c.addEntry(p, a, e)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.pods)) {
		c.addReports(w.pods[name])
	}
	if !c.mayHaveServed {
		for _, g := range w.overlapReservationsIn(r) {
			c.addOverlapReservation(g)
		}
	}
	// Find Allod's allocation of each address. The later read has those that Allod made after the snapshot.
	places := map[netip.Addr]snapshot.Place{}
	for place := range allocationsIn(w.allod.In(r.space).Blocks, r.cidr) {
		places[place.Addr] = place
		if c.candidates[place.Addr] == nil {
			c.judgeAllodOnly(place)
		}
	}
	for place := range allocationsIn(w.later.In(r.space).Blocks, r.cidr) {
		if c.mayHaveServed && (c.isCandidate(place.Addr, podNameOf(place.Slot.Active)) || c.isCandidate(place.Addr, podNameOf(place.Slot.Alternate))) {
			places[place.Addr] = place
		}
	}
	for _, a := range slices.SortedFunc(maps.Keys(c.candidates), netip.Addr.Compare) {
		c.chooseOwner(a, places[a].Slot)
	}
	slices.SortStableFunc(c.differences, func(x, y migrations.Difference) int { return x.Addr.Compare(y.Addr) })
	slices.SortStableFunc(c.obstacles, func(x, y migrations.Obstacle) int { return cmp.Compare(x.Object+x.What, y.Object+y.What) })
	return c
}

// maySnapshotLag reports whether the snapshot of Allod's blocks may be too old for r. That is so if Allod may have
// served r, and an address in use seems unrecorded or has an obstacle: Allod may have assigned it after the
// snapshot.
func (w *world) maySnapshotLag(r *addrRange) bool {
	if !r.mayHaveServed() {
		return false
	}
	c := w.compareRange(r)
	return len(c.book)+len(c.obstacles) > 0
}

func (c *comparison) addDifference(a netip.Addr, conflict bool, format string, args ...any) {
	c.differences = append(c.differences, migrations.Difference{Part: c.r.String(), Addr: a, What: fmt.Sprintf(format, args...), Conflict: conflict})
}

func (c *comparison) addObstacle(object, what, action string) {
	c.obstacles = append(c.obstacles, migrations.Obstacle{Object: object, What: what, Action: action})
}

func podNameOf(o block.Owner) string { return o.Namespace + "/" + o.Pod }

// isCandidate reports whether the pod with this name is a candidate for a.
func (c *comparison) isCandidate(a netip.Addr, pod string) bool {
	return slices.ContainsFunc(c.candidates[a], func(k candidate) bool { return podNameOf(k.owner) == pod })
}

// ownerOf returns the owner to record for the address a of pod p. e is the address's entry in whereabouts, and
// networks are those that use the entry's IPPool. Either may be empty.
func (c *comparison) ownerOf(p *pod, a netip.Addr, e entry, networks []*network) block.Owner {
	shown, _ := p.reportOf(a)
	for _, reported := range p.reports { // the pod may have the same address in another address space too
		if reported.Addr == a && c.r.hasNetwork(reported.Network) {
			shown = reported
		}
	}
	o := block.Owner{Namespace: p.namespace, Pod: p.name, PodUID: p.uid, Node: p.node, ContainerID: e.ID, IfName: cmp.Or(e.IfName, shown.Interface)}
	// An entry does not name its network, so the most likely one is recorded.
	inPodStatus := filter(c.r.networks, func(n *network) bool { return n.hasName(shown.Network) })
	inPodNamespace := filter(networks, func(n *network) bool { return n.namespace == p.namespace })
	likely := slices.Concat(inPodStatus, inPodNamespace, networks, c.r.networks)
	o.Network = ipam.DefaultNetwork
	if len(likely) > 0 {
		o.Network = likely[0].config.name
	}
	return o
}

// addEntry makes the pod that an IPPool's entry names a candidate for a, if the pod may still run. Otherwise it
// notes a difference. An entry that names no pod is an obstacle.
func (c *comparison) addEntry(source *ipPool, a netip.Addr, allocation entry) {
	namespace, name, _ := strings.Cut(allocation.Pod, "/")
	p := c.w.pods[allocation.Pod]
	notReadyNode := c.w.findNotReadyNode(source.node)
	switch {
	case namespace == "" || name == "":
		c.addObstacle(source.String(), fmt.Sprintf("the entry for %s names no pod, so nobody could tell when the address is free", a),
			"set the entry's podref to namespace/name, or remove the entry if no pod has the address")
	case c.isCandidate(a, allocation.Pod): // another IPPool has the same entry
	case p != nil:
		isWeak := p.terminating || p.hasOtherAddress(a, allocation.IfName, c.r.cidr)
		c.candidates[a] = append(c.candidates[a], candidate{owner: c.ownerOf(p, a, allocation, source.users), isWeak: isWeak})
	case notReadyNode != "" && a != c.gateway():
		deleted := &pod{ref: ref{namespace, name}, node: notReadyNode}
		c.candidates[a] = append(c.candidates[a], candidate{owner: c.ownerOf(deleted, a, allocation, source.users), isWeak: true})
		c.addDifference(a, harmless, "pod %s no longer exists, but may run on node %s, which is not Ready: the address stays in use", allocation.Pod, notReadyNode)
	default:
		c.addDifference(a, harmless, "pod %s has an entry in IPPool %s and no longer runs: Allod does not take the entry over", allocation.Pod, source.name)
	}
}

// addReports makes p a candidate for each address of the range in its network-status, unless an entry of an IPPool
// has done so already (case X18). The missing entry is noted as a difference, except where it is expected: the pod
// is terminating, or Allod may have assigned the address.
func (c *comparison) addReports(p *pod) {
	if p.terminating && c.mayHaveServed {
		return // Allod may have served its DEL
	}
	for _, reported := range p.reports {
		if !c.r.cidr.Contains(reported.Addr) || c.isCandidate(reported.Addr, p.String()) {
			continue
		}
		if !c.r.hasNetwork(reported.Network) {
			continue
		}
		c.candidates[reported.Addr] = append(c.candidates[reported.Addr], candidate{owner: c.ownerOf(p, reported.Addr, entry{}, nil), isWeak: p.terminating})
		if !c.mayHaveServed && !p.terminating {
			c.addDifference(reported.Addr, harmless, "pod %s shows the address and has no entry in an IPPool: the address counts as in use", p.ref)
		}
	}
}

// addOverlapReservation handles an OverlappingRangeIPReservation whose pod is not yet a candidate for the address (case X19).
// The pod becomes a weak candidate if it may use the address and there is no other candidate. A missing
// reservation proves nothing (case X20).
func (c *comparison) addOverlapReservation(g overlapReservation) {
	if c.isCandidate(g.addr, g.Pod) {
		return
	}
	p := c.w.pods[g.Pod]
	mayUse := p != nil && !p.terminating && !p.hasOtherAddress(g.addr, g.IfName, c.r.cidr)
	if mayUse && c.candidates[g.addr] == nil {
		// whereabouts answers an ADD with success if only the write of the reservation succeeds.
		c.candidates[g.addr] = []candidate{{owner: c.ownerOf(p, g.addr, g.entry, nil), isWeak: true}}
	}
	hasEntry := func(in *ipPool) bool { return in.entries[g.addr].Pod == g.Pod }
	isLeftoverWithEntry := p == nil && slices.ContainsFunc(c.r.ipPools, hasEntry) // addEntry has noted it
	if !isLeftoverWithEntry {
		c.addDifference(g.addr, harmless, "OverlappingRangeIPReservation %s names pod %s, and no IPPool does", g.object.GetName(), g.Pod)
	}
}

func (c *comparison) gateway() netip.Addr { return c.r.spec.Gateway.Addr }

// mayStillUse reports whether the pod of an allocation still runs with the address.
func (c *comparison) mayStillUse(a netip.Addr, s block.Slot) bool {
	p := c.w.podOf(s.Active)
	return p != nil && !p.terminating && !p.hasOtherAddress(a, s.Active.IfName, c.r.cidr)
}

// isCopy reports whether a record only repeats what whereabouts has assigned. That holds also after an agent has made it
// sticky, or handed it to a VM.
func (c *comparison) isCopy(s block.Slot) bool {
	return !c.mayHaveServed && (s.Type.EndsWithSandbox() || s.Outlives())
}

// judgeAllodOnly handles an allocation of Allod for which no pod is a candidate. While only whereabouts has served
// the range, it is released if its pod no longer uses the address. Otherwise it counts as in use, unless its pod
// has ended.
func (c *comparison) judgeAllodOnly(place snapshot.Place) {
	switch s := place.Slot; {
	case c.isCopy(s) && !c.mayStillUse(place.Addr, s): // whereabouts has served a DEL since the booking
		c.release = append(c.release, ipam.Release{Block: place.Block.CIDR, Release: block.Release{Addr: place.Addr, Seq: s.Seq, Handle: s.Handle, BlockUID: place.Block.UID}})
	case !c.w.hasPodEnded(s):
		c.inUse++
		c.booked++
	}
}

// chooseOwner chooses the owner of an address among its candidates, preferring one that is not weak. It adds a
// booking unless Allod has recorded that owner, or an obstacle if there are two owners or the address is the
// gateway. recorded is Allod's slot for the address, which may be the zero Slot.
func (c *comparison) chooseOwner(a netip.Addr, recorded block.Slot) {
	strong := filter(c.candidates[a], func(k candidate) bool { return !k.isWeak })
	best := slices.Concat(strong, c.candidates[a])[0]
	owner := best.owner
	c.inUse++
	if owner.PodUID != "" {
		c.nodes[owner.Node] = true
	}
	exists := recorded.State == block.Allocated
	isRecorded := func(k candidate) bool {
		return exists && slices.ContainsFunc([]block.Owner{recorded.Active, recorded.Alternate}, func(o block.Owner) bool {
			return podNameOf(o) == podNameOf(k.owner) && o.PodUID == k.owner.PodUID
		})
	}
	// Both launchers of a migrating VM have its address.
	rivals := filter(strong, func(k candidate) bool { return k != best && (!isRecorded(k) || !isRecorded(best)) })
	// Until Allod has served the range, an entry with another sandbox of the same pod replaces the record.
	isRecordCurrent := c.mayHaveServed || recorded.Active.Attachment() == owner.Attachment() || owner.ContainerID == ""
	mayBeAssignedByAllod := exists && c.mayHaveServed
	switch {
	case len(rivals) == 1 && c.w.areLaunchersOfOneVM(owner, rivals[0].owner): // whereabouts gives both the IP of their claim
		c.addObstacle("address "+a.String(), fmt.Sprintf("pods %s and %s share it during the live migration of their VM", podNameOf(owner), podNameOf(rivals[0].owner)),
			"repeat the command when the VM has arrived")
	case len(rivals) > 0:
		c.addConflict(a, "pod "+podNameOf(owner), "pod "+podNameOf(rivals[0].owner))
	case a == c.gateway():
		c.addObstacle("pod "+podNameOf(owner), fmt.Sprintf("it has %s, the gateway of its network", a),
			fmt.Sprintf(`add "%s/%d" to "exclude" of the network, and delete the pod while whereabouts serves`, a, a.BitLen()))
	case isRecorded(best) && isRecordCurrent, mayBeAssignedByAllod && best.isWeak:
		c.booked++
	case exists && !recorded.Type.EndsWithSandbox() && !c.isCopy(recorded), mayBeAssignedByAllod && c.mayStillUse(a, recorded):
		c.addConflict(a, "pod "+podNameOf(owner), recorded.Owner().String()+" in Allod")
	default:
		b := ipam.Booking{Addr: a, Handle: ipam.SandboxHandle(owner.Network, owner.ContainerID), Type: block.Workload, Owner: owner, Replaces: recorded.Seq}
		if owner.ContainerID == "" {
			b.Handle = ipam.WorkloadHandle(owner.Namespace, owner.Pod)
		}
		c.book = append(c.book, b)
		if c.r.isEnabled() {
			c.addDifference(a, conflicting, "pod %s has the address, and Allod has not recorded that: run %q", podNameOf(owner), migration.Forward.Command(migration.Whereabouts).For(c.w.program))
		}
	}
}

func (c *comparison) addConflict(a netip.Addr, one, other string) {
	what := fmt.Sprintf("both %s and %s have the address", one, other)
	c.addDifference(a, conflicting, "%s", what)
	c.addObstacle("address "+a.String(), what, "delete one of the pods, so that it gets another address")
}

// groupByBlockNode divides the bookings among the nodes that acquire their blocks. A block goes to the node with the most
// addresses in it, so each block is written once. The other nodes borrow their addresses.
func groupByBlockNode(bookings []ipam.Booking, blockSize int) map[string][]ipam.Booking {
	blocks := map[netip.Prefix][]ipam.Booking{}
	for _, b := range bookings {
		cidr := netip.PrefixFrom(b.Addr, blockSize).Masked()
		blocks[cidr] = append(blocks[cidr], b)
	}
	hosts := map[string][]ipam.Booking{}
	for _, ofBlock := range blocks {
		count, host := map[string]int{}, ""
		for _, b := range ofBlock {
			count[b.Owner.Node]++
			if count[b.Owner.Node] > count[host] {
				host = b.Owner.Node
			}
		}
		hosts[host] = append(hosts[host], ofBlock...)
	}
	return hosts
}
