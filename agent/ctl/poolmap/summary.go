// SPDX-License-Identifier: Apache-2.0

package poolmap

import (
	"cmp"
	"math/big"
	"net/netip"
	"slices"
	"strings"
	"time"

	"go4.org/netipx"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Pool is a pool in the output of map. Counts that can be huge are decimal strings, as in view.Usage.
type Pool struct {
	view.PoolRow `json:",inline"`
	// FreeBlocks counts the blocks that a node can still claim.
	FreeBlocks string `json:"freeBlocks"`
	// RoomForNodes is the number of further nodes that get as many blocks as the average node has. It is empty
	// on one host, on a LAN, and for a pool of Services.
	RoomForNodes string `json:"roomForNodes,omitempty"`
	// Namespaces and Nodes are the users of the pool, the largest first.
	Namespaces []User `json:"namespaces"`
	Nodes      []User `json:"nodes"`
	// OtherMachines are the addresses that probes have found in use by other machines.
	OtherMachines []netip.Addr `json:"strangers,omitempty"`
	// Forecast says when no address will be left, and BlockForecast when no block will be.
	Forecast      Forecast `json:"forecast"`
	BlockForecast Forecast `json:"blockForecast"`
	// Cells are the blocks that exist, by address.
	Cells []Cell `json:"cells"`

	spec             pool.Spec
	usage            pool.Usage
	unassignable     pool.Unassignable
	blocks           []snapshot.Block
	freeBlocks       *big.Int
	nodeRoom         *big.Int // nil where RoomForNodes is empty
	isAffinityStrict bool
	isLAN            bool
}

// User counts the allocated addresses of a namespace or node.
type User struct {
	Name      string `json:"name"`
	Addresses int    `json:"addresses"`
}

// Cell is a block in the output of map.
type Cell struct {
	CIDR      netip.Prefix `json:"cidr"`
	Affinity  string       `json:"affinity,omitempty"`
	Allocated int          `json:"allocated"`
	Cooling   int          `json:"cooling"`
}

// summarizePools returns the figures of each pool of s.
func summarizePools(s snapshot.Snapshot, around view.Surroundings) []Pool {
	rows := map[string]view.PoolRow{}
	for _, row := range view.PoolRows(s, around) {
		rows[row.Name] = row
	}
	return snapshot.Gather(s, func(space snapshot.Snapshot) []Pool { return summarizeSpace(space, rows, around) })
}

// summarizeSpace returns the figures of the pools of one address space. rows has the row of each pool by name.
func summarizeSpace(s snapshot.Snapshot, rows map[string]view.PoolRow, around view.Surroundings) []Pool {
	reserved := pool.IndexReservations(s.Reserved())
	usage := poolstate.CountAddresses(s, around.FindNetworks).Pools
	pools := make([]Pool, len(s.Pools))
	for i, p := range s.Pools {
		pools[i] = Pool{
			PoolRow: rows[p.Name], Cells: []Cell{}, spec: p.Spec, usage: usage[i].Usage,
			unassignable: pool.NewUnassignable(p, reserved.Narrow(p.Spec.CIDR)), isAffinityStrict: s.Settings().StrictAffinity,
			isLAN: isLAN(p, s.Settings().StrictAffinity, around),
		}
	}
	for _, b := range s.Blocks {
		if i := pool.OfBlock(s.Pools, b.Pool, b.CIDR); i >= 0 {
			counts := b.Counts()
			pools[i].blocks = append(pools[i].blocks, b)
			pools[i].Cells = append(pools[i].Cells, Cell{b.CIDR, b.Affinity.String(), counts.Allocated, counts.Cooling})
			for addr, slot := range b.All() {
				if slot.IsForeign() {
					pools[i].OtherMachines = append(pools[i].OtherMachines, addr)
				}
			}
		}
	}
	for i := range pools {
		p := &pools[i]
		p.Namespaces = p.rankUsers(func(o block.Owner) string { return o.Namespace })
		p.Nodes = p.rankUsers(func(o block.Owner) string { return o.Node })
		p.freeBlocks = p.countFreeBlocks(slices.DeleteFunc(reserved.Narrow(p.spec.CIDR), func(r pool.Reservation) bool { return !r.AppliesTo(s.Pools[i]) }))
		p.FreeBlocks = p.freeBlocks.String()
		isForNodes := p.spec.Allows(pool.UseWorkload) || p.spec.Allows(pool.UseTunnel)
		if !s.Embedded && isForNodes && !p.isLAN {
			p.nodeRoom = p.countRoomForNodes()
			p.RoomForNodes = p.nodeRoom.String()
		}
		p.addForecasts(s.Pools[i].Created, s.At)
	}
	return pools
}

// isLAN reports whether all nodes take their addresses from anywhere in p, so that its blocks mean nothing to an
// operator. Until a pod has one of the addresses, only the ranges of a pool that can be a LAN pool tell that.
func isLAN(p pool.Pool, isAffinityStrict bool, around view.Surroundings) bool {
	if p.Spec.HasTunnel() || p.Spec.NodeSubnets || subnets.HasGatewayPerBlock(p) || isAffinityStrict {
		return false
	}
	return (len(p.Spec.Ranges) > 0 && p.Spec.CanBeLAN()) || around.FindNetworks(p.Name).IsSegment
}

// rankUsers counts the allocated addresses by the name that nameOf finds in their owner. Owners without such a name
// are left out.
func (p *Pool) rankUsers(nameOf func(block.Owner) string) []User {
	counts := map[string]int{}
	for _, b := range p.blocks {
		for _, slot := range b.All() {
			if name := nameOf(slot.Active); name != "" && slot.State == block.Allocated {
				counts[name]++
			}
		}
	}
	users := []User{}
	for name, n := range counts {
		users = append(users, User{name, n})
	}
	slices.SortFunc(users, func(a, b User) int { return cmp.Or(b.Addresses-a.Addresses, strings.Compare(a.Name, b.Name)) })
	return users
}

// isClaimed reports whether b is out of reach for a new node.
func isClaimed(b snapshot.Block) bool { return !b.Affinity.IsZero() || !b.Empty() }

// countFreeBlocks counts the blocks that are neither claimed, nor wholly reserved or outside the ranges.
func (p *Pool) countFreeBlocks(reserved []pool.Reservation) *big.Int {
	var unclaimed, unusable netipx.IPSetBuilder
	unclaimed.AddPrefix(p.spec.CIDR)
	for _, b := range p.blocks {
		if isClaimed(b) {
			unclaimed.RemovePrefix(b.CIDR)
		}
	}
	if len(p.spec.Ranges) > 0 {
		unusable.AddPrefix(p.spec.CIDR)
	}
	for _, r := range p.spec.Ranges {
		for _, interval := range r.Intervals() {
			unusable.RemoveRange(interval)
		}
	}
	for _, r := range reserved {
		for _, cidr := range r.Prefixes() {
			unusable.AddPrefix(cidr)
		}
	}
	if gateway := p.spec.Gateway.Addr; gateway.IsValid() {
		unusable.Add(gateway)
	}
	free, _ := unclaimed.IPSet() // A builder fails only for an invalid prefix, and stored ones are valid.
	unusable.Intersect(free)
	lost, _ := unusable.IPSet()
	n := countWholeBlocks(free, p.spec.BlockSize)
	return n.Sub(n, countWholeBlocks(lost, p.spec.BlockSize))
}

// countWholeBlocks counts the prefixes of length blockSize that lie wholly in set.
func countWholeBlocks(set *netipx.IPSet, blockSize int) *big.Int {
	n := new(big.Int)
	for _, cidr := range set.Prefixes() {
		if cidr.Bits() <= blockSize {
			n.Add(n, powerOfTwo(blockSize-cidr.Bits()))
		}
	}
	return n
}

func powerOfTwo(exponent int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(exponent)) }

// countNodeBlocks counts the blocks that belong to a node, and these nodes.
func (p *Pool) countNodeBlocks() (blocks, nodes int) {
	isCounted := map[string]bool{}
	for _, b := range p.blocks {
		if !b.Affinity.IsZero() && b.Affinity == block.Host(b.Affinity.Name) {
			blocks++
			isCounted[b.Affinity.Name] = true
		}
	}
	return blocks, len(isCounted)
}

// countRoomForNodes returns the value of RoomForNodes. A single free block is room for a node.
func (p *Pool) countRoomForNodes() *big.Int {
	blocks, nodes := p.countNodeBlocks()
	if nodes == 0 || p.freeBlocks.Sign() == 0 {
		return p.freeBlocks
	}
	room := new(big.Int).Mul(p.freeBlocks, big.NewInt(int64(nodes)))
	if room.Div(room, big.NewInt(int64(blocks))).Sign() == 0 {
		return big.NewInt(1)
	}
	return room
}

func (p *Pool) addForecasts(created, now time.Time) {
	if !p.isActive() {
		p.Forecast = Forecast{Result: resultInactive}
		p.BlockForecast = p.Forecast
		return
	}
	var allocations, claims []time.Time
	for _, b := range p.blocks {
		if isClaimed(b) {
			claims = append(claims, b.ClaimedAt)
		}
		for _, slot := range b.All() {
			if slot.State == block.Allocated {
				allocations = append(allocations, slot.Since)
			}
		}
	}
	// A cooling address will be free again long before a forecast is due.
	left := new(big.Int).Add(p.usage.Available, p.usage.Cooling)
	if p.State == poolstate.Full {
		left = new(big.Int)
	}
	p.Forecast = forecast(allocations, left, created, now)
	p.BlockForecast = forecast(claims, p.freeBlocks, created, now)
}

func (p *Pool) isActive() bool { return p.Status == pool.ReasonOK }
