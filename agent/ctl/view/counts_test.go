// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	testingclock "k8s.io/utils/clock/testing"
	"pgregory.net/rapid"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// INV-13: for any store the commands and the collector count the addresses of a pool alike, and each address once. The
// library differs only in that it counts the ends of a pool as available.
func TestEverybodyCountsAlike(t *testing.T) {
	now := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	rapid.Check(t, func(rt *rapid.T) {
		s := drawSnapshot(rt, now)
		clock := testingclock.NewFakePassiveClock(now)
		store, err := s.Copy(t.Context(), clock)
		if err != nil {
			rt.Fatal(err)
		}
		library, err := ipam.New(store, ipam.Options{Clock: clock}).Utilization(t.Context())
		if err != nil {
			rt.Fatal(err)
		}
		_, collector := stateOf(s).Scan(everybody{}, now)
		around := drawSurroundings(rt, s)
		uses := poolstate.CountUses(collector.Pools, around.FindNetworks)
		for i, row := range PoolRows(s.AsOf(now), around) {
			want := fmt.Sprint(row.Name, row.Blocks, row.Usage)
			p, u := library.Pools[i], uses[i]
			if ends := int(p.Available.Int64() - u.Usage.Available.Int64()); ends > 0 && ends <= len(fullness.ListEnds(u.Pool)) {
				p.Usage = fullness.Reserve(p.Usage, ends)
			}
			if u.Usage.Available.Sign() < 0 {
				rt.Errorf("%v addresses of %s are free", u.Usage.Available, row.Name)
			}
			if got := fmt.Sprint(p.Name, len(p.Blocks), formatUsage(p.Usage)); got != want {
				rt.Errorf("the library counts %s, show %s", got, want)
			}
			if got := fmt.Sprint(u.Pool.Name, u.Blocks, formatUsage(u.Usage)); got != want {
				rt.Errorf("the collector counts %s, show %s", got, want)
			}
		}
	})
}

func drawSurroundings(rt *rapid.T, s snapshot.Snapshot) Surroundings {
	var networks []v1alpha1.NetworkReport
	for _, p := range s.Pools {
		networks = append(networks, v1alpha1.NetworkReport{Pools: []string{p.Name}, Segment: rapid.Bool().Draw(rt, "on a segment")})
	}
	return Surroundings{ListNetworks: func() []v1alpha1.NetworkReport { return networks }}
}

// everybody are the facts of a cluster in which every owner exists.
type everybody struct{}

func (everybody) Node(string) owner.Presence { return owner.Present }

func (everybody) Owners(of ...owner.Holder) []owner.Presence {
	return slices.Repeat([]owner.Presence{owner.Present}, len(of))
}

// stateOf returns the State of a collector that has read s.
func stateOf(s snapshot.Snapshot) *gc.State {
	state := gc.NewState()
	for _, p := range s.Pools {
		state.ApplyPool(datastore.Change[string, pool.Pool]{Kind: datastore.Put, Entry: datastore.Entry[string, pool.Pool]{Key: p.Name, Value: p}})
	}
	for _, r := range s.Reservations {
		state.ApplyReservation(datastore.Change[string, pool.Reservation]{Kind: datastore.Put, Entry: datastore.Entry[string, pool.Reservation]{Key: r.Name, Value: r}})
	}
	state.ApplyConfig(datastore.Change[string, datastore.Config]{Kind: datastore.Put, Entry: datastore.Entry[string, datastore.Config]{Key: datastore.DefaultConfig, Value: *s.Config}})
	for _, b := range s.Blocks {
		state.ApplyBlock(datastore.Change[netip.Prefix, block.Block]{Kind: datastore.Put, Entry: datastore.Entry[netip.Prefix, block.Block]{Key: b.CIDR, Value: b.Block, UID: b.UID}})
	}
	return state
}

// drawSnapshot returns a store with up to three pools that may overlap, follow each other and
// have blocks of any size and label, of which some hold the same addresses.
func drawSnapshot(rt *rapid.T, now time.Time) snapshot.Snapshot {
	cfg := datastore.ConfigDefaults()
	cfg.IPCooldown = time.Duration(rapid.IntRange(0, 3).Draw(rt, "cooldown")) * time.Second
	s := snapshot.Snapshot{Config: &cfg, At: now}
	area := netip.MustParsePrefix(rapid.SampledFrom([]string{"10.64.0.0/26", "fd00::/122"}).Draw(rt, "area"))
	within := func(least int, label string) netip.Prefix {
		bits := area.Addr().BitLen()
		raw := area.Addr().AsSlice()
		raw[len(raw)-1] = rapid.Uint8Range(0, 63).Draw(rt, label)
		a, _ := netip.AddrFromSlice(raw)
		return netip.PrefixFrom(a, bits-rapid.IntRange(0, bits-least).Draw(rt, label+" size")).Masked()
	}
	for i := range rapid.IntRange(1, 3).Draw(rt, "pools") {
		p := pool.Pool{Name: fmt.Sprint("p", i), UID: fmt.Sprint("u", i), Generation: 1, Deleting: rapid.Bool().Draw(rt, "deleting")}
		p.Spec.CIDR = within(area.Bits(), "pool")
		p.Spec.BlockSize = rapid.IntRange(p.Spec.CIDR.Bits(), area.Addr().BitLen()).Draw(rt, "block size")
		p.Spec.Gateway = rapid.SampledFrom([]pool.Gateway{{}, {First: true}, {Second: true}}).Draw(rt, "gateway")
		p.Spec = p.Spec.WithDefaults()
		if i > 0 {
			p.Succeeds = rapid.SampledFrom([]string{"", "u0"}).Draw(rt, "succeeds")
		}
		p.Status = pool.Status{Finalizer: true, Allocatable: true, Reason: pool.ReasonOK, ObservedGeneration: p.Generation}
		if rapid.Bool().Draw(rt, "refused") {
			p.Status.Allocatable, p.Status.Reason = false, pool.ReasonInvalid
		}
		s.Pools = append(s.Pools, p)
	}
	for i := range rapid.IntRange(0, 2).Draw(rt, "reservations") {
		s.Reservations = append(s.Reservations, pool.Reservation{Name: fmt.Sprint("r", i), CIDRs: []netip.Prefix{within(area.Bits(), "reserved")}})
	}
	has := map[netip.Prefix]bool{}
	for range rapid.IntRange(0, 5).Draw(rt, "blocks") {
		cidr := within(area.Bits(), "block")
		if !has[cidr] {
			s.Blocks = append(s.Blocks, snapshot.Block{Block: drawBlock(rt, cidr, now), UID: "b" + cidr.String()})
		}
		has[cidr] = true
	}
	s.Sort()
	return s
}

// drawBlock returns a block with addresses in use, some kept by its host, and cooling ones,
// some of which another clock has released.
func drawBlock(rt *rapid.T, cidr netip.Prefix, now time.Time) block.Block {
	b, err := block.New(cidr, block.Host("a"), 1, now)
	if err != nil {
		rt.Fatal(err)
	}
	req := block.Request{Handle: "h", Type: block.Workload, Owner: block.Owner{Node: "a"}, Now: now}
	b, _ = b.Reserve(block.HostReserved{StartOfBlock: rapid.IntRange(0, 2).Draw(rt, "kept")}, req)
	req.N = rapid.IntRange(0, 8).Draw(rt, "in use")
	b, got := b.Allocate(req)
	for _, a := range got {
		if rapid.Bool().Draw(rt, "released") {
			at := now.Add(time.Duration(rapid.IntRange(-4000, 2000).Draw(rt, "milliseconds")) * time.Millisecond)
			b, _ = b.ReleaseWhere(func(x netip.Addr, _ block.Slot) bool { return x == a.Addr }, at)
		}
	}
	return b.Relabel(strings.TrimSpace(rapid.SampledFrom([]string{" ", "p0", "p1", "p2", "gone"}).Draw(rt, "label")), nil)
}
