// SPDX-License-Identifier: Apache-2.0

package kv_test

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// editPool changes the spec of the pool v4, and returns the pool as it is stored afterwards.
func editPool(t *testing.T, s datastore.Store, change func(*pool.Spec)) (pool.Pool, error) {
	t.Helper()
	e, errBefore := s.Pools.Get(t.Context(), "v4")
	change(&e.Value.Spec)
	_, err := s.Pools.Update(t.Context(), e)
	e, errAfter := s.Pools.Get(t.Context(), "v4")
	if errBefore != nil || errAfter != nil {
		t.Fatal(errBefore, errAfter)
	}
	return e.Value, err
}

// An edit is refused exactly if activation would refuse it on a cluster, so the pool stays active (INV-13).
func TestEditsFollowTheRuleOfActivation(t *testing.T) {
	toCIDR := func(c string) func(*pool.Spec) { return func(s *pool.Spec) { s.CIDR = cidr(c) } }
	for name, c := range map[string]struct {
		change     func(*pool.Spec)
		isRefused  bool
		wantBlocks int
	}{
		"widen":                                  {toCIDR("10.0.0.0/23"), false, 2},
		"widen over an affinity of another size": {toCIDR("10.0.0.0/22"), true, 2},
		"cut off the empty block":                {toCIDR("10.0.0.0/25"), false, 1},
		"cut off the block in use":               {toCIDR("10.0.0.128/25"), true, 2},
		"a gateway in use":                       {func(s *pool.Spec) { s.Gateway.Second = true }, true, 2},
		"a gateway and another block size":       {func(s *pool.Spec) { s.Gateway.First, s.BlockSize = true, 27 }, true, 2},
		"nodeSubnets":                            {func(s *pool.Spec) { s.NodeSubnets = true }, true, 2},
		"nodeSubnets without the second block":   {func(s *pool.Spec) { s.NodeSubnets, s.CIDR = true, cidr("10.0.0.0/25") }, false, 1},
	} {
		ctx, s := t.Context(), memstore.New(memstore.Options{}).Store()
		used, _, errAssign := emptyBlock(t, "10.0.0.0/26").Assign(netip.MustParseAddr("10.0.0.1"), block.Request{Type: block.Workload, Handle: "h", Now: time.Now()})
		_, errPool := s.Pools.Create(ctx, "v4", pool.Pool{Spec: pool.Spec{CIDR: cidr("10.0.0.0/24")}})
		_, errUsed := s.Blocks.Create(ctx, used.CIDR, used)
		_, errEmpty := s.Blocks.Create(ctx, cidr("10.0.0.128/26"), emptyBlock(t, "10.0.0.128/26"))
		_, errAffinity := s.Affinities.Create(ctx, datastore.AffinityKey{Owner: block.Host("node-b"), CIDR: cidr("10.0.2.0/28")}, datastore.Affinity{State: datastore.Pending, Pool: "gone"})
		if err := errors.Join(errAssign, errPool, errUsed, errEmpty, errAffinity); err != nil {
			t.Fatal(err)
		}
		p, refusal := editPool(t, s, c.change)
		blocks, err := s.Blocks.List(ctx, datastore.Query{})
		if err != nil || (refusal != nil) != c.isRefused || !p.Status.Allocatable || len(blocks) != c.wantBlocks {
			t.Errorf("%s: got the refusal %v, the status %+v and %d blocks, %v", name, refusal, p.Status, len(blocks), err)
		}
	}
}

func TestOnlyAFormerSubnetOfPodsLosesItsEnds(t *testing.T) {
	for use, isWithheld := range map[pool.Use]bool{pool.UseWorkload: true, pool.UseLoadBalancer: false} {
		s := memstore.New(memstore.Options{}).Store()
		if _, err := s.Pools.Create(t.Context(), "v4", pool.Pool{Spec: pool.Spec{CIDR: cidr("10.0.0.0/25"), AllowedUses: []pool.Use{use}}}); err != nil {
			t.Fatal(err)
		}
		p, err := editPool(t, s, func(s *pool.Spec) { s.CIDR, s.AllowedUses = cidr("10.0.0.0/24"), []pool.Use{pool.UseWorkload} })
		if role := p.FormerRole(netip.MustParseAddr("10.0.0.127")); err != nil || (role != "") != isWithheld {
			t.Errorf("%s: got %q, %v", use, role, err)
		}
	}
}
