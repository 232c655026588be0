// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// TestFaultInterleavingsOldAgent runs operations beside an agent of version 791aff3, as during an upgrade.
// The old agent dies at any write, and its write can land late. Whatever it leaves, nobody is given an
// address that a live pod has: not the repeated ADD of the same pod at the new agent, and no other pod.
func TestFaultInterleavingsOldAgent(t *testing.T) {
	for s, st := range stages() {
		t.Run(st.name, func(t *testing.T) {
			t.Parallel()
			for i, second := range append([]string{"attach a", "attach b", "given a", "assign b", "ensure a", "claim b"}, removing...) {
				always := second == "replace pool" && (s == 0 || !testing.Short())
				if !always && (i+s)%every() != 0 {
					continue
				}
				st.explore(t, second, func(x *explorer) {
					x.mishaps = []memstore.Fault{memstore.LateRequest, memstore.LostReply, memstore.Crash, memstore.CrashBefore}
					x.judge = (*play).afterOldAgent
					x.late("old agent", second, new(lateTally))
				})
			}
		})
	}
}

// afterOldAgent has pods ask for what is left.
func (p *play) afterOldAgent() []string {
	_ = p.attachAs(p.c, "first", "node-a", 1, 0) // unless its ADD has succeeded, a live pod from now on
	for _, node := range []string{"node-a", "node-b", "node-c"} {
		_ = p.attachAs(p.c, "after "+node, node, 2, 0)
	}
	wrong := p.wrongPods(true)
	p.repair()
	return append(wrong, p.wrongPods(true)...)
}

// oldAttach gives a pod an address of a new block in the order of version 791aff3: pending affinity, pool
// read, block created with the address in it, affinity confirmed. Any error ends the process.
//
// One fault is the old agent's alone: if the pool is replaced between its second and its third write, the
// old agent creates a block over those of the next pool, whose addresses are in use by then. No new code
// can prevent that. The old agent's pod counts as dead then.
func (p *play) oldAttach(c *Client, id string) error {
	ctx, s, o := p.t.Context(), c.store, pod("node-a", id, id)
	seen, err := s.Pools.Get(ctx, "v4")
	if err != nil {
		return err
	}
	for cidr := range pool.BlocksOf(seen.Value, seen.Value.Spec.CIDR) {
		claim, err := s.Affinities.Create(ctx, datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: cidr},
			datastore.Affinity{State: datastore.Pending, Pool: "v4", PendingSince: p.clock.Now()})
		if errors.Is(err, datastore.ErrExists) {
			continue
		} else if err != nil {
			return err
		}
		if now, err := s.Pools.Get(ctx, "v4"); err != nil || now.Value.UID != seen.Value.UID || !now.Value.Status.Allocatable {
			return errors.Join(ErrNoPool, err, s.Affinities.Delete(ctx, claim))
		}
		b, err := block.New(cidr, block.Host("node-a"), 0, p.clock.Now())
		p.create(nil, err)
		b, got := b.Allocate(block.Request{N: 1, Handle: SandboxHandle("net", id), Type: block.Workload, Owner: o, Now: p.clock.Now()})
		created, err := s.Blocks.Create(ctx, cidr, b.Relabel("v4", func(netip.Addr) bool { return true }))
		if errors.Is(err, datastore.ErrExists) {
			if err := s.Affinities.Delete(ctx, claim); err != nil {
				return err
			}
			continue
		} else if err != nil {
			return err
		}
		for _, as := range p.ledger {
			if slices.Contains(as, got[0].Addr) {
				return fmt.Errorf("%w: the old agent alone is at fault", ErrAddressInUse)
			}
		}
		claim.Value = datastore.Affinity{State: datastore.Confirmed, Pool: "v4", BlockSeq: created.Value.Seq}
		if _, err := s.Affinities.Update(ctx, claim); err != nil {
			return err
		}
		p.ledger[o.Attachment()] = []netip.Addr{got[0].Addr}
		return nil
	}
	return ErrExhausted
}
