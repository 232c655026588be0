// SPDX-License-Identifier: Apache-2.0

package poolstate

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

var now = time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)

// lan is the pool 192.168.10.0/28 with its records, and the oracle's view of them. An address is named by its last byte.
type lan struct {
	snapshot.Snapshot
	isOnSegment bool
	router      int
	isFree      [16]bool
	parts       [][2]int // the first and the last address of the pool, and then of each range
}

func addrOf(n int) netip.Addr { return netip.AddrFrom4([4]byte{192, 168, 10, byte(n)}) }

// listFree is the oracle. It lists the addresses of a part that every pod can get.
func (l lan) listFree(part [2]int) (free []netip.Addr) {
	for n := part[0]; n <= part[1]; n++ {
		if l.isFree[n] && n != 0 && n != 15 && n != l.router {
			free = append(free, addrOf(n))
		}
	}
	return free
}

func drawLAN(t *rapid.T) lan {
	config := datastore.ConfigDefaults()
	config.IPCooldown = time.Minute
	l := lan{Snapshot: snapshot.Snapshot{Config: &config, At: now}, isOnSegment: rapid.Bool().Draw(t, "on a segment")}
	l.router = rapid.IntRange(1, 16).Draw(t, "router") // the last is outside the pool
	l.parts = append([][2]int{{0, 15}}, rapid.SampledFrom([][][2]int{nil, {{8, 13}, {2, 5}}, {{12, 15}, {0, 3}}}).Draw(t, "ranges")...)
	spec := pool.Spec{CIDR: netip.PrefixFrom(addrOf(0), 28), BlockSize: 30, AssignmentMode: pool.Manual}
	for i, r := range l.parts[1:] {
		interval := pool.Interval(fmt.Sprint(addrOf(r[0]), "-", addrOf(r[1])))
		spec.Ranges = append(spec.Ranges, pool.AddressRange{Name: []string{"", "static"}[i], Addresses: []pool.Interval{interval}})
	}
	for n := range l.isFree {
		l.isFree[n] = len(l.parts) == 1 || slices.ContainsFunc(l.parts[1:], func(r [2]int) bool { return r[0] <= n && n <= r[1] })
	}
	if rapid.Bool().Draw(t, "has a gateway") {
		spec.Gateway.Addr, l.isFree[1] = addrOf(1), false
	}
	l.Pools = pool.DecideStatus([]pool.Pool{{Name: "lan", UID: "u", Generation: 1, Spec: spec.WithDefaults()}}, nil)
	for i, n := range rapid.SliceOfN(rapid.IntRange(0, 15), 0, 2).Draw(t, "reserved") {
		l.Reservations = append(l.Reservations, pool.Reservation{Name: fmt.Sprint("r", i), CIDRs: []netip.Prefix{netip.PrefixFrom(addrOf(n), 32)}})
		l.isFree[n] = false
	}
	// Few addresses stay unused, and often the ends, because the rules differ only in a pool that is nearly full.
	unused := rapid.SliceOfN(rapid.OneOf(rapid.SampledFrom([]int{0, 15, l.router}), rapid.IntRange(0, 15)), 0, 4).Draw(t, "unused")
	for first := 0; first < 16; first += 4 {
		if rapid.IntRange(0, 9).Draw(t, "block") < 9 {
			l.addBlock(t, first, unused)
		}
	}
	return l
}

func (l *lan) addBlock(t *rapid.T, first int, unused []int) {
	const ofPod = " type=workload net=lan pod=shop/web uid=u cid=c if=net1 node=a"
	w := block.Wire{
		Format: 1, CIDR: netip.PrefixFrom(addrOf(first), 30).String(), ClaimedAt: now.Format(time.RFC3339), Sequence: "100",
		Affinity: rapid.SampledFrom([]string{"host:a", "host:b"}).Draw(t, "owner"), // Node a borrows from node b.
	}
	var queue []string
	for i := range 4 {
		isUnused, isReleased := slices.Contains(unused, first+i), rapid.Bool().Draw(t, "released")
		l.isFree[first+i] = l.isFree[first+i] && isUnused
		switch {
		case isUnused && isReleased: // The cooldown is over, but nobody has written the block since.
			w.Slots = append(w.Slots, fmt.Sprintf("%d cooling - %d released=2026-12-01T09:00:00Z last=lan.c%s", i, i+1, ofPod))
		case isUnused:
			queue = append(queue, fmt.Sprint(i))
		case isReleased:
			w.Slots = append(w.Slots, fmt.Sprintf("%d cooling - %d released=2026-12-01T09:59:59Z last=lan.c%s", i, i+1, ofPod))
		default:
			owner := rapid.SampledFrom([]string{ofPod, retained}).Draw(t, "owner")
			w.Slots = append(w.Slots, fmt.Sprintf("%d allocated lan.c%d %d%s", i, first+i, i+1, owner))
		}
	}
	w.Queue = strings.Join(queue, ",")
	b, err := block.Decode(w)
	if err != nil {
		t.Fatal(err)
	}
	l.Blocks = append(l.Blocks, snapshot.Block{Block: b.Relabel("lan", nil), UID: w.CIDR})
}

const retained = " type=sticky net=lan pod=shop/db-0 if=net1 keeper=StatefulSet.apps/db retention=Retain"

// everybody are the facts of a cluster in which every owner exists.
type everybody struct{}

func (everybody) Node(string) owner.Presence { return owner.Present }

func (everybody) Owners(of ...owner.Holder) []owner.Presence {
	return slices.Repeat([]owner.Presence{owner.Present}, len(of))
}

func put[K comparable, V any](key K, value V) datastore.Change[K, V] {
	return datastore.Change[K, V]{Kind: datastore.Put, Entry: datastore.Entry[K, V]{Key: key, Value: value, UID: fmt.Sprint(key)}}
}

// scan returns the pools after a pass of the collector.
func (l lan) scan() []gc.PoolUse {
	state := gc.NewState()
	state.ApplyConfig(put(datastore.DefaultConfig, *l.Config))
	state.ApplyPool(put("lan", l.Pools[0]))
	for _, r := range l.Reservations {
		state.ApplyReservation(put(r.Name, r))
	}
	for _, b := range l.Blocks {
		state.ApplyBlock(put(b.CIDR, b.Block))
	}
	_, s := state.Scan(everybody{}, now)
	return s.Pools
}

// INV-13: the commands and the collector call the same addresses of a pool and of its ranges free.
func TestCommandsAndCollectorCountTheFreeAddressesOfALAN(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := drawLAN(t)
		networks := func(string) fullness.Networks {
			return fullness.Networks{IsSegment: l.isOnSegment, Routers: []netip.Addr{addrOf(l.router)}}
		}
		ofCommands, ofCollector := CountAddresses(l.AsOf(now), networks).Pools[0], CountUses(l.scan(), networks)[0]
		for i, part := range l.parts {
			command, collector := ofCommands.Usage, ofCollector.Usage
			if i > 0 {
				command, collector = ofCommands.Ranges[i-1].Usage, ofCollector.Ranges[i-1].Usage
			}
			if want := int64(len(l.listFree(part))); command.Available.Int64() != want || fmt.Sprint(command) != fmt.Sprint(collector) {
				t.Fatalf("%v has %d free addresses; the commands count %v, and the collector %v", part, want, command, collector)
			}
			if Usable(command).Int64() != Taken(command).Int64()+command.Available.Int64() {
				t.Fatalf("the figures of %v do not add up: %v", part, command)
			}
		}
		for i, part := range l.parts {
			var listed []netip.Addr
			for run := range NewSpace(l.AsOf(now)).ListFree(0, "", networks) {
				if i == 0 || run.Range == l.Pools[0].Spec.Ranges[i-1].Name {
					for addr := run.From(); run.Contains(addr); addr = addr.Next() {
						listed = append(listed, addr)
					}
				}
			}
			if slices.SortFunc(listed, netip.Addr.Compare); !slices.Equal(listed, l.listFree(part)) {
				t.Fatalf("%v has the free addresses %v, but %v are listed", part, l.listFree(part), listed)
			}
		}
		var inBlocks int64
		for _, b := range ofCommands.Blocks {
			inBlocks += b.Available.Int64()
		}
		if len(l.Blocks) == 4 && inBlocks != ofCommands.Available.Int64() {
			t.Fatalf("the blocks have %d free addresses, and their pool %v", inBlocks, ofCommands.Available)
		}
	})
}

// The second pool waits, as during a rename. The addresses that it does not use may be in use in the first.
func TestInactivePoolHasNoFreeAddresses(t *testing.T) {
	cidr := netip.PrefixFrom(addrOf(0), 30)
	s := snapshot.Snapshot{
		Pools: pool.DecideStatus([]pool.Pool{
			{Name: "first", UID: "a", Generation: 1, Spec: pool.Spec{CIDR: cidr, BlockSize: 30}.WithDefaults()},
			{Name: "inner", UID: "b", Generation: 1, Spec: pool.Spec{CIDR: cidr, BlockSize: 30, Gateway: pool.Gateway{First: true}}.WithDefaults()},
		}, nil),
		Reservations: []pool.Reservation{{Name: "r", CIDRs: []netip.Prefix{netip.PrefixFrom(addrOf(2), 32)}}},
	}
	if got := CountAddresses(s, func(string) fullness.Networks { return fullness.Networks{IsSegment: true} }).Pools[1]; got.Available.Sign() != 0 || got.Reserved.Int64() != 4 {
		t.Errorf("got %+v, want only reserved addresses", got.Usage)
	}
}

// The block has the pool's name, but it is larger than the pool, and so belongs to none.
func TestBlockOfNoPoolTakesNoEndOfAPool(t *testing.T) {
	b, err := block.New(netip.PrefixFrom(addrOf(0), 29), block.Host("a"), 1, now)
	if err != nil {
		t.Fatal(err)
	}
	b, _ = b.Allocate(block.Request{N: 8, Handle: "h", Type: block.Workload, Owner: block.Owner{Node: "a"}, Now: now})
	s := snapshot.Snapshot{
		Pools:  pool.DecideStatus([]pool.Pool{{Name: "small", Spec: pool.Spec{CIDR: netip.PrefixFrom(addrOf(0), 30), BlockSize: 30}.WithDefaults()}}, nil),
		Blocks: []snapshot.Block{{Block: b.Relabel("small", nil)}},
	}
	if got := CountAddresses(s, func(string) fullness.Networks { return fullness.Networks{} }).Pools[0]; got.Available.Int64() != 2 {
		t.Errorf("%v addresses are free, want 2", got.Available)
	}
}

func TestFreeAddressesOfAHugePoolAreFewRuns(t *testing.T) {
	spec := pool.Spec{CIDR: netip.MustParsePrefix("fd00::/64"), Gateway: pool.Gateway{Addr: netip.MustParseAddr("fd00::1")}, PodNetwork: true}
	s := snapshot.Snapshot{
		Pools:        pool.DecideStatus([]pool.Pool{{Name: "v6", Spec: spec.WithDefaults()}}, nil),
		Reservations: []pool.Reservation{{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix("fd00::1:0/112")}}},
	}
	var got []string
	for run := range NewSpace(s).ListFree(0, "", nil) {
		got = append(got, fmt.Sprint(run.IPRange, " ", run.Size()))
	}
	if want := []string{"fd00::2-fd00::ffff 65534", "fd00::2:0-fd00::ffff:ffff:ffff:ffff 18446744073709420544"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
