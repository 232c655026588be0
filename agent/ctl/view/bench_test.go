// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// large is a store with n addresses in blocks of 64, each of a pod that uses it, but for
// every hundredth, whose pod is gone.
func large(b *testing.B, n int) (snapshot.Snapshot, snapshottest.Cast) {
	b.Helper()
	p := pool.Pool{Name: "v4", Generation: 1, Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/8")}.WithDefaults()}
	s := snapshot.Snapshot{Pools: pool.DecideStatus([]pool.Pool{p}, nil), At: time.Date(2026, 12, 2, 0, 0, 0, 0, time.UTC)}
	c := snapshottest.Cast{Live: map[string]bool{}}
	for i := 0; i < n; i += 64 {
		node := fmt.Sprint("node-", i/128)
		cidr := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}), 26)
		w := block.Wire{Format: 1, CIDR: cidr.String(), Affinity: "host:" + node, Sequence: "5"}
		for o := range 64 {
			uid := fmt.Sprint("u", i+o)
			w.Slots = append(w.Slots, fmt.Sprintf("%d allocated net.c%s 5 type=workload since=2026-12-01T10:00:00Z net=net pod=shop/p%s uid=%s cid=c%s if=eth0 node=%s", o, uid, uid, uid, uid, node))
			if (i+o)%100 != 0 {
				c.Live[uid] = true
				c.Pods = append(c.Pods, ownerlookup.Pod{Namespace: "shop", Name: "p" + uid, UID: uid, Node: node, Addrs: []netip.Addr{block.AddrAt(cidr, o)}})
			}
		}
		v, err := block.Decode(w)
		if err != nil {
			b.Fatal(err)
		}
		s.Blocks = append(s.Blocks, snapshot.Block{Block: v, UID: fmt.Sprint("b", i)})
		s.Affinities = append(s.Affinities, snapshot.Affinity{
			Key: datastore.AffinityKey{Owner: block.Host(node), CIDR: cidr}, Affinity: datastore.Affinity{State: datastore.Confirmed},
		})
	}
	return s, c
}

func BenchmarkVerbs(b *testing.B) {
	s, c := large(b, 50_000)
	leaks := 0
	for _, p := range audit.Owners(s, c) {
		if p.Code == audit.LeakedAddress {
			leaks++
		}
	}
	if leaks != 500+1 {
		b.Fatalf("%d leaks", leaks)
	}
	for name, verb := range map[string]func(){
		"check": func() { audit.Objects(s, nil); audit.Owners(s, c) },
		"show":  func() { PoolRows(s, Surroundings{}); BlockRows(s, Surroundings{}); _ = slices.Collect(AddressRows(s)) },
		"whoHas": func() {
			j := owners.Judge(s, c, problem.Agent)
			NewHolderRow(s, s.Find(netip.MustParseAddr("10.0.99.1"))[0], j)
		},
		"copy": func() { _, _ = s.Copy(b.Context(), nil) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				verb()
			}
		})
	}
}
