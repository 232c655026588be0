// SPDX-License-Identifier: Apache-2.0

package search

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// ExhaustedError explains why a search found too few addresses: each pool with the reason, and the setting
// to change. It is ErrExhausted, and also ErrBlockLimit or ErrStrictAffinity if one of these stopped the
// search.
type ExhaustedError struct {
	Family         pool.Family
	Node           string
	Wanted         int
	Found          int
	Pools          []PoolReport
	Skipped        []pool.Skipped
	Limit          int  // the block limit that was reached, 0 if it was not
	Used           int  // blocks the node has in these pools
	Strict         bool // strictAffinity kept the search to the node's own blocks
	NoClaims       bool // autoAllocateBlocks is false, so the node may not acquire blocks
	NextFree       time.Time
	home           string // the node or the virtual home, as messages name it
	causes         []error
	othersHaveFree bool
	hasUnclaimed   bool           // a pool may have a block that no node has claimed yet
	hasUnusable    bool           // a block could not be used, so the figures do not cover the whole pool
	lostBlock      string         // describes a lost block that could have served
	subnets        []subnetReport // of the pools with nodeSubnets
	poolClosed     bool           // a pool was closed during the search
	wantsBlock     bool           // a block was wanted, see Searcher.EnsureBlock
	soleHost       bool           // see ipam.Options
}

// subnetReport says why a pool with nodeSubnets has no address for the node.
type subnetReport struct {
	pool string
	full netip.Prefix // the node's subnet; zero if it has none
	// hasRanges says that the subnet may have free addresses outside the ranges of the request.
	hasRanges bool
}

func (r subnetReport) describe(home string) string {
	if r.full.IsValid() && r.hasRanges {
		return fmt.Sprintf("the subnet %s of %s has no free address in the ranges of this request, and pool %s gives each node only one (nodeSubnets)", r.full, home, r.pool)
	}
	if r.full.IsValid() {
		return fmt.Sprintf("the subnet %s of %s is full, and pool %s gives each node only one (nodeSubnets)", r.full, home, r.pool)
	}
	return fmt.Sprintf("%s needs a subnet of pool %s (nodeSubnets), but other nodes have all its blocks", home, r.pool)
}

// PoolReport has the figures of one pool. Free and Cooling count the blocks that the search looked at:
// every block with a free or cooling address.
type PoolReport struct {
	Name     string
	CIDR     string
	Blocks   int // blocks with an address free or cooling
	Free     int // addresses free in blocks of others
	Cooling  int
	Reserved *big.Int // how many addresses of the pool are reserved
	// Barred is the number of further addresses that this request cannot have: the network and the broadcast
	// address of its segment, and addresses of its host.
	Barred *big.Int
	// Usable is the number of addresses that are neither reserved nor barred.
	Usable *big.Int
	// Ranges are the ranges that serve the request, if the pool has any. All figures count only their addresses.
	Ranges []pool.AddressRange
}

func (e *ExhaustedError) Error() string { return e.For(problem.Agent) }

// For returns the message. It begins with the cause. Then come the figures of each pool, the pools that were skipped, and the remedy.
// Every form has the text of ErrExhausted, so that one search of a log finds them all.
func (e *ExhaustedError) For(program problem.Program) string {
	var parts []string
	if e.IsFull() {
		for _, p := range e.Pools {
			parts = append(parts, p.describeFull())
		}
	} else {
		parts = append(parts, e.describeCause())
		for _, p := range e.Pools {
			parts = append(parts, p.describeBlocks())
		}
	}
	parts = append(parts, fmt.Sprintf("%v for %s", failure.ErrExhausted, e.describeHome()))
	if !e.NextFree.IsZero() {
		parts = append(parts, fmt.Sprintf("the first cooling address is free at %s (ipCooldownSeconds)", e.NextFree.UTC().Format(time.RFC3339)))
	}
	if reserved, ok := errors.AsType[*fullness.ReservedError](e); ok {
		parts = append(parts, reserved.Error())
	}
	parts = append(parts, failure.DescribeSkipped(e.Skipped)...)
	if e.hasUsable() {
		parts = append(parts, e.hint(program))
	}
	return strings.Join(parts, "; ")
}

// hasUsable is false if reservations leave the request no address, so that no setting and no release can help.
func (e *ExhaustedError) hasUsable() bool {
	return !e.IsFull() || slices.ContainsFunc(e.Pools, func(p PoolReport) bool { return p.Reserved.Sign() == 0 || p.Usable.Sign() > 0 })
}

// IsFull reports whether the pools have no free address at all, so that no setting of the node is to blame.
func (e *ExhaustedError) IsFull() bool {
	isRestricted := e.wantsBlock || len(e.subnets) > 0 || (e.hasUnclaimed && (e.Limit > 0 || e.NoClaims))
	isUncertain := e.poolClosed || e.hasUnusable || len(e.Pools) == 0
	return !isRestricted && !isUncertain && !e.othersHaveFree && e.Found == 0
}

// describeCause says what has stopped a search in pools that are not simply full.
func (e *ExhaustedError) describeCause() string {
	home := e.describeHome()
	switch {
	case e.lostBlock != "":
		return fmt.Sprintf("the records of %s were lost, and running pods may have its addresses", e.lostBlock)
	case len(e.subnets) > 0:
		return e.subnets[0].describe(home)
	case e.NoClaims:
		return fmt.Sprintf("%s needs another %s block, but may not claim a block (autoAllocateBlocks is false)", home, e.Family)
	case e.Limit > 0:
		return fmt.Sprintf("%s needs another %s block, but has reached its block limit, %d of %d (maxBlocksPerHost)", home, e.Family, e.Used, e.Limit)
	case e.wantsBlock:
		return fmt.Sprintf("%s needs an %s block of its own, but no block is left to claim", home, e.Family)
	case e.Strict && e.othersHaveFree:
		return fmt.Sprintf("%s may not use the free %s addresses in blocks of other nodes (strictAffinity), and no block is left to claim", home, e.Family)
	}
	return fmt.Sprintf("too few free %s addresses: %s wanted %d, found %d", e.Family, home, e.Wanted, e.Found)
}

func (e *ExhaustedError) describeHome() string { return cmp.Or(e.home, "node "+e.Node) }

// describeFull describes a pool without a free address.
func (p PoolReport) describeFull() string {
	if p.Usable.Sign() == 0 {
		return fmt.Sprintf("%s has no usable IP address (%s)", p.describePart(), p.describeRange())
	}
	inUse := new(big.Int).Sub(p.Usable, big.NewInt(int64(p.Cooling)))
	if inUse.Sign() < 0 { // an address may have been reserved while it cools down
		inUse.SetInt64(0)
	}
	cooling := ""
	if p.Cooling > 0 {
		cooling = fmt.Sprintf(" and %d cooling down", p.Cooling)
	}
	// The commands of 04ad5e65 read this sentence, up to "IPs".
	return fmt.Sprintf("%s is full: %v of %v IPs are in use%s (%s)", p.describePart(), inUse, p.Usable, cooling, p.describeRange())
}

// describeBlocks gives the figures of the blocks of a pool that exist.
func (p PoolReport) describeBlocks() string {
	return fmt.Sprintf("%s has %d free and %d cooling IPs in its existing blocks (%s)", p.describePart(), p.Free, p.Cooling, p.describeRange())
}

// describePart names the pool, or those of its ranges that serve the request.
func (p PoolReport) describePart() string {
	if len(p.Ranges) == 0 {
		return "pool " + p.Name
	}
	return fmt.Sprintf("range %s of pool %s", listRanges(p.Ranges), p.Name)
}

// describeRange returns the CIDR of a pool, and how many of its addresses the request cannot have.
func (p PoolReport) describeRange() string {
	text := p.CIDR
	if p.Reserved.Sign() > 0 {
		text += ", " + p.Reserved.String() + " excluded"
	}
	if p.Barred.Sign() > 0 {
		text += ", " + p.Barred.String() + " skipped as network or broadcast address, or as address of a router, of the node or of a running pod"
	}
	return text
}

// hint names the setting an operator would change first.
func (e *ExhaustedError) hint(program problem.Program) string {
	switch {
	case e.lostBlock != "":
		return "make sure that the agent of the block's node runs, because it restores the records"
	case e.IsFull():
		return e.hintForFullPools(program)
	case len(e.subnets) > 0 && e.subnets[0].full.IsValid() && e.subnets[0].hasRanges:
		return "add addresses of that subnet to the range, or run the pod on another node"
	case len(e.subnets) > 0 && e.subnets[0].full.IsValid():
		return "run fewer pods on this node, or use a new pool whose blockSize gives larger subnets"
	case len(e.subnets) > 0:
		return "widen the pool, delete the Nodes that no longer exist, or use a new pool whose blockSize gives smaller subnets"
	case e.wantsBlock && e.Limit > 0:
		return "raise maxBlocksPerHost"
	case e.wantsBlock && !e.NoClaims:
		return "add a pool, or release the affinity of a node for an empty block"
	case e.Limit > 0 && e.Strict:
		return "raise maxBlocksPerHost, or set strictAffinity to false so that the node may borrow"
	case e.NoClaims:
		return "set autoAllocateBlocks to true"
	case e.Limit > 0:
		return "raise maxBlocksPerHost, or add a pool"
	case e.Strict && e.othersHaveFree && e.hasRanges():
		return "set strictAffinity to false: a range can lie in the blocks of other nodes, so nodes must borrow"
	case e.Strict && e.othersHaveFree:
		return "set strictAffinity to false so that the node may borrow, add a pool, or use a smaller blockSize in a new pool"
	}
	return e.hintForFullPools(program)
}

// hintForFullPools says how to get more free addresses.
func (e *ExhaustedError) hintForFullPools(program problem.Program) string {
	grow := "widen or add a pool"
	if e.hasRanges() {
		grow = "add addresses to the range"
	}
	switch {
	case !e.NextFree.IsZero():
		return "wait, lower ipCooldownSeconds, or " + grow
	case e.soleHost:
		return grow + ", or free the addresses of containers that no longer run: " + failure.ReleaseStopped
	case len(e.Pools) == 1:
		return grow + `, or see who uses it: "` + problem.OwnCommand("show addresses --pool %s", e.Pools[0].Name).For(program) + `"`
	}
	return grow + `, or see who uses them: "` + problem.OwnCommand("show addresses").For(program) + `"`
}

func (e *ExhaustedError) hasRanges() bool {
	return slices.ContainsFunc(e.Pools, func(p PoolReport) bool { return len(p.Ranges) > 0 })
}

// Unwrap returns ErrExhausted and the error that stopped the search.
func (e *ExhaustedError) Unwrap() []error { return e.causes }

// exhaustedError explains a search that found too little.
func (s *survey) exhaustedError() *ExhaustedError {
	e := &ExhaustedError{
		Family: s.want.Family, Node: s.home.Name(), home: s.home.String(), Wanted: s.want.N, Found: s.want.N - s.need,
		Skipped: s.sel.Skipped, Limit: s.reachedLimit, Strict: s.home.View.Config.StrictAffinity,
		NoClaims: !s.home.View.Config.AutoAllocateBlocks, causes: []error{failure.ErrExhausted}, soleHost: s.home.Store.IsSoleHost,
		hasUnusable: s.lostBlock != "", lostBlock: s.lostBlock,
	}
	if reserved := fullness.FindReserved(s.sel.Pools, s.home.View.Reservations); reserved != nil {
		e.causes = append(e.causes, reserved)
	}
	e.Used = s.home.CountBlocks(s.sel.Pools, netip.Prefix{})
	for _, p := range s.sel.Pools {
		e.Pools = append(e.Pools, s.reportPool(p, e))
		// A node without a subnet may have been stopped by a setting, which is the cause then.
		if own := s.findSubnet(p).Key; s.home.IsLimitedToSubnetIn(p) && (own.IsValid() || (e.Limit == 0 && !e.NoClaims)) {
			e.subnets = append(e.subnets, subnetReport{p.Name, own, len(p.Spec.Ranges) > 0})
		}
	}
	_, _, e.hasUnclaimed = s.nextCandidate(s.unavailableBlocks())
	e.poolClosed = len(s.closedPools) > 0
	for name := range s.closedPools {
		e.Skipped = append(e.Skipped, pool.Skipped{Pool: name, Reason: "it was disabled or changed during the request"})
	}
	if e.lostBlock != "" { // The commands must not call the pool full.
		e.causes = append(e.causes, problem.Wrap(failure.ErrExhausted, problem.Other))
	}
	switch {
	case e.Limit > 0:
		e.causes = append(e.causes, failure.ErrBlockLimit)
	case e.Strict && e.othersHaveFree:
		e.causes = append(e.causes, failure.ErrStrictAffinity)
	}
	return e
}

// listFreeWithheld returns the withheld addresses that the search has seen without an owner. The others count as in use.
func (s *survey) listFreeWithheld() []netip.Addr {
	return slices.DeleteFunc(slices.Clone(s.withheld), func(addr netip.Addr) bool {
		return !slices.ContainsFunc(s.otherBlocks, func(e records.BlockEntry) bool {
			slot, _ := e.Value.Slot(addr)
			return e.Key.Contains(addr) && slot.State != block.Allocated
		})
	})
}

// reportPool returns the figures of p from the blocks that the search has seen. It also notes in e when the
// next address is free, whether other hosts have free addresses, and which blocks cannot be used.
func (s *survey) reportPool(p pool.Pool, e *ExhaustedError) PoolReport {
	excluded := s.excludeWith(p, s.listFreeWithheld())
	reserved := s.home.View.UnassignableIn(p).Within(p.Spec.Ranges).Count(p.Spec.CIDR)
	barred := excluded.Count(p.Spec.CIDR)
	barred.Sub(barred, reserved)
	reserved.Sub(reserved, p.Spec.CountOutsideRanges())
	report := PoolReport{
		Name: p.Name, CIDR: p.Spec.CIDR.String(), Ranges: p.Spec.Ranges,
		Reserved: reserved, Barred: barred, Usable: pool.UsageOf(p.Spec.CIDR, excluded, nil, nil).Available,
	}
	for _, seen := range s.otherBlocks {
		if seen.Value.Pool != p.Name {
			continue
		}
		b := s.home.Collect(seen.Value)
		free, cooling := 0, 0
		for addr, slot := range b.All() {
			if slot.State == block.Cooling && !p.Spec.IsOutsideRanges(addr) {
				cooling++
			}
		}
		for addr := range b.Free() {
			if !excluded.Contains(addr) {
				free++
				e.othersHaveFree = true
			}
		}
		if free+cooling > 0 {
			report.Blocks++
		}
		report.Free += free
		report.Cooling += cooling
		freeAt, ok := b.NextFree(s.home.View.Config.IPCooldown)
		isOutOfReach := s.home.IsLimitedToSubnetIn(p) && b.Affinity != s.home.Key
		if ok && cooling > 0 && !isOutOfReach && (e.NextFree.IsZero() || freeAt.Before(e.NextFree)) {
			e.NextFree = freeAt
		}
		if err := b.CanAllocate(); err != nil {
			e.hasUnusable = true
			e.Skipped = append(e.Skipped, pool.Skipped{Pool: p.Name, Reason: err.Error()})
		}
	}
	return report
}

// DescribeRange is ipam.DescribeRange.
func DescribeRange(r pool.AddressRange) string {
	if r.Name != "" || len(r.Addresses) <= 1 {
		return r.String()
	}
	return fmt.Sprintf("%v (+%d more)", r, len(r.Addresses)-1)
}

// listRanges names the first few ranges.
func listRanges(ranges []pool.AddressRange) string {
	const most = 3
	var names []string
	for _, r := range ranges[:min(len(ranges), most)] {
		names = append(names, DescribeRange(r))
	}
	if len(ranges) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(ranges)-most)
	}
	return strings.Join(names, ", ")
}
