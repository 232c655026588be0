// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// checkOccupiedAddresses reports the allocations whose address also belongs to a machine, or lies in a range of
// Services. A reservation does not take an address away from its owner. It also reports the addresses that
// several nodes share.
func (a *audit) checkOccupiedAddresses(occupied []pool.Occupied) {
	if a.Embedded { // for an embedded store, the function Interfaces reports such addresses
		return
	}
	machines := map[netip.Addr][]pool.Occupied{}
	var ranges []pool.Occupied
	for _, o := range slices.SortedFunc(slices.Values(occupied), compareOccupied) {
		if o.CIDR.IsSingleIP() {
			machines[o.CIDR.Addr()] = append(machines[o.CIDR.Addr()], o)
		} else {
			ranges = append(ranges, o)
		}
	}
	a.checkSharedNodeAddresses(occupied)
	for _, b := range a.Blocks {
		for addr, s := range b.All() {
			if s.State != block.Allocated || s.IsForeign() { // the other machine is probably that very machine
				continue
			}
			isRival := func(o pool.Occupied) bool { return o.CIDR.Contains(addr) && !isTunnelOf(o, s) }
			for _, candidates := range [][]pool.Occupied{machines[addr], ranges} {
				if i := slices.IndexFunc(candidates, isRival); i >= 0 {
					a.add(OccupiedAddress, problem.AboutAddress(addr), "it belongs to %s, and is allocated to %s", candidates[i].By, s.DescribeOwner())
					break
				}
			}
		}
	}
}

// checkSharedNodeAddresses reports the underlay addresses that several nodes have. It leaves out a node that has
// several underlay addresses in one family: behind NAT, or with a tunnel on a second network, the InternalIP need
// not be unique.
func (a *audit) checkSharedNodeAddresses(occupied []pool.Occupied) {
	type nodeFamily struct {
		node   string
		family pool.Family
	}
	underlays := map[nodeFamily][]netip.Addr{}
	for _, o := range occupied {
		if o.Kind == "Node" && !o.Secondary {
			key := nodeFamily{o.Name, pool.FamilyOf(o.CIDR.Addr())}
			underlays[key] = append(underlays[key], o.CIDR.Addr())
		}
	}
	holders := map[netip.Addr][]string{}
	for key, addrs := range underlays {
		if len(addrs) == 1 {
			holders[addrs[0]] = append(holders[addrs[0]], key.node)
		}
	}
	for _, addr := range slices.SortedFunc(maps.Keys(holders), netip.Addr.Compare) {
		nodes := holders[addr]
		if len(nodes) < 2 {
			continue
		}
		slices.Sort(nodes)
		found := a.add(OccupiedAddress, problem.AboutAddress(addr), "it belongs to the nodes %s", strings.Join(nodes[:min(len(nodes), maxRivals)], ", "))
		found.Why = "other nodes reach the pods of only one of them"
		found.Action = problem.Plain("delete the Node object of the machine that no longer exists, or give each machine an address of its own")
	}
}

// isTunnelOf reports whether s is a tunnel address of the machine o, which rightly has it on an interface.
func isTunnelOf(o pool.Occupied, s block.Slot) bool {
	return owner.IsTunnel(s.Type) && aboutOccupant(o) == problem.AboutNode(s.Active.Node)
}

func compareOccupied(x, y pool.Occupied) int {
	return cmp.Or(x.CIDR.Compare(y.CIDR), cmp.Compare(x.By, y.By))
}
