// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
)

var errMayNot = errors.New("may not write blocks")

// refusing is a table that refuses writes. Before that, lose writes have an unknown outcome.
type refusing struct {
	datastore.Table[netip.Prefix, block.Block]
	writes, lose int
	isBusy       bool
}

func (r *refusing) refuse() (blockEntry, error) {
	if r.writes++; r.writes <= r.lose {
		return blockEntry{}, errors.New("connection lost")
	}
	if r.isBusy {
		return blockEntry{}, errors.Join(datastore.ErrBusy, errMayNot)
	}
	return blockEntry{}, datastore.Refused(errMayNot)
}

func (r *refusing) Create(context.Context, netip.Prefix, block.Block) (blockEntry, error) {
	return r.refuse()
}

func (r *refusing) Update(context.Context, blockEntry) (blockEntry, error) { return r.refuse() }

// INV-7: a refused write was certainly not applied. It is not repeated, and the caller gets the store's
// reason. Its outcome is unknown only if an earlier write of the request was lost. The claim is withdrawn.
func TestRefusedWriteIsDefinite(t *testing.T) {
	for name, tt := range map[string]struct {
		warm    bool // the host has a block
		lose    int
		isBusy  bool
		unknown bool
	}{
		"throttled update":        {warm: true, isBusy: true},
		"throttled create":        {isBusy: true},
		"throttled fence":         {warm: true, lose: 1, isBusy: true, unknown: true},
		"update":                  {warm: true},
		"create":                  {},
		"update after a lost one": {warm: true, lose: 1, unknown: true},
		"create after a lost one": {lose: 1, unknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.pool("v4", "10.0.0.0/30", size(30))
			if tt.warm {
				w.mustAttach(pod("node-a", "u0", "c0"), 1, 0)
			}
			s := w.mem.Store()
			blocks := &refusing{Table: s.Blocks, lose: tt.lose, isBusy: tt.isBusy}
			s.Blocks = blocks
			_, err := New(s, Options{Clock: w.clock}).Attach(t.Context(), request(pod("node-a", "u1", "c1"), 1, 0))
			if !errors.Is(err, errMayNot) || errors.Is(err, ErrUnknownOutcome) != tt.unknown {
				t.Errorf("attach: %v; want %v, unknown outcome: %v", err, errMayNot, tt.unknown)
			}
			want := 1 + tt.lose
			if tt.warm {
				want += tt.lose // the fence's; a creation needs none
			}
			if blocks.writes != want {
				t.Errorf("%d writes, want %d: a refused one is not repeated", blocks.writes, want)
			}
			if _, claimed := w.affinity("node-a", "10.0.0.0/30"); claimed != (tt.warm || tt.unknown) {
				t.Errorf("the claim is there: %v", claimed)
			}
			w.verify()
		})
	}
}

// The same for ensure.
func TestRefusedEnsureIsDefinite(t *testing.T) {
	cidr := netip.MustParsePrefix("10.0.0.0/30")
	initial, err := block.New(cidr, block.Host("node-a"), 0, epoch)
	if err != nil {
		t.Fatal(err)
	}
	fence := func(e blockEntry) (block.Block, bool, error) { return e.Value.Fence(epoch), true, nil }
	for name, tt := range map[string]struct {
		there   bool
		lose    int
		unknown bool
		sends   int
	}{
		"created":                {sends: 1},
		"created after a lost":   {lose: 1, unknown: true, sends: 2},
		"updated":                {there: true, sends: 1},
		"updated after a lost":   {there: true, lose: 1, unknown: true, sends: 2},
		"updated after two lost": {there: true, lose: 2, unknown: true, sends: 3},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			s := w.mem.Store()
			var hint *blockEntry
			if tt.there {
				e, err := s.Blocks.Create(t.Context(), cidr, initial)
				if err != nil {
					t.Fatal(err)
				}
				hint = &e
			}
			blocks := &refusing{Table: s.Blocks, lose: tt.lose}
			_, err := commit.CreateOrUpdate(t.Context(), commit.NewBackoff(nil, nil), datastore.Table[netip.Prefix, block.Block](blocks), cidr, hint, commit.Constant(initial), fence)
			if !errors.Is(err, errMayNot) || errors.Is(err, ErrUnknownOutcome) != tt.unknown {
				t.Errorf("got %v; want %v, unknown outcome: %v", err, errMayNot, tt.unknown)
			}
			if blocks.writes != tt.sends {
				t.Errorf("%d writes, want %d", blocks.writes, tt.sends)
			}
		})
	}
}
