// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

// promise is something that Allod must not do.
type promise string

const (
	setUp       promise = "the simulation cannot run"
	duplicate   promise = "an IP has two users"
	releasedIP  promise = "an IP in use has lost its record"
	lostLink    promise = "a sandbox that the runtime wants has lost an interface"
	takenSticky promise = "a sticky pod has lost its IP"
	wrongIP     promise = "a pod has got an IP that its request may not have"
	wrongOwner  promise = "a report has made a pod the owner of an IP"
	lostSubnet  promise = "a node has got an IP outside its subnet"
	leak        promise = "an IP has leaked"
	survivesDel promise = "a DEL has left the record of its sandbox"
	greedyDel   promise = "a DEL has released the IP of another interface"
	checkFails  promise = "a CHECK fails for a sound sandbox"
	unrecorded  promise = "an IP in use is not recorded again"
	waitingPod  promise = "a pod or a Service waits for ever"
	fencedWrite promise = "a node has made a write that the admission policy refuses"
	restless    promise = "the writes do not end"
	ownGuest    promise = "a guest holds back its own migration"
	auditFails  promise = "the audit finds a problem"

	silentConflict promise = "a conflict is not reported"
	slowStart      promise = "a pod of a calm cluster waits, although an IP is free"
	failedMove     promise = "an ADD in a calm cluster does not wait for a holder that is ending"
	needlessList   promise = "an ADD in a calm cluster lists the pods"
	overBudget     promise = "an ADD in a calm cluster sends too many requests"
	undoneRelease  promise = "the release for a stopped sandbox is undone"
)

// violation is a broken promise.
type violation struct {
	promise promise
	about   string // an address or a pod; it selects the lines of the trace
	detail  string
}

// place is an address in an address space.
type place struct {
	space string
	addr  netip.Addr
}

func (p place) String() string {
	if p.space == "" {
		return p.addr.String()
	}
	return p.addr.String() + " in " + p.space
}

// use is an address of an interface, from its ADD until its DEL or the end of its network namespace.
type use struct {
	at      place
	sandbox *sandbox
	ifName  string
	// isLost is set from the loss of its record until it is recorded again.
	isLost bool
	loss
	// isForfeit says that an operator has declared its pod dead.
	isForfeit  bool
	goneSince  time.Time // when its pod was first gone from a Ready node
	isReported bool      // its agent has reported a conflict
}

// isNamedIn reports whether a record is that of just this sandbox.
func (u *use) isNamedIn(s block.Slot) bool {
	return u.isRecordedIn(s) && (s.Active.ContainerID == u.sandbox.id || s.Alternate.ContainerID == u.sandbox.id)
}

func (u *use) isRecordedIn(s block.Slot) bool {
	uid := u.sandbox.pod.uid
	return (s.Active.PodUID == uid && !s.Retained()) || s.Alternate.PodUID == uid
}

// mayShareWith reports whether the two are source and target of a migration, and the guest does not have both interfaces.
func (u *use) mayShareWith(other *use) bool {
	x, y := u.sandbox.pod.launcher, other.sandbox.pod.launcher
	isUnplugged := func(u *use) bool {
		return slices.ContainsFunc(u.sandbox.interfaces, func(i *iface) bool { return i.name == u.ifName && i.isUnplugged })
	}
	return x != nil && y != nil && x.VMIUID == y.VMIUID && (u.ifName == other.ifName || isUnplugged(u) || isUnplugged(other))
}

// judge has what the judge knows. The mutex of the world guards it.
type judge struct {
	uses            []*use
	records         map[place]block.Slot    // the allocated addresses
	lastUser        map[place]string        // the ID of the sandbox that has last got each address
	subnets         map[string]netip.Prefix // by node; nil once a Node was deleted, or nodeSubnets was changed
	revision        uint64                  // of records
	writes          int
	lastLoss        time.Time
	mayActivate     bool // a pool was changed, and its activation records what pods report
	keepersReturned time.Time
	rewired         []pod // the pod with the name rewiredPod, each time that it was created, started or restored
	lease           lease
	excused         map[place]time.Time // when two pods have last had each address under an exception
	givenUpAt       map[place]time.Time // since when the pod of a retained address has run on the renamed network
	answered        map[place]bool      // a machine has answered a probe for each
	usedUntil       map[place]time.Time // when an interface has last lost each address
	violation       *violation
}

// end notes that a sandbox has lost an interface, or with "" its network namespace.
func (l *judge) end(s *sandbox, ifName string) {
	l.uses = slices.DeleteFunc(l.uses, func(u *use) bool {
		isEnded := u.sandbox == s && (ifName == "" || u.ifName == ifName)
		if isEnded {
			l.usedUntil[u.at] = time.Now()
		}
		return isEnded
	})
}

func (l *judge) listUses(at place) []*use {
	return slices.DeleteFunc(slices.Clone(l.uses), func(u *use) bool { return u.at != at })
}

// fail notes the first violation. The caller holds the mutex, as for all methods below.
func (w *world) fail(p promise, about, format string, args ...any) {
	if w.judge.violation == nil {
		w.judge.violation = &violation{p, about, fmt.Sprintf(format, args...)}
		w.note("VIOLATION about %s", about)
	}
}

// noteAdd judges the addresses that the ADD r has returned. It has lasted from began until now.
func (w *world) noteAdd(s *sandbox, i *iface, r agentapi.AddRequest, began time.Time) {
	l := &w.judge
	want := r.Num4 + r.Num6
	if static := templates[s.pod.name].static; static != "" && i.name == "eth0" {
		want = strings.Count(static, ",") + 1
	}
	if len(i.addrs) != want {
		w.fail(wrongIP, s.pod.name, "%s has got %v", s, i.addrs)
	}
	w.checkGotIPOfHost(s, i)
	w.checkGotIPOfGuest(s, i)
	w.checkProbed(s, i)
	w.noteForfeits()
	for _, addr := range i.addrs {
		at := place{i.network.space, addr}
		u := &use{at: at, sandbox: s, ifName: i.name}
		source := w.findInterfaceOfGuest(s.pod, i.name)
		isBroughtAlong := source != nil && source.isForeign && slices.Contains(source.addrs, addr)
		if !i.network.canGive(addr) && !slices.Contains(w.findHost(s.pod, i).had, addr) && !w.mayBeSpare(s, addr) && !isBroughtAlong {
			w.fail(wrongIP, addr.String(), "%s of %s has got %s", i.name, s, addr)
		}
		for _, victim := range l.listUses(at) {
			if u.mayShareWith(victim) {
				continue
			}
			if why, ok := w.findException(victim, s.node); ok {
				w.excuse(at, why)
			} else {
				w.fail(duplicate, addr.String(), "%s has got %s, which %s has", s, at, victim.sandbox)
			}
		}
		if victim := w.findForeignGuest(s.pod, addr); victim != nil && w.calm.harm == harmless {
			w.fail(duplicate, addr.String(), "%s has got %s, which the guest of %s has", s, at, victim)
		}
		w.checkKeptAddress(u)
		w.checkNotLeased(u)
		if i.network == railNetwork {
			w.checkSubnet(s.node.name, addr)
		}
		l.uses, l.lastUser[at] = append(l.uses, u), s.id
		w.setLost(u, !u.isRecordedIn(l.records[at]))
		w.noteObjects()
		if u.isLost && l.lastLoss.Before(began) && !u.isForfeit && !l.isExcused(at) {
			w.fail(releasedIP, addr.String(), "%s has got %s, which is not recorded for it", s, at)
		}
	}
}

// checkKeptAddress fails if an interface has got a new address, although one is retained for it. Only a backup can
// bring back an address that the pod has given up.
func (w *world) checkKeptAddress(u *use) {
	now := w.judge.records[u.at]
	for at, s := range w.judge.records {
		isForSameInterface := s.Handle == now.Handle && (s.Active.IfName == u.ifName || s.Active.Network == now.Active.Network) && at.space == u.at.space && at.addr.Is4() == u.at.addr.Is4()
		if at != u.at && s.Retained() && isForSameInterface && w.restores == 0 && !w.isOfRenamedNetwork(s) {
			w.fail(takenSticky, at.addr.String(), "%s has got %s, although %s is %s", u.sandbox, u.at, at, describe(s))
		}
	}
}

// checkSubnet fails if a node has got an address outside the block of its first one, or in that of another node. A node
// whose records were lost while it was idle cannot know its block.
func (w *world) checkSubnet(node string, addr netip.Addr) {
	l := &w.judge
	if l.subnets == nil || !l.lastLoss.IsZero() {
		return
	}
	subnet := netip.PrefixFrom(addr, addr.BitLen()-2).Masked()
	for other, has := range l.subnets {
		if (other == node) != (has == subnet) {
			w.fail(lostSubnet, addr.String(), "node %s has got %s, and node %s had %s", node, addr, other, has)
		}
	}
	l.subnets[node] = subnet
}

// noteDel judges the first DEL of an interface, which has succeeded and is not queued (INV-10).
func (w *world) noteDel(s *sandbox, i *iface) {
	for _, addr := range i.addrs {
		at := place{i.network.space, addr}
		if record := w.judge.records[at]; record.Active.ContainerID == s.id && record.Active.IfName == i.name && w.judge.lastLoss.Before(s.created) {
			w.fail(survivesDel, addr.String(), "%s is %s", at, describe(record))
		}
	}
}

// checkOtherInterfaces judges a write of the node that has freed the record was. While the DELs of a pod's only sandbox
// are under way, each interface keeps its address until its own.
func (w *world) checkOtherInterfaces(n *simNode, at place, was block.Slot) {
	own := slices.DeleteFunc(slices.Clone(n.sandboxes), func(s *sandbox) bool { return s.pod.uid != was.Active.PodUID })
	if len(own) != 1 || own[0].netns == 0 || w.objects.pods[was.Active.Pod].uid != was.Active.PodUID {
		return
	}
	hasBegun := slices.ContainsFunc(own[0].interfaces, func(i *iface) bool { return i.hadDel })
	for _, i := range own[0].interfaces {
		if hasBegun && !i.hadDel && i.name == was.Active.IfName && i.network.space == at.space && slices.Contains(i.addrs, at.addr) {
			w.fail(greedyDel, at.addr.String(), "%s of %s has lost %s before its DEL", i.name, own[0], at)
		}
	}
}

// noteMismatch judges a CHECK that has asked for a new sandbox.
func (w *world) noteMismatch(s *sandbox, err error) {
	isForfeit := func(u *use) bool { return u.sandbox == s && u.isForfeit }
	if !s.isStopped && w.judge.lastLoss.IsZero() && !slices.ContainsFunc(w.judge.uses, isForfeit) {
		w.fail(checkFails, s.pod.name, "%s: %v", s, err)
	}
}

// noteObjects is called after each change of the objects.
func (w *world) noteObjects() {
	w.noteRewired()
	w.noteGivenUp()
	w.noteForfeits()
}

// readRecords updates judge.records, and returns the records before. It returns nil if nothing was written.
func (w *world) readRecords() (before map[place]block.Slot) {
	l := &w.judge
	var revision uint64
	w.must(w.mem.View(w.ctx, func(tx kv.Tx) error { revision = tx.Rev(); return nil }))
	if revision == l.revision {
		return nil
	}
	before, l.records, l.revision = l.records, map[place]block.Slot{}, revision
	for _, space := range spaceNames {
		blocks, err := w.mem.Store().Spaces.Open(space).Blocks.List(w.ctx, datastore.Query{})
		w.must(err)
		for _, e := range blocks {
			w.must(e.Value.Check())
			for addr, slot := range e.Value.All() {
				if slot.State == block.Allocated {
					l.records[place{space, addr}] = slot
				}
			}
		}
	}
	for at, slot := range l.records {
		if before[at].Seq != slot.Seq {
			w.note("  %s is %s", at, describe(slot))
		}
	}
	for at := range before {
		if _, isLeft := l.records[at]; !isLeft {
			w.note("  %s is free", at)
		}
	}
	return before
}

func describe(s block.Slot) string {
	o := s.Active
	return fmt.Sprintf("%s of %s (UID %s, sandbox %q, %s %s, node %q, handle %s)", s.Type, o.Pod, o.PodUID, o.ContainerID, o.Network, o.IfName, o.Node, s.Handle)
}

func (w *world) must(err error) {
	if err != nil && w.ctx.Err() == nil {
		w.fail(setUp, "", "%v", err)
	}
}

// write makes and judges a write of one of Allod's processes. It takes the mutex itself.
func (w *world) write(by string, do func() error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := &w.judge
	err := do()
	firstEvent := len(w.events)
	before := w.readRecords()
	if before == nil {
		return err
	}
	l.writes++
	defer w.noteGivenUp()
	w.noteForfeits()
	w.checkLease()
	w.checkReleases(by, before)
	for i := firstEvent; i < len(w.events); i++ {
		w.events[i] += ", by " + by
	}
	for _, u := range l.uses {
		at := u.at
		wasRecorded, isRecorded := u.isRecordedIn(before[at]), u.isRecordedIn(l.records[at])
		if wasRecorded && !isRecorded && !u.isLost && !u.isForfeit && !l.isExcused(at) {
			w.fail(releasedIP, at.addr.String(), "%s has taken %s from %s", by, at, u.sandbox)
		}
		if now := l.records[at]; now.Seq != before[at].Seq && (isRecorded || l.isExcused(at)) {
			if isLost := !isRecorded || (u.isLost && !u.isNamedIn(now)); isLost != u.isLost {
				w.setLost(u, isLost)
			}
		}
	}
	for at, now := range l.records {
		isFromReport := block.IsRebuilt(now) && now.Active.ContainerID == "" && now.Active.PodUID != before[at].Active.PodUID
		if isFromReport && (!l.mayActivate || before[at].State == block.Allocated) {
			w.fail(wrongOwner, at.addr.String(), "%s has made %s %s", by, at, describe(now))
		}
		if now.Outlives() && w.isOfForeignInterface(now) {
			w.fail(wrongOwner, at.addr.String(), "%s has made %s %s, which outlives the pod", by, at, describe(now))
		}
	}
	for at, was := range before {
		_, node, isByNode := strings.Cut(by, "-") // "agent-a" or "direct-a"
		isOfOtherNode := was.Type == block.Workload && was.Active.Node != node && !strings.HasPrefix(was.Active.Pod, "launcher-")
		if isByNode && isOfOtherNode && l.records[at].Seq != was.Seq {
			w.fail(fencedWrite, at.addr.String(), "%s has changed %s, which was %s", by, at, describe(was))
		}
		if isByNode && w.nodes[node] != nil && l.records[at].State != block.Allocated {
			w.checkOtherInterfaces(w.nodes[node], at, was)
		}
		if w.isShownByItsService(at.addr, was) && !w.isShownByItsService(at.addr, l.records[at]) {
			w.fail(releasedIP, at.addr.String(), "%s has taken %s from its Service", by, at)
		}
		if was.Retained() && l.records[at].Handle != was.Handle && !w.mayTakeRetained(at, was) {
			w.fail(takenSticky, at.addr.String(), "%s has taken %s from %s", by, at, was.Active.Pod)
		}
	}
	return err
}

// mayTakeRetained reports whether the sticky pod of a record has no claim to its address any more.
func (w *world) mayTakeRetained(at place, was block.Slot) bool {
	l := &w.judge
	// A release that was confirmed while the keeper was missing may arrive after the longest pause.
	wasKeeperMissing := !w.objects.hasKeepers || time.Since(l.keepersReturned) < 4*time.Minute
	if wasKeeperMissing || w.hasLeftNetwork(was) || l.isExcused(at) || len(l.listUses(at)) > 0 {
		return true
	}
	if since, isGivenUp := l.givenUpAt[at]; isGivenUp && time.Since(since) >= gracePeriod {
		return true
	}
	for other, s := range l.records { // an older copy of a block can give the pod two addresses
		hasSameKeeper := s.Active.Pod == was.Active.Pod || (was.Active.Keeper.IsClaim() && templates[s.Active.Pod].hasClaim && s.Active.IfName == "net1")
		isAfterRename := w.isOfRenamedNetwork(was) && s.Active.Network != was.Active.Network
		if hasSameKeeper && !isAfterRename && other.space == at.space && other.addr.Is4() == at.addr.Is4() {
			return true
		}
	}
	runsWithAnother := func(u *use) bool { // and the restore has taken that record
		isSameInterface := u.sandbox.pod.name == was.Active.Pod && (u.ifName == "eth0") == (was.Active.IfName == "eth0")
		return isSameInterface && u.isLost && u.at.space == at.space && u.at.addr.Is4() == at.addr.Is4()
	}
	if w.restores > 0 && slices.ContainsFunc(l.uses, runsWithAnother) {
		return true
	}
	// A sandbox that has got the address since the backup has it until its DEL.
	return w.restores > 0 && l.records[at].State == block.Allocated && l.records[at].Active.ContainerID == l.lastUser[at]
}

func (w *world) findWaitingPod() *violation {
	for _, p := range w.objects.pods {
		if !p.hasEnded && !w.isRunning(p) && p.name != intruder {
			return &violation{waitingPod, p.name, p.name + " has no sandbox"}
		}
	}
	return nil
}

// findUnrest returns a promise that is not kept yet, although all faults have stopped, or nil.
func (w *world) findUnrest() *violation {
	l := &w.judge
	if waiting := w.findWaitingPod(); waiting != nil {
		return waiting
	}
	for _, u := range l.uses {
		at := u.at
		switch {
		case u.isRecordedIn(l.records[at]), w.findPool(at).Name == "":
		case !w.isShared(at):
			return &violation{unrecorded, at.addr.String(), fmt.Sprintf("%s has %s", u.sandbox, at)}
		case !u.isReported:
			return &violation{silentConflict, at.addr.String(), fmt.Sprintf("%s has %s", u.sandbox, at)}
		}
	}
	if (w.isLeaseInLedger() || w.isLeaseRemembered()) && l.records[l.lease.at].State != block.Allocated {
		return &violation{unrecorded, l.lease.at.addr.String(), fmt.Sprintf("the guest has %s", l.lease.at)}
	}
	for _, s := range w.objects.services {
		if len(s.Shown) == 0 {
			return &violation{waitingPod, s.Name, "Service " + s.Name + " has no address"}
		}
		if addr := s.Shown[0]; !w.isShownByItsService(addr, l.records[place{"", addr}]) {
			return &violation{unrecorded, addr.String(), fmt.Sprintf("Service %s has %s", s.Name, addr)}
		}
	}
	for at, s := range l.records {
		if !w.isNeeded(at, s) {
			return &violation{leak, at.addr.String(), fmt.Sprintf("%s is %s", at, describe(s))}
		}
	}
	return nil
}

// findPool returns the zero value for an address whose pool was widened after a backup that has been restored.
func (w *world) findPool(at place) pool.Pool {
	pools, err := w.mem.Store().Spaces.Open(at.space).Pools.List(w.ctx, datastore.Query{})
	w.must(err)
	var found pool.Pool
	for _, e := range pools {
		if e.Value.Spec.CIDR.Contains(at.addr) && !found.Status.Allocatable { // pools overlap during a split
			found = e.Value
		}
	}
	return found
}

// isNeeded reports whether a record may stay.
func (w *world) isNeeded(at place, s block.Slot) bool {
	switch {
	case s.IsSticky():
		p := w.objects.pods[s.Active.Pod]
		return w.objects.hasKeepers && (p.hasEnded || !p.hasLeft(s.Active.Network) || slices.ContainsFunc(p.listReports(), func(r kube.ReportedAddress) bool { return r.Addr == at.addr }))
	case s.OfVM():
		guest := w.objects.pods[w.objects.vm.guestPod]
		mayBeLeased := slices.Contains(w.objects.vm.listLinks(), s.Active.IfName) && s.Active.VMIUID == w.objects.vm.instance.UID
		isReported := slices.ContainsFunc(guest.listReports(), func(r kube.ReportedAddress) bool {
			isOfOtherSpace := r.Interface == "eth0" && at.space != "" && s.Active.IfName != "eth0"
			return r.Addr == at.addr && r.Definition != foreignNetwork.definition && !isOfOtherSpace
		})
		return w.objects.vm.uid != "" && !w.isOfPredecessor(s) && (len(guest.status) == 0 || isReported || mayBeLeased)
	case w.isOfAnswer(at, s):
		return true
	case s.Type == block.LoadBalancer:
		return w.isShownByItsService(at.addr, s)
	case block.IsRebuilt(s): // a pool's activation has made it from a report, so it may last until its pod ends
		if p := w.objects.pods[s.Active.Pod]; p.uid == s.Active.PodUID && !p.hasEnded {
			return true
		}
	}
	return slices.ContainsFunc(w.judge.listUses(at), func(u *use) bool { return u.isRecordedIn(s) })
}

// isAboutForeignInterface reports whether a finding says that a pod has an address of the default space from another plugin.
// That is true, and only a named space is known to be isolated.
func (w *world) isAboutForeignInterface(f audit.Finding) bool {
	if f.AddressSpace != "" || !slices.Contains([]audit.Code{audit.UsedNotAllocated, audit.UsedByAnother, audit.UsedTwice}, f.Code) {
		return false
	}
	for _, n := range w.nodes {
		for _, s := range n.sandboxes {
			if s.hasFromAnotherPlugin(f.Addr) && !s.isStopped && (f.UsedBy == nil || f.UsedBy.PodUID == s.pod.uid) {
				return true
			}
		}
	}
	return false
}

// isClosedByForeignInterface reports whether a finding is about a lost block that stays closed, as it should, because a
// running pod of the block's node has one of its addresses from another plugin.
func (w *world) isClosedByForeignInterface(f audit.Finding) bool {
	if f.AddressSpace != "" || f.Code != audit.BlockMissing {
		return false
	}
	text, owner, _ := strings.Cut(f.Subject.Name, " of ")
	cidr := netip.MustParsePrefix(text)
	isInBlock := func(i *iface) bool { return i.isForeign && slices.ContainsFunc(i.addrs, cidr.Contains) }
	hasAddress := func(s *sandbox) bool { return !s.isStopped && slices.ContainsFunc(s.interfaces, isInBlock) }
	for _, n := range w.nodes {
		if block.Host(n.name).String() == owner {
			return slices.ContainsFunc(n.sandboxes, hasAddress)
		}
	}
	return false
}

// checkAudit requires that the audit finds no problem in a cluster that has none.
func (w *world) checkAudit() {
	var s snapshot.Snapshot
	w.must(w.mem.View(w.ctx, func(tx kv.Tx) error { s = snapshot.Read(tx); return nil }))
	s.At = time.Now()
	for _, r := range s.Reservations {
		if slices.ContainsFunc(s.AllPools(), r.IsSupersededBy) {
			w.fail(auditFails, r.Name, "the range copy %s is not deleted", r.Name)
		}
	}
	o := w.objects
	for _, f := range append(audit.Objects(s, nil), audit.Owners(s, collectorFacts{func() (objects, bool) { return o, true }})...) {
		lacksSpaceLabel := f.Code == audit.LabelsDisagree && f.AddressSpace != "" // only the store of an API server writes it
		// A lost affinity of the load balancer comes back only with its next allocation in the block.
		isOfServices := f.Code == audit.AffinityMissing && strings.Contains(f.What, "virtual:load-balancer")
		// A write that was slow during a loss can leave a block behind its affinity, until its next allocation.
		isSignOfLoss := f.Code == audit.AffinityAhead && !w.judge.lastLoss.IsZero()
		isShared := slices.ContainsFunc(spaceNames, func(space string) bool { return w.isShared(place{space, f.Addr}) })
		isOfOtherPlugin := w.isAboutForeignInterface(f) || w.isClosedByForeignInterface(f)
		if f.Severity == audit.SeverityProblem && !isOfOtherPlugin && !lacksSpaceLabel && !isOfServices && !isSignOfLoss && !isShared {
			w.fail(auditFails, f.Addr.String(), "%s: %s: %s", f.Code, f.Object, f.What)
		}
	}
}
