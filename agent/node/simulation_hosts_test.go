// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the hosts of a reservation, for the VM and for one pod on the LAN. The caller holds the mutex.

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

const podWithMAC = "lan-1"

// hostCIDR has the addresses of all hosts. They lie outside the ranges of the LAN, which has no address to spare.
var hostCIDR = netip.MustParsePrefix("10.1.0.8/29")

// hostChoices has the addresses that the operator may give to each host, by the argument of the step.
var hostChoices = map[string]map[string]netip.Addr{
	vmName:     {"first": netip.MustParseAddr("10.1.0.10"), "second": netip.MustParseAddr("10.1.0.11")},
	podWithMAC: {"first": netip.MustParseAddr("10.1.0.13"), "second": netip.MustParseAddr("10.1.0.14")},
}

var macOf = map[string]string{vmName: "02:00:00:00:00:01", podWithMAC: "02:00:00:00:00:02"}

// host is what the judge knows of a host.
type host struct {
	addr     netip.Addr // zero if it is not listed
	editedAt time.Time
	had      []netip.Addr // all that it has ever had
}

// setHost lists, changes or removes the host of the VM or of the pod.
func (w *world) setHost(owner, choice string) {
	addr, table := hostChoices[owner][choice], w.mem.Store().Reservations
	w.hosts[owner] = host{addr, time.Now(), append(w.hosts[owner].had, addr)}
	e, err := table.Get(w.ctx, owner)
	e.Value = pool.Reservation{Name: owner, Hosts: []pool.MACReservation{{MAC: macOf[owner], Addrs: []netip.Addr{addr}}}}
	switch isStored := !errors.Is(err, datastore.ErrNotFound); {
	case isStored && addr.IsValid():
		_, err = table.Update(w.ctx, e)
	case isStored:
		err = table.Delete(w.ctx, e)
	case addr.IsValid():
		_, err = table.Create(w.ctx, owner, e.Value)
	default:
		err = nil
	}
	w.must(err)
	w.readRecords()
}

// findHost returns the host of an interface, or the zero value.
func (w *world) findHost(p pod, i *iface) host {
	switch {
	case i.nic != nil:
		return w.hosts[i.nic.mac]
	case !slices.Equal(i.network.pools, lanNetwork.pools):
		return host{}
	case p.launcher != nil:
		return w.hosts[vmName]
	}
	return w.hosts[p.name]
}

// isKnown reports whether the agent of a sandbox must act on a host. After a fault its watch may be late, the pool disabled, or
// the reservation restored.
func (w *world) isKnown(h host, s *sandbox) bool {
	return h.addr.IsValid() && s.created.Sub(h.editedAt) > maxLag && w.calm.harm != endsCalm
}

// checkGotIPOfHost fails if an interface starts with another address than its host has. checkLease and checkGotIPOfGuest judge an
// interface whose running guest has its address from Allod.
func (w *world) checkGotIPOfHost(s *sandbox, i *iface) {
	h, source := w.findHost(s.pod, i), w.findInterfaceOfGuest(s.pod, i.name)
	hasLostGuest := s.pod.launcher != nil && s.pod.launcher.MigrationUID != "" && w.findSandboxOfGuest() == nil
	if w.isKnown(h, s) && !hasLostGuest && (source == nil || source.isForeign) && !slices.Contains(i.addrs, h.addr) {
		w.fail(wrongIP, h.addr.String(), "%s of %s has got %v, and its host has %s", i.name, s, i.addrs, h.addr)
	}
}
