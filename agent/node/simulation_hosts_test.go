// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the hosts of a reservation, for the VM and for one pod on the LAN. The caller holds the mutex.

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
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

const otherTeam = "team=other"

// hostSelectors has the namespaceSelector of a host, by the argument of the step. The namespace has the label team=own.
var hostSelectors = map[string]string{"second": "team=own", "closed-first": otherTeam}

var macOf = map[string]string{vmName: "02:00:00:00:00:01", podWithMAC: "02:00:00:00:00:02"}

// host is what the judge knows of a host.
type host struct {
	addr     netip.Addr // zero if it is not listed
	editedAt time.Time
	had      []netip.Addr // all that it has ever had
	isClosed bool         // its selector excludes the namespace
}

// setHost lists, changes or removes the host of the VM or of the pod.
func (w *world) setHost(owner, choice string) {
	addr, table := hostChoices[owner][strings.TrimPrefix(choice, "closed-")], w.mem.Store().Reservations
	w.hosts[owner] = host{addr, time.Now(), append(w.hosts[owner].had, addr), hostSelectors[choice] == otherTeam}
	e, err := table.Get(w.ctx, owner)
	e.Value = pool.Reservation{Name: owner, NamespaceSelector: hostSelectors[choice], Hosts: []pool.MACReservation{{MAC: macOf[owner], Addrs: []netip.Addr{addr}}}}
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

// openHosts lets the namespace have the hosts that exclude it, also those that a restore has brought back.
func (w *world) openHosts() {
	for _, owner := range []string{vmName, podWithMAC} {
		if e, _ := w.mem.Store().Reservations.Get(w.ctx, owner); e.Value.NamespaceSelector == otherTeam || w.hosts[owner].isClosed {
			w.setHost(owner, "first")
		}
	}
}

// isExcluded reports whether the host of an interface keeps it from starting. It does not stop a guest that has an address of the LAN.
func (w *world) isExcluded(p pod, i *iface) bool {
	source := w.findInterfaceOfGuest(p, i.name)
	return w.findHost(p, i).isClosed && (source == nil || source.isForeign || !slices.Equal(source.network.pools, i.network.pools))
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

// checkGotIPOfHost fails if an interface starts with another address than its host has, or although that excludes it. checkLease
// and checkGotIPOfGuest judge an interface whose running guest has its address from Allod.
func (w *world) checkGotIPOfHost(s *sandbox, i *iface) {
	h, source := w.findHost(s.pod, i), w.findInterfaceOfGuest(s.pod, i.name)
	hasLostGuest := s.pod.launcher != nil && s.pod.launcher.MigrationUID != "" && w.findSandboxOfGuest() == nil
	if w.isKnown(h, s) && !hasLostGuest && w.isExcluded(s.pod, i) {
		w.fail(wrongIP, h.addr.String(), "%s of %s has got %v, and its host excludes the namespace", i.name, s, i.addrs)
	}
	if w.isKnown(h, s) && !hasLostGuest && (source == nil || source.isForeign) && !slices.Contains(i.addrs, h.addr) {
		w.fail(wrongIP, h.addr.String(), "%s of %s has got %v, and its host has %s", i.name, s, i.addrs, h.addr)
	}
}
