// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
)

// busyBlock is a block on which every write meets a conflict, until a time.
type busyBlock struct {
	datastore.Table[netip.Prefix, block.Block]
	until    time.Time
	firstErr error    // of the first write
	stored   []uint64 // the sequence of each write that succeeded
}

func (*busyBlock) Get(context.Context, netip.Prefix) (BlockEntry, error) { return BlockEntry{}, nil }

func (b *busyBlock) Update(_ context.Context, e BlockEntry) (BlockEntry, error) {
	if err := b.firstErr; err != nil {
		b.firstErr = nil
		return e, err
	}
	if time.Now().Before(b.until) {
		return e, datastore.ErrConflict
	}
	b.stored = append(b.stored, e.Value.Seq)
	return e, nil
}

// Each change adds its own bit to the sequence. The first leader gives up, and the others share one write.
func TestChangesOutlastContentionUntilTheirDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := &busyBlock{until: time.Now().Add(time.Minute)}
		g := NewGroup(table, NewBackoff(nil, nil), GroupOptions{Now: time.Now})
		var callers sync.WaitGroup
		for i, tt := range []struct {
			limit time.Duration
			want  error
		}{{10 * time.Second, failure.ErrContention}, {time.Hour, nil}, {0, failure.ErrContention}, {time.Hour, nil}} {
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), tt.limit)
				defer cancel()
				if tt.limit == 0 {
					ctx = t.Context()
				}
				_, err := g.Submit(ctx, netip.Prefix{}, nil, func(e BlockEntry) (block.Block, bool, error) {
					e.Value.Seq |= 1 << i
					return e.Value, true, nil
				}, nil)
				if !errors.Is(err, tt.want) {
					t.Errorf("change %d: got %v, want %v", i, err, tt.want)
				}
			})
			<-time.After(time.Second)
		}
		callers.Wait()
		if len(table.stored) != 1 || table.stored[0] != 0b1010 {
			t.Errorf("stored %b, want 1010 once", table.stored)
		}
	})
}

// A caller that gives up must learn that its first write may have been applied (INV-7).
func TestContentionAfterALostReply(t *testing.T) {
	for limit, want := range map[time.Duration]error{time.Hour: nil, 30 * time.Second: failure.ErrUnknownOutcome} {
		synctest.Test(t, func(t *testing.T) {
			table := &busyBlock{until: time.Now().Add(time.Minute), firstErr: errors.New("connection reset")}
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			write := func(e BlockEntry) (block.Block, bool, error) { return e.Value, true, nil }
			if _, err := NewGroup(table, NewBackoff(nil, nil), GroupOptions{Now: time.Now}).Submit(ctx, netip.Prefix{}, nil, write, nil); !errors.Is(err, want) {
				t.Errorf("within %v: got %v, want %v", limit, err, want)
			}
		})
	}
}
