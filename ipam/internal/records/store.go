// SPDX-License-Identifier: Apache-2.0

// Package records reads what every procedure of package ipam begins with: the pools and settings, and the blocks of
// given addresses. It also knows which names fit into a record.
package records

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
)

// The stored objects.
type (
	BlockEntry    = commit.BlockEntry
	AffinityEntry = datastore.Entry[datastore.AffinityKey, datastore.Affinity]
)

// MaxRounds bounds how often a procedure, or one of its steps, begins again because things changed.
const MaxRounds = 4

// Store is a datastore together with the settings of one client. Its methods are safe for concurrent use.
type Store struct {
	datastore.Store
	Clock   clock.PassiveClock
	Log     *slog.Logger
	Backoff commit.Backoff
	Commits *commit.Group
	// CleanupTimeout and IsSoleHost are those of ipam.Options.
	CleanupTimeout time.Duration
	IsSoleHost     bool
	// HasCache says that the datastore has its host's blocks in memory; see ipam.Warm.
	HasCache bool
}

// Source is where a list comes from.
type Source bool

// The sources. An object that is missing in the cache may exist (INV-10).
const (
	FromCache Source = true
	FromStore Source = false
)

// Fastest returns the cache if there is one.
func (c *Store) Fastest() Source { return Source(c.HasCache) }

// AddressSpace returns the address space of the client's store.
func (c *Store) AddressSpace() string {
	if c.Spaces == nil {
		return ""
	}
	return c.Spaces.Name
}

// ChangeBlock applies fn to a block by compare-and-swap. Concurrent changes of the block share a write.
// hint is the block as the caller knows it; with nil the block is read first.
func (c *Store) ChangeBlock(ctx context.Context, key netip.Prefix, hint *BlockEntry, fn commit.BlockFunc) (BlockEntry, error) {
	return c.Commits.Submit(ctx, key, hint, fn, nil /* invite */)
}

// QueryForNode selects the blocks that belong to node or have one of its addresses. It selects all blocks
// for the node "", and on a sole host.
func (c *Store) QueryForNode(node string) datastore.Query {
	if c.IsSoleHost {
		node = ""
	}
	return datastore.Query{Node: node}
}

// CleanupContext returns a context for cleaning up after a request. It has a deadline of its own, because
// the request's context may have ended (case R8).
func (c *Store) CleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), c.CleanupTimeout)
}

// UndoContext is CleanupContext, but also has the time that is left of the request. An undo may have to wait for other
// hosts as long as the write did.
func (c *Store) UndoContext(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok || ctx.Err() != nil {
		return c.CleanupContext(ctx)
	}
	undo, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(c.CleanupTimeout))
	undo, expire := context.WithCancelCause(undo)
	stop := context.AfterFunc(ctx, func() {
		_ = c.Backoff.Sleep(undo, c.CleanupTimeout) // it fails if undo has ended already
		expire(context.DeadlineExceeded)
	})
	return undo, func() {
		stop()
		cancel()
	}
}

// ListHostBlocks returns the blocks that belong to a node or have one of its addresses, or none and an error.
func (c *Store) ListHostBlocks(ctx context.Context, node string, from Source) ([]BlockEntry, error) {
	q := c.QueryForNode(node)
	q.MayBeStale = from == FromCache
	list, err := c.Blocks.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list blocks of node %s: %w", node, err)
	}
	return list, nil
}
