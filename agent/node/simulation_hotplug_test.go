// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the interfaces that are plugged into the VM beside its second one, and judges their IPs. The caller holds the mutex.

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// nic is an interface in the spec of the VM.
type nic struct {
	link, mac string
	network   *network
	// addrs are what the operator may reserve for mac. The guest has the first one while Allod does not serve the network.
	addrs []netip.Addr
}

func addresses(texts ...string) (list []netip.Addr) {
	for _, text := range texts {
		list = append(list, netip.MustParseAddr(text))
	}
	return list
}

var (
	nics = map[string]*nic{
		"data":    {"pod00000000001", "02:00:00:00:07:01", dockNetwork, addresses("10.7.0.2")},
		"renamed": {"pod00000000002", "02:00:00:00:07:01", dockNetwork, addresses("10.7.0.2")},
		"ranged":  {"pod00000000003", "02:00:00:00:07:03", dockNetwork, addresses("10.7.0.9")}, // in the range "static"
		"aliased": {"pod00000000004", "02:00:00:00:07:04", dockNetwork, addresses("10.7.0.4", "10.7.0.5")},
		"plain":   {"pod00000000005", "02:00:00:00:07:05", dockNetwork, nil},
		"vlan":    {"pod00000000006", "02:00:00:00:07:06", foreignNetwork, addresses("10.0.0.9")}, // in the pools v4 and blue
	}
	nicNames       = slices.Sorted(maps.Keys(nics))
	reservableNICs = []string{"data", "ranged", "aliased"}
)

// listLinks returns the links of the secondary interfaces in the spec.
func (vm virtualMachine) listLinks() (links []string) {
	if vm.network != nil {
		links = append(links, guestLink)
	}
	for _, c := range vm.nics {
		links = append(links, c.link)
	}
	return links
}

func (vm virtualMachine) mapMACs() map[string]string {
	macs := map[string]string{guestLink: macOf[vmName]}
	for _, c := range vm.nics {
		macs[c.link] = c.mac
	}
	return macs
}

// plug adds an interface to the VM. The same edit removes one with the same MAC address.
func (w *world) plug(c *nic, toNode string) {
	lacksAddress := !w.isServed(c.network) && c.addrs == nil
	isInLauncher := slices.Contains(w.objects.pods[w.objects.vm.guestPod].wiring.nics, c) // its removal has not finished
	if !lacksAddress && !isInLauncher {
		others := slices.DeleteFunc(slices.Clone(w.objects.vm.nics), func(other *nic) bool { return other.mac == c.mac })
		w.editNICs(append([]*nic{c}, others...), toNode)
	}
}

func (w *world) unplug(c *nic, toNode string) {
	if slices.Contains(w.objects.vm.nics, c) {
		w.editNICs(slices.DeleteFunc(slices.Clone(w.objects.vm.nics), func(other *nic) bool { return other == c }), toNode)
	}
}

// editNICs replaces the interfaces, unless the VM is starting or migrating. A running guest loses an interface at once, and
// gets a new one by a migration.
func (w *world) editNICs(list []*nic, toNode string) {
	vm := w.objects.vm
	if w.isMigrating || (vm.instance.UID != "" && !vm.isRunning) {
		return
	}
	if s := w.findSandboxOfGuest(); s != nil {
		for _, i := range s.interfaces {
			i.isUnplugged = i.nic != nil && !slices.Contains(list, i.nic)
		}
	}
	w.editObjects(func(o *objects) {
		if o.vm.nics = list; o.vm.isRunning {
			o.vm.instance.MACs = o.vm.mapMACs()
		}
	})
	w.migrateVM(toNode, false)
}

// findSandboxOfGuest returns the sandbox in which the guest of the present instance runs, or nil.
func (w *world) findSandboxOfGuest() *sandbox {
	if p, exists := w.objects.pods[w.objects.vm.guestPod]; exists {
		for _, s := range w.nodes[p.node].sandboxes {
			if s.pod.uid == p.uid && s.hasGuest && !s.isStopped {
				return s
			}
		}
	}
	return nil
}

// findInterfaceOfGuest returns the interface on a link of the guest that is to migrate to target, or nil.
func (w *world) findInterfaceOfGuest(target pod, link string) *iface {
	source := w.findSandboxOfGuest()
	if source == nil || target.launcher == nil || target.launcher.VMIUID != source.pod.launcher.VMIUID {
		return nil
	}
	for _, i := range source.interfaces {
		if i.name == link && !i.isUnplugged {
			return i
		}
	}
	return nil
}

// reserve lists the addresses of an interface for its MAC address. They stay listed, unless a restore takes them away.
func (w *world) reserve(c *nic) {
	if _, isListed := w.hosts[c.mac]; isListed {
		return
	}
	w.hosts[c.mac] = host{addr: c.addrs[0], editedAt: time.Now(), had: c.addrs[:1]}
	_, err := w.mem.Store().Reservations.Create(w.ctx, c.link, pool.Reservation{Name: c.link, Hosts: []pool.MACReservation{{MAC: c.mac, Addrs: c.addrs}}})
	w.must(err)
	w.readRecords()
}

// mayBeSpare reports whether addr was reserved for an interface of the VM, and the agent of a launcher need not know that.
func (w *world) mayBeSpare(s *sandbox, addr netip.Addr) bool {
	return s.pod.launcher != nil && slices.ContainsFunc(reservableNICs, func(name string) bool {
		h := w.hosts[nics[name].mac]
		return h.addr == addr && !w.isKnown(h, s)
	})
}

// checkGotIPOfGuest fails if the target of a migration has got another address than the source has from Allod, or
// without a reservation from another plugin.
func (w *world) checkGotIPOfGuest(s *sandbox, i *iface) {
	source := w.findInterfaceOfGuest(s.pod, i.name)
	if i.nic == nil || source == nil || (source.isForeign && !w.options.has(dockUnreserved)) || !w.judge.lastLoss.IsZero() {
		return
	}
	isForfeit := slices.ContainsFunc(w.judge.listUses(place{"", source.addrs[0]}), func(u *use) bool { return u.isForfeit })
	if !slices.Equal(i.addrs, source.addrs) && !isForfeit {
		w.fail(wrongIP, source.addrs[0].String(), "%s of %s has got %v, and its guest has %v", i.name, s, i.addrs, source.addrs)
	}
}

// isOfForeignInterface reports whether a record names an interface of the VM on a network that Allod does not serve.
func (w *world) isOfForeignInterface(s block.Slot) bool {
	return slices.ContainsFunc(nicNames, func(name string) bool { return nics[name].link == s.Active.IfName && !w.isServed(nics[name].network) })
}

// listGuestLinks returns the links for which the status of the instance has an entry.
func (o objects) listGuestLinks() []string {
	if !o.vm.isRunning {
		return nil
	}
	links := []string{vmipam.FirstInterface}
	for _, i := range o.pods[o.vm.guestPod].listAsked() {
		if slices.Contains(o.vm.listLinks(), i.name) {
			links = append(links, i.name)
		}
	}
	return links
}
