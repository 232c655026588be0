// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file moves a fixed IP to its next pod, and judges the wait of that pod's ADD. The caller holds the mutex.

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/podattach"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/vmipam"
)

const (
	// nextFixed has the static IPs of the pod "fixed". Only the step replace creates it.
	nextFixed = "fixed-next"
	// holderWaitLimit and readsWhileWaiting are from the design.
	holderWaitLimit   = 45 * time.Second
	readsWhileWaiting = 5 // in a second
)

// rivals are the pairs of pods that ask for the same IP, so that only one of each can run.
var rivals = map[string][2]string{"fixed": {"fixed", nextFixed}, "claim": {"claim-0", "claim-1"}}

func (p pod) isWanted() bool { return p.uid != "" && !p.hasEnded && !p.isDeleting }

// replace deletes a pod or the VM's instance, which takes a while to stop, and creates its successor at once.
func (w *world) replace(what, onNode, while string) {
	names := rivals[what]
	w.deleteSlowly(func(p pod) bool { return slices.Contains(names[:], p.name) || (what == vmName && p.launcher != nil) }, while)
	if what == vmName {
		w.stopVM()
		w.startVM(onNode)
	} else if i := slices.IndexFunc(names[:], func(name string) bool { return w.objects.pods[name].uid == "" }); i >= 0 {
		w.createPod(names[i], onNode)
	}
}

// deleteSlowly deletes the matching pods, whose sandboxes take a while to stop.
func (w *world) deleteSlowly(matches func(pod) bool, while string) {
	for _, p := range w.objects.pods {
		if !matches(p) {
			continue
		}
		for _, s := range w.nodes[p.node].sandboxes {
			if s.pod.uid == p.uid && p.isWanted() {
				s.stuckUntil = w.until(while)
			}
		}
		w.editPod(p, func(p *pod) { p.isDeleting = true })
	}
}

// hold is a pod that has or reports an address which is fixed for another pod.
type hold struct {
	addr   netip.Addr
	podUID string
}

// listHolds returns what other pods have of the addresses that are fixed for an interface.
func (w *world) listHolds(p pod, i *iface) map[hold]bool {
	fixed := slices.Concat(w.listNamed(p, i), w.listKept(p, i))
	for at, s := range w.judge.records {
		if p.launcher != nil && s.OfVM() && s.Active.VM == p.launcher.VMI && at.space == i.network.space && i.network.contains(at.addr) {
			fixed = append(fixed, at.addr)
		}
	}
	holds := map[hold]bool{}
	for _, addr := range fixed {
		for _, o := range w.judge.records[place{i.network.space, addr}].Sandboxes() {
			holds[hold{addr, o.PodUID}] = true
		}
		for _, other := range w.objects.pods {
			if slices.ContainsFunc(other.listReports(), func(r kube.ReportedAddress) bool { return r.Addr == addr }) {
				holds[hold{addr, other.uid}] = true
			}
		}
	}
	maps.DeleteFunc(holds, func(h hold, _ bool) bool { return h.podUID == p.uid })
	return holds
}

func (n *network) contains(addr netip.Addr) bool {
	return slices.ContainsFunc(n.cidrs, func(cidr netip.Prefix) bool { return cidr.Contains(addr) })
}

func (w *world) isEnding(podUID string) bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(w.objects.pods)), func(p pod) bool { return p.uid == podUID && p.isWanted() })
}

func (w *world) countEnding(holds map[hold]bool) (count int) {
	for h := range holds {
		if w.isEnding(h.podUID) {
			count++
		}
	}
	return count
}

// addCostOfWaiting returns the budget of an ADD, given that of one attempt. It may wait for the record and for the report of each
// ending holder, and an attempt that fails also reads that pod and its node.
func (w *world) addCostOfWaiting(c *addCall, budget int) int {
	const failureCost = 6
	waits := 2 * w.countEnding(c.holds)
	if c.succeedsVM { // one attempt may wait for that VM, and one releases its address
		waits += 2
	}
	if waits == 0 {
		return budget
	}
	polls := int(time.Since(c.began) * readsWhileWaiting / time.Second)
	if c.succeedsVM { // the record and the VM
		polls *= 2
	}
	return budget + waits*(budget+failureCost) + polls
}

// checkHasWaited fails if the agent has refused a fixed address too early, although all its holders were ending.
func (w *world) checkHasWaited(c *addCall, s *sandbox, i *iface, err error) {
	cause, _ := problem.FindCause(err)
	isOccupied := errors.Is(err, ipam.ErrAddressInUse) || errors.Is(err, podattach.ErrStillUsed) || errors.Is(err, vmipam.ErrOwnerRuns) ||
		cause.Code == problem.AddressWithheld
	if !isOccupied || w.calm.harm != harmless || !c.areHoldersEnding || w.options.has("cooldown") || w.isEnding(s.pod.uid) {
		return
	}
	holds := c.listHolds()
	if waited := time.Since(c.began); waited < holderWaitLimit && w.countEnding(holds) == len(holds) {
		w.fail(failedMove, s.pod.name, "the ADD of %s of %s has failed after %s: %v", i.name, s, waited, err)
	}
}

// isWithheldByCollector reports whether the collector has reserved an address for the report of a pod that has it from another
// plugin. That reservation outlasts the pod by up to five seconds.
func (w *world) isWithheldByCollector(holds map[hold]bool) bool {
	entries, err := w.mem.Store().Reservations.List(w.ctx, datastore.Query{})
	w.must(err)
	for h := range holds {
		for _, e := range entries {
			if withheld.IsListedIn(e.Value, h.addr) && w.isFromAnotherPlugin(h) {
				return true
			}
		}
	}
	return false
}

func (w *world) isFromAnotherPlugin(h hold) bool {
	for _, n := range w.nodes {
		for _, s := range n.sandboxes {
			if s.pod.uid == h.podUID && s.hasFromAnotherPlugin(h.addr) {
				return true
			}
		}
	}
	return false
}

func (s *sandbox) hasFromAnotherPlugin(addr netip.Addr) bool {
	return slices.ContainsFunc(s.interfaces, func(i *iface) bool { return i.isForeign && slices.Contains(i.addrs, addr) })
}
