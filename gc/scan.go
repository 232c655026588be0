// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// Batch is the largest number of items in one list of a Plan.
const Batch = 1000

// Scan looks at every object once and plans the work. Do not call it before [State.Synced] returns
// nil (INV-14). now must have a monotonic clock reading: Scan measures all ages with the clock of
// this process, never with time stamps of other machines (case C10).
func (s *State) Scan(f OwnerLookup, now time.Time) (Plan, Snapshot) {
	p := newPass(s, f, now)
	for _, r := range s.blocks.Items {
		p.judgeBlock(r)
	}
	p.judgeUnreported()
	p.judgeStrandedTunnels()
	p.planReleases()
	p.planOwnerChanges()
	p.planGraceStarts()
	p.planIntents()
	p.planCollection()
	p.planAffinities()
	p.planGoneNodes()
	p.planRelabel()
	p.planActivation()
	p.plan.Policy = p.policy
	s.gone, s.idle = p.gone, p.idle
	return p.plan, p.buildSnapshot()
}

// pass is one Scan. At its end gone and idle replace the maps of the State; the rest is dropped.
type pass struct {
	state    *State
	owners   OwnerLookup
	lookup   owner.Lookup // answers from facts; zero until an address needs it
	now      time.Time
	storeNow time.Time // now, by the clock that stamps the store; for cooldowns
	policy   Policy
	cooldown time.Duration
	gone     map[allocationID]absence
	idle     map[idleID]time.Time

	pools        []pool.Pool // by name; the next three are in the same order
	unassignable []pool.Unassignable
	tallies      []pool.Tally
	blocks       []int
	outsidePools pool.Tally // for blocks outside all pools; its counts are not used

	nodes map[string]*nodePass
	use   map[nodeOfPool]*NodeUse

	unreported    []slotInBlock // allocations that their live owner does not report
	stranded      []slotInBlock // tunnel addresses whose node is gone
	suspects      []Leak
	holders       []owner.Holder             // of the current block
	unusualSlots  map[netip.Addr]*block.Slot // all allocations but those of ordinary pods; an intent lists no others
	deadOwners    []DeadOwner
	otherMachines map[string][]ipam.Allocation // by pool
	adopted       []aged[ipam.Allocation]
	plan          Plan

	reported map[string][]netip.Addr // by node; nil until isAbandoned needs it
}

type nodeOfPool struct{ pool, node string }

// nodePass is the state of a node during a pass.
type nodePass struct {
	owner.Presence
	keeps bool // an allocation of the node is kept
	loses bool // an allocation of the node is a candidate or leaked
}

// podsPresence sums up the allocations of the node's pods for classifyTunnel: Present if one is kept, Terminating if
// all are candidates or leaked, and Absent if there are none. Call it after all but the tunnel addresses were judged.
func (n *nodePass) podsPresence() owner.Presence {
	switch {
	case n.keeps:
		return owner.Present
	case n.loses:
		return owner.Terminating
	}
	return owner.Absent
}

func newPass(s *State, f OwnerLookup, now time.Time) *pass {
	cfg := s.Config()
	p := &pass{
		state: s, owners: f, now: now, storeNow: now.Add(s.ahead), policy: Policy{Grace: cfg.LeakGracePeriod}, cooldown: cfg.IPCooldown,
		gone: make(map[allocationID]absence, len(s.gone)), idle: make(map[idleID]time.Time, len(s.idle)),
		blocks: make([]int, len(s.pools.Items)), otherMachines: map[string][]ipam.Allocation{},
		nodes: map[string]*nodePass{}, use: map[nodeOfPool]*NodeUse{}, unusualSlots: map[netip.Addr]*block.Slot{},
	}
	reservations := make([]pool.Reservation, 0, len(s.reservations.Items))
	for _, r := range s.reservations.Items {
		reservations = append(reservations, r)
	}
	for _, q := range s.pools.Items {
		p.pools = append(p.pools, q)
	}
	slices.SortFunc(p.pools, func(x, y pool.Pool) int { return strings.Compare(x.Name, y.Name) })
	reservations = append(reservations, pool.SuccessorGateways(p.pools))
	p.unassignable = pool.IndexReservations(reservations).ListUnassignable(p.pools)
	for i, q := range p.pools {
		p.tallies = append(p.tallies, pool.NewTally(q.Spec.CIDR, p.unassignable[i]))
	}
	return p
}

// poolOf returns the index of the pool that a block belongs to, or -1.
func (p *pass) poolOf(r *blockRecord) int { return pool.OfBlock(p.pools, r.pool, r.cidr) }

// node returns the state of a node in this pass. Only the first call for a name asks the OwnerLookup. The name "" is Unknown.
func (p *pass) node(name string) *nodePass {
	n, ok := p.nodes[name]
	if !ok {
		n = &nodePass{Presence: owner.Unknown}
		if name != "" {
			n.Presence = p.owners.Node(name)
		}
		p.nodes[name] = n
	}
	return n
}

func (p *pass) useOf(pool, node string) *NodeUse {
	k := nodeOfPool{pool, node}
	u, ok := p.use[k]
	if !ok {
		u = &NodeUse{Pool: pool, Node: node}
		p.use[k] = u
	}
	return u
}

// judgeBlock judges and counts the allocations of a block.
func (p *pass) judgeBlock(r *blockRecord) {
	poolName := ""
	tally := &p.outsidePools
	if i := p.poolOf(r); i >= 0 {
		poolName = p.pools[i].Name
		tally = &p.tallies[i]
		p.blocks[i]++
	}
	host := hostOf(r.affinity)
	if r.affinity.Type == block.VirtualAffinity {
		p.useOf(poolName, NoNode).Blocks++
	} else {
		p.useOf(poolName, host).Blocks++
	}
	for _, c := range r.cooling {
		if c.sinceCooldownEnd(p.storeNow, p.cooldown) < 0 {
			tally.Cooling(block.AddrAt(r.cidr, int(c.ordinal)))
		}
	}
	// These belong to the previous allocation. Most often the node is the same, which saves two lookups.
	var node *nodePass
	var use *NodeUse
	holders := p.holdersOf(r)
	owners := p.owners.Owners(holders...)
	for i := range holders {
		holder := &holders[i]
		slot := slotInBlock{&r.held[i], r, poolName}
		tally.Allocated(holder.Addr)
		if s := r.held[i].other; s != nil && !isOfOrdinaryPod(s) {
			p.unusualSlots[holder.Addr] = s
			if kind := owner.KindOf(holder.Type); kind.OutlivesPod() {
				p.countMovable(poolName, s, host)
				p.judgeOutliving(slot, holder, kind)
				continue
			}
			if owner.KindOf(holder.Type).Lifetime > 0 {
				p.judgeExpiring(slot, holder)
				continue
			}
			if owner.CanLackNode(s) { // a Service, which never has a node
				p.useOf(poolName, NoNode).InUse++
				p.judgeAllocation(slot, holder, p.node(""), owners[i])
				continue
			}
		}
		if use == nil || use.Node != holder.Node {
			node, use = p.node(holder.Node), p.useOf(poolName, holder.Node)
		}
		use.InUse++
		if holder.Node != host {
			use.Borrowed++
		}
		if owners[i] == owner.Absent {
			owners[i] = PresenceOfPod(p.owners, *holder)
		}
		p.judgeAllocation(slot, holder, node, owners[i])
	}
}

func isOfOrdinaryPod(s *block.Slot) bool {
	return s.Type.EndsWithSandbox() && s.Active.VM == "" && !s.Unknown()
}

// countMovable counts the address of a VM or a sticky pod as in use, and as borrowed if it is on another node than
// host, which has the block.
func (p *pass) countMovable(pool string, s *block.Slot, host string) {
	use := p.useOf(pool, countedNode(s))
	use.InUse++
	if use.Node != host && use.Node != NoNode {
		use.Borrowed++
	}
}

// countedNode returns the node under which an allocation is counted.
func countedNode(s *block.Slot) string {
	if owner.CanLackNode(s) {
		return cmp.Or(s.Active.Node, s.Alternate.Node, NoNode)
	}
	return s.Active.Node
}

// CountedNode returns the node under which a Snapshot counts the leak.
func (l Leak) CountedNode() string { return countedNode(&l.Slot) }

// holdersOf returns the holders of a block's allocations. The next call overwrites them.
func (p *pass) holdersOf(r *blockRecord) []owner.Holder {
	p.holders = p.holders[:0]
	for i := range r.held {
		h := &r.held[i]
		p.holders = append(p.holders, h.holder(block.AddrAt(r.cidr, int(h.ordinal))))
	}
	return p.holders
}

// hostOf returns the node of an affinity, or "" if the affinity is virtual or empty.
func hostOf(a block.Affinity) string {
	if a.Type == block.HostAffinity || a.Type == "" {
		return a.Name
	}
	return ""
}

// slotInBlock is an allocation with its block and the name of its pool.
type slotInBlock struct {
	*packedSlot
	in   *blockRecord
	pool string
}

// judgeAllocation has Classify decide on an allocation. Some decisions need all allocations to be known:
// it leaves these to judgeUnreported and judgeStrandedTunnels.
func (p *pass) judgeAllocation(h slotInBlock, holder *owner.Holder, node *nodePass, ownerIs owner.Presence) {
	switch {
	case ownerIs == owner.Unreported:
		p.unreported = append(p.unreported, h)
		return
	case node.Presence == owner.Absent && owner.IsTunnel(holder.Type):
		p.stranded = append(p.stranded, h)
		return
	}
	var absent absence
	if ownerIs != owner.Present {
		absent = p.trackAbsence(h.identity(), node.Presence, ownerIs)
	}
	verdict, reason := Classify(holder.Type, node.Presence, ownerIs, p.policy, p.now.Sub(absent.since))
	p.recordVerdict(h, holder, verdict, reason, absent)
}

// recordVerdict notes what the verdict means for the node, and records a candidate or a leak.
func (p *pass) recordVerdict(h slotInBlock, holder *owner.Holder, verdict Verdict, reason owner.Reason, absent absence) {
	if verdict == Kept {
		if reason != owner.Reserved {
			p.node(holder.Node).keeps = true
		}
		return
	}
	p.node(holder.Node).loses = true
	p.addSuspect(h, Leak{Addr: holder.Addr, Verdict: verdict, Reason: reason}, absent)
}

// markNodesInUse notes that the nodes of an allocation keep an address.
func (p *pass) markNodesInUse(s *block.Slot) {
	p.node(s.Active.Node).keeps, p.node(s.Alternate.Node).keeps = true, true
}

// addSuspect completes l, a candidate or leak, from its allocation and records it.
func (p *pass) addSuspect(h slotInBlock, l Leak, absent absence) {
	l.Block, l.BlockUID, l.Slot, l.Pool = h.in.cidr, h.in.uid, h.slot(), h.pool
	l.tries = absent.tries
	l.planned = true
	if !absent.since.IsZero() {
		l.GoneFor = p.now.Sub(absent.since)
	}
	p.suspects = append(p.suspects, l)
	p.useOf(h.pool, countedNode(&l.Slot)).Candidates++
}

func (h slotInBlock) addr() netip.Addr { return block.AddrAt(h.in.cidr, int(h.ordinal)) }

func (h slotInBlock) identity() allocationID {
	return allocationID{block: h.in.uid, seq: h.seq, ordinal: h.ordinal}
}

// trackAbsence measures the grace period. It returns since when the owner of an allocation has been gone, or
// the zero value if no grace period runs. It also carries the time over to the next pass; a time that no
// call carries over is forgotten.
//
// The grace period is the time that a kubelet has to end a deleted pod. So it does not run while the node is
// silent, and it starts again when the node is back. Passes do not see a silence that begins and ends between
// two of them. But they are at most half a grace period apart (see passInterval), which leaves the node the
// other half. For the same reason the period starts again if the owner was Unknown for longer than that.
func (p *pass) trackAbsence(k allocationID, node, ownerIs owner.Presence) absence {
	absent, wasGone := p.state.gone[k]
	isStaticPodAlive := ownerIs == owner.NodeBound && node != owner.Absent
	switch {
	case ownerIs == owner.Superseded: // the kubelet itself has ended the sandbox, so the node does not matter
	case node == owner.Silent, ownerIs == owner.Terminating, ownerIs == owner.Stuck, ownerIs == owner.Waiting, isStaticPodAlive:
		return absence{}
	case ownerIs == owner.Unknown:
		if wasGone { // keep the time, or a watch that breaks now and then would keep the address for ever
			if absent.unknown.IsZero() {
				absent.unknown = p.now
			}
			p.gone[k] = absent
		}
		return absence{}
	}
	wasUnknownTooLong := !absent.unknown.IsZero() && p.now.Sub(absent.unknown) > p.policy.Grace/2
	isNodeBack := absent.wasNodeOff && node == owner.Present
	if !wasGone || absent.awaitsRead || wasUnknownTooLong || absent.owner != ownerIs || isNodeBack {
		absent.awaitsRead = p.state.hasRunner
		absent.since = p.now
		absent.owner = ownerIs
	}
	absent.unknown = time.Time{}
	if node != owner.Unknown {
		absent.wasNodeOff = node == owner.Absent || node == owner.OutOfService
	}
	p.gone[k] = absent
	return absent
}

// interfaceOf identifies one interface of a pod in one family. It has one sandbox at a time.
type interfaceOf struct {
	network, podUID, ifName string
	v6                      bool
}

func interfaceOfHolder(h owner.Holder) interfaceOf {
	return interfaceOf{h.Network, h.PodUID, cmp.Or(h.IfName, vmipam.FirstInterface), h.Addr.Is6()}
}

// isAsOldAsSandbox reports whether the allocation of h was made for its present sandbox, so that its sequence number
// tells the age of that sandbox. That is not so for a VM, or for a record without a sandbox.
func isAsOldAsSandbox(h *owner.Holder) bool {
	return owner.IsPod(h.Type) && h.ContainerID != "" && h.Node != ""
}

// judgeUnreported decides on the addresses that a live pod does not report. A missing address alone
// proves nothing (case D3): the status of a new pod is late, and a status never has the
// addresses of a second interface. But if the pod reports a newer allocation of the same
// interface, the older one belongs to a sandbox that is gone. The exception is an interface
// with several addresses, whose allocations have the same sandbox.
//
// A rebuilt record comes from an earlier report, so a later report can end it: see
// [block.EndsWithReport]. Only a Ready node keeps the reports up to date.
func (p *pass) judgeUnreported() {
	if len(p.unreported) == 0 {
		return
	}
	type newest struct {
		seq       uint64
		container string
	}
	// Collect the interfaces and pods that have an unreported address.
	reported := make(map[interfaceOf]newest, len(p.unreported))
	pods := make(map[string]bool, len(p.unreported))
	for _, slot := range p.unreported {
		holder := slot.holder(slot.addr())
		if holder.PodUID != "" {
			reported[interfaceOfHolder(holder)] = newest{}
			pods[holder.PodUID] = true
		}
	}
	// Find the newest allocation that each of these interfaces reports.
	p.forEachAllocation(func(slot slotInBlock) {
		holder := slot.holder(slot.addr())
		if !pods[holder.PodUID] || !isAsOldAsSandbox(&holder) {
			return
		}
		k := interfaceOfHolder(holder)
		if last, asked := reported[k]; asked && slot.seq > last.seq && p.isReported(holder) {
			reported[k] = newest{slot.seq, holder.ContainerID}
		}
	})
	// An unreported address is superseded if that newest allocation is later, and of another sandbox.
	for _, slot := range p.unreported {
		holder := slot.holder(slot.addr())
		ownerIs := owner.Present
		var absent absence
		last := reported[interfaceOfHolder(holder)]
		isSuperseded := holder.ContainerID != "" && last.seq > slot.seq && last.container != holder.ContainerID
		if block.EndsWithReport(slot.slot()) && p.node(holder.Node).Presence == owner.Present {
			// Without an interface, the record may be one that a user of the library has made for a further address.
			isSuperseded = holder.IfName != "" || last.seq != 0
		}
		if isSuperseded {
			ownerIs = owner.Superseded
			absent = p.trackAbsence(slot.identity(), p.node(holder.Node).Presence, owner.Superseded)
		}
		verdict, reason := Classify(holder.Type, p.node(holder.Node).Presence, ownerIs, p.policy, p.now.Sub(absent.since))
		p.recordVerdict(slot, &holder, verdict, reason, absent)
	}
}

// isReported reports whether the pod of h reports its address. The same address on another interface does not count,
// because it may be one of another address space.
func (p *pass) isReported(h owner.Holder) bool {
	if interfaces, ok := p.owners.(InterfaceLookup); ok && interfaces.IsOnOtherInterface(h) {
		return false
	}
	return p.owners.Owners(h)[0] == owner.Present
}

// judgeStrandedTunnels decides on the tunnel addresses of nodes that are gone. The addresses of a node's pods are
// released before its tunnel addresses.
func (p *pass) judgeStrandedTunnels() {
	pods := make([]owner.Presence, len(p.stranded)) // read them all before recordVerdict changes the nodes
	for i, h := range p.stranded {
		pods[i] = p.node(h.slot().Active.Node).podsPresence()
	}
	const node, ownerIs = owner.Absent, owner.Absent // the owner of a tunnel address is its node
	for i, h := range p.stranded {
		o := h.holder(h.addr())
		absent := p.trackAbsence(h.identity(), node, ownerIs)
		verdict, reason := Classify(o.Type, node, pods[i], p.policy, 0) // a tunnel address has no grace period
		p.recordVerdict(h, &o, verdict, reason, absent)
	}
}

// forEachAllocation calls fn with every allocation, without the name of the pool.
func (p *pass) forEachAllocation(fn func(slotInBlock)) {
	for _, r := range p.state.blocks.Items {
		for i := range r.held {
			fn(slotInBlock{packedSlot: &r.held[i], in: r})
		}
	}
}

func (p *pass) buildSnapshot() Snapshot {
	s := Snapshot{
		At: p.now, Policy: p.policy, Suspects: p.suspects, DeadOwners: p.deadOwners, Claims: p.claimUses(),
		NodeNetwork: p.state.Config().NodeNetwork == datastore.NetworkEnabled,
		IsEmpty:     len(p.pools)+len(p.state.blocks.Items)+len(p.state.affinities.Items)+len(p.state.intents.Items) == 0,
	}
	for i, isActive := range pool.AreActive(p.pools) {
		s.Pools = append(s.Pools, p.describePool(i, isActive))
	}
	for _, u := range p.use {
		s.Nodes = append(s.Nodes, *u)
	}
	slices.SortFunc(s.Nodes, func(x, y NodeUse) int {
		return cmp.Or(strings.Compare(x.Pool, y.Pool), strings.Compare(x.Node, y.Node))
	})
	return s
}
