// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the probe, which each secondary network implies, and the dock, a LAN with a machine that Allod does not know.

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// With one of these options Allod serves the dock only after the step serve-dock.
const (
	dockWithoutIPAM   = "dock-without-ipam" // the guest has static IPs, and its launcher reports none
	dockWithOtherIPAM = "dock-other-ipam"   // the launcher reports the guest's IPs
)

// namedRange is the option with which the dock takes its automatic IPs from a range that it names.
const namedRange = "named-range"

// noProbe is the option with which only the dock is probed. A probe can avert the duplicate IP that would show a fault.
const noProbe = "no-probe"

const (
	probeTime      = 300 * time.Millisecond
	briefProbeTime = 50 * time.Millisecond
)

var (
	dockCIDR    = netip.MustParsePrefix("10.7.0.0/27")
	dockNetwork = &network{name: "dock", definition: "dock", pools: []string{"dock"}, cidrs: prefixes("10.7.0.16/28")}
	// camera is a machine on the dock that Allod does not know. Its IP is one of the automatic ones.
	camera = agentapi.OtherMachine{Addr: netip.MustParseAddr("10.7.0.17"), MAC: "02:00:00:00:ff:ff"}
)

// listDockRanges returns the ranges of the pool dock.
func (w *world) listDockRanges() []pool.AddressRange {
	ranges := []pool.AddressRange{{Addresses: []pool.Interval{"10.7.0.16/28"}}, {Name: "static", Addresses: []pool.Interval{"10.7.0.8/30"}}}
	if w.options.has(namedRange) {
		ranges[0].Name = "automatic"
	}
	return ranges
}

// listPoolsOf returns the pools and ranges that the configuration of a network names.
func (w *world) listPoolsOf(n *network) []string {
	if n == dockNetwork && w.options.has(namedRange) {
		return []string{"dock/automatic"}
	}
	return n.pools
}

// isServed reports whether the present configuration of a network names Allod. The caller holds the mutex, as for the other
// methods of the world here.
func (w *world) isServed(n *network) bool {
	return n != foreignNetwork && (n != dockNetwork || w.isDockServed)
}

// isProbed reports whether the plugin probes the IPs of a network.
func (w *world) isProbed(n *network) bool {
	return n == dockNetwork || (n != podNetwork && !w.options.has(noProbe))
}

// serveDock reserves the IPs of all interfaces for their MAC addresses, and then gives the dock's configuration Allod and the probe.
func (w *world) serveDock() {
	if w.isDockServed {
		return
	}
	for _, name := range reservableNICs {
		if !w.options.has(dockUnreserved) {
			w.reserve(nics[name])
		}
	}
	w.after(maxLag+time.Second, func() {
		w.note("Allod serves the dock")
		w.isDockServed = true
	})
}

// findAnswer returns the MAC address that answers a probe for an address, or "". guest is the interface that has it, if it is
// the guest's. A launcher does not answer itself, because KubeVirt takes the address off its link.
func (w *world) findAnswer(at place) (mac string, guest *iface) {
	if at.addr == camera.Addr {
		return camera.MAC, nil
	}
	for _, u := range w.judge.listUses(at) {
		if u.sandbox.pod.launcher == nil {
			return fmt.Sprintf("02:00:00:01:%02x:%02x", byte(u.sandbox.netns>>8), byte(u.sandbox.netns)), nil
		}
	}
	for _, n := range w.nodes {
		for _, s := range n.sandboxes {
			for _, i := range s.interfaces {
				switch {
				case !s.hasGuest || s.isStopped || i.isUnplugged || i.network.space != at.space:
				case i.network == dockNetwork && (slices.Contains(i.addrs, at.addr) || (i.isForeign && i.nic.addrs[0] == at.addr)):
					return i.nic.mac, i
				case i.name == guestLink && i.network.contains(at.addr) && w.hasLease() && w.judge.lease.at == at:
					return macOf[vmName], i
				}
			}
		}
	}
	return "", nil
}

// probeMarker is the file with which the plugin marks an unfinished probe.
type probeMarker struct {
	sandbox  *sandbox
	unprobed []netip.Addr
}

// addAndProbe does what the function of that name in cni/plugin does.
func (n *simNode) addAndProbe(s *sandbox, i *iface, r agentapi.AddRequest) (reply agentapi.AddReply, by *process, err error) {
	w, key := n.w, s.pod.uid+i.name
	var mustRelease bool
	w.locked(func() {
		var marker probeMarker
		marker, mustRelease = n.probeMarkers[key]
		r.Probe = &agentapi.ProbeReport{WasInterrupted: mustRelease, Unprobed: marker.unprobed}
	})
	for err == nil {
		if reply, by, err = n.sendAdd(s, i, r); err != nil {
			break
		}
		order := *reply.Probe
		if len(order.New)+len(order.Kept) > 0 {
			mustRelease = true
			w.locked(func() { n.probeMarkers[key] = probeMarker{s, order.New} })
			wait := probeTime
			if order.IsBrief {
				wait = briefProbeTime
			}
			sleep(w.ctx, wait)
		}
		w.locked(func() { r.Probe, err = w.probe(s, i, order, *r.Probe) })
		if err == nil && len(r.Probe.Found) == 0 {
			w.locked(func() { delete(n.probeMarkers, key) })
			return reply, by, nil
		}
	}
	if mustRelease {
		answer, _ := errors.AsType[answerError](err)
		del := agentapi.DelRequest{Attachment: r.Attachment, Pod: r.Pod, AnsweredBy: answer.MAC}
		_, errDel := n.serve(r.AddressSpace, "", func(ctx context.Context, b agentapi.Backend) error { return b.Del(ctx, del) })
		err = errors.Join(err, errDel)
	}
	return reply, by, err
}

// answerError fails an ADD because of an answer to its probe.
type answerError struct{ agentapi.OtherMachine }

func (e answerError) Error() string { return e.String() }

// probe returns the report for the plugin's next request. It is an error if a machine answers for a kept address.
func (w *world) probe(s *sandbox, i *iface, order agentapi.ProbeOrder, last agentapi.ProbeReport) (*agentapi.ProbeReport, error) {
	const maxAnswers = 16
	next := &agentapi.ProbeReport{Earlier: slices.Concat(last.Earlier, last.Found), Unanswered: last.Unanswered}
	for _, addr := range slices.Concat(order.New, order.Kept) {
		at := place{i.network.space, addr}
		mac, guest := w.findAnswer(at)
		if order.IsBrief {
			w.checkHadRecentPod(s, at)
		}
		if mac == "" {
			if slices.Contains(order.New, addr) {
				next.Unanswered = append(next.Unanswered, addr)
			}
			continue
		}
		w.note("%s answers the probe of %s for %s", mac, s, addr)
		w.judge.answered[at] = true
		if guest != nil && guest == w.findInterfaceOfGuest(s.pod, i.name) {
			w.fail(ownGuest, addr.String(), "%s has probed %s, which its guest has on %s", s, addr, i.name)
		}
		answer := agentapi.OtherMachine{Addr: addr, MAC: mac}
		if !slices.Contains(order.New, addr) || len(next.Earlier) >= maxAnswers {
			return nil, answerError{answer}
		}
		next.Found = append(next.Found, answer)
	}
	return next, nil
}

// checkHadRecentPod fails if a brief probe asks for an address that a slow machine may have taken since its last pod.
func (w *world) checkHadRecentPod(s *sandbox, at place) {
	const recently = time.Minute + 10*time.Second // The record changes a moment after the interface has ended.
	if w.calm.harm == harmless && len(w.judge.listUses(at)) == 0 && time.Since(w.judge.usedUntil[at]) > recently {
		w.fail(duplicate, at.addr.String(), "%s has probed %s briefly, although no pod had it in the last minute", s, at.addr)
	}
}

// checkProbed fails if an interface has got the camera's IP. A backup may bring back a record from before the probe. And a
// migration's target does not probe, even if a loss has taken the IP of its guest.
func (w *world) checkProbed(s *sandbox, i *iface) {
	mayBeUnprobed := w.restores > 0 || (!w.judge.lastLoss.IsZero() && w.findInterfaceOfGuest(s.pod, i.name) != nil)
	if slices.Contains(i.addrs, camera.Addr) && !mayBeUnprobed {
		w.fail(duplicate, camera.Addr.String(), "%s has got %s, for which the camera answers", s, camera.Addr)
	}
}

// isOfAnswer reports whether a record is that of a machine which has answered a probe. It lasts for an hour.
func (w *world) isOfAnswer(at place, s block.Slot) bool {
	return s.IsForeign() && w.judge.answered[at]
}
