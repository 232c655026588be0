// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/rebuilt"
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
	takenSticky promise = "a sticky pod has lost its IP"
	wrongIP     promise = "a pod has got an IP that its request may not have"
	lostSubnet  promise = "a node has got an IP outside its subnet"
	leak        promise = "an IP has leaked"
	survivesDel promise = "a DEL has left the record of its sandbox"
	greedyDel   promise = "a DEL has released the IP of another interface"
	checkFails  promise = "a CHECK fails for a sound sandbox"
	unrecorded  promise = "an IP in use is not recorded again"
	waitingPod  promise = "a pod or a Service waits for ever"
	fencedWrite promise = "a node has made a write that the admission policy refuses"
	restless    promise = "the writes do not end"
	auditFails  promise = "the audit finds a problem"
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

// use is an address of a running sandbox.
type use struct {
	at      place
	sandbox *sandbox
	ifName  string
	addedBy *process
	addedAt time.Time
	// isLost is set from the loss of its record until it is recorded again.
	isLost bool
	losses int
	// wasBorrowed says that the lost record was in a block of another node. The agent does not watch such a block.
	wasBorrowed bool
	// wasReported says that every watch had its report when the record was lost.
	wasReported bool
	// mayBeUnseen says that a late watch may have missed its record. Unlike the API server, memstore skips states.
	mayBeUnseen bool
	reportedAt  time.Time
	freedAt     time.Time // when the record of another owner was last released
	// isForfeit says that an operator has declared its pod dead.
	isForfeit bool
}

func (u *use) isRecordedIn(s block.Slot) bool {
	uid := u.sandbox.pod.uid
	return (s.Active.PodUID == uid && !s.Retained()) || s.Alternate.PodUID == uid
}

// mayShareWith reports whether the two are source and target of a migration.
func (u *use) mayShareWith(other *use) bool {
	x, y := u.sandbox.pod.launcher, other.sandbox.pod.launcher
	return x != nil && y != nil && x.VMIUID == y.VMIUID
}

// ledger has what the judge knows. The mutex of the world guards it.
type ledger struct {
	uses            []*use
	records         map[place]block.Slot     // the allocated addresses
	homes           map[place]block.Affinity // of the block in which each address was last allocated
	lastUser        map[place]string         // the UID of the pod that has last got each address
	subnets         map[string]netip.Prefix  // by node; nil once a Node was deleted, or nodeSubnets was changed
	revision        uint64                   // of records
	writes          int
	lastLoss        time.Time
	heldUntil       time.Time
	keepersReturned time.Time
	excused         map[netip.Addr]bool // the addresses about which nothing is promised any more
	violation       *violation
}

func (l *ledger) arePodsHeldBack() bool { return time.Now().Before(l.heldUntil) }

// end notes that a sandbox uses its addresses no longer.
func (l *ledger) end(s *sandbox) {
	l.uses = slices.DeleteFunc(l.uses, func(u *use) bool { return u.sandbox == s })
}

func (l *ledger) listUses(at place) []*use {
	return slices.DeleteFunc(slices.Clone(l.uses), func(u *use) bool { return u.at != at })
}

// findException returns why Allod may give the address of victim to another pod, by an ADD that p has served on the
// node n, or "". These are the only exceptions, and docs/design/simulation.md lists the same.
func (w *world) findException(victim *use, n *simNode, p *process) string {
	switch {
	case victim.isForfeit:
		return "the operator has deleted the Node"
	case !victim.isLost:
		return ""
	case !victim.wasReported && p != victim.addedBy && !w.couldRecordReport(victim):
		return "the record was lost before the pod reported the IP, and the collector has not had the time to record it"
	case victim.losses > 1 && w.options.has("no-runtime") && w.objects.pods[victim.sandbox.pod.name].uid != victim.sandbox.pod.uid:
		return "the record of a force-deleted pod was lost again, and no runtime can tell that it still runs"
	case p.view == nil && victim.sandbox.node != n:
		return "direct mode has started a pod while records were missing"
	case w.options.has("large") && victim.sandbox.node != n && !w.couldRecord(victim):
		return "in a large cluster, a pod has started on another node while records were missing"
	case w.restores > 0 && w.ledger.records[victim.at].Outlives() && !w.canProve(victim):
		return "a backup keeps the IP for an absent owner, and no agent can prove that another pod has it"
	}
	return ""
}

// couldRecord reports whether the agent of u has had the time to record its address again. A borrowed address needs the
// collector too.
func (w *world) couldRecord(u *use) bool {
	if u.wasBorrowed && !w.hasWorkingCollector() {
		return false
	}
	freed := slices.MaxFunc([]time.Time{w.ledger.lastLoss, u.freedAt}, time.Time.Compare)
	limit := recordLimit
	if w.options.has("slow-store") { // the agent writes one lost block after the other
		limit = compareLimit
	}
	return time.Since(freed) >= limit && u.sandbox.node.agent.hasWorkedFor(compareLimit)
}

// couldRecordReport reports whether the collector has had the time to record the address that the pod of u reports.
func (w *world) couldRecordReport(u *use) bool {
	since := slices.MaxFunc([]time.Time{w.ledger.lastLoss, u.reportedAt}, time.Time.Compare)
	return !u.reportedAt.IsZero() && !u.mayBeUnseen && time.Since(since) >= compareLimit && w.hasWorkingCollector()
}

// hasWorkingCollector reports whether a collector runs, and all that run have worked for a while. Either of them may lead.
func (w *world) hasWorkingCollector() bool {
	collectors := slices.DeleteFunc(slices.Collect(maps.Values(w.collectors)), func(p *process) bool { return !p.isAlive() })
	return len(collectors) > 0 && !slices.ContainsFunc(collectors, func(p *process) bool { return !p.hasWorkedFor(compareLimit) })
}

// canProve reports whether the agent of u knows its ADD, and has had the time to compare.
func (w *world) canProve(u *use) bool {
	agent := u.sandbox.node.agent
	return agent.hasWorkedFor(compareLimit) && (agent == u.addedBy || !w.options.has("no-journal"))
}

// fail notes the first violation. The caller holds the mutex, as for all methods below.
func (w *world) fail(p promise, about, format string, args ...any) {
	if w.ledger.violation == nil {
		w.ledger.violation = &violation{p, about, fmt.Sprintf(format, args...)}
		w.note("VIOLATION about %s", about)
	}
}

// excuse ends all checks of an address, in every address space.
func (w *world) excuse(addr netip.Addr, why string) {
	w.note("nothing is promised for %s: %s", addr, why)
	w.ledger.excused[addr] = true
	w.counts.excused++
}

// noteAdd judges the addresses that the ADD r has returned. p has served it, from began until now.
func (w *world) noteAdd(s *sandbox, i *iface, r agentapi.AddRequest, p *process, began time.Time) {
	l := &w.ledger
	want := r.Num4 + r.Num6
	if static := templates[s.pod.name].static; static != "" && i.name == "eth0" {
		want = strings.Count(static, ",") + 1
	}
	if len(i.addrs) != want {
		w.fail(wrongIP, s.pod.name, "%s has got %v", s, i.addrs)
	}
	for _, addr := range i.addrs {
		at := place{i.network.space, addr}
		u := &use{at: at, sandbox: s, ifName: i.name, addedBy: p, addedAt: time.Now()}
		if !slices.ContainsFunc(i.network.cidrs, func(cidr netip.Prefix) bool { return cidr.Contains(addr) }) || addr == reservedAddr {
			w.fail(wrongIP, addr.String(), "%s of %s has got %s", i.name, s, addr)
		}
		for _, victim := range l.listUses(at) {
			if l.excused[addr] || u.mayShareWith(victim) {
				continue
			}
			if why := w.findException(victim, s.node, p); why != "" {
				w.excuse(addr, why)
			} else {
				w.fail(duplicate, addr.String(), "%s has got %s, which %s has", s, at, victim.sandbox)
			}
		}
		w.checkKeptAddress(u)
		if i.network == railNetwork {
			w.checkSubnet(s.node.name, addr)
		}
		l.uses, l.lastUser[at] = append(l.uses, u), s.pod.uid
		u.isLost = !u.isRecordedIn(l.records[at])
		w.noteObjects()
		if u.isLost && l.lastLoss.Before(began) && !u.isForfeit && !l.excused[addr] {
			w.fail(releasedIP, addr.String(), "%s has got %s, which is not recorded for it", s, at)
		}
	}
}

// checkKeptAddress fails if an interface has got a new address, although one is retained for it. Only a backup can
// bring back an address that the pod has given up.
func (w *world) checkKeptAddress(u *use) {
	now := w.ledger.records[u.at]
	for at, s := range w.ledger.records {
		isForSameInterface := s.Handle == now.Handle && s.Active.IfName == u.ifName && at.space == u.at.space && at.addr.Is4() == u.at.addr.Is4()
		if at != u.at && s.Retained() && isForSameInterface && w.restores == 0 {
			w.fail(takenSticky, at.addr.String(), "%s has got %s, although %s is %s", u.sandbox, u.at, at, describe(s))
		}
	}
}

// expectSticky fails unless a pod runs, and would keep all its addresses if it were deleted now.
func (w *world) expectSticky(p pod) {
	if !w.isRunning(p) {
		w.fail(setUp, p.name, "the script expects a pod that does not run")
	}
	for _, u := range w.ledger.uses {
		s := w.ledger.records[u.at]
		isRecordedInterface := func(i *iface) bool { return i.name == u.ifName && w.nameOf(i.network) == s.Active.Network }
		if u.sandbox.pod.uid == p.uid && (!s.IsSticky() || s.Retained() || !slices.ContainsFunc(u.sandbox.interfaces, isRecordedInterface)) {
			w.fail(takenSticky, u.at.addr.String(), "%s would lose %s, which is %s", u.sandbox, u.at, describe(s))
		}
	}
}

// expectRecorded fails unless a pod runs, and all its addresses are recorded for it.
func (w *world) expectRecorded(p pod) {
	if !w.isRunning(p) {
		w.fail(setUp, p.name, "the script expects a pod that does not run")
	}
	for _, u := range w.ledger.uses {
		if s := w.ledger.records[u.at]; u.sandbox.pod.uid == p.uid && !u.isRecordedIn(s) {
			w.fail(unrecorded, u.at.addr.String(), "%s has %s, which is %s", u.sandbox, u.at, describe(s))
		}
	}
}

// checkSubnet fails if a node has got an address outside the block of its first one, or in that of another node. A node
// whose records were lost while it was idle cannot know its block.
func (w *world) checkSubnet(node string, addr netip.Addr) {
	l := &w.ledger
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
		if record := w.ledger.records[at]; record.Active.ContainerID == s.id && record.Active.IfName == i.name && w.ledger.lastLoss.Before(s.created) {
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
	if !s.isStopped && w.ledger.lastLoss.IsZero() && !slices.ContainsFunc(w.ledger.uses, isForfeit) {
		w.fail(checkFails, s.pod.name, "%s: %v", s, err)
	}
}

// noteObjects notes which addresses are reported, and which pods an operator has declared dead.
func (w *world) noteObjects() {
	for _, u := range w.ledger.uses {
		at := u.at
		p := w.objects.pods[u.sandbox.pod.name]
		exists := p.uid == u.sandbox.pod.uid
		switch isReported := exists && !p.hasEnded && !p.lacksSandbox && p.reports(at.addr, u.ifName); {
		case !isReported:
			u.reportedAt, u.wasReported = time.Time{}, false
		case u.reportedAt.IsZero():
			u.reportedAt = time.Now()
		}
		if (!exists || p.hasEnded) && w.objects.presenceOfNode(u.sandbox.pod.node) == gc.Absent {
			u.isForfeit = true
		}
	}
}

// readRecords updates ledger.records, and returns the records before. It returns nil if nothing was written.
func (w *world) readRecords() (before map[place]block.Slot) {
	l := &w.ledger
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
					l.records[place{space, addr}], l.homes[place{space, addr}] = slot, e.Value.Affinity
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
	l := &w.ledger
	err := do()
	firstEvent := len(w.events)
	before := w.readRecords()
	if before == nil {
		return err
	}
	l.writes++
	for i := firstEvent; i < len(w.events); i++ {
		w.events[i] += ", by " + by
	}
	for _, u := range l.uses {
		at := u.at
		wasRecorded, isRecorded := u.isRecordedIn(before[at]), u.isRecordedIn(l.records[at])
		if p := w.objects.pods[u.sandbox.pod.name]; (p.uid != u.sandbox.pod.uid || p.hasEnded) && !isRecorded && rebuilt.Is(l.records[at]) {
			u.isLost = true // a pod that reports the address has got the record of an ended one, as it must after a restore
		}
		if wasRecorded && !isRecorded && !u.isLost && !u.isForfeit && !l.excused[at.addr] {
			w.fail(releasedIP, at.addr.String(), "%s has taken %s from %s", by, at, u.sandbox)
		}
		if before[at].State == block.Allocated && l.records[at].State != block.Allocated {
			u.freedAt = time.Now()
		}
		if isRecorded && l.records[at].Seq != before[at].Seq {
			u.isLost = false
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
	l := &w.ledger
	// A release that was confirmed while the keeper was missing may arrive after the longest pause.
	wasKeeperMissing := !w.objects.hasKeepers || time.Since(l.keepersReturned) < 4*time.Minute
	if wasKeeperMissing || l.excused[at.addr] || len(l.listUses(at)) > 0 {
		return true
	}
	for other, s := range l.records { // an older copy of a block can give the pod two addresses
		hasSameKeeper := s.Active.Pod == was.Active.Pod || (was.Active.Keeper.IsClaim() && templates[s.Active.Pod].hasClaim && s.Active.IfName == "net1")
		if hasSameKeeper && other.space == at.space && other.addr.Is4() == at.addr.Is4() {
			return true
		}
	}
	runsWithAnother := func(u *use) bool { // and the restore has taken that record
		isSameInterface := u.sandbox.pod.name == was.Active.Pod && u.ifName == was.Active.IfName
		return isSameInterface && u.isLost && u.at.space == at.space && u.at.addr.Is4() == at.addr.Is4()
	}
	if w.restores > 0 && slices.ContainsFunc(l.uses, runsWithAnother) {
		return true
	}
	// A report of a sandbox that has just ended cannot be told from a current one.
	now := l.records[at].Active
	return (at.space == "" && now.IfName == "eth0") || (w.restores > 0 && now.PodUID == l.lastUser[at])
}

// noteLoss is called after a step has deleted records, or replaced them with older ones.
func (w *world) noteLoss() {
	l := &w.ledger
	l.lastLoss, l.revision = time.Now(), 0
	homes := maps.Clone(l.homes)
	before := w.readRecords()
	for _, u := range l.uses {
		at := u.at
		if !u.isLost && l.records[at] != before[at] {
			u.wasBorrowed = homes[at] != block.Host(u.sandbox.node.name)
			u.isLost, u.losses = true, u.losses+1
			u.wasReported = !u.reportedAt.IsZero() && time.Since(u.reportedAt) > maxLag
			u.mayBeUnseen = w.options.has("lag") && time.Since(u.addedAt) <= maxLag
		}
	}
}

// findUnrest returns a promise that is not kept yet, although all faults have stopped, or nil.
func (w *world) findUnrest() *violation {
	l := &w.ledger
	for _, p := range w.objects.pods {
		if !p.hasEnded && !w.isRunning(p) {
			return &violation{waitingPod, p.name, p.name + " has no sandbox"}
		}
	}
	for _, u := range l.uses {
		at := u.at
		if !u.isRecordedIn(l.records[at]) && !l.excused[at.addr] && !u.reportedAt.IsZero() && !w.isAmbiguous(at.addr) && !w.hidesItsUser(at) && w.isInAPool(at) {
			return &violation{unrecorded, at.addr.String(), fmt.Sprintf("%s has %s", u.sandbox, at)}
		}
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

// isInAPool is false for an address whose pool was widened after a backup that has been restored.
func (w *world) isInAPool(at place) bool {
	pools, err := w.mem.Store().Spaces.Open(at.space).Pools.List(w.ctx, datastore.Query{})
	w.must(err)
	return slices.ContainsFunc(pools, func(e datastore.Entry[string, pool.Pool]) bool { return e.Value.Spec.CIDR.Contains(at.addr) })
}

// isAmbiguous reports whether records were lost of an address that is in use in both address spaces. Then each space
// may record the wrong pod.
func (w *world) isAmbiguous(addr netip.Addr) bool {
	l := &w.ledger
	return !l.lastLoss.IsZero() && len(l.listUses(place{"", addr})) > 0 && len(l.listUses(place{blueNetwork.space, addr})) > 0
}

// isReportedInBothSpaces reports whether a pod has an address that both address spaces contain.
func (w *world) isReportedInBothSpaces() bool {
	return slices.ContainsFunc(w.ledger.uses, func(u *use) bool { return w.blueCIDR().Contains(u.at.addr) })
}

// isNeeded reports whether a record may stay.
func (w *world) isNeeded(at place, s block.Slot) bool {
	p := w.objects.pods[s.Active.Pod]
	isOfRunningPod := p.uid == s.Active.PodUID && !p.hasEnded
	switch {
	case s.Outlives() && len(w.ledger.listUses(at)) > 0 && (w.hidesItsUser(at) || w.ledger.excused[at.addr]):
		return true // the collector keeps it while another pod reports the address
	case s.Outlives() && w.mayBeUsedHere(at):
		return true
	case s.IsSticky():
		return w.objects.hasKeepers
	case s.OfVM():
		guest := w.objects.pods[w.objects.vm.guestPod]
		return w.objects.vm.uid != "" && (len(guest.status) == 0 || guest.reports(at.addr, "eth0") || w.namesDeadSandbox(at))
	case s.Type == block.LoadBalancer:
		return w.isShownByItsService(at.addr, s)
	case !isOfRunningPod:
		return false
	case slices.ContainsFunc(w.ledger.listUses(at), func(u *use) bool { return u.isRecordedIn(s) }), w.ledger.excused[at.addr]:
		return true
	case s.Active.ContainerID == "": // a guess in the wrong address space, which stays while any interface reports it
		return slices.ContainsFunc(p.listReports(), func(r kubefacts.ReportedAddress) bool { return r.Addr == at.addr })
	}
	return w.namesDeadSandbox(at)
}

// mayBeUsedHere reports whether a pod has the address in the other space, and no record proves that.
// Its report may then mean this space, so a release could free an address in use. A handle is released whole (INV-9).
func (w *world) mayBeUsedHere(of place) bool {
	l := &w.ledger
	for at, s := range l.records {
		twin := place{map[string]string{"": blueNetwork.space}[at.space], at.addr}
		isUnproven := len(l.listUses(twin)) > 0 && l.records[twin].State == block.Allocated && l.records[twin].Active.ContainerID == ""
		if at.space == of.space && s.Handle == l.records[of].Handle && isUnproven {
			return w.options.has("no-journal") || w.options.has("no-runtime") // the agent needs both to add the sandbox
		}
	}
	return false
}

// hidesItsUser reports whether a restored record may stay although another pod has the address. Without a journal, an
// uncertain report displaces no absent owner.
func (w *world) hidesItsUser(at place) bool {
	return w.namesDeadSandbox(at) || (w.restores > 0 && w.options.has("no-journal") && w.ledger.records[at].Outlives())
}

// namesDeadSandbox reports whether a running pod has the record of an earlier sandbox after a loss, and its agent has
// no runtime. Nobody can tell that from a further address of the interface, so the record stays.
func (w *world) namesDeadSandbox(at place) bool {
	o := w.ledger.records[at].Active
	p := w.objects.pods[o.Pod]
	isUsed := slices.ContainsFunc(w.ledger.listUses(at), func(u *use) bool { return u.sandbox.pod.uid == o.PodUID })
	return w.options.has("no-runtime") && !w.ledger.lastLoss.IsZero() && o.ContainerID != "" && p.uid == o.PodUID && !p.hasEnded && !isUsed
}

// checkAudit requires that the audit finds no problem in a cluster that has none.
func (w *world) checkAudit() {
	var s snapshot.Snapshot
	w.must(w.mem.View(w.ctx, func(tx kv.Tx) error { s = snapshot.Read(tx); return nil }))
	s.At = time.Now()
	o := w.objects
	for _, f := range append(audit.Objects(s, nil), audit.Owners(s, collectorFacts{func() (objects, bool) { return o, true }})...) {
		lacksSpaceLabel := f.Code == audit.LabelsDisagree && f.AddressSpace != "" // only the store of an API server writes it
		// The collector keeps the affinity of a lost block while its node reports an address in it, of any space.
		isKeptForOtherSpace := f.Code == audit.BlockMissing && w.isReportedInBothSpaces()
		// A lost affinity of the load balancer comes back only with its next allocation in the block.
		isOfServices := f.Code == audit.AffinityMissing && strings.Contains(f.What, "virtual:load-balancer")
		// A write that was slow during a loss can leave a block behind its affinity, until its next allocation.
		isSignOfLoss := f.Code == audit.AffinityAhead && !w.ledger.lastLoss.IsZero()
		// The collector keeps a guess in the wrong address space while the VM that has got it reports the address.
		isGuessOfVM := f.Code == audit.LeakedAddress && f.AddressSpace != "" && o.pods[o.vm.guestPod].reports(f.Addr, "eth0")
		isUnresolved := isGuessOfVM || (f.Code == audit.LeakedAddress && w.mayBeUsedHere(place{f.AddressSpace, f.Addr})) || w.isAmbiguous(f.Addr) || w.hidesItsUser(place{"", f.Addr}) || w.hidesItsUser(place{blueNetwork.space, f.Addr})
		if f.Severity == audit.SeverityProblem && !lacksSpaceLabel && !isKeptForOtherSpace && !isOfServices && !isSignOfLoss && !w.ledger.excused[f.Addr] && !isUnresolved {
			w.fail(auditFails, f.Addr.String(), "%s: %s: %s", f.Code, f.Object, f.What)
		}
	}
}
