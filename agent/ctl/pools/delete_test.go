// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// delete refuses a pool while it is in use, also if the block names a pool that is gone, or one
// elsewhere. Otherwise the pool would be marked as deleted and hand out nothing.
func TestRemovable(t *testing.T) {
	now := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	of := func(name, cidr string) pool.Pool {
		return pool.Pool{Name: name, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr)}.WithDefaults()}
	}
	b, err := block.New(netip.MustParsePrefix("10.64.0.0/26"), block.Host("a"), 1, now)
	if err != nil {
		t.Fatal(err)
	}
	b, _ = b.Allocate(block.Request{N: 1, Handle: "h", Type: block.Workload, Now: now})
	for _, name := range []string{"used", "", "gone", "elsewhere"} {
		b.Pool = name
		s := snapshot.Snapshot{
			At: now, Pools: []pool.Pool{of("used", "10.64.0.0/16"), of("elsewhere", "10.65.0.0/16")},
			Blocks: []snapshot.Block{{Block: b}},
		}
		if err := checkDeletable(s, store.Ref{Kind: store.KindPool, Name: "used"}); err == nil {
			t.Errorf("a block names %q: its pool can be deleted while an address is in use", name)
		}
		if err := checkDeletable(s, store.Ref{Kind: store.KindPool, Name: "elsewhere"}); err != nil {
			t.Errorf("a block names %q: another pool cannot be deleted: %v", name, err)
		}
	}
}

// The advice leaves out what is not in the way: Services that the pool merely allows, and other machines.
func TestRefusalNamesOnlyWhatHoldsThePool(t *testing.T) {
	now, cidr := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC), netip.MustParsePrefix("10.64.0.0/26")
	p := pool.Pool{Name: "lan", Spec: pool.Spec{CIDR: cidr, AllowedUses: []pool.Use{pool.UseLoadBalancer}}.WithDefaults()}
	for holder, namesServices := range map[block.Type]bool{block.Workload: false, block.LoadBalancer: true} {
		b, err := block.New(cidr, block.Host("a"), 1, now)
		if err != nil {
			t.Fatal(err)
		}
		b, _ = b.Allocate(block.Request{N: 1, Handle: "h", Type: holder, Now: now})
		b, _ = b.Allocate(block.Request{N: 1, Handle: "other", Type: block.Foreign, Now: now})
		text := fmt.Sprint(checkPoolUnused(p, []block.Block{b}, now, 0, true))
		if !strings.Contains(text, "1 IP") || strings.Contains(text, "Service") != namesServices || strings.Contains(text, "--force") {
			t.Errorf("%s: %s", holder, text)
		}
	}
}

func TestRefusalNamesTheRetainedIPsIfOnlyTheyAreLeft(t *testing.T) {
	now, cidr := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC), netip.MustParsePrefix("10.64.0.0/26")
	for node, isRetained := range map[string]bool{"": true, "a": false} {
		b, err := block.New(cidr, block.Host("a"), 1, now)
		if err != nil {
			t.Fatal(err)
		}
		pod := block.Owner{Namespace: "shop", Pod: "db-2", Node: node, Keeper: block.NewKeeper(block.StatefulSetKind, "db")}
		b, got := b.Allocate(block.Request{N: 1, Handle: "h", Type: block.Sticky, Owner: pod, Now: now})
		text := fmt.Sprint(checkPoolUnused(pool.Pool{Name: "lan"}, []block.Block{b}, now, 0, true))
		if strings.Contains(text, "release "+got[0].Addr.String()) != isRetained || strings.Contains(text, "disabled") == isRetained {
			t.Errorf("on node %q: %s", node, text)
		}
	}
}

func TestPoolInUseCanBeDeletedIfAnotherTakesOver(t *testing.T) {
	now, cidr := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC), netip.MustParsePrefix("10.64.0.0/26")
	b, err := block.New(cidr, block.Host("a"), 1, now)
	if err != nil {
		t.Fatal(err)
	}
	b, got := b.Allocate(block.Request{N: 1, Handle: "h", Type: block.Workload, Now: now})
	for gateway, isDeletable := range map[netip.Addr]bool{got[0].Addr: false, got[0].Addr.Next(): true} {
		s := snapshot.Snapshot{At: now, Blocks: []snapshot.Block{{Block: b}}, Pools: pool.DecideStatus([]pool.Pool{
			{Name: "lan", UID: "1", Spec: pool.Spec{CIDR: cidr, PodNetwork: true}.WithDefaults()},
			{Name: "office", UID: "2", Spec: pool.Spec{CIDR: cidr, Gateway: pool.Gateway{Addr: gateway}}.WithDefaults()},
		}, nil)}
		if err := checkDeletable(s, store.Ref{Kind: store.KindPool, Name: "lan"}); (err == nil) != isDeletable {
			t.Errorf("the new pool has the gateway %s: %v", gateway, err)
		}
		if err := checkDeletable(s, store.Ref{Kind: store.KindPool, Name: "lan"}, store.Ref{Kind: store.KindPool, Name: "office"}); err == nil {
			t.Error("both pools can be deleted together while an address is in use")
		}
	}
	for _, useless := range []pool.Spec{{CIDR: cidr, Disabled: true}, {CIDR: cidr, AllowedUses: []pool.Use{pool.UseLoadBalancer}}} {
		s := snapshot.Snapshot{At: now, Blocks: []snapshot.Block{{Block: b}}, Pools: pool.DecideStatus([]pool.Pool{
			{Name: "lan", UID: "1", Spec: pool.Spec{CIDR: cidr}.WithDefaults()}, {Name: "office", UID: "2", Spec: useless.WithDefaults()},
		}, nil)}
		if err := checkDeletable(s, store.Ref{Kind: store.KindPool, Name: "lan"}); err == nil {
			t.Errorf("no pod could start after the deletion: %+v", useless)
		}
	}
}
