// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"hash/maphash"
	"net/netip"
	"reflect"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// member has the objects of one node. The zero member has none. A stored member never changes, so it can be shared.
type member struct {
	endpoint   *Endpoint
	affinities []Affinity
}

func (m member) isEmpty() bool { return m.endpoint == nil && len(m.affinities) == 0 }

// addTo adds the objects of m to c.
func (m member) addTo(c *ClusterFacts) {
	if m.endpoint != nil {
		c.Endpoints = append(c.Endpoints, *m.endpoint)
	}
	c.Affinities = append(c.Affinities, m.affinities...)
}

// mark is the hash of a value by which members are looked up. A collision only makes a lookup find more members.
type mark uint64

var markSeed = maphash.MakeSeed()

func markOf[T comparable](value T) mark { return mark(maphash.Comparable(markSeed, value)) }

// listStakes returns a mark for each thing that only one node can have: an address, block, MAC address or key. The
// plan for one peer depends on another peer only if the two have a stake in common.
func (m member) listStakes() (marks []mark) {
	for _, a := range m.affinities {
		marks = append(marks, markOf(a.Key.CIDR))
	}
	e := m.endpoint
	if e == nil {
		return marks
	}
	addrs := slices.Concat(e.Underlay.All(), e.Private.All(), e.Internal.All())
	if gateway := e.vxlanGateway(pool.V4); gateway.IsValid() && gateway != e.Underlay.V4 {
		addrs = append(addrs, gateway)
	}
	for _, r := range e.HostRoutes {
		addrs = append(addrs, r.Addr)
	}
	for _, a := range addrs {
		marks = append(marks, markOf(singleIPPrefix(a)))
	}
	if e.MAC != (MAC{}) {
		marks = append(marks, markOf(e.MAC))
	}
	if e.PublicKey != (PublicKey{}) || e.Tunnels().Uses(WireGuard) {
		marks = append(marks, markOf(e.PublicKey))
	}
	return marks
}

// cell is a range of 256 addresses, which is the size of the largest block.
type cell netip.Prefix

// cellOf returns the mark of the cell with an address. By it a node finds all host routes into a block in one lookup.
func cellOf(a netip.Addr) mark { return markOf(cell(netip.PrefixFrom(a, a.BitLen()-8).Masked())) }

// indexedMarks returns the stakes of m, and the cells of its host routes.
func (m member) indexedMarks() []mark {
	marks := m.listStakes()
	if m.endpoint != nil {
		for _, r := range m.endpoint.HostRoutes {
			marks = append(marks, cellOf(r.Addr))
		}
	}
	slices.Sort(marks)
	return slices.Compact(marks)
}

// members has the endpoints and affinities of a cluster, by node. The zero value is empty.
type members struct {
	byName     map[string]member
	byMark     map[mark][]string
	ring       []string // the nodes with an endpoint, sorted
	affinities int
}

// put replaces the objects of a node, and returns the earlier ones.
func (ms *members) put(node string, m member) (old member, hasChanged bool) {
	old = ms.byName[node]
	if reflect.DeepEqual(old, m) {
		if m.endpoint != nil {
			ms.byName[node] = m // the caller keeps this endpoint, and has dropped the equal one
		}
		return old, false
	}
	if ms.byName == nil {
		ms.byName, ms.byMark = map[string]member{}, map[mark][]string{}
	}
	for _, k := range old.indexedMarks() {
		ms.byMark[k] = slices.DeleteFunc(ms.byMark[k], func(name string) bool { return name == node })
		if len(ms.byMark[k]) == 0 {
			delete(ms.byMark, k)
		}
	}
	for _, k := range m.indexedMarks() {
		ms.byMark[k] = append(ms.byMark[k], node)
	}
	switch i, isInRing := slices.BinarySearch(ms.ring, node); {
	case m.endpoint != nil && !isInRing:
		ms.ring = slices.Insert(ms.ring, i, node)
	case m.endpoint == nil && isInRing:
		ms.ring = slices.Delete(ms.ring, i, i+1)
	}
	ms.affinities += len(m.affinities) - len(old.affinities)
	ms.byName[node] = m
	if m.isEmpty() {
		delete(ms.byName, node)
	}
	return old, true
}

// findRivals returns the given nodes, the nodes with one of the marks, and every node that is linked to any of
// these by a chain of common stakes. No node outside the result affects the plan for a node inside.
func (ms *members) findRivals(nodes []string, marks []mark) (found []string) {
	isFound := map[string]bool{}
	add := func(names []string) {
		for _, name := range names {
			if !isFound[name] {
				isFound[name] = true
				found = append(found, name)
			}
		}
	}
	add(nodes)
	for _, k := range marks {
		add(ms.byMark[k])
	}
	for i := 0; i < len(found); i++ { // found grows meanwhile
		for _, k := range ms.byName[found[i]].listStakes() {
			add(ms.byMark[k])
		}
	}
	return found
}

// successorsOf returns up to count nodes that follow node on the ring of names.
func (ms *members) successorsOf(node string, count int) (names []string) {
	next, isInRing := slices.BinarySearch(ms.ring, node)
	others := len(ms.ring)
	if isInRing {
		next++
		others--
	}
	for i := range min(count, others) {
		names = append(names, ms.ring[(next+i)%len(ms.ring)])
	}
	return names
}
