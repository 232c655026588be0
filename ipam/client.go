// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Options are the settings of a Client. Zero fields get a default.
type Options struct {
	Clock clock.PassiveClock // default: the machine's
	Rand  *rand.Rand         // jitter of back-offs; default: seeded at random
	Log   *slog.Logger       // default: discards
	// CleanupTimeout is the deadline for cleaning up after a failed request, whose own deadline may
	// have passed (case R8). Default 10 s.
	CleanupTimeout time.Duration
	// SoleHost says that no other host uses the store. Then a node's addresses are looked for in every
	// block, so that a host whose name has changed finds its own.
	SoleHost bool
	// Warm, unless nil, is for a process that serves one host for long.
	Warm *Warm
	// Retried, unless nil, is called whenever a write has met another writer's.
	Retried func()
	// Guard, unless nil, is for a store whose records others can delete or replace.
	Guard *Guard
	// InUse, unless nil, makes ReconcilePools record the addresses in use in a pool before it
	// activates the pool.
	InUse InUseFunc
	// NodesLacking, unless nil, returns the nodes whose agent does not report a feature. ReconcilePools lets no
	// pool begin to use the feature while there is one.
	NodesLacking func(context.Context, pool.Feature) ([]string, error)
	// Changed, unless nil, is called for each address that the Client has allocated, released or given to
	// another owner, after the store has confirmed the write. It gets the context of the request, and may be
	// called concurrently. A write that ends with ErrUnknownOutcome is not reported.
	Changed func(context.Context, Change)
}

// Warm is for a Client that serves many requests at the same time, all of one host, on a store with a
// cache (package warm). The store answers lists of the host's blocks that MayBeStale from the cache, with every
// allocation of the host. An ADD or a DEL is then one write, and concurrent requests share it. An address
// that is missing in the cache may exist: only a consistent list proves that it does not (INV-10).
type Warm struct {
	// Gather is the pause between two writes of one block while many requests come. It may be 0.
	Gather time.Duration
	// Known returns a block from the cache, or false if the block has to be read.
	Known func(cidr netip.Prefix) (datastore.Entry[netip.Prefix, block.Block], bool)
	// Batch, unless nil, is called for each block write with the number of requests that share it.
	Batch func(changes int)
	// Continue, unless nil, is called when a request ends while it acquires a block. The process should
	// call finish soon, with a new context, so that the next request finds the block. If it does not, the
	// affinity is left as after a crash. Continue must not block.
	Continue func(finish func(context.Context) error)
}

// Client assigns and releases addresses in one store. It knows nothing between calls;
// methods are safe for concurrent use.
type Client struct {
	store          datastore.Store
	clock          clock.PassiveClock
	log            *slog.Logger
	backoff        backoff
	cleanupTimeout time.Duration
	soleHost       bool
	commits        *groupCommitter
	turns          *turns // nil without a cache
	demand         demand
	strangers      sync.Mutex // held by RecordStrangers, so that each call counts the records of the others
	guard          *Guard
	inUse          InUseFunc
	nodesLacking   func(context.Context, pool.Feature) ([]string, error)

	continueAcquisition func(finish func(context.Context) error) // see Warm.Continue; may be nil
}

// New returns a Client on s.
func New(s datastore.Store, o Options) *Client {
	c := &Client{
		store: s, clock: o.Clock, log: o.Log, soleHost: o.SoleHost, guard: o.Guard, inUse: o.InUse, nodesLacking: o.NodesLacking,
		cleanupTimeout: cmp.Or(o.CleanupTimeout, 10*time.Second),
	}
	if c.clock == nil {
		c.clock = clock.RealClock{}
	}
	if c.log == nil {
		c.log = slog.New(slog.DiscardHandler)
	}
	c.backoff = newBackoff(o.Rand, o.Retried)
	c.commits = newGroupCommitter(s.Blocks, c.backoff, c.cleanupTimeout, o.Warm)
	c.commits.changed = o.Changed
	if o.Warm != nil {
		c.turns = newTurns()
		c.continueAcquisition = o.Warm.Continue
	}
	return c
}

// addressSpace returns the address space of the client's store.
func (c *Client) addressSpace() string {
	if c.store.Spaces == nil {
		return ""
	}
	return c.store.Spaces.Name
}

// hasCache reports whether the client has a cache of its host's blocks, see [Warm].
func (c *Client) hasCache() bool { return c.turns != nil }

// changeBlock applies fn to a block by compare-and-swap. Concurrent changes of the block share a write.
// hint is the block as the caller knows it; with nil the block is read first.
func (c *Client) changeBlock(ctx context.Context, key netip.Prefix, hint *blockEntry, fn blockChange) (blockEntry, error) {
	return c.commits.submit(ctx, key, hint, fn, nil /* invite */)
}

// queryForNode selects the blocks that belong to node or have one of its addresses. It selects all blocks
// for the node "", and on a sole host.
func (c *Client) queryForNode(node string) datastore.Query {
	if c.soleHost {
		node = ""
	}
	return datastore.Query{Node: node}
}

// Assignment is one address together with where it is from. Callers that route
// need the block; only the plugin narrows the address to a mask.
type Assignment struct {
	Addr     netip.Addr
	Block    netip.Prefix
	BlockUID string
	Seq      uint64
	Pool     pool.Pool
}

// Assigned are the addresses of one request.
type Assigned struct{ V4, V6 []Assignment }

// All returns the assignments of both families, IPv4 first.
func (a Assigned) All() []Assignment {
	return append(append([]Assignment(nil), a.V4...), a.V6...)
}

type (
	blockEntry    = datastore.Entry[netip.Prefix, block.Block]
	affinityEntry = datastore.Entry[datastore.AffinityKey, datastore.Affinity]
)
