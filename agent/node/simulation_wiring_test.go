// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the changes that users make to the networks of a sticky pod and of the VM, and judges what follows.

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
)

// wiring has the secondary networks of a pod.
type wiring struct {
	asked       []*network
	nics        []*nic     // of a launcher
	lacksMultus bool       // the pod gets none of them
	foreignAddr netip.Addr // its address on foreignNetwork
}

const (
	rewiredPod = "db-1"
	guestLink  = "pod094a367b026"
)

var (
	podWirings = map[string]wiring{
		"usual":   {asked: []*network{blueNetwork}},
		"added":   {asked: []*network{lanNetwork, blueNetwork}},
		"turned":  {asked: []*network{blueNetwork, lanNetwork}},
		"swapped": {asked: []*network{lanNetwork}},
		"removed": {},
		"missing": {asked: []*network{blueNetwork}, lacksMultus: true},
	}
	guestNetworks = map[string]*network{"none": nil, "lan": lanNetwork, "new-lan": newLANNetwork, "yard": yardNetwork, "blue": blueNetwork}
)

func (p pod) listAsked() (list []*iface) {
	for index, on := range p.wiring.asked {
		list = append(list, &iface{name: fmt.Sprint("net", index+1), network: on})
	}
	if p.launcher != nil && list != nil {
		list[0].name = guestLink
	}
	for _, c := range p.wiring.nics {
		list = append(list, &iface{name: c.link, network: c.network, nic: c})
	}
	return list
}

func (p pod) listInterfaces() []*iface {
	first := []*iface{{name: "eth0", network: podNetwork}}
	if p.wiring.lacksMultus {
		return first
	}
	return append(first, p.listAsked()...)
}

// hasLeft reports whether p gets all its networks, and the one with this name is not among them.
func (p pod) hasLeft(name string) bool {
	isAsked := slices.ContainsFunc(p.wiring.asked, func(n *network) bool { return n.name == name })
	return p.name == rewiredPod && !p.wiring.lacksMultus && !isAsked && (name == lanNetwork.name || name == blueNetwork.name)
}

// chooseWiring returns the networks of a new pod. The caller holds the mutex, as for all methods below.
func (w *world) chooseWiring(name string) wiring {
	if name == rewiredPod && w.nextWiring != "" {
		return podWirings[w.nextWiring]
	}
	return wiring{asked: templates[name].secondary}
}

// rewirePod edits the template, and replaces the pod once it has ended.
func (w *world) rewirePod(how, onNode string) {
	w.nextWiring = how
	w.evict(func(p pod) bool { return p.name == rewiredPod })
	w.after(4*time.Second, func() { w.createPod(rewiredPod, onNode) })
}

// rewireVM plugs, moves or unplugs the second interface of the VM. KubeVirt applies that by a migration.
func (w *world) rewireVM(on *network, toNode string) {
	if w.isMigrating {
		return
	}
	w.editObjects(func(o *objects) { o.vm.network = on })
	if on == nil {
		w.judge.lease = lease{}
	}
	w.migrateVM(toNode, false)
}

func (w *world) noteRewired() {
	now, all := w.objects.pods[rewiredPod], w.judge.rewired
	if last := len(all) - 1; last < 0 || all[last].uid != now.uid || len(all[last].status) != len(now.status) {
		w.judge.rewired = append(w.judge.rewired, now)
	}
}

// hasLeftNetwork reports whether a pod has run without the network of a sticky address, after the last user of that address.
func (w *world) hasLeftNetwork(was block.Slot) bool {
	last := slices.IndexFunc(w.judge.rewired, func(p pod) bool { return p.uid == was.Active.PodUID })
	ranWithout := func(p pod) bool {
		return p.uid != was.Active.PodUID && len(p.status) > 0 && p.hasLeft(was.Active.Network)
	}
	return was.Active.Pod == rewiredPod && slices.ContainsFunc(w.judge.rewired[last+1:], ranWithout)
}

// lease is the address that a guest has learnt on its second interface. It keeps it, whatever its launchers get.
type lease struct {
	at     place
	vmiUID string
	// recordedFor is the UID of the last launcher at whose creation the lease was recorded.
	recordedFor string
	// keeper is the interface of such a launcher.
	keeper *use
	// holder is the interface of the guest's last launcher that has had the address itself.
	holder *use
}

// hasLease reports whether the guest has a lease.
func (w *world) hasLease() bool {
	return w.judge.lease.vmiUID != "" && w.judge.lease.vmiUID == w.objects.vm.instance.UID
}

// isLeaseRemembered reports whether a node must remember the lease, because its keeper or its holder has run there.
func (w *world) isLeaseRemembered() bool {
	l := w.judge.lease
	remembers := func(u *use) bool { return u != nil && !u.isForfeit }
	return w.hasLease() && (remembers(l.holder) || (remembers(l.keeper) && l.keeper.at != l.at))
}

// isLeaseInLedger reports whether the entry of a running launcher must remember the lease.
func (w *world) isLeaseInLedger() bool {
	keeper := w.judge.lease.keeper
	return w.hasLease() && slices.Contains(w.judge.uses, keeper) && !keeper.isForfeit
}

// checkNotLeased fails if another pod on the node of that launcher has got the lease.
func (w *world) checkNotLeased(u *use) {
	if l := w.judge.lease; w.isLeaseInLedger() && u.at == l.at && u.sandbox.node == l.keeper.sandbox.node && u.sandbox.pod.launcher == nil {
		w.fail(duplicate, u.at.addr.String(), "%s has got %s, which the guest has", u.sandbox, u.at)
	}
}

// noteGuestIn is called when the guest begins to run in a launcher.
func (w *world) noteGuestIn(p pod) {
	l := &w.judge
	for _, n := range w.nodes {
		for _, s := range n.sandboxes {
			if s.pod.launcher != nil && s.pod.launcher.VMIUID == p.launcher.VMIUID {
				s.hasGuest = s.pod.uid == p.uid && !s.isForgotten
			}
		}
	}
	for _, u := range l.uses {
		if u.sandbox.pod.uid == p.uid {
			w.calm.guestHad[u.at] = p.launcher.VMIUID
		}
		if u.sandbox.pod.uid != p.uid || u.ifName != guestLink || w.objects.vm.network == nil {
			continue
		}
		if !w.hasLease() {
			l.lease = lease{at: u.at, vmiUID: p.launcher.VMIUID}
		}
		if u.at == l.lease.at {
			l.lease.holder = u
		}
		if l.lease.recordedFor == p.uid && l.lastLoss.Before(p.created) {
			l.lease.keeper = u
		}
	}
}

// checkLease fails if the guest's address is no longer the VM's, or its launcher has another one of the same pool.
func (w *world) checkLease() {
	if !w.hasLease() || !w.judge.lastLoss.IsZero() { // after a loss, checkNotLeased and findUnrest judge it
		return
	}
	at := w.judge.lease.at
	if !w.judge.records[at].OfVM() {
		w.fail(releasedIP, at.addr.String(), "the guest still has %s", at)
	}
	for _, u := range w.judge.uses {
		isInSamePool := u.at.space == at.space && yardNetwork.cidrs[0].Contains(u.at.addr) == yardNetwork.cidrs[0].Contains(at.addr)
		if u.sandbox.pod.name == w.objects.vm.guestPod && u.ifName == guestLink && isInSamePool && u.at != at {
			w.fail(wrongIP, at.addr.String(), "%s has got %s, and its guest has %s", u.sandbox, u.at, at)
		}
	}
}
