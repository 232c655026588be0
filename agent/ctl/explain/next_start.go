// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"net/netip"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// listAddrsOfMACs returns the addresses that are reserved for the MAC addresses of a VM's interfaces.
func listAddrsOfMACs(s snapshot.Snapshot, macs map[string]string) (addrs []netip.Addr) {
	for _, text := range macs {
		mac, _ := pool.ParseMAC(text) // KubeVirt refuses a malformed one
		for _, e := range pool.ListEntriesOfMAC(s.AllReservations(), mac) {
			addrs = append(addrs, e.Addr)
		}
	}
	return addrs
}

// listReservedAddrs returns the addresses that the interfaces would get from MAC reservations.
func listReservedAddrs(interfaces []nextstart.Interface) (addrs []netip.Addr) {
	for _, i := range interfaces {
		if i.Request.Has(choice.Reserved) {
			addrs = append(addrs, i.Request.ListFixed()...)
		}
	}
	return addrs
}

// explainNextStart returns a finding for each interface whose next start will fail, or that does not have the IP of its MAC
// reservation.
func (k requestCase) explainNextStart(interfaces []nextstart.Interface) (all findings, afterRestart survival) {
	afterRestart = survives
	for _, i := range interfaces {
		if len(i.Places) == 0 {
			switch c := k.JudgeFirstStart(i); c.Verdict {
			case nextstart.Agrees:
			case nextstart.Unknown:
				all.add(c.What, c.Action)
				afterRestart.lowerTo(survivalUnknown)
			default:
				all.add(c.What, c.Action)
				afterRestart = survivesNot
			}
		}
		for _, at := range i.Places {
			if f := k.explainMAC(i.Request.Sent.IfName, at); f.What != "" && i.Refusal == "" {
				all.addAll(f)
			}
			c := k.CompareWithReservation(i, at)
			if c.Verdict != nextstart.Agrees {
				all.add(c.What, c.Action)
			}
			switch {
			case c.Verdict == nextstart.Unknown:
				afterRestart.lowerTo(survivalUnknown)
			case c.Verdict == nextstart.StartFails, c.Verdict == nextstart.Excluded, k.Predict(i).Replaces(at.Addr):
				afterRestart = survivesNot
			}
		}
	}
	return all, afterRestart
}
