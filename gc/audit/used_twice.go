// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// launcherPrefix begins the name of each pod that runs a KubeVirt VM.
const launcherPrefix = "virt-launcher-"

// checkUsedTwice reports addresses that several pods report, whatever the store says. Outside the pools and their ranges
// only the pods' status counts: secondary networks of other plugins may use one range on every node.
func (a *audit) checkUsedTwice(f ObjectLookup, pods []ownerlookup.Pod, finder snapshot.Finder) {
	first := map[netip.Addr]int{} // the index of the first pod that reports the address
	shared := map[netip.Addr][]ownerlookup.Pod{}
	for i, p := range pods {
		for n, addr := range p.Addrs {
			isOnlyInAnnotation := n >= len(p.Addrs)-p.Annotated
			if isOnlyInAnnotation && len(a.findOwnPlaces(finder, addr)) == 0 {
				continue
			}
			earlier, seen := first[addr]
			switch {
			case !seen:
				first[addr] = i
			case shared[addr] == nil:
				shared[addr] = []ownerlookup.Pod{pods[earlier], p}
			default:
				shared[addr] = append(shared[addr], p)
			}
		}
	}
	for _, found := range a.findings {
		if found.Code == UsedByAnother && slices.ContainsFunc(shared[found.Addr], found.isAllocatedTo) {
			delete(shared, found.Addr) // the findings UsedByAnother already name all pods with this address
		}
	}
	for _, addr := range slices.SortedFunc(maps.Keys(shared), netip.Addr.Compare) {
		var users []block.Owner
		var names []string
		for _, p := range shared[addr] {
			user := block.Owner{Namespace: p.Namespace, Pod: p.Name, PodUID: p.UID, Node: p.Node}
			if f.Owners(owner.Holder{Type: block.Workload, Addr: addr, Owner: user})[0] != owner.Terminating {
				users = append(users, user)
				names = append(names, fmt.Sprintf("pod %s on node %s", user.PodName(), p.Node))
			}
		}
		if len(users) > 1 && !mayHaveSeveralUsers(finder.Find(addr)) && !isOneVM(users) {
			found := a.add(UsedTwice, problem.AboutAddress(addr), "used by %s", strings.Join(names, " and by "))
			found.Addr, found.users = addr, users
		}
	}
}

func (f Finding) isAllocatedTo(p ownerlookup.Pod) bool {
	return f.Allocation.Slot.Active.PodUID == p.UID
}

// isOneVM reports whether all pods are launchers of one VM, which share its address in a migration. The
// name of a launcher ends with the VM's name and a random suffix.
func isOneVM(pods []block.Owner) bool {
	vmOf := func(o block.Owner) string { return o.Namespace + "/" + o.Pod[:max(0, strings.LastIndex(o.Pod, "-"))] }
	for _, o := range pods {
		if !strings.HasPrefix(o.Pod, launcherPrefix) || vmOf(o) != vmOf(pods[0]) {
			return false
		}
	}
	return true
}
