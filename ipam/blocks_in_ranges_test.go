// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/pooladmin"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// pagedBlocks reads blocks in the ways of a cluster's store, and counts them.
type pagedBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
	read       int // blocks with their contents
	listed     int // of these, in lists that are held whole
	unreadable netip.Prefix
	errRanges  error
}

func (p *pagedBlocks) Get(ctx context.Context, cidr netip.Prefix) (blockEntry, error) {
	p.read++
	if cidr == p.unreadable {
		return blockEntry{}, &datastore.UnreadableError{Err: errUnreadable}
	}
	return p.Table.Get(ctx, cidr)
}

func (p *pagedBlocks) List(ctx context.Context, q datastore.Query) ([]blockEntry, error) {
	all, err := p.Table.List(ctx, q)
	p.read += len(all)
	p.listed += len(all)
	return all, err
}

// Scan always starts again once.
func (p *pagedBlocks) Scan(ctx context.Context, q datastore.Query, restart func(), visit func(blockEntry)) error {
	all, err := p.Table.List(ctx, q)
	p.read += len(all)
	visit(all[0])
	restart()
	for _, e := range all {
		visit(e)
	}
	return err
}

func (p *pagedBlocks) ListRanges(ctx context.Context) ([]pool.Range, error) {
	if p.errRanges != nil {
		return nil, p.errRanges
	}
	return datastore.ListAs(ctx, p.Table, datastore.Query{}, func(e blockEntry) (pool.Range, bool) {
		return pool.Range{Pool: e.Value.Pool, CIDR: e.Key}, true
	})
}

// newPagedWorld has the active pool "large" with so many blocks.
func newPagedWorld(t *testing.T, blocks int) (*world, *pagedBlocks, *Client) {
	t.Helper()
	w := newWorld(t)
	w.activateLater()
	w.pool("large", "10.0.0.0/15", size(24))
	w.reconcile()
	s := w.mem.Store()
	for i := range blocks {
		b, err := block.New(netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 0}), 24), block.Host("node-a"), 1, w.clock.Now())
		w.create(b, err)
		w.create(s.Blocks.Create(t.Context(), b.CIDR, b.Relabel("large", nil)))
	}
	paged := &pagedBlocks{Table: s.Blocks}
	s.Blocks = paged
	return w, paged, New(s, Options{Clock: w.clock})
}

func TestPoolChangesReadOnlyTheirBlocks(t *testing.T) {
	for _, blocks := range []int{records.MaxSingleReads + 1, pooladmin.MaxHeldBlocks + 10} {
		w, paged, c := newPagedWorld(t, blocks)
		wantReads := func(step, within string, wantRead, wantWrote int) {
			t.Helper()
			paged.read = 0
			wrote, err := c.RelabelBlocks(t.Context(), []netip.Prefix{netip.MustParsePrefix(within)})
			w.create(nil, err)
			w.create(c.ReconcilePools(t.Context()))
			if paged.read != wantRead || paged.listed != 0 || len(wrote) != wantWrote {
				t.Errorf("%d blocks, %s: read %d, held %d, wrote %d; want %d, 0, %d", blocks, step, paged.read, paged.listed, len(wrote), wantRead, wantWrote)
			}
		}
		w.pool("small", "10.9.0.0/24", nil)
		wantReads("a new pool", "10.9.0.0/24", 0, 0)
		w.wantStatus(map[string]string{"large": pool.ReasonOK, "small": pool.ReasonOK})
		w.deletePool("small")
		wantReads("a deleted pool", "10.9.0.0/24", 0, 0)
		if _, exists := w.statusOf("small"); exists {
			t.Error("the empty pool stays")
		}
		w.reserve("one", "10.0.0.0/24")
		wantReads("a reserved block", "10.0.0.0/24", 1, 1)
		w.reserve("all", "10.0.0.0/15")
		wantReads("a reserved pool", "10.0.0.0/15", blocks+max(0, blocks-1-pooladmin.MaxHeldBlocks), blocks-1)
		w.create(nil, w.edit("large", func(s *pool.Spec) { s.CIDR = netip.MustParsePrefix("10.0.0.0/14") }))
		wantReads("a wider pool", "10.9.0.0/24", 0, 0)
		if e, err := w.mem.Store().Pools.Get(t.Context(), "large"); err != nil || e.Value.Spec.CIDR.Bits() != 14 {
			t.Errorf("the pool is not wider: %+v, %v", e.Value, err)
		}
		w.deletePool("large")
		wantReads("a deleted pool with blocks", "10.9.0.0/24", 0, 0)
		if s, _ := w.statusOf("large"); !s.Finalizer {
			t.Error("the pool with blocks has lost its finalizer")
		}
	}
}

// INV-14: activation decides nothing without the blocks of a new pool.
func TestActivationWithUnreadableBlocks(t *testing.T) {
	w, paged, c := newPagedWorld(t, 2)
	w.pool("new", "10.0.1.0/24", nil)
	paged.unreadable = netip.MustParsePrefix("10.0.1.0/24")
	if _, err := c.ReconcilePools(t.Context()); !errors.Is(err, errUnreadable) {
		t.Errorf("an unreadable block in the pool: %v", err)
	}
	paged.errRanges = errUnreadable
	if _, err := c.ReconcilePools(t.Context()); !errors.Is(err, errUnreadable) {
		t.Errorf("a failed list: %v", err)
	}
	paged.read, paged.errRanges = 0, &datastore.UnreadableError{Err: errUnreadable}
	if _, err := c.ReconcilePools(t.Context()); err != nil || paged.read != 2 {
		t.Errorf("a block with an unknown CIDR: %v, %d blocks read; want all", err, paged.read)
	}
}
