// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// FirstInterface is the name that every runtime gives to the first interface of a pod.
const FirstInterface = "eth0"

// interfaceOf returns the interface of o. An address that was adopted from a pod's status has none
// recorded.
func interfaceOf(o block.Owner) string { return cmp.Or(o.IfName, FirstInterface) }

// arrival is the ADD of one interface of a launcher. Its methods are pure.
type arrival struct {
	ipam.Request   // Owner names pod, node and VM
	launcher       Launcher
	vmi            Instance
	strictAffinity bool
	persistence    choice.Persistence
	reservations   []pool.Reservation
	pools          []pool.Pool // nil unless permit.Request needs them
	readReport     ReportReader
	reported       []netip.Addr
	isReportKnown  bool
	// deniedBlocks are blocks without a node that the pod's node has tried to acquire, and may not have.
	deniedBlocks []netip.Prefix
}

func newArrival(r ipam.Request, l Launcher, config datastore.Config) arrival {
	return arrival{Request: r, launcher: l, strictAffinity: config.StrictAffinity, persistence: describePersistence(config, r.Owner)}
}

// DescribeNextStart returns what the ADD of a VM's next launcher will know, if that asks for r, and comes to a node where
// the addresses work. kept are the addresses of the interface.
func DescribeNextStart(r ipam.Request, l Launcher, kept []ipam.Located, config datastore.Config, pools []pool.Pool, reservations []pool.Reservation) choice.InterfaceFacts {
	a := newArrival(r, l, config)
	a.Owner.VM, a.pools, a.reservations = l.VMI, pools, reservations
	facts, _ := a.describeAll(kept)
	for i := range facts.Held {
		facts.Held[i].Obstacle = ""
	}
	return facts
}

// isTarget reports whether the pod waits for the guest of a migration.
func (a arrival) isTarget() bool { return a.launcher.isTarget(a.vmi, a.Node.Name) }

func (a arrival) guestHasInterface() bool {
	return a.launcher.GuestHasLink(a.Owner.IfName, a.vmi, a.Node.Name)
}

// isSource reports whether o is the pod from which the guest will come.
func (a arrival) isSource(o block.Owner) bool {
	return a.isTarget() && o.Node == a.vmi.Node && (o.VMIUID == a.vmi.UID || slices.Contains(a.vmi.Pods, o.PodUID))
}

// findTie says how an address of the VM belongs to the interface of the ADD.
func (a arrival) findTie(addr netip.Addr, s block.Slot) kept.Tie {
	o := ownersOf(s)
	self, isOfPod := o.find(isPod(a.Owner))
	source, isOfSource := o.find(a.isSource)
	link := kept.Interface{Owner: a.Owner, Named: a.ListFixed(), Siblings: a.launcher.Interfaces}
	var last block.Owner
	switch {
	case isOfPod:
		last = self
	case isOfSource:
		last = a.vmi.withIdentity(source)
	case a.isOfOtherClaim(s):
		return kept.None // the address stays with that claim
	case !o.active.HasPod() && o.alternate.HasPod(): // A migration may have changed the network, and either may have had the guest last.
		return min(link.FindTie(addr, o.active), link.FindTie(addr, o.alternate))
	default:
		return link.FindTie(addr, o.active)
	}
	// An owner without a sandbox comes from the report of its pod, so its network is a guess.
	if last.ContainerID == "" && last.IfName == a.Owner.IfName {
		last.Network = a.Owner.Network
	}
	return link.FindTie(addr, last)
}

// isEarlier reports whether o is a pod of another run of the VM.
func (a arrival) isEarlier(o block.Owner) bool { return o.VMIUID != "" && o.VMIUID != a.vmi.UID }

// isOwnPodAddr reports whether s is an ordinary address of the pod itself.
func (a arrival) isOwnPodAddr(s ipam.Located) bool {
	return s.Type == block.Workload && isPod(a.Owner)(s.Active)
}

// isOfVM reports whether s belongs to the VM, or is an ordinary address that its guest uses (case K35).
func (a arrival) isOfVM(s block.Slot) bool {
	switch {
	case isSameVM(s.Active, a.Owner):
		return true
	case s.Type == block.VM:
		return a.isOfClaim(s)
	case s.Type == block.Workload:
		return isPod(a.Owner)(s.Active) || a.isSource(s.Active)
	}
	return false
}

// isOfClaim reports whether s was given for the IPAMClaim that the pod names.
func (a arrival) isOfClaim(s block.Slot) bool {
	return a.Owner.Keeper != "" && s.StickyHandle() == a.Owner.StickyHandle()
}

// isClaimTakenByPod reports whether the launcher's IPAMClaim keeps s for a pod that runs no VM.
func (a arrival) isClaimTakenByPod(s block.Slot) bool { return s.IsSticky() && a.isOfClaim(s) }

// isOfOtherClaim reports whether the pod names an IPAMClaim, and s was given for another one.
func (a arrival) isOfOtherClaim(s block.Slot) bool {
	return a.Owner.Keeper != "" && s.StickyHandle() != "" && !a.isOfClaim(s)
}

// ownersAfterAdd returns the owners of s after the ADD. A pod that is an owner already keeps its role. The
// target of a migration becomes the alternate owner beside its source. Any other pod becomes the active owner.
func (a arrival) ownersAfterAdd(s block.Slot) owners {
	me := a.Owner
	me.Keeper = cmp.Or(me.Keeper, s.Alternate.Keeper, s.Active.Keeper) // a start without the claim does not end it
	o := ownersOf(s)
	source, hasSource := o.find(a.isSource)
	switch {
	case isPod(me)(o.active):
		return owners{me, o.alternate}
	case isPod(me)(o.alternate):
		me.MigrationUID = o.alternate.MigrationUID
		return owners{o.active, me}
	case hasSource:
		// The source becomes active even if it is still the alternate owner, because its agent has missed
		// the end of the last migration.
		me.MigrationUID = a.launcher.MigrationUID
		if source.ContainerID == "" { // its network is a guess
			source.Network = me.Network
		}
		return owners{asRunning(a.vmi.withIdentity(source)), me}
	case !a.isTarget() && !a.isEarlier(o.alternate):
		// The source of a migration has got a new sandbox, and the target still waits.
		return owners{me, o.alternate}
	}
	return owners{active: me}
}

// selection says which of the VM's addresses an ADD gets.
type selection struct {
	choice.Decision
	keep    []ipam.Located
	surplus []ipam.Located // of this interface; they do not suit the request or the node
}

// chooseAddrs asks [choice.Decide] which of the addresses that were read the pod gets, and which ones the interface
// gives up. Any other address stays with the VM, until the collector finds that the VM has given it up.
func (a arrival) chooseAddrs(slots []ipam.Located) (chosen selection, err error) {
	facts, candidates := a.describeAll(slots)
	if chosen.Decision, err = choice.Decide(facts); err != nil {
		return chosen, a.explainRefusal(err)
	}
	chosen.keep = filter(candidates, func(s ipam.Located) bool { return chosen.Keeps(s.Addr) })
	chosen.surplus = filter(candidates, func(s ipam.Located) bool { return slices.Contains(chosen.GivenUp, s.Addr) })
	return chosen, nil
}

// describeAll returns all facts of the decision, and the slots of their held addresses.
func (a arrival) describeAll(slots []ipam.Located) (facts choice.InterfaceFacts, candidates []ipam.Located) {
	candidates = slices.Concat(a.findCandidates(slots))
	slices.SortStableFunc(candidates, func(x, y ipam.Located) int { return a.rank(x) - a.rank(y) })
	facts = a.describeInterface()
	for _, s := range candidates {
		facts.Held = append(facts.Held, a.describe(s))
	}
	return facts, candidates
}

// describeInterface returns the facts about the interface, without the VM's addresses.
func (a arrival) describeInterface() choice.InterfaceFacts {
	return choice.InterfaceFacts{
		Request: a.Request.Request, Persistence: a.persistence,
		GuestHasInterface: a.guestHasInterface(), Reported: a.reported, IsReportKnown: a.isReportKnown,
	}
}

// describe returns the facts about an address that the interface may get.
func (a arrival) describe(s ipam.Located) choice.Held {
	tie, o := a.findTie(s.Addr, s.Slot), ownersOf(s.Slot)
	source, isInGuest := o.find(a.isSource)
	isRenamed := isInGuest && a.guestHasInterface() && guest.MayBeSameLink(source.IfName, a.Owner.IfName)
	isSurelyRenamed := isRenamed && tie == kept.Spare && guest.IsOrdinalNameOf(source.IfName, a.Owner.IfName, a.vmi.GuestLinks)
	_, isReservedForOther := pool.FindOtherMAC(a.reservations, s.Addr, a.MAC)
	return choice.Held{
		Addr: s.Addr, IsSurelyOwn: tie == kept.Own || isSurelyRenamed, IsInGuest: isInGuest, IsReservedForOtherMAC: isReservedForOther, IsOfClaim: a.isOfClaim(s.Slot),
		IsOfPod: o.has(isPod(a.Owner)), IsInSandbox: o.has(isSandbox(a.Owner)),
		IsOfInterface:       tie != kept.Spare || isRenamed || a.isOfClaim(s.Slot), // a claim stands for one interface
		IsForOtherInterface: !o.has(isSandbox(a.Owner)) && a.IsForOtherInterface(s.Addr),
		Verdict:             a.judge(s), Obstacle: a.checkFit(s).Obstacle, MayStayBehind: a.vmi.MayLeaveBehind(s),
	}
}

// explainRefusal words an error of [choice.Decide].
func (a arrival) explainRefusal(err error) error {
	switch r, isRefusal := errors.AsType[*choice.Refusal](err); {
	case !isRefusal:
		return err
	case r.Cause == choice.CannotFollow:
		return fmt.Errorf("%w: %s cannot move to node %s, because %s; or set kubeVirtVMAddressPersistence to Disabled, and the VM gets new addresses",
			ErrCannotMigrate, r.Addr, a.Node.Name, r.Obstacle)
	case r.Cause == choice.RequestIsChanged:
		return fmt.Errorf("%w: the guest uses %s, and the target asks for %v; restart the VM to change its addresses", ErrCannotMigrate, r.Addr, a.ListFixed())
	default:
		return problem.Errorf("%w: %s is kept for this VM, but %s", ipam.ErrCannotMove, r.Addr, r.Verdict.Reason)
	}
}

// judge decides whether the pod may have the VM's address s. A running guest cannot change its address, so no rule
// applies to the target of a migration, unless the interface has moved to another network.
func (a arrival) judge(s ipam.Located) permit.Verdict {
	way, hasMoved := permit.Kept, a.findTie(s.Addr, s.Slot) == kept.Moved
	switch o, isStatic := ownersOf(s.Slot), a.IsFixed(s.Addr); {
	case o.has(a.isSource) && !hasMoved, isStatic && o.has(isPod(a.Owner)):
		return permit.Verdict{}
	case o.has(isPod(a.Owner)):
		way = permit.Repeated
	case isStatic:
		way = permit.KeptStatic
	}
	r := a.ToPermit(pool.FamilyOf(s.Addr))
	r.Reservations, r.Pools = a.reservations, a.pools
	r.HadRequested = hasMoved // a Manual pool serves only the networks that name it
	verdict := r.Judge(s.Pool, s.Addr, way)
	if verdict.Cause == permit.OfOtherNamespace && ownersOf(s.Slot).has(a.isSource) {
		return permit.Verdict{} // The selector of a reservation is not about the network, so a move changes nothing.
	}
	return verdict
}

// findCandidates returns the interface's own addresses, the newest first, and the other ones that it may get.
func (a arrival) findCandidates(slots []ipam.Located) (own, others []ipam.Located) {
	with := func(tie kept.Tie) []ipam.Located {
		found := filter(slots, func(s ipam.Located) bool { return a.isOfVM(s.Slot) && a.findTie(s.Addr, s.Slot) == tie })
		slices.SortFunc(found, func(x, y ipam.Located) int { return cmp.Compare(y.Seq, x.Seq) })
		return found
	}
	spare := with(kept.Spare)
	slices.SortFunc(spare, func(x, y ipam.Located) int { return kept.CompareSpare(x.Slot, y.Slot) })
	return with(kept.Own), append(with(kept.Moved), spare...)
}

// rank orders the addresses that an interface can choose from; the lowest rank goes first. An interface has
// several after its VM ran without persistence. Addresses that are in use go before the others.
func (a arrival) rank(s ipam.Located) int {
	o := ownersOf(s.Slot)
	runsGuest := func(p block.Owner) bool { return a.isSource(p) && p.Pod == a.vmi.podOnNode() }
	switch {
	case o.has(isSandbox(a.Owner)):
		return 0
	case o.has(runsGuest):
		return 1
	case o.has(a.isSource): // this may be an earlier pod on the source's node that had no DEL
		return 2
	case s.Type != block.VM: // left over from an earlier sandbox
		return 7
	case o.has(isPod(a.Owner)):
		return 3
	case a.isOfClaim(s.Slot):
		return 4
	case s.Active.VMUID == a.Owner.VMUID: // the store may also have the addresses of a deleted VM of this name
		return 5
	}
	return 6
}

// checkFit decides whether s works for the pod, by the rule of [pool.Placement.Check]. An address that
// the pod has already is not checked again, as long as its pool exists.
func (a arrival) checkFit(s ipam.Located) pool.Fit {
	o := ownersOf(s.Slot)
	if s.Pool.Spec.CIDR.IsValid() && o.has(isPod(a.Owner)) {
		return pool.Fit{}
	}
	blockNode := ipam.BlockNodeOf(s.Home, a.Node.Name)
	// During a migration the guest still uses the block on the source, so the target must not acquire it.
	if blockNode == pool.NoNode && (o.has(a.isSource) || slices.Contains(a.deniedBlocks, s.Block)) {
		blockNode = pool.OtherNode
	}
	return a.Placement(a.strictAffinity).Check(s.Pool, blockNode)
}

// toAssigned returns slots as the answer of the ADD.
func (a arrival) toAssigned(chosen selection, slots []ipam.Located) ipam.Assigned {
	var got []ipam.Assignment
	for _, s := range slots {
		got = append(got, s.Assignment())
	}
	return a.Answer(chosen.Decision, got)
}

// displacedPods returns the pods that lose an address by the selection c, each with one such address. These are the pods that the ADD
// takes off a kept address, and the pods of an earlier run of the VM that have a surplus address.
func (a arrival) displacedPods(c selection) (holds []block.Hold) {
	add := func(s ipam.Located, loses func(block.Owner) bool) {
		for _, o := range ownersOf(s.Slot).pods() {
			if loses(o) && !hasPod(holds, o) {
				holds = append(holds, block.Hold{Addr: s.Addr, By: o})
			}
		}
	}
	for _, s := range c.keep {
		add(s, func(o block.Owner) bool { return !a.ownersAfterAdd(s.Slot).has(isPod(o)) })
	}
	for _, s := range c.surplus {
		add(s, a.isEarlier)
	}
	return holds
}

func hasPod(holds []block.Hold, o block.Owner) bool {
	return slices.ContainsFunc(holds, func(h block.Hold) bool { return isPod(o)(h.By) })
}

// releasableSurplus returns the surplus addresses that may be released. An address stays if another pod of the
// VM's current run still has it, or if the running guest may have it.
func (a arrival) releasableSurplus(c selection) []ipam.Located {
	isOtherCurrentPod := func(o block.Owner) bool { return !isPod(a.Owner)(o) && !a.isEarlier(o) }
	run := kept.Run{VMIUID: a.vmi.UID, GuestLinks: []string{a.Owner.IfName}}
	return filter(c.surplus, func(s ipam.Located) bool {
		mayBeInGuest := a.launcher.MigrationUID != "" && s.Type == block.VM && !run.HasGivenUp(s.Active)
		return !mayBeInGuest && !ownersOf(s.Slot).has(isOtherCurrentPod)
	})
}
