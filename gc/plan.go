// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"net/netip"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Leak is an allocation to release, with the identity of what was seen (INV-8). Its owner is gone,
// unless an operator named it.
type Leak struct {
	Addr     netip.Addr
	Block    netip.Prefix
	BlockUID string
	Slot     block.Slot // from a Plan, without Since
	Pool     string     // "" if no pool contains the address
	Verdict  Verdict
	Reason   owner.Reason
	GoneFor  time.Duration // since a pass first found the owner gone
	tries    int           // failed releases
	planned  bool          // a pass has found the leak
	running  string        // VM.Running at that pass
}

func (l Leak) identity() allocationID {
	return allocationID{block: l.BlockUID, seq: l.Slot.Seq, ordinal: ordinalOf(l.Addr, l.Block), part: l.running}
}

// ordinalOf returns the position of a in its block, which has at most 8 host bits.
func ordinalOf(a netip.Addr, in netip.Prefix) uint8 {
	s := a.AsSlice()
	host := byte(1<<(in.Addr().BitLen()-in.Bits()) - 1)
	return s[len(s)-1] & host
}

// Plan lists what a pass found to do. A failed item does not stop the others (case D15). The lists
// have at most [Batch] items; later Plans have the rest.
type Plan struct {
	// Policy is the policy that the pass applied.
	Policy Policy
	// Leaks are the addresses to release, after a live read has confirmed them. The list has
	// all addresses of a Unit, or none (INV-9).
	Leaks []Leak
	// DeadOwners are the pods to clear from sticky addresses and from those of VMs, after a live read.
	DeadOwners []DeadOwner
	// Rebind are allocations of VMs whose instance another VirtualMachine has adopted.
	Rebind []ipam.Allocation
	// Intents are the IPAMHandles to repair.
	Intents []Intent
	// Collect are blocks whose cooled addresses become free, and empty blocks without an
	// affinity, which are deleted.
	Collect []netip.Prefix
	// Claims are the affinities to release: those of empty blocks, and the remains of a crash.
	Claims []datastore.AffinityKey
	// Repair are nodes whose blocks have no confirmed affinity.
	Repair []string
	// Nodes are the nodes that are gone and have no address any more, only affinities.
	Nodes []GoneNode
	// Relabel are ranges in which pods may get other addresses than before.
	Relabel []netip.Prefix
	// Cut reports that there is more to do than the lists have.
	Cut bool
	// Activate reports that the activation of pools has work to do; see [State.NeedsActivation].
	Activate bool
	hints    int // activationHints.count at the pass
	// graceStarts are the grace periods to start, after a live read.
	graceStarts []graceStart
}

// GoneNode is a node that is gone, with all its affinities. The name would not be enough: a search for
// the affinities of a node uses labels, and somebody may have removed the labels.
type GoneNode struct {
	Name   string
	Claims []datastore.AffinityKey
}

// Empty reports whether there is nothing to do.
func (p Plan) Empty() bool {
	return len(p.Leaks)+len(p.Collect)+len(p.Claims)+len(p.Repair)+len(p.Nodes)+len(p.Relabel) == 0 && !p.Activate &&
		len(p.DeadOwners)+len(p.Rebind)+len(p.Intents)+len(p.graceStarts) == 0
}

// Snapshot says how the address space was used at one pass. Nobody may change it.
type Snapshot struct {
	At     time.Time
	Policy Policy    // that the pass applied
	Pools  []PoolUse // by name
	Nodes  []NodeUse // by pool and node
	// Suspects are all candidates and leaks, also those that the Plan has no room for.
	Suspects []Leak
	// DeadOwners are all dead owners, also those whose grace period is not over.
	DeadOwners []DeadOwner
	// Claims are the addresses of IPAMClaims, for their status.
	Claims []ClaimUse
	// NodeNetwork: the node agents build the tunnels and the NAT that pools ask for.
	NodeNetwork bool
	// IsEmpty says that the store has no pool, block, affinity or handle.
	IsEmpty bool
}

// PoolUse is the use of one pool.
type PoolUse struct {
	Pool         pool.Pool
	Unassignable pool.Unassignable
	Usage        pool.Usage
	Blocks       int
	// IsInactive says that the pool allocates nothing. It then has no available addresses, but is not full.
	IsInactive bool
	// OnlyBroadcastLeft says that the only available address is the pool's broadcast address. No pod gets it
	// unasked, so the pool counts as exhausted.
	OnlyBroadcastLeft bool
	// Taken has the allocated and cooling addresses, in no particular order. It tells whether those are available that a
	// network may be unable to use. Of a pool of the pod network it has only the two ends, while more than four are available.
	Taken  []netip.Addr
	Ranges []RangeUse // in the order of the spec
	// OtherMachines are the addresses that probes have found in use, in no particular order.
	OtherMachines []ipam.Allocation
}

// RangeUse is the use of one range of a pool.
type RangeUse struct {
	Range             pool.AddressRange
	Usage             pool.Usage
	OnlyBroadcastLeft bool // as in PoolUse
}

// NoNode is the NodeUse.Node of the addresses of Services, of retained addresses and of VMs that have no
// pod, and of the blocks of a virtual owner. No node can have this name.
const NoNode = "no_node"

// NodeUse counts the blocks and addresses that one node has of one pool. Node is "" for blocks and
// addresses without a node, and [NoNode] for Services and for kept addresses without a pod.
type NodeUse struct {
	Pool, Node string
	Blocks     int // with the affinity of the node
	InUse      int
	Borrowed   int // addresses in use from blocks of other nodes
	Candidates int // addresses in use whose owner is gone
}

// Add returns u with the counts of other added.
func (u NodeUse) Add(other NodeUse) NodeUse {
	u.Blocks += other.Blocks
	u.InUse += other.InUse
	u.Borrowed += other.Borrowed
	u.Candidates += other.Candidates
	return u
}

// LongestOverdue returns how long the oldest leak has been past its grace period. That is seconds if
// leaks are released as they should be.
func (s Snapshot) LongestOverdue() (longest time.Duration) {
	for i := range s.Suspects {
		l := &s.Suspects[i]
		longest = max(longest, l.GoneFor-s.Policy.GraceOf(l.Slot.Type))
	}
	return longest
}
