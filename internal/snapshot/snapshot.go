// SPDX-License-Identifier: Apache-2.0

// Package snapshot holds everything that a datastore contained at one moment, unreadable
// objects included. The commands that inspect a store work on a [Snapshot]: "allod-agent
// check", show, who-has, explain and release.
//
// The package must not write to the store it reads (INV-12). It has no rules: package audit finds
// faults, gc.Classify finds leaks, and pool.Tally counts addresses.
package snapshot

import (
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Snapshot is the content of a datastore. An embedded store is read in one transaction. On an
// API server each kind is one consistent list, and the kinds are read one after the other.
//
// Pools, Reservations, Blocks, Affinities and Handles are those of one address space, and so are the results
// of the methods unless they say otherwise. Reading a store gives the default space; see [Snapshot.Spaces].
type Snapshot struct {
	Pools        []pool.Pool // by name
	Reservations []pool.Reservation
	Config       *datastore.Config // nil: none is stored, and the defaults hold
	Blocks       []Block           // by address
	Affinities   []Affinity
	Handles      map[block.HandleID]datastore.Handle // the intents of VMs and Services
	Unreadable   []Unreadable
	At           time.Time // by the clock that stamps the store
	Embedded     bool      // read from an embedded store

	AddressSpace string // "" for the default space
	// others are the other address spaces, without the fields that all spaces share.
	others []Snapshot
}

// Block is a stored block with its labels.
type Block struct {
	block.Block
	UID    string
	Labels map[string]string
	pods   []podFields // by ordinal; nil unless the block is compact, see [Snapshot.Compact]
}

// Affinity is a stored affinity of a block, with its key.
type Affinity struct {
	Key datastore.AffinityKey
	datastore.Affinity
}

// Unreadable is an object that does not decode.
type Unreadable struct {
	Object problem.Subject
	Err    error
}

// Sort brings the blocks of all address spaces into the order of their addresses.
func (s *Snapshot) Sort() {
	slices.SortStableFunc(s.Blocks, func(a, b Block) int { return a.CIDR.Compare(b.CIDR) })
	for i := range s.others {
		s.others[i].Sort()
	}
}

// Pool returns the pool with this name. Without one it returns a pool that has only the name,
// and false.
func (s Snapshot) Pool(name string) (pool.Pool, bool) {
	i := slices.IndexFunc(s.Pools, func(p pool.Pool) bool { return p.Name == name })
	if i < 0 {
		return pool.Pool{Name: name}, false
	}
	return s.Pools[i], true
}

// Settings returns the stored configuration, or the defaults if none is stored.
func (s Snapshot) Settings() datastore.Config {
	if s.Config == nil {
		return datastore.ConfigDefaults()
	}
	return *s.Config
}

// AsOf returns the snapshot with all addresses free whose cooldown is over at now: an
// assignment at that time would see it so. That holds for all address spaces.
func (s Snapshot) AsOf(now time.Time) Snapshot {
	cooldown := s.Settings().IPCooldown
	s.Blocks = collectBlocks(s.Blocks, now, cooldown)
	s.others = slices.Clone(s.others)
	for i, other := range s.others {
		s.others[i].Blocks = collectBlocks(other.Blocks, now, cooldown)
	}
	return s
}

func collectBlocks(blocks []Block, now time.Time, cooldown time.Duration) []Block {
	blocks = slices.Clone(blocks)
	for i, b := range blocks {
		if free, n := b.Collect(now, cooldown); n > 0 {
			blocks[i].Block = free
		}
	}
	return blocks
}

// PoolOf returns the pool that a block or affinity belongs to, see [pool.OfBlock]. name is the pool
// that the block or affinity names. If no pool contains cidr, PoolOf returns a pool that has only
// that name, and false.
func (s Snapshot) PoolOf(name string, cidr netip.Prefix) (pool.Pool, bool) {
	i := pool.OfBlock(s.Pools, name, cidr)
	if i < 0 {
		return pool.Pool{Name: name}, false
	}
	return s.Pools[i], true
}

// InPool reports whether a block or affinity, which names the pool name, belongs to p.
func (s Snapshot) InPool(p pool.Pool, name string, cidr netip.Prefix) bool {
	of, ok := s.PoolOf(name, cidr)
	return ok && of.Name == p.Name
}

// Reserved returns all reservations that automatic assignment respects: the stored reservations
// and the gateways that [pool.SuccessorGateways] reserves during a split.
func (s Snapshot) Reserved() []pool.Reservation {
	return append(slices.Clip(s.Reservations), pool.SuccessorGateways(s.Pools))
}

// Utilization counts the addresses of the pools, in the order of Pools, and of the blocks.
func (s Snapshot) Utilization(reserved []pool.Reservation) ipam.Utilization {
	blocks := make([]block.Block, len(s.Blocks))
	for i, b := range s.Blocks {
		blocks[i] = b.Block // counting needs no owners, so a compact block will do
	}
	return ipam.UtilizationOf(s.Pools, reserved, blocks)
}

// Values returns the blocks without their UIDs and stored labels.
func (s Snapshot) Values() []block.Block {
	out := make([]block.Block, len(s.Blocks))
	for i, b := range s.Blocks {
		out[i] = b.Whole()
	}
	return out
}

// CIDRs returns the CIDR of every block and of every affinity.
func (s Snapshot) CIDRs() []netip.Prefix {
	out := make([]netip.Prefix, 0, len(s.Blocks)+len(s.Affinities))
	for _, b := range s.Blocks {
		out = append(out, b.CIDR)
	}
	for _, f := range s.Affinities {
		out = append(out, f.Key.CIDR)
	}
	return out
}

// Successors returns the names of the pools that replace p. A pool has successors while it is
// being split, or after a split that was cut short.
func (s Snapshot) Successors(p pool.Pool) []string {
	var out []string
	for _, q := range s.Pools {
		if q.SuccessorOf(p) {
			out = append(out, q.Name)
		}
	}
	return out
}
