// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

func TestWarnOfLostNetwork(t *testing.T) {
	for name, tc := range map[string]struct {
		ipip         pool.TunnelMode
		nat, isEmpty bool
		want         []string
	}{
		"only the cidr":  {ipip: pool.Never, want: []string{"vxlanMode: Always", "natOutgoing: true"}},
		"another tunnel": {ipip: pool.Always, want: []string{"natOutgoing: true"}},
		"nothing lost":   {ipip: pool.Always, nat: true},
		"no allocations": {ipip: pool.Never, isEmpty: true},
	} {
		before := snapshottest.Sound(t)
		before.Pools[0].Spec.VXLANMode, before.Pools[0].Spec.NATOutgoing = pool.Always, true
		if tc.isEmpty {
			before.Blocks = nil
		}
		next := snapshottest.Pool()
		next.Spec.IPIPMode, next.Spec.NATOutgoing = tc.ipip, tc.nat
		done := []Applied{{Ref: store.Ref{Kind: store.KindPool, Name: next.Name}}}
		warnOfLostNetwork(done, before, []v1alpha1.Object{v1alpha1.FromPool(next)})
		if !slices.EqualFunc(done[0].Risks, tc.want, strings.Contains) {
			t.Errorf("%s: %q, want %q", name, done[0].Risks, tc.want)
		}
	}
}

func TestWarnOfPoolThatLosesItsMark(t *testing.T) {
	before, next := snapshottest.Sound(t), snapshottest.Pool()
	before.Pools[0].Spec.PodNetwork = true
	done := []Applied{{Ref: store.Ref{Kind: store.KindPool, Name: next.Name}}}
	warnOfLostNetwork(done, before, []v1alpha1.Object{v1alpha1.FromPool(next)})
	if !slices.EqualFunc(done[0].Risks, []string{"podNetwork: true"}, strings.Contains) {
		t.Errorf("got %q", done[0].Risks)
	}
}

func TestWarnOfPoolThatNoLongerServesPods(t *testing.T) {
	next := snapshottest.Pool()
	next.Spec.AllowedUses = []pool.Use{pool.UseLoadBalancer}
	done := []Applied{{Ref: store.Ref{Kind: store.KindPool, Name: next.Name}}}
	warnOfLostNetwork(done, snapshottest.Sound(t), []v1alpha1.Object{v1alpha1.FromPool(next)})
	if !slices.EqualFunc(done[0].Risks, []string{"allowedUses"}, strings.Contains) {
		t.Errorf("got %q", done[0].Risks)
	}
}

func TestWarnOfOverlaps(t *testing.T) {
	for _, tc := range []struct {
		node, result string
		vxlan        pool.TunnelMode
		want         []string
	}{
		{"10.64.0.11", Unchanged, pool.Always, []string{"10.64.0.11 of node a overlaps pool default-v4"}},
		{"10.64.0.11", Created, pool.Never, []string{"contains 10.64.0.11 of node a"}},
		{"10.64.0.11", Unchanged, pool.Never, nil},
		{"192.0.2.11", Created, pool.Always, nil},
	} {
		server := clustertest.NewServer(t)
		server.PutYAML("apiVersion: v1, kind: Node, metadata: {name: a}, status: {addresses: [{type: InternalIP, address: " + tc.node + "}]}")
		c := ClusterEditor{server.Cluster}
		p := snapshottest.Pool()
		p.Spec.VXLANMode = tc.vxlan
		done := []Applied{{Ref: store.Ref{Kind: store.KindPool, Name: p.Name}, Result: tc.result}}
		c.warnOfOverlaps(t.Context(), done, []v1alpha1.Object{v1alpha1.FromPool(p)})
		if !slices.EqualFunc(done[0].Risks, tc.want, strings.Contains) || done[0].Notes != nil {
			t.Errorf("%+v: %+v", tc, done[0])
		}
	}
}

func TestListChanges(t *testing.T) {
	old, next := datastore.ConfigDefaults(), datastore.ConfigDefaults()
	old.NodeNetwork, next.StrictAffinity = datastore.NetworkEnabled, true
	got := listChanges(v1alpha1.FromConfig(old).Spec, v1alpha1.FromConfig(next).Spec)
	if want := []string{"strictAffinity: false -> true", "nodeNetwork: Enabled -> unset"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}

	var long pool.Reservation
	for i := range 20 {
		long.CIDRs = append(long.CIDRs, netip.MustParsePrefix(fmt.Sprintf("10.%d.0.0/24", i)))
	}
	got = listChanges(v1alpha1.FromReservation(long).Spec, v1alpha1.FromReservation(pool.Reservation{CIDRs: long.CIDRs[:19]}).Spec)
	if want := []string{"reservedCIDRs: 20 items with 10.19.0.0/24 -> 19 items"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// A reservation misses nothing in a pool of another address space if that pool never assigns its addresses (INV-13).
func TestWarnOfOtherSpaces(t *testing.T) {
	p := snapshottest.Pool()
	p.Spec.AddressSpace, p.Spec.Gateway = "blue", pool.Gateway{Addr: netip.MustParseAddr("10.64.0.1")}
	inBlue := pool.Reservation{Name: "in-blue", AddressSpace: "blue", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.1.0/24")}}
	for cidr, wantRisks := range map[string]int{"10.64.0.1/32": 0, "10.64.1.0/25": 0, "10.64.2.0/25": 1} {
		r := pool.Reservation{Name: "routers", CIDRs: []netip.Prefix{netip.MustParsePrefix(cidr)}}
		done := []Applied{{Ref: store.Ref{Kind: store.KindReservation, Name: r.Name}}}
		warnOfOtherSpaces(done, []pool.Pool{p}, []pool.Reservation{inBlue, r})
		if len(done[0].Risks) != wantRisks {
			t.Errorf("%s: got %q, want %d risks", cidr, done[0].Risks, wantRisks)
		}
	}
}

func TestNoWarningOfAReservationThatNamesTheSpaceOfItsPool(t *testing.T) {
	other, blue := snapshottest.Pool(), snapshottest.Pool()
	blue.Name, blue.Spec.AddressSpace = "blue", "blue"
	for space, wantRisks := range map[string]int{"blue": 0, "bleu": 2, "": 1} {
		r := pool.Reservation{Name: "routers", AddressSpace: space, CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.2.0/25")}}
		done := []Applied{{Ref: store.Ref{Kind: store.KindReservation, Name: r.Name}}}
		warnOfOtherSpaces(done, []pool.Pool{other, blue}, []pool.Reservation{r})
		if len(done[0].Risks) != wantRisks {
			t.Errorf("in %q: got %q, want %d risks", space, done[0].Risks, wantRisks)
		}
	}
}

func TestWarnOfMACReservations(t *testing.T) {
	with := func(name, mac, addr string) pool.Reservation {
		return pool.Reservation{Name: name, Hosts: []pool.MACReservation{{MAC: mac, Addrs: []netip.Addr{netip.MustParseAddr(addr)}}}}
	}
	for addr, wantRisks := range map[string]int{"10.64.0.8": 0, "10.64.0.9": 1, "192.0.2.1": 1} {
		done := []Applied{{Ref: store.Ref{Kind: store.KindReservation, Name: "applied"}}}
		warnOfMACReservations(done, []pool.Pool{snapshottest.Pool()}, []pool.Reservation{with("applied", "02:00:00:00:00:0a", addr), with("stored", "02:00:00:00:00:0b", "10.64.0.9")})
		if len(done[0].Risks) != wantRisks {
			t.Errorf("%s: got %q, want %d risks", addr, done[0].Risks, wantRisks)
		}
	}
}

func TestEmbeddedStoreRefusesHosts(t *testing.T) {
	r := &v1alpha1.IPReservation{Spec: v1alpha1.IPReservationSpec{Hosts: []v1alpha1.MACReservation{{MAC: "00:50:56:aa:bb:01", Addresses: []string{"10.64.0.9"}}}}}
	r.Name = "vms"
	err := memstore.New(memstore.Options{}).Update(t.Context(), func(tx kv.Tx) error {
		_, err := ApplyInTransaction(t.Context(), tx, []v1alpha1.Object{r})
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "spec.hosts") {
		t.Errorf("got %v", err)
	}
}

func TestWarnOfDroppedIPs(t *testing.T) {
	with := func(name string, addrs ...string) pool.Reservation {
		m := pool.MACReservation{MAC: "02:00:00:00:00:0a"}
		for _, addr := range addrs {
			m.Addrs = append(m.Addrs, netip.MustParseAddr(addr))
		}
		return pool.Reservation{Name: name, Hosts: []pool.MACReservation{m}}
	}
	done := []Applied{{Ref: store.Ref{Kind: store.KindReservation, Name: "applied"}}}
	before := []pool.Reservation{with("applied", "10.0.0.1", "10.0.0.2", "10.0.0.3", "fe80::1")}
	warnOfDroppedIPs(done, before, []pool.Reservation{with("applied", "10.0.0.1"), with("other", "10.0.0.2")})
	if got := done[0].Risks; len(got) != 1 || !strings.Contains(got[0], "10.0.0.3") {
		t.Errorf("got %q", got)
	}
}

func TestWarnOfOtherHolders(t *testing.T) {
	addr := netip.MustParseAddr("10.64.0.9")
	b, err := block.New(netip.MustParsePrefix("10.64.0.0/26"), block.Host("node-a"), 1, time.Now())
	if err == nil {
		b, _, err = b.Assign(addr, block.Request{Type: block.LoadBalancer, Handle: "h", Owner: block.Owner{Namespace: "shop", Service: "web", ServiceUID: "u"}, Now: time.Now()})
	}
	if err != nil {
		t.Fatal(err)
	}
	done := []Applied{{Ref: store.Ref{Kind: store.KindReservation, Name: "vms"}}}
	r := v1alpha1.FromReservation(pool.Reservation{Name: "vms", Hosts: []pool.MACReservation{{MAC: "02:00:00:00:00:0a", Addrs: []netip.Addr{addr}}}})
	ClusterEditor{new(store.Cluster)}.warnOfOtherHolders(t.Context(), done, snapshot.Snapshot{Blocks: []snapshot.Block{{Block: b}}}, []v1alpha1.Object{r})
	if got := done[0].Risks; len(got) != 1 || !strings.Contains(got[0], "shop/web") {
		t.Errorf("got %q", got)
	}
}

func TestImportThatReplacesCIDRsIsWarnedOf(t *testing.T) {
	cidrs := []netip.Prefix{netip.MustParsePrefix("10.0.0.8/30")}
	for kept := range 2 {
		done := []Applied{{Ref: store.Ref{Kind: store.KindReservation, Name: "r"}}}
		warnOfDroppedIPs(done, []pool.Reservation{{Name: "r", CIDRs: cidrs}}, []pool.Reservation{{Name: "r", CIDRs: cidrs[:kept]}})
		if len(done[0].Risks) != 1-kept {
			t.Errorf("%d CIDRs stay: %q", kept, done[0].Risks)
		}
	}
}

func TestSecondListKeepsTheSelector(t *testing.T) {
	hosts := []pool.MACReservation{{MAC: "02:00:00:00:00:0a", Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.1")}}}
	stored := []pool.Reservation{{Name: "limited", Hosts: hosts, NamespaceSelector: "team=a"}, {Name: "open", Hosts: hosts}}
	for name, tt := range map[string]struct {
		applied   pool.Reservation
		isRefused bool
	}{
		"without it":        {pool.Reservation{Name: "limited", Hosts: hosts}, true},
		"with another":      {pool.Reservation{Name: "limited", Hosts: hosts, NamespaceSelector: "team=b"}, false},
		"without any hosts": {pool.Reservation{Name: "limited"}, false},
		"it never had one":  {pool.Reservation{Name: "open", Hosts: hosts}, false},
	} {
		if err := checkNoSelectorIsDropped(stored, []pool.Reservation{tt.applied}); (err != nil) != tt.isRefused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
