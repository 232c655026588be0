// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/agent/migrations/onnode"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// On one host, the networks of a subnet share its pool, and each has a range in it. They are migrated one by one.
// While host-local allocates for a network, its range is locked. Leaving the range out, or reserving it, would not stop
// a container of another network from getting one of its addresses as a static IP.

// hasAddressesOf reports whether a range of a pool has some of the addresses that host-local hands out from old.
func hasAddressesOf(r pool.AddressRange, old hostlocal.Range) bool {
	return slices.ContainsFunc(r.Intervals(), old.Usable().OverlapsRange)
}

func (n *inspectedNode) neighboursIn(subnet netip.Prefix) []onnode.Neighbour {
	return slices.DeleteFunc(slices.Clone(n.Neighbours), func(other onnode.Neighbour) bool { return other.Subnet != subnet })
}

// isNeededByNeighbour reports whether another network of the host takes its addresses from the pool for a subnet.
func (n *inspectedNode) isNeededByNeighbour(subnet netip.Prefix) bool {
	return slices.ContainsFunc(n.neighboursIn(subnet), func(other onnode.Neighbour) bool { return !other.UsesHostLocal })
}

// arrangeRanges returns the ranges that the pool for own needs on one host, given those that it has. A rollback locks
// the network's ranges, and the other directions unlock them.
func (p *planner) arrangeRanges(n *inspectedNode, own hostlocal.Range, existing []pool.AddressRange) []pool.AddressRange {
	ranges, neighbours := slices.Clone(existing), n.neighboursIn(own.Subnet)
	isRollback := p.direction == migration.Rollback
	if n.State == migrations.Waiting && !isRollback {
		// The configurations of host-local may have changed since their ranges were locked, so those are made again.
		ranges = slices.DeleteFunc(ranges, func(r pool.AddressRange) bool {
			isNamedByNeighbour := func(other onnode.Neighbour) bool { return !other.UsesHostLocal && hasAddressesOf(r, other.Range) }
			return migration.IsLocked(r) && !slices.ContainsFunc(neighbours, isNamedByNeighbour)
		})
	}
	addIfMissing := func(network string, old hostlocal.Range) {
		if slices.ContainsFunc(ranges, func(r pool.AddressRange) bool { return hasAddressesOf(r, old) }) {
			return
		}
		added := migrations.NewRange(migrations.ShortName(network), old.Usable())
		for i := 2; slices.ContainsFunc(ranges, func(r pool.AddressRange) bool { return r.Name == added.Name }); i++ {
			added.Name = fmt.Sprintf("%s-%d", migrations.ShortName(network), i)
		}
		migration.LockRange(&added)
		ranges = append(ranges, added)
	}
	if n.State != migrations.Moved || isRollback {
		addIfMissing(n.Network, own)
	}
	for _, other := range neighbours {
		if other.UsesHostLocal {
			addIfMissing(other.Network, other.Range)
		}
	}
	for i, r := range ranges {
		switch {
		case !hasAddressesOf(r, own):
			continue
		case isRollback:
			migration.LockRange(&ranges[i])
		case migration.IsLocked(r):
			ranges[i].AllowedUses = nil
		}
	}
	return ranges
}

// planRangeEdits plans the edits of existing pools on one host. They come before the network's switch, so that a
// rollback locks a range before host-local allocates from it (INV-1).
func (p *planner) planRangeEdits(nodes []*inspectedNode) {
	if p.cluster != nil {
		return
	}
	for _, n := range nodes {
		for _, own := range n.Ranges {
			stored, exists := p.stored.Pool(migration.PoolName(p.source, own.Subnet))
			willBeDeleted := p.direction == migration.Rollback && !n.isNeededByNeighbour(own.Subnet)
			if exists && !stored.Deleting && !willBeDeleted {
				p.planRangeEdit(n, own, stored)
			}
		}
	}
}

func (p *planner) planRangeEdit(n *inspectedNode, own hostlocal.Range, stored pool.Pool) {
	spec := stored.Written()
	if len(spec.Ranges) == 0 {
		if len(n.neighboursIn(own.Subnet)) > 0 && n.State == migrations.Waiting && p.direction == migration.Forward {
			p.Refuse("IPPool "+stored.Name, "it has no ranges, so it cannot keep the networks of its subnet apart",
				"roll back the network that uses it, and migrate that network again")
		}
		return
	}
	ranges := p.arrangeRanges(n, own, spec.Ranges)
	p.refuseJoinedRanges(n, own, stored.Name, ranges)
	text := fmt.Sprintf("update the ranges of IPPool %s for network %s", stored.Name, n.Network)
	if p.direction == migration.Rollback {
		p.refuseLentAddresses(n, own)
		p.Note("IPPool %s stays, because another network uses it", stored.Name)
		text = fmt.Sprintf("lock the range of network %s in IPPool %s", n.Network, stored.Name)
	}
	isSame := func(a, b pool.AddressRange) bool {
		return a.Name == b.Name && migration.IsLocked(a) == migration.IsLocked(b) && slices.Equal(a.Addresses, b.Addresses)
	}
	if slices.EqualFunc(ranges, spec.Ranges, isSame) {
		return
	}
	spec.Ranges = ranges
	edited := v1alpha1.FromPool(stored.WithSpec(spec.WithDefaults()))
	p.addStep(text, func(ctx context.Context) error { return p.store.Apply(ctx, forReal, edited) })
}

// refuseJoinedRanges refuses a range with addresses of two networks, unless both stay with Allod.
func (p *planner) refuseJoinedRanges(n *inspectedNode, own hostlocal.Range, poolName string, ranges []pool.AddressRange) {
	staysWithAllod := n.State == migrations.Moved && p.direction != migration.Rollback
	for _, other := range n.neighboursIn(own.Subnet) {
		isReportedByNode := own.Usable().Overlaps(other.Usable()) && p.direction != migration.Rollback
		if isReportedByNode || (staysWithAllod && !other.UsesHostLocal) {
			continue
		}
		for _, r := range ranges {
			if hasAddressesOf(r, own) && hasAddressesOf(r, other.Range) {
				p.Refuse("IPPool "+poolName, fmt.Sprintf("its range %v has addresses of both networks %s and %s", r.Addresses, n.Network, other.Network),
					"edit the pool, so that each network has a range of its own")
			}
		}
	}
}

// refuseLentAddresses refuses a rollback while another network has an address that host-local would hand out again.
func (p *planner) refuseLentAddresses(n *inspectedNode, own hostlocal.Range) {
	usable := own.Usable()
	for _, at := range p.stored.Where(isPodAllocation) {
		if network := at.Slot.Active.Network; n.hasNeighbour(network) && usable.Contains(at.Addr) {
			p.Refuse("address "+at.Addr.String(), fmt.Sprintf("%s of network %s has it, and host-local would give it again", at.Slot.Owner().String(), network),
				fmt.Sprintf(`stop the owner, or use "%s release" if it has ended`, p.Program))
		}
	}
}

// recoveredNetwork is the network of the allocations that the plugin has recovered from interfaces.
const recoveredNetwork = "_recovered"

// releaseRecovered releases the recovered allocations in shared pools that a rollback is about to delete. The plugin
// records every interface in a pool's CIDR, also those of networks that use host-local, which has leases for them.
func (p *planner) releaseRecovered(ctx context.Context, nodes []*inspectedNode, pools []pool.Pool) error {
	var subnets []netip.Prefix
	for _, made := range pools {
		subnet := migration.OriginalCIDR(made, p.source)
		isBackWithHostLocal := func(n *inspectedNode) bool { return len(n.neighboursIn(subnet)) > 0 && !n.isNeededByNeighbour(subnet) }
		if slices.ContainsFunc(nodes, isBackWithHostLocal) {
			subnets = append(subnets, subnet)
		}
	}
	if subnets == nil {
		return nil
	}
	stored, err := p.store.Snapshot(ctx)
	if err != nil {
		return err
	}
	var releases []ipam.Release
	for _, at := range stored.Where(isPodAllocation) {
		isInSubnet := slices.ContainsFunc(subnets, func(subnet netip.Prefix) bool { return subnet.Contains(at.Addr) })
		if isInSubnet && at.Slot.Active.Network == recoveredNetwork {
			release := block.Release{Addr: at.Addr, Seq: at.Slot.Seq, Handle: at.Slot.Handle, BlockUID: at.Block.UID}
			releases = append(releases, ipam.Release{Block: at.Block.CIDR, Release: release})
		}
	}
	return p.store.Change(ctx, func(ctx context.Context, c *ipam.Client) error {
		_, err := c.ReleaseIPs(ctx, releases)
		return err
	})
}

func (n *inspectedNode) hasNeighbour(network string) bool {
	return slices.ContainsFunc(n.Neighbours, func(other onnode.Neighbour) bool { return other.Network == network })
}
