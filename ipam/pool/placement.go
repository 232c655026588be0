// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"cmp"
	"fmt"
)

// Placement describes where an address that is already allocated is to be used: the node, the namespace
// and the network of a sticky pod or of a VM.
type Placement struct {
	Node Node
	// Namespace is nil if the caller does not know the namespace. Then the namespaceSelector is not checked.
	Namespace *Namespace
	// NeedGateway, BlockMask and Segment describe the network, as in [Link].
	NeedGateway, BlockMask, Segment bool
	StrictAffinity                  bool
}

// BlockNode says which node has the block of an address, seen from the node of a [Placement].
type BlockNode uint8

// The nodes that a block can have.
const (
	OtherNode BlockNode = iota
	ThisNode
	// NoNode is the state of a block after its Node object was deleted, even if the same machine has
	// registered again.
	NoNode
)

// Fit is the answer of [Placement.Check]. The zero value means that the address works.
type Fit struct {
	// Obstacle says why the address does not work, followed by "; " and the remedy.
	Obstacle string
	// NeedsBlock means that nothing is in the way, but the node must acquire the address's block first.
	NeedsBlock bool
}

// Check is the one rule that decides whether an allocated address of p works at this placement (INV-13).
// p is the zero Pool if the address has outlived its pool.
//
// Unlike [Select], Check ignores the state of the pool: an owner keeps its address when the pool is
// disabled or being deleted. The caller decides what follows from an obstacle. A pod is refused, and a VM
// that starts gets a new address.
func (pl Placement) Check(p Pool, blockNode BlockNode) Fit {
	if !p.Spec.CIDR.IsValid() {
		return Fit{Obstacle: "its IP pool was deleted; create the pool again"}
	}
	tie := pl.TieToBlockIn(p)
	if tie != "" && blockNode == OtherNode {
		return Fit{Obstacle: tie}
	}
	mismatch := p.Excludes(pl.Node)
	if pl.Namespace != nil {
		mismatch = cmp.Or(mismatch, p.ExcludesNamespace(*pl.Namespace))
	}
	if mismatch != "" {
		return Fit{Obstacle: fmt.Sprintf("in IP pool %s %s; change the selector", p.Name, mismatch)}
	}
	if pl.NeedGateway && !p.HasGateway() {
		return Fit{Obstacle: fmt.Sprintf("IP pool %s has no gateway, and the main plugin needs one; set spec.gateway", p.Name)}
	}
	return Fit{NeedsBlock: tie != "" && blockNode == NoNode}
}

// TieToBlock returns the setting under which an address works only on the node of its block, followed by
// "; " and the remedy. It returns "" if no setting has this effect. The mask "block" has it only on a
// layer-2 segment, because a routed interface reaches its gateway on any node.
func (pl Placement) TieToBlock() string {
	switch {
	case pl.BlockMask && pl.Segment:
		return `with mask "block" each node has a subnet of its own; set mask "pool" on a shared segment, or use the main plugin ptp`
	case pl.StrictAffinity:
		return "strictAffinity keeps an address on the node of its block; set strictAffinity to false in the IPAMConfiguration"
	}
	return ""
}

// TieToBlockIn is [Placement.TieToBlock] for the addresses of p, whose own spec can have that effect too.
func (pl Placement) TieToBlockIn(p Pool) string {
	if p.Spec.NodeSubnets {
		return fmt.Sprintf("IP pool %s gives each node a subnet of its own (nodeSubnets); name another pool for this pod or VM", p.Name)
	}
	return pl.TieToBlock()
}

// CanDependOnNode reports whether [Placement.Check] can accept an address of p on one node and refuse it
// on another.
func (pl Placement) CanDependOnNode(p Pool) bool {
	return pl.TieToBlockIn(p) != "" || p.Spec.NodeSelector != ""
}
