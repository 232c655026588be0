// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file judges a cluster in which nothing has gone wrong: it must run no recovery. The caller holds the mutex.

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

const (
	// calmStartLimit is the time within which a pod starts, if an IP is free for it.
	calmStartLimit = time.Minute
	// relistTime is the time in which all watches of an agent have listed again, and it has compared its blocks.
	relistTime = 30 * time.Second
)

// harm says how much of the calm a step or an option ends, for the rest of the run.
type harm int

const (
	harmless  harm = iota
	delaysPod      // an IP stays in use or allocated after its pod's end, but nothing looks like a loss
	endsCalm
)

// faultOptions are the options that are faults.
var faultOptions = options{"skew", "sick-collector", "slow-store"}

func (k stepKind) harm() harm {
	switch k.name {
	case "crash-sandbox", "refuse-sandboxes", "relist", "restart":
		return harmless
	case "force-delete", "force-delete-stuck", "force-delete-launchers", "forget-dels", "slow-kubelet", "release":
		return delaysPod
	}
	if k.isFault {
		return endsCalm
	}
	return harmless
}

// calm has what the judge needs as long as the run is calm.
type calm struct {
	harm         harm // the worst so far
	relistedAt   time.Time
	poolEditedAt time.Time
	waitingSince map[string]time.Time // by the UID of a pod: since when it lacks a sandbox for no good reason
	released     map[place]release
	lastWriters  map[place]string // who has last allocated or released each address
	guestHad     map[place]string // the UID of the instance whose guest has last had each address
}

// release is the end of a record whose sandbox had stopped.
type release struct {
	was block.Slot
	at  time.Time
}

func newCalm(o options) calm {
	c := calm{waitingSince: map[string]time.Time{}, released: map[place]release{}, lastWriters: map[place]string{}, guestHad: map[place]string{}}
	if slices.ContainsFunc(o, faultOptions.has) {
		c.harm = endsCalm
	}
	return c
}

// checkStarts fails if a pod has waited for too long.
func (w *world) checkStarts() {
	if w.calm.harm != harmless {
		return
	}
	for _, p := range w.objects.pods {
		switch since, isWaiting := w.calm.waitingSince[p.uid]; {
		case p.hasEnded || p.isDeleting || w.isRunning(p):
			delete(w.calm.waitingSince, p.uid)
		case !isWaiting:
			w.calm.waitingSince[p.uid] = time.Now()
		case time.Since(since) > calmStartLimit:
			w.fail(slowStart, p.name, "%s has had no sandbox for %s", p.name, time.Since(since))
		}
	}
}

// restartWaitIfFull starts the wait of a pod again if no IP is free for an interface.
func (w *world) restartWaitIfFull(s *sandbox, i *iface) {
	if w.calm.harm == harmless && !w.hasFreeIP(s.pod, i) {
		w.calm.waitingSince[s.pod.uid] = time.Now()
	}
}

// hasFreeIP reports whether an IPv4 address is free that the interface may have. The IPv6 pool is never full.
func (w *world) hasFreeIP(p pod, i *iface) bool {
	t := templates[p.name]
	hasTheClaim := func(u *use) bool {
		return u.sandbox.pod.uid != p.uid && templates[u.sandbox.pod.name].hasClaim && u.ifName == i.name
	}
	if w.isExcluded(p, i) || (t.hasClaim && i.name == "net1" && slices.ContainsFunc(w.judge.uses, hasTheClaim)) {
		return false
	}
	for h := range w.listHolds(p, i) {
		if slices.ContainsFunc(w.judge.listUses(place{i.network.space, h.addr}), func(u *use) bool { return u.sandbox.pod.uid == h.podUID && !isSameGuest(u.sandbox.pod, p) }) {
			return false
		}
	}
	if named := w.listNamed(p, i); len(named) > 0 {
		return !slices.ContainsFunc(named, func(addr netip.Addr) bool {
			return w.isKeptByForeignPod(place{"", addr}) || w.findForeignGuest(p, addr) != nil
		})
	}
	if slices.ContainsFunc(w.listKept(p, i), netip.Addr.Is4) {
		return true
	}
	pools, err := w.mem.Store().Spaces.Open(i.network.space).Pools.List(w.ctx, datastore.Query{})
	w.must(err)
	for _, e := range pools {
		spec := e.Value.Spec
		if !e.Value.Status.Allocatable || spec.Disabled || !spec.CIDR.Addr().Is4() || e.Key == "fixed" {
			continue
		}
		for addr := spec.CIDR.Addr().Next(); spec.CIDR.Contains(addr); addr = addr.Next() { // a segment lacks the first one
			at := place{i.network.space, addr}
			if i.network.canGive(addr) && w.judge.records[at].State != block.Allocated && !w.isOnForeignNetwork(at) {
				return true
			}
		}
	}
	return false
}

// isSameGuest reports whether both pods are launchers of one instance, which share its addresses.
func isSameGuest(x, y pod) bool {
	return x.launcher != nil && y.launcher != nil && x.launcher.VMIUID == y.launcher.VMIUID
}

// listNamed returns the addresses that an annotation or a host names for an interface.
func (w *world) listNamed(p pod, i *iface) []netip.Addr {
	if static := templates[p.name].static; static != "" && i.name == "eth0" {
		return addresses(strings.Split(static, ",")...)
	}
	if h := w.findHost(p, i); h.addr.IsValid() {
		return []netip.Addr{h.addr}
	}
	return nil
}

// isKeptByForeignPod reports whether a pod of the foreign network has an address that has no record, or whose record is that pod's.
func (w *world) isKeptByForeignPod(at place) bool {
	s := w.judge.records[at]
	return w.isOnForeignNetwork(at) && (s.State != block.Allocated || slices.Contains(foreignPods, s.Active.Pod))
}

// findForeignGuest returns the sandbox of a guest that runs with an address from another IPAM plugin, unless it is the guest of p.
func (w *world) findForeignGuest(p pod, addr netip.Addr) *sandbox {
	hasAddr := func(i *iface) bool {
		return i.isForeign && !i.isUnplugged && i.network == dockNetwork && slices.Contains(i.addrs, addr)
	}
	for _, n := range w.nodes {
		for _, s := range n.sandboxes {
			if s.hasGuest && !s.isStopped && !isSameGuest(s.pod, p) && slices.ContainsFunc(s.interfaces, hasAddr) {
				return s
			}
		}
	}
	return nil
}

// listKept returns the addresses that are recorded for the interface of a sticky pod, an IPAMClaim or the VM.
func (w *world) listKept(p pod, i *iface) (addrs []netip.Addr) {
	t := templates[p.name]
	for at, s := range w.judge.records {
		isOfOwner := (p.launcher != nil && s.OfVM() && s.Active.VM == p.launcher.VMI) || (s.IsSticky() && (s.Active.Pod == p.name || (t.hasClaim && s.Active.Keeper.IsClaim())))
		if isOfOwner && s.Active.IfName == i.name && s.Active.Network == w.nameOf(i.network) {
			addrs = append(addrs, at.addr)
		}
	}
	return addrs
}

// blockID names a block. One that is created again is another block.
type blockID struct {
	place
	uid string
}

// knowledge is what an agent has learnt about one address space.
type knowledge struct {
	listedAt time.Time           // when an ADD has last listed the pods
	seen     map[blockID]bool    // the blocks that existed then, and those from which it has allocated since
	reported map[netip.Addr]bool // the addresses that pods have reported then without a record
}

// addCall is an ADD that a process serves. It is a value of the request's context, because ADDs overlap.
type addCall struct {
	by               *process
	began            time.Time
	network          *network
	before           knowledge
	hasListed        bool
	lacksPod         bool         // the watch of the agent does not have the pod yet
	hasNetwork       bool         // the node has an address of the network
	kept             []netip.Addr // what was kept for the interface before
	hasOldName       bool         // the VM has an address of the network or of the interface under another network's name
	succeedsVM       bool         // the address of its host is recorded for a VM that is replaced
	otherMachines    int          // the machines that have answered the plugin's last probe
	writesBefore     int
	failedBefore     int // the length of by.failedWrites at the start
	lastWriters      map[place]string
	released         map[place]release
	unrecorded       map[string]string // the node of each pod, by its UID, that has had an unrecorded report during the ADD
	requests         []request
	listHolds        func() map[hold]bool // of the interface's fixed addresses
	holds            map[hold]bool        // all that it has returned
	areHoldersEnding bool                 // at the start
}

type addCallKey struct{}

func (w *world) beginAdd(s *sandbox, i *iface) *addCall {
	by := s.node.agent
	k := by.knows[i.network.space]
	c := &addCall{by: by, began: time.Now(), network: i.network, before: knowledge{listedAt: k.listedAt, seen: maps.Clone(k.seen)}, kept: w.listKept(s.pod, i)}
	c.writesBefore, c.lastWriters = w.judge.writes, maps.Clone(w.calm.lastWriters)
	c.failedBefore, c.unrecorded = len(by.failedWrites), map[string]string{}
	w.noteUnrecordedReports(c)
	c.listHolds = func() map[hold]bool { return w.listHolds(s.pod, i) }
	c.released, c.holds = maps.Clone(w.calm.released), c.listHolds()
	c.areHoldersEnding = len(c.holds) > 0 && w.countEnding(c.holds) == len(c.holds) && !w.isWithheldByCollector(c.holds)
	c.succeedsVM = w.isOfPredecessor(w.judge.records[place{i.network.space, w.findHost(s.pod, i).addr}])
	w.restartWaitIfFull(s, i)
	for at, record := range w.judge.records {
		isOfNetwork := at.space == i.network.space && i.network.contains(at.addr)
		c.hasOldName = c.hasOldName || (s.pod.launcher != nil && record.OfVM() && (isOfNetwork || record.Active.IfName == i.name) && record.Active.Network != w.nameOf(i.network))
	}
	c.lacksPod = by.view == nil || by.view.pods[s.pod.name].uid != s.pod.uid
	c.hasNetwork = slices.ContainsFunc(w.judge.uses, func(u *use) bool {
		o := w.judge.records[u.at].Active
		return u.sandbox.node == s.node && !u.sandbox.isStopped && u.at.space == i.network.space && o.Node == s.node.name && o.Network == w.nameOf(i.network)
	})
	return c
}

// listBlocks returns the blocks of a space with their ranges.
func (w *world) listBlocks(space string) map[blockID]netip.Prefix {
	entries, err := w.mem.Store().Spaces.Open(space).Blocks.List(w.ctx, datastore.Query{})
	w.must(err)
	blocks := map[blockID]netip.Prefix{}
	for _, e := range entries {
		blocks[blockID{place{space, e.Key.Addr()}, e.UID}] = e.Key
	}
	return blocks
}

// notePodList is called when an ADD has listed the pods of the cluster.
func (w *world) notePodList(c *addCall) {
	w.note("%s lists all pods", c.by.name)
	if w.calm.harm != harmless {
		return
	}
	last, k := c.by.knows[c.network.space], knowledge{time.Now(), map[blockID]bool{}, w.noteUnrecordedReports(c)}
	if w.options.has("large") { // the agent then reads no block, and counts the pods at most once an hour
		maps.Copy(k.seen, last.seen)
		if time.Since(last.listedAt) < time.Hour {
			w.fail(needlessList, c.by.name, "%s has counted the pods of a large cluster again after %s", c.by.name, time.Since(last.listedAt))
		}
	} else {
		for id := range w.listBlocks(c.network.space) {
			k.seen[id] = true
		}
	}
	c.hasListed, c.by.knows[c.network.space] = true, k
}

// endAdd fails if an ADD has listed the pods, unless it is the agent's first in its space, the first after its watches have
// listed again, or may be its first from a block. Another block than that of its address counts only if the ADD may have tried it.
func (w *world) endAdd(c *addCall, s *sandbox, i *iface, got []netip.Addr) {
	if w.calm.harm != harmless {
		return
	}
	mayKeep := templates[s.pod.name].hasKeeper() || s.pod.launcher != nil // taking a kept address is no allocation
	hasUnseenBlock := false
	for id, cidr := range w.listBlocks(i.network.space) {
		mayBeTried := slices.ContainsFunc(got, cidr.Contains) || slices.ContainsFunc(w.listNamed(s.pod, i), cidr.Contains) ||
			(slices.ContainsFunc(i.network.cidrs, cidr.Overlaps) && (got == nil || c.hasFailedWrite() || w.hasBarredIP(i, cidr)))
		hasUnseenBlock = hasUnseenBlock || (!c.before.seen[id] && mayBeTried)
		if seen := c.by.knows[i.network.space].seen; seen != nil && !mayKeep && slices.ContainsFunc(got, cidr.Contains) {
			seen[id] = true
		}
	}
	if c.hasListed && !c.isFirst() && !hasUnseenBlock {
		w.fail(needlessList, c.by.name, "%s has listed the pods for %s of %s, and had seen all blocks of that network", c.by.name, i.name, s)
	}
	if c.hasListed { // the agent has read the blocks after the pods
		maps.Copy(c.by.knows[i.network.space].reported, w.noteUnrecordedReports(c))
	}
	if got != nil {
		w.checkBudget(c, s, i, got)
	}
}

// isFirst reports whether no ADD had listed the pods since the agent has started, or since its watches have listed again.
func (c *addCall) isFirst() bool {
	return c.before.listedAt.IsZero() || c.before.listedAt.Before(c.by.relistedAt.Add(relistTime))
}

func (c *addCall) hasFailedWrite() bool {
	return slices.ContainsFunc(c.requests, request.isFailedWrite)
}

// hasBarredIP reports whether a block has a free address that the interface may not get, so that its ADD goes on to the next block.
func (w *world) hasBarredIP(i *iface, cidr netip.Prefix) bool {
	return slices.ContainsFunc(listAddresses(block.Block{CIDR: cidr}), func(addr netip.Addr) bool {
		at := place{i.network.space, addr}
		return w.judge.records[at].State != block.Allocated && (!i.network.canGive(addr) || w.isOnForeignNetwork(at))
	})
}

// checkReleases notes the releases of a write, and fails if it has undone one.
func (w *world) checkReleases(by string, before map[place]block.Slot) {
	if w.calm.harm == endsCalm {
		return
	}
	for at, was := range before {
		if w.judge.records[at].Seq != was.Seq {
			w.calm.lastWriters[at] = by
		}
		if _, isLeft := w.judge.records[at]; !isLeft && !slices.ContainsFunc(was.Sandboxes(), w.mayRun) {
			w.calm.released[at] = release{was, time.Now()}
		}
	}
	for at, now := range w.judge.records {
		if before[at].Seq != now.Seq {
			w.calm.lastWriters[at] = by
		}
		r, wasReleased := w.calm.released[at]
		delete(w.calm.released, at)
		mayLookLost := r.at.Before(w.calm.relistedAt.Add(relistTime))
		if wasReleased && !mayLookLost && w.undoes(at, now, r.was) {
			w.fail(undoneRelease, at.addr.String(), "%s has made %s %s again, %s after its release", by, at, describe(now), time.Since(r.at))
		}
	}
}

// undoes reports whether the record now brings back the released record was, other than as the lease of a guest.
func (w *world) undoes(at place, now, was block.Slot) bool {
	switch {
	case now.OfVM() && len(now.Sandboxes()) == 0:
		return was.OfVM() && w.calm.guestHad[at] != now.Active.VMIUID
	case block.IsRebuilt(now) && w.judge.mayActivate:
		return false
	}
	return now.Active.PodUID != "" && now.Active.PodUID == was.Active.PodUID && !w.mayRun(now.Active)
}

// mayRun reports whether the sandbox of an owner starts or runs. The library's owners have none that a node knows.
func (w *world) mayRun(o block.Owner) bool {
	n := w.nodes[o.Node]
	return n == nil || slices.ContainsFunc(n.sandboxes, func(s *sandbox) bool { return s.id == o.ContainerID && !s.isStopped })
}
