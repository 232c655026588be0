// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the changes that users make to the networks of a sticky pod and of the VM, and judges what follows.

import (
	"fmt"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
)

// wiring has the secondary networks of a pod.
type wiring struct {
	asked       []*network
	lacksMultus bool // the pod gets none of them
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
	guestNetworks = map[string]*network{"none": nil, "lan": lanNetwork, "new-lan": newLANNetwork, "blue": blueNetwork}
)

func (p pod) listAsked() (list []*iface) {
	for index, on := range p.wiring.asked {
		list = append(list, &iface{name: fmt.Sprint("net", index+1), network: on})
	}
	if p.launcher != nil && list != nil {
		list[0].name = guestLink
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

// hasLeftNetwork reports whether a pod that came after the last user of a sticky address has left its network. A restore
// can bring an earlier pod back.
func (w *world) hasLeftNetwork(was block.Slot) bool {
	last := slices.IndexFunc(w.judge.rewired, func(p pod) bool { return p.uid == was.Active.PodUID })
	if w.restores > 0 {
		last = -1
	}
	return was.Active.Pod == rewiredPod && slices.ContainsFunc(w.judge.rewired[last+1:], func(p pod) bool { return p.hasLeft(was.Active.Network) })
}

// lease is the address that a guest has learnt on its second interface. It keeps it, whatever its launchers get.
type lease struct {
	at     place
	vmiUID string
}

// hasLease reports whether the guest has a lease that Allod can know. Only its record remembers it.
func (w *world) hasLease() bool {
	return w.judge.lease.vmiUID != "" && w.judge.lease.vmiUID == w.objects.vm.instance.UID && w.judge.lastLoss.IsZero()
}

// noteGuestIn is called when the guest begins to run in a launcher.
func (w *world) noteGuestIn(p pod) {
	for _, u := range w.judge.uses {
		if u.sandbox.pod.uid == p.uid && u.ifName == guestLink && !w.hasLease() && w.objects.vm.network != nil {
			w.judge.lease = lease{u.at, p.launcher.VMIUID}
		}
	}
}

// checkLease fails if the guest's address is no longer the VM's, or its launcher has another one of the same pool.
func (w *world) checkLease() {
	if !w.hasLease() {
		return
	}
	at := w.judge.lease.at
	if !w.judge.records[at].OfVM() {
		w.fail(releasedIP, at.addr.String(), "the guest still has %s", at)
	}
	for _, u := range w.judge.uses {
		if u.sandbox.pod.name == w.objects.vm.guestPod && u.ifName == guestLink && u.at.space == at.space && u.at != at {
			w.fail(wrongIP, at.addr.String(), "%s has got %s, and its guest has %s", u.sandbox, u.at, at)
		}
	}
}
