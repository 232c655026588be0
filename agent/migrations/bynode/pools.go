// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/agent/migrations/onnode"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// poolsMadeFor returns the stored pools that a move from a source has made.
func (s *survey) poolsMadeFor(source string) []pool.Pool {
	return slices.DeleteFunc(slices.Clone(s.stored.Pools), func(p pool.Pool) bool { return migration.SourceOf(p) != source })
}

// canSharePools reports whether each network of Flannel can be one pool, with each node's range as a block
// of it. Otherwise each range becomes a pool of its own. Once a move has created a pool, that choice stays.
//
// Until the move ends, shared pools need settings of the IPAMConfiguration that apply to every pool. So they are not used in a
// cluster that has other pools for pods.
func (s *survey) canSharePools() bool {
	if s.flannel == nil {
		return false
	}
	if made := s.poolsMadeFor(migration.Flannel); len(made) > 0 {
		return made[0].Spec.Gateway.Second
	}
	bits := map[pool.Family]int{}
	for _, n := range s.nodes {
		for _, subnet := range n.subnets() {
			f := pool.FamilyOf(subnet.Addr())
			first, seen := bits[f]
			sizesDiffer := seen && first != subnet.Bits()
			isLargerThanBlock := onnode.BlockSize(subnet) != subnet.Bits()
			if sizesDiffer || isLargerThanBlock {
				return false
			}
			bits[f] = subnet.Bits()
		}
	}
	return !slices.ContainsFunc(s.stored.Pools, func(p pool.Pool) bool {
		return slices.Contains(p.Spec.AllowedUses, pool.UseWorkload) && !slices.ContainsFunc(s.flannel.Networks, p.Spec.CIDR.Overlaps)
	})
}

// poolFor returns the pool for a range of a node. The pool is Manual, so that no other network takes an
// address that the old allocator still gives out. It has the CIDR of the old range (case X8).
//
// If host-local hands out only a part of the subnet, that part is a range of the pool. The range is Automatic, so it
// also serves a rewritten network that names only the pool. A stored pool may have a reservation instead of the
// range. An existing pool keeps its CIDR and its ranges, which the operator may have edited.
func (p *planner) poolFor(n *inspectedNode, r hostlocal.Range) pool.Pool {
	spec := pool.Spec{
		CIDR: r.Subnet, BlockSize: onnode.BlockSize(r.Subnet), Gateway: pool.Gateway{Addr: r.Gateway}, AssignmentMode: pool.Manual,
		AllowedUses: []pool.Use{pool.UseWorkload, pool.UseTunnel}, IPIPMode: pool.Never, VXLANMode: pool.Never,
		PodNetwork: p.cluster != nil, // A single host has no pod network.
	}
	switch {
	case p.hasSharedPools:
		spec.CIDR = p.flannel.Networks[slices.IndexFunc(p.flannel.Networks, r.Subnet.Overlaps)]
		spec.Gateway, spec.NodeSubnets = pool.Gateway{Second: true}, true
	case p.cluster != nil:
		spec.NodeSelector = selectorOf(n)
	}
	name := migration.PoolName(p.source, spec.CIDR)
	switch stored, exists := p.stored.Pool(name); {
	case exists && !stored.Deleting:
		spec.CIDR, spec.Ranges, spec.NodeSubnets = stored.Written().CIDR, stored.Written().Ranges, stored.Written().NodeSubnets
	case len(migrations.FindSurplus(r.Subnet, r.Gateway, r.Usable())) > 0:
		spec.Ranges = []pool.AddressRange{migrations.NewRange(migrations.ShortName(n.Network), r.Usable())}
		spec.Ranges[0].AssignmentMode = pool.Automatic
	}
	if p.cluster == nil && len(spec.Ranges) > 0 {
		spec.Ranges = p.arrangeRanges(n, r, spec.Ranges)
	}
	return pool.Pool{Name: name, Spec: spec}
}

// listReferences returns [onnode.Task.References] for a node.
func (p *planner) listReferences(n *inspectedNode) map[string][]string {
	if p.flannel != nil {
		return nil
	}
	references := map[string][]string{}
	for _, r := range n.Ranges {
		if want := p.poolFor(n, r); len(want.Spec.Ranges) > 0 {
			references[want.Name] = migrations.ListReferences(want, r.Usable())
		}
	}
	return references
}

func selectorOf(n *inspectedNode) string {
	return corev1.LabelHostname + "=" + n.Labels[corev1.LabelHostname]
}

// missingObjects has the objects that are missing in the store.
type missingObjects struct {
	pools       []pool.Pool
	terminating []string // pools whose deletion an interrupted rollback has begun
	// leftovers are the reservations that an interrupted migration has written for pools that do not exist yet.
	leftovers []string
}

// findMissingObjects returns the pools that must be written for the ranges of the nodes. It adds
// an obstacle for each range that does not fit its pool, or overlaps another pool or another node's range.
func (p *planner) findMissingObjects(nodes []*inspectedNode) (missing missingObjects) {
	seen := map[string]bool{}
	for _, n := range nodes {
		for _, r := range n.Ranges {
			want := p.poolFor(n, r)
			stored, exists := p.stored.Pool(want.Name)
			if !p.checkRangeFitsPool(n, r, want) || seen[want.Name] {
				continue
			}
			seen[want.Name] = true
			p.refuseOverlaps(want)
			if stored.Deleting {
				missing.terminating = append(missing.terminating, want.Name)
			}
			isActive := exists && stored.Status.Allocatable && !stored.Deleting
			if isActive && stored.Spec.NodeSelector == want.Spec.NodeSelector {
				continue
			}
			missing.pools = append(missing.pools, want)
			if exists && !stored.Deleting {
				continue
			}
			if slices.ContainsFunc(p.stored.Reservations, func(v pool.Reservation) bool { return v.Name == want.Name }) {
				missing.leftovers = append(missing.leftovers, want.Name)
			}
		}
	}
	p.refuseSharedRanges(nodes)
	return missing
}

// checkRangeFitsPool reports whether a range of a node can be in the pool want, and adds an obstacle if not.
func (p *planner) checkRangeFitsPool(n *inspectedNode, r hostlocal.Range, want pool.Pool) bool {
	stored, exists := p.stored.Pool(want.Name)
	object := "node " + n.name
	obstaclesBefore := len(p.Obstacles)
	indexOfOtherNode := func(selector string) int {
		return slices.IndexFunc(p.nodes, func(other *inspectedNode) bool { return other != n && selectorOf(other) == selector })
	}
	switch {
	case p.hasSharedPools && exists && stored.Spec.BlockSize != r.Subnet.Bits():
		p.Refuse(object, fmt.Sprintf("its range %s is not a block of IPPool %s, whose blocks are /%d", r.Subnet, stored.Name, stored.Spec.BlockSize),
			"register the node again with a pod CIDR of that size, or roll the migration back and begin again")
	case exists && stored.Spec.Disabled:
		p.Refuse("IPPool "+stored.Name, "it is disabled", "set disabled to false")
	case p.hasSharedPools || p.cluster == nil:
		// The pool needs no node selector.
	case n.Labels[corev1.LabelHostname] == "" || indexOfOtherNode(selectorOf(n)) >= 0:
		p.Refuse(object, "its label "+corev1.LabelHostname+" is missing, or another node has the same, so no pool can select it", "give the node a label of its own")
	case exists && indexOfOtherNode(stored.Spec.NodeSelector) >= 0:
		p.Refuse(object, fmt.Sprintf("its range %s is the pool of node %s", r.Subnet, p.nodes[indexOfOtherNode(stored.Spec.NodeSelector)].name),
			"if that node has another range today, delete the pool; else "+sharedRangeAction)
	}
	return len(p.Obstacles) == obstaclesBefore
}

// refuseOverlaps refuses the other pools in the range of want (case X6), and nodes whose own address is there.
func (p *planner) refuseOverlaps(want pool.Pool) {
	for _, other := range p.stored.Pools {
		if other.Name == want.Name || !other.Spec.CIDR.Overlaps(want.Spec.CIDR) {
			continue
		}
		action := fmt.Sprintf(`delete it with "%s delete ippool/%s": the migration makes its own pool`, p.Program, other.Name)
		if migrations.IsInUse(p.stored, other) {
			action = fmt.Sprintf(`it is in use; move its owners to a pool with other addresses first ("%s show addresses --pool %s" lists them)`, p.Program, other.Name)
		}
		if original := migration.OriginalCIDR(other, p.source); original.IsValid() && !original.Overlaps(want.Spec.CIDR) {
			action = fmt.Sprintf("set its cidr back to %s", original)
		}
		p.Refuse("IPPool "+other.Name, fmt.Sprintf("its range %s, with blocks of /%d, overlaps the range %s of %s", other.Spec.CIDR, other.Spec.BlockSize, want.Spec.CIDR, p.source), action)
	}
	for _, n := range p.nodes {
		if i := slices.IndexFunc(n.InternalIPs, want.Spec.CIDR.Contains); i >= 0 && p.flannel != nil {
			p.Refuse("node "+n.name, fmt.Sprintf("its own address %s lies in the pods' range %s, so a pod may have the same address", n.InternalIPs[i], want.Spec.CIDR),
				"give the node an address outside Flannel's network")
		}
	}
}

const sharedRangeAction = "give each node a subnet of its own; for a segment that nodes share, make a pool by hand, and restart the pods"

// refuseSharedRanges refuses nodes whose ranges overlap.
func (p *planner) refuseSharedRanges(nodes []*inspectedNode) {
	type owned struct {
		subnet netip.Prefix
		node   string
	}
	var all []owned
	for _, n := range nodes {
		for _, subnet := range n.subnets() {
			all = append(all, owned{subnet, n.name})
		}
	}
	slices.SortStableFunc(all, func(a, b owned) int { return a.subnet.Compare(b.subnet) })
	for i := 1; i < len(all); i++ {
		if a, b := all[i-1], all[i]; a.subnet.Overlaps(b.subnet) {
			p.Refuse("node "+b.node, fmt.Sprintf("its range %s overlaps the range %s of node %s", b.subnet, a.subnet, a.node), sharedRangeAction)
		}
	}
}

// poolNames lists pools for the text of a step.
func poolNames(pools []pool.Pool) string {
	var names []string
	for _, p := range pools {
		names = append(names, p.Name)
	}
	return "IPPool " + plaintext.FirstFew(names)
}

func (n *inspectedNode) firstBlocks() (blocks []netip.Prefix) {
	for _, subnet := range n.subnets() {
		blocks = append(blocks, netip.PrefixFrom(subnet.Addr(), onnode.BlockSize(subnet)))
	}
	return blocks
}

func (n *inspectedNode) linkBookings() (all []ipam.Booking) {
	for _, subnet := range n.subnets() {
		all = append(all, onnode.LinkBooking(n.name, n.UID, subnet))
	}
	return all
}
