// SPDX-License-Identifier: Apache-2.0

package storetest

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// testFields: every exported field of every type is stored and read back. The samples of a type
// must together set every field to a value other than zero. A new field without a sample fails
// here.
func testFields(t *testing.T, open Open) {
	s := open(t)
	full := fullBlock()
	if d := diff(1, len(full.Problems())); d != "" {
		t.Errorf("problems of the sample block: %q; want that of its one bad line", full.Problems())
	}
	checkRoundTrip(t, s.Blocks, viewBlock, map[netip.Prefix][]block.Block{full.CIDR: {full}}, "Deleting") // Deleting is set by the store
	var slots []block.Slot
	for a, want := range full.All() {
		got, ok := mustGet(t, s.Blocks, full.CIDR).Value.Slot(a)
		if d := diff(want, got); !ok || d != "" {
			t.Errorf("slot %s (-want +got):\n%s", a, d)
		}
		slots = append(slots, want)
	}
	checkAllFieldsSet(t, slots)

	k := datastore.AffinityKey{Owner: block.Affinity{Type: block.VirtualAffinity, Name: "lb"}, CIDR: full.CIDR}
	checkRoundTrip(t, s.Affinities, func(a datastore.Affinity) any { return a }, map[datastore.AffinityKey][]datastore.Affinity{
		k: {{State: datastore.PendingDeletion, Pool: "v4", BlockSeq: 1<<63 + 1, PendingSince: time.Date(2026, 12, 1, 10, 0, 0, 1, time.UTC)}},
	})
	checkAllFieldsSet(t, []datastore.AffinityKey{k})
	checkRoundTrip(t, s.Handles, func(h datastore.Handle) any { return h }, map[block.HandleID][]datastore.Handle{
		"h": {{Addrs: []netip.Addr{netip.MustParseAddr("fd00::1"), netip.MustParseAddr("10.0.0.1")}, Releasing: true}},
	})
	checkRoundTrip(t, s.Reservations, func(r pool.Reservation) any { return r }, map[string][]pool.Reservation{
		"r": {{Name: "r", CIDRs: []netip.Prefix{mustCIDR("10.0.0.0/8"), mustCIDR("10.0.0.0/9")}}},
		"s": {{Name: "s", CIDRs: []netip.Prefix{mustCIDR("10.0.0.0/8")}, AddressSpace: "other"}},
		"t": {{Name: "t", Hosts: []pool.Host{{Name: "db", MAC: "00:50:56:aa:bb:01", Addrs: []netip.Addr{netip.MustParseAddr("fd00::1"), netip.MustParseAddr("10.0.0.1")}}}}},
	})
	defaults := datastore.ConfigDefaults()
	checkRoundTrip(t, s.Config, func(c datastore.Config) any { return c }, map[string][]datastore.Config{
		datastore.DefaultConfig: {
			defaults,
			// Each field differs from its default, because a field that was not written would
			// read as its default.
			{StrictAffinity: true, MaxBlocksPerHost: 1000, IPCooldown: 20 * time.Minute, LeakGracePeriod: 0},
			{AutoAllocateBlocks: true, LeakGracePeriod: 1500 * time.Millisecond},
			{AutoAllocateBlocks: true, NodeNetwork: datastore.NetworkEnabled, VXLANVNI: 1<<24 - 1, VXLANPort: 8472},
			{AutoAllocateBlocks: true, NodeNetwork: datastore.NetworkDisabled, WireGuard: datastore.WireGuardDisabled},
			{AutoAllocateBlocks: true, WireGuard: datastore.WireGuardRequired, WireGuardPort: 51821},
			{AutoAllocateBlocks: true, NATExcept: "192.168.0.0/16,fd00::/8"},
			{AutoAllocateBlocks: true, NetworkPolicyEnforcer: "kube-router"},
			{AutoAllocateBlocks: true}, // an update must remove the list
		},
	}, "Faults") // a configuration with faults must not be written
	checkRoundTrip(t, s.Pools, givenPool, map[string][]pool.Pool{"p": poolSamples(), "ranged": {rangedPool()}},
		"UID", "Generation", "Created", "Deleting", "Status", // set by the store: see testPoolMetadata
		"Edit", "FormerCIDRs", "FormerCIDRsWithoutPods", "Features", "IsSpecRecorded") // decided by admission
	checkAllFieldsSet(t, slices.Concat(rangedPool().Spec.Ranges, poolSamples()[1].Spec.Ranges))
}

// checkRoundTrip writes the samples of each key one after the other, and checks that each reads back
// unchanged. Together the samples must set every field but the exempt ones.
func checkRoundTrip[K comparable, V any](t *testing.T, table datastore.Table[K, V], view func(V) any, samples map[K][]V, exempt ...string) {
	t.Helper()
	var all []V
	for k, vs := range samples {
		e := mustCreate(t, table, k, vs[0])
		for i, v := range vs {
			if i > 0 {
				e = mustUpdate(t, table, e, v)
			}
			for what, got := range map[string]V{"write": e.Value, "get": mustGet(t, table, k).Value} {
				if d := diff(view(v), view(got)); d != "" {
					t.Errorf("%T %v: %s (-want +got):\n%s", v, k, what, d)
				}
			}
		}
		all = append(all, vs...)
	}
	checkAllFieldsSet(t, all, exempt...)
}

// checkAllFieldsSet fails for each exported field that no sample sets.
func checkAllFieldsSet[V any](t *testing.T, samples []V, exempt ...string) {
	t.Helper()
	var vs []reflect.Value
	for _, s := range samples {
		vs = append(vs, reflect.ValueOf(s))
	}
	for path, set := range setFields(vs, "") {
		if !set && !slices.Contains(exempt, path) {
			t.Errorf("%T: no sample sets %s: add one, so that losing the field shows", samples[0], path)
		}
	}
}

// setFields returns the path of each exported field, and whether any of vs sets it. It does not
// look into types of other modules.
func setFields(vs []reflect.Value, path string) map[string]bool {
	out := map[string]bool{}
	typ := vs[0].Type()
	for i := range typ.NumField() {
		f := typ.Field(i)
		if !f.IsExported() {
			continue
		}
		var inner []reflect.Value
		set := false
		for _, v := range vs {
			inner = append(inner, v.Field(i))
			set = set || !v.Field(i).IsZero()
		}
		name := f.Name
		if path != "" {
			name = path + "." + f.Name
		}
		out[name] = set
		if ours := f.Type == reflect.TypeFor[block.Owner]() || f.Type == reflect.TypeFor[block.Affinity]() ||
			f.Type == reflect.TypeFor[pool.Spec]() || f.Type == reflect.TypeFor[pool.Gateway](); ours {
			for p, s := range setFields(inner, name) {
				out[p] = s
			}
		}
	}
	return out
}

// fullBlock returns a block with a slot of each sort. Each field of a slot is set in one of
// them.
func fullBlock() block.Block {
	owner := func(prefix string) string {
		return prefix + "net=net " + prefix + "pod=shop/db-0 " + prefix + "uid=u1 " + prefix + "cid=c1 " + prefix + "if=eth0 " +
			prefix + "node=node-a " + prefix + "vm=db " + prefix + "vmi=i1 " + prefix + "nodeuid=nu1 " + prefix + "vmuid=v1 " + prefix + "migration=m1 " +
			prefix + "svc=web " + prefix + "svcuid=s1 " + prefix + "sharing=dns " +
			prefix + "keeper=StatefulSet.apps/db " + prefix + "retention=Release " + prefix + "named=IPv4 " + prefix + "replaces=10.1.0.5" +
			" " + prefix + "mac=02:00:00:00:00:01 " + prefix + "seenfrom=node-b " + prefix + "claim=nic"
	}
	return mustBlock(block.Wire{
		Format: 1, CIDR: "10.9.0.0/29", Affinity: "host:node-a", ClaimedAt: "2026-12-01T10:00:00.000000001Z",
		Sequence: "4611686018427387904", Queue: "7,0-3",
		Slots: []string{
			"4 allocated net.h1 4611686018427387904 type=vm since=2026-12-01T10:02:00.123456789Z " + owner("") + " " + owner("alt-") + " colour=green",
			"5 cooling - 12 type=workload released=2026-12-01T10:03:11.5Z last=net.h0 " + owner(""),
			"6 not a line",
		},
	}).Relabel("v4", nil)
}

func poolSamples() []pool.Pool {
	base := pool.Spec{CIDR: mustCIDR("10.20.0.0/16"), BlockSize: 28}
	var out []pool.Pool
	for _, change := range []func(*pool.Spec){
		func(*pool.Spec) {},
		func(s *pool.Spec) {
			s.RangesOnly = true
			s.Ranges = []pool.AddressRange{{
				Addresses: []pool.Interval{"10.20.1.0/24"}, ServiceSelector: "tier=edge", AllowedUses: []pool.Use{pool.UseLoadBalancer},
			}}
		},
		func(s *pool.Spec) { s.Gateway = pool.Gateway{First: true} },
		func(s *pool.Spec) { s.Gateway, s.NodeSubnets = pool.Gateway{Second: true}, true },
		func(s *pool.Spec) { s.Gateway = pool.Gateway{Addr: netip.MustParseAddr("10.20.0.1")} },
		func(s *pool.Spec) { s.NodeSelector, s.NamespaceSelector = "rack in (a, b)", "team=x" },
		func(s *pool.Spec) { s.AllowedUses = []pool.Use{pool.UseLoadBalancer} },
		func(s *pool.Spec) { s.AssignmentMode, s.Disabled = pool.Manual, true },
		func(s *pool.Spec) { s.IPIPMode, s.NATOutgoing = pool.CrossSubnet, true },
		func(s *pool.Spec) { s.VXLANMode, s.PodNetwork = pool.Always, true },
	} {
		s := base
		change(&s)
		out = append(out, pool.Pool{Name: "p", Spec: withDefaults(s), Succeeds: "the UID of another", FormerNames: []string{"oldest", "old"}, NamedBy: []string{"back", "front, or \"lan\""}})
	}
	return out
}

// rangedPool returns a pool with ranges in an address space.
func rangedPool() pool.Pool {
	return pool.Pool{Name: "ranged", Spec: withDefaults(pool.Spec{
		CIDR: mustCIDR("10.20.0.0/16"), AddressSpace: "other", AssignmentMode: pool.Manual, AllowedUses: []pool.Use{pool.UseWorkload},
		Ranges: []pool.AddressRange{{
			Name: "team-a", Addresses: []pool.Interval{"10.20.0.10-10.20.0.80", "10.20.0.99"}, NamespaceSelector: "team=a", PodSelector: "app=db",
		}},
	})}
}
