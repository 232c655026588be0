// SPDX-License-Identifier: Apache-2.0

// Package activation says what blocks mean for the activation of pools. Both stores, the collector and the commands make
// their [pool.Evidence] with it, so that [pool.Decide] gives them the same answer (INV-13).
package activation

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// HoldsUp reports whether a record can stand in the way of an edit. Another machine does not: a probe finds the router too.
func HoldsUp(s block.Slot) bool { return s.State == block.Allocated && !s.IsForeign() }

// Block is the part of a block that activation needs. The whole blocks of a large pool take hundreds of megabytes.
type Block struct {
	CIDR     netip.Prefix
	InUse    []netip.Addr
	IsClosed bool // see block.Block.CanAllocate
	Home     block.Affinity
	Borrowed netip.Addr // the first address that another node than the home has, if any
	Borrower string
	Kept     netip.Addr // the first address that waits for a sticky pod or a stopped VM, which may start on any node
}

// Add notes an allocation of the block. Call it in the order of the addresses.
func (b *Block) Add(addr netip.Addr, s block.Slot) {
	if !HoldsUp(s) {
		return
	}
	b.InUse = append(b.InUse, addr)
	if s.Outlives() && s.Active.Node == "" && !b.Kept.IsValid() {
		b.Kept = addr
	}
	for _, node := range []string{s.Active.Node, s.Alternate.Node} {
		if node != "" && block.Host(node) != b.Home && b.Borrower == "" {
			b.Borrowed, b.Borrower = addr, node
		}
	}
}

func (b Block) canBeReleased() bool { return len(b.InUse) == 0 && !b.IsClosed }

// Summarize returns the part of b that activation needs.
func Summarize(b block.Block) Block {
	summary := Block{CIDR: b.CIDR, IsClosed: b.CanAllocate() != nil, Home: b.Affinity}
	for addr, slot := range b.All() {
		summary.Add(addr, slot)
	}
	return summary
}

// Blocks are some blocks of one address space.
type Blocks map[netip.Prefix]Block

// SummarizeAll returns the Blocks of whole ones.
func SummarizeAll(blocks []block.Block) Blocks {
	all := make(Blocks, len(blocks))
	for _, b := range blocks {
		all[b.CIDR] = Summarize(b)
	}
	return all
}

// Find is a [Lookup].
func (bs Blocks) Find(cidr netip.Prefix) Block { return bs[cidr] }

// explainSpread is [pool.Evidence.ExplainSpread] for the blocks of one pool.
func (bs Blocks) explainSpread() string {
	var found []string
	firstBlocks := map[block.Affinity]netip.Prefix{}
	for _, key := range slices.SortedFunc(maps.Keys(bs), netip.Prefix.Compare) {
		b := bs[key]
		if b.Borrower != "" {
			found = append(found, fmt.Sprintf("node %s has borrowed %v", b.Borrower, b.Borrowed))
		}
		if b.Kept.IsValid() {
			found = append(found, fmt.Sprintf("%v is kept for a sticky pod or a VM that may start on another node", b.Kept))
		}
		if first, ok := firstBlocks[b.Home]; ok {
			found = append(found, fmt.Sprintf("node %s has the blocks %v and %v", b.Home.Name, first, key))
		} else if b.Home.Type == block.HostAffinity {
			firstBlocks[b.Home] = key
		}
	}
	if len(found) == 0 {
		return ""
	}
	const most = 5
	if len(found) > most {
		found = append(found[:most], fmt.Sprintf("%d more such blocks exist", len(found)-most))
	}
	return "nodeSubnets allows each node one block, but " + strings.Join(found, ", and ") +
		`; delete the pods with these IPs, give sticky pods and VMs another pool (see the command "show addresses"), or remove spec.nodeSubnets`
}

// IsCutOff reports whether the edit of p would leave the block cidr outside the pool.
func IsCutOff(p pool.Pool, cidr netip.Prefix) bool {
	next := p.Written().CIDR
	isInside := func(of netip.Prefix) bool { return cidr.Bits() >= of.Bits() && of.Contains(cidr.Addr()) }
	return next.Bits() > p.Spec.CIDR.Bits() && isInside(p.Spec.CIDR) && !isInside(next)
}

// FindUnusedCutOff returns the blocks that activation releases before it narrows p. Nodes keep empty blocks, so the edit
// would otherwise wait for ever. There are none if one that is cut off is in use, or if the edit is invalid.
func (bs Blocks) FindUnusedCutOff(p pool.Pool) (cutOff []netip.Prefix) {
	if p.Edit == nil || p.WithSpec(p.Written()).Validate() != nil || p.CheckFeatures() != nil {
		return nil
	}
	for cidr, b := range bs {
		switch {
		case !IsCutOff(p, cidr):
		case len(b.InUse) > 0:
			return nil
		default:
			cutOff = append(cutOff, cidr)
		}
	}
	slices.SortFunc(cutOff, netip.Prefix.Compare)
	return cutOff
}
