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

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/pooladmin"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/search"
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
	// Changed, unless nil, is called for each address that the Client has allocated, released or given to
	// another owner, after the store has confirmed the write. It gets the context of the request, and may be
	// called concurrently. A write that ends with ErrUnknownOutcome is not reported. Allod's is journal.Recorder.ChangedIn.
	Changed func(context.Context, Change)
}

// Warm is for a Client that serves many requests at the same time, all of one host, on a store with a
// cache (package storecache). The store answers lists of the host's blocks that MayBeStale from the cache, with every
// allocation of the host. An ADD or a DEL is then one write, and concurrent requests share it. An address
// that is missing in the cache may exist: only a consistent list proves that it does not (INV-10).
type Warm struct {
	// Gather is the pause between two writes of one block while many requests come. It may be 0.
	Gather time.Duration
	// Known returns a block from the cache, or false if the block has to be read. The agent's is storecache.Store.Known.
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
	store         *records.Store
	homes         home.Homes
	pools         pooladmin.Admin
	guard         *Guard
	searches      search.Shared
	otherMachines sync.Mutex // held by RecordOtherMachines, so that each call counts the records of the others
}

// New returns a Client on s.
func New(s datastore.Store, o Options) *Client {
	store := &records.Store{
		Store: s, Clock: o.Clock, Log: o.Log, Backoff: commit.NewBackoff(o.Rand, o.Retried),
		CleanupTimeout: cmp.Or(o.CleanupTimeout, 10*time.Second), IsSoleHost: o.SoleHost, HasCache: o.Warm != nil,
	}
	if store.Clock == nil {
		store.Clock = clock.RealClock{}
	}
	if store.Log == nil {
		store.Log = slog.New(slog.DiscardHandler)
	}
	homes, group := home.Homes{Store: store}, commit.GroupOptions{Now: clock.RealClock{}.Now, Changed: o.Changed, Grace: store.CleanupTimeout}
	if w := o.Warm; w != nil {
		homes.Turns, homes.Continue = home.NewTurns(), w.Continue
		group.Gather, group.Known, group.Batch, group.OutlivesCaller = w.Gather, w.Known, w.Batch, true
	}
	store.Commits = commit.NewGroup(s.Blocks, store.Backoff, group)
	return &Client{
		store: store, homes: homes, guard: o.Guard,
		pools: pooladmin.Admin{Homes: homes, InUse: o.InUse, NodeTypes: listNodeTypes()},
	}
}

// Change is a stored change of one address: an allocation, a release, or a new owner. See [Options.Changed]. [commit.Change] has the fields.
type Change = commit.Change

// Assignment is one address together with where it is from. Callers that route
// need the block; only the plugin narrows the address to a mask.
type Assignment struct {
	Addr     netip.Addr
	Block    netip.Prefix
	BlockUID string
	Seq      uint64
	Pool     pool.Pool
	// Source says why the request has got this address. It is empty for an address that was only looked up.
	Source choice.Source
	// HadRecentPod says that the address is sticky, and that another pod had it less than a minute before this request.
	HadRecentPod bool
}

// Assigned are the addresses of one request.
type Assigned struct{ V4, V6 []Assignment }

// All returns the assignments of both families, IPv4 first.
func (a Assigned) All() []Assignment {
	return append(append([]Assignment(nil), a.V4...), a.V6...)
}

type (
	blockEntry = datastore.Entry[netip.Prefix, block.Block]
	poolEntry  = datastore.Entry[string, pool.Pool]
)
