// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic/fake"
	"pgregory.net/rapid"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// ipamOf returns the ipam object of a network after the move.
func ipamOf(t *testing.T, w *world, n *network) (ipam struct {
	IPv4Pools, IPv6Pools []string
	AddressSpace         string
},
) {
	t.Helper()
	text, err := w.rewriteNetwork(n)
	if err != nil {
		t.Fatal(err)
	}
	document, _ := conflist.ParseObject([]byte(text))
	if err := conflist.Decode(document["ipam"].(conflist.Object), &ipam); err != nil {
		t.Fatal(err)
	}
	return ipam
}

// layout describes the ranges and reservations of the pools, and what each network asks for.
func (s *scene) layout() (lines []string) {
	w := s.world()
	for _, r := range w.rangesInUse() {
		for _, part := range r.spec.Ranges {
			lines = append(lines, fmt.Sprintf("range %s %v", part.Name, part.Addresses))
		}
		if reserved := r.wantedReservation(beforeFinish).CIDRs; len(reserved) > 0 {
			lines = append(lines, fmt.Sprint("reserved ", reserved))
		}
	}
	for _, n := range w.networks {
		ipam := ipamOf(s.t, w, n)
		lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %v %s", n.ref.name, append(ipam.IPv4Pools, ipam.IPv6Pools...), ipam.AddressSpace)))
	}
	return texts(lines, strings.NewReplacer("whereabouts-", "").Replace)
}

func emptyScene(t *testing.T) *scene {
	s := newScene(t)
	s.definitions = nil
	return s
}

func TestLayoutOfPools(t *testing.T) {
	const whole = `"range": "10.1.0.0/24"`
	for _, tc := range []struct {
		name     string
		networks []string // named a, b and so on
		want     []string
	}{
		{"whole subnets", []string{whole, whole + `, "range_start": "10.1.0.1"`}, []string{"a [10.1.0.0-24]", "b [10.1.0.0-24]"}},
		{"all but the gateway", []string{whole + `, "gateway": "10.1.0.1", "exclude": ["10.1.0.1/32"]`}, []string{"a [10.1.0.0-24]"}},
		{"offsets that whereabouts cannot read", []string{`"range": "fd00::/64"`}, []string{"reserved [fd00::8000:0:0:0/65]", "a [fd00---64]"}},
		{
			"IPv6 with an exclusion",
			[]string{`"range": "fd00::10-fd00::20/64", "exclude": ["fd00::11"]`},
			[]string{"range a [fd00::10 fd00::12-fd00::20]", "a [fd00---64/a]"},
		},
		{
			"overlapping ranges",
			[]string{`"range": "10.1.0.10-10.1.0.80/25"`, `"range": "10.1.0.70-10.1.0.150/24"`},
			[]string{
				"range a [10.1.0.10-10.1.0.69]", "range shared [10.1.0.70-10.1.0.80]", "range b [10.1.0.81-10.1.0.150]",
				"a [10.1.0.0-24/a 10.1.0.0-24/shared]", "b [10.1.0.0-24/shared 10.1.0.0-24/b]",
			},
		},
		{"a network_name with a subnet of its own", []string{whole + `, "network_name": "blue"`}, []string{"a [10.1.0.0-24]"}},
		{
			"one subnet under three names",
			[]string{whole, whole + `, "network_name": "blue", "ipRanges": [{"range": "fd00::/126"}]`, whole + `, "network_name": "default"`},
			[]string{"reserved [fd00::3/128]", "a [10.1.0.0-24]", "b [blue-10.1.0.0-24 blue-fd00---126] blue", "c [default-37a8eec1-10.1.0.0-24] default-37a8eec1"},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := emptyScene(t)
			for i, text := range tc.networks {
				s.define(fmt.Sprintf("%c", 'a'+i), text)
			}
			equal(t, "obstacles", s.plan(migration.Forward).Obstacles)
			equal(t, "layout", s.layout(), tc.want...)
			s.moved()
			equal(t, "layout after the move", s.layout(), tc.want...)
			equal(t, "steps after the move", texts(s.plan(migration.Forward).Steps, func(s migrations.Step) string { return s.Text }))
		})
	}
}

func TestEachNetworkKeepsExactlyItsAddresses(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := emptyScene(t)
		for i := range rapid.IntRange(1, 6).Draw(rt, "networks") {
			first := rapid.IntRange(1, 29).Draw(rt, "first")
			last := rapid.IntRange(first+1, 30).Draw(rt, "last")
			s.define(fmt.Sprint("net.", i/2, strings.Repeat("-", i%2)), fmt.Sprintf(`"range": "10.1.0.%d-10.1.0.%d/27", "exclude": ["10.1.0.%d"]`,
				first, last, rapid.IntRange(0, 31).Draw(rt, "excluded")))
		}
		w := s.world()
		p := w.ranges[0].wantedPool(asEnabled)
		if err := p.Validate(); err != nil {
			rt.Fatal(err)
		}
		for _, n := range w.networks {
			selected := pool.Select(pool.DecideStatus([]pool.Pool{p}, nil), pool.Request{Requester: pool.Requester{Use: pool.UseWorkload}, Family: pool.V4, Requested: ipamOf(t, w, n).IPv4Pools})
			unassignable := pool.NewUnassignable(selected.Pools[0], nil)
			for a := addr("10.1.0.1"); a != addr("10.1.0.31"); a = a.Next() {
				if want := n.spans[0].usable.Contains(a); unassignable.Contains(a) == want {
					rt.Fatalf("%s hands out %s: %t with whereabouts, but not so with %v", n, a, want, s.layout())
				}
			}
		}
	})
}

func TestTooManyExclusionsStayAReservation(t *testing.T) {
	var excluded []string
	for i := range pool.MaxIntervals {
		excluded = append(excluded, fmt.Sprintf(`"10.2.%d.7"`, i))
	}
	s := emptyScene(t)
	s.define("holes", `"range": "10.2.0.0/16", "exclude": [`+strings.Join(excluded, ",")+`]`)
	equal(t, "obstacles", s.plan(migration.Forward).Obstacles)
	r := s.world().ranges[0]
	equal(t, "reserved", texts(r.wantedReservation(afterFinish).CIDRs, func(p netip.Prefix) string { return fmt.Sprintf("%q", p.Addr()) }), excluded...)
}

func TestSlicesWithoutANodeAreReservedUntilTheFinish(t *testing.T) {
	s := emptyScene(t)
	s.sliced()
	s.moved()
	equal(t, "layout", s.layout(), "reserved [10.3.0.128/26 10.3.0.192/27 10.3.0.224/28 10.3.0.240/29 10.3.0.248/30 10.3.0.252/31 10.3.0.254/32]", "fast [10.3.0.0-24]")
	_, needless := s.world().outdatedReservations(afterFinish)
	equal(t, "deleted by the finish", needless, "whereabouts-10.3.0.0-24")
}

func TestNetworkAddedAfterTheMoveGetsARange(t *testing.T) {
	s := emptyScene(t)
	s.define("a", `"range": "10.1.0.10-10.1.0.80/24"`)
	s.moved()
	s.define("b", `"range": "10.1.0.70-10.1.0.150/24"`)
	equal(t, "layout", s.layout(), "range a [10.1.0.10-10.1.0.80]", "range b [10.1.0.81-10.1.0.150]", "a [10.1.0.0-24/a]", "b [10.1.0.0-24/a 10.1.0.0-24/b]")
	plan := s.plan(migration.Forward)
	equal(t, "steps", texts(plan.Steps, func(s migrations.Step) string { return strings.Fields(s.Text)[0] }), "enable", "name")
	if !slices.ContainsFunc(plan.Notes, func(note string) bool { return strings.Contains(note, "shop/b: new pods can also get") }) {
		t.Errorf("notes: %q", plan.Notes)
	}
}

func TestMoveThatAnOlderVersionBegan(t *testing.T) {
	s := emptyScene(t)
	s.define("a", `"range": "10.1.0.64-10.1.0.127/24"`)
	s.pools(true)
	s.allod.Pools[0].Spec.Ranges = nil
	s.allod.Reservations = []pool.Reservation{{Name: "whereabouts-10.1.0.0-24", CIDRs: []netip.Prefix{prefix("10.1.0.0/26"), prefix("10.1.0.128/25")}}}
	equal(t, "before the close", s.layout(), "range a [10.1.0.64/26]", "a [10.1.0.0-24/a]")
	_, needless := s.world().outdatedReservations(beforeFinish)
	equal(t, "deleted", needless, "whereabouts-10.1.0.0-24")

	s.advance(closed)
	w := s.world()
	equal(t, "references after the close", ipamOf(t, w, w.networks[0]).IPv4Pools, "whereabouts-10.1.0.0-24")
	unassignable := pool.NewUnassignable(w.ranges[0].wantedPool(asEnabled), []pool.Reservation{w.ranges[0].wantedReservation(afterFinish)})
	isOffered := func(a string) bool { return !unassignable.Contains(addr(a)) }
	equal(t, "offered", filter([]string{"10.1.0.63", "10.1.0.64", "10.1.0.127", "10.1.0.128"}, isOffered), "10.1.0.64", "10.1.0.127")
}

// twoSpaces has the pod a with 10.1.0.2 under the network_name blue, and b with the same address under red.
func twoSpaces(t *testing.T) *scene {
	s := emptyScene(t)
	for scope, name := range map[string]string{"blue": "a", "red": "b"} {
		s.define(scope, fmt.Sprintf(`"range": "10.1.0.0/24", "network_name": %q`, scope))
		s.ipPool(scope+"-10.1.0.0-24", lanRange, "2="+name)
		s.pod(name, "10.1.0.2").reports[0].Network = "shop/" + scope
	}
	return s
}

func TestAddressSpacesKeepEqualAddressesApart(t *testing.T) {
	s := twoSpaces(t)
	s.ipPool("red-10.1.0.0-25", "10.1.0.0/25", "9=c") // of a former configuration
	s.pod("c")
	equal(t, "obstacles", s.plan(migration.Forward).Obstacles)
	w := s.world()
	equal(t, "blue", w.compareRange(w.ranges[0]).bookings(), "10.1.0.2 a blue.id-a")
	equal(t, "red", w.compareRange(w.ranges[1]).bookings(), "10.1.0.2 b red.id-b", "10.1.0.9 c red.id-c")

	s.moved()
	s.inSpace("blue", func() { s.allocate("10.1.0.2", owner("a")) })
	s.inSpace("red", func() { s.allocate("10.1.0.2", owner("b")) })
	equal(t, "handed back", entriesOf(t, s.handBack()), "blue-10.1.0.0-24 10.1.0.2 shop/a", "red-10.1.0.0-24 10.1.0.2 shop/b", "red-10.1.0.0-25 10.1.0.2 shop/b")
}

func TestInvalidIPPoolNameIsAnObstacle(t *testing.T) {
	for _, name := range []string{"Blue_Net", "blue.", strings.Repeat("b", 250)} {
		s := emptyScene(t)
		s.define("blue", fmt.Sprintf(`"range": "10.1.0.0/24", "network_name": %q`, name))
		expectObstacle(t, s.plan(migration.Forward), "is not a valid name for an IPPool")
	}
}

func TestAddressSpaceStaysWhenNetworksComeAndGo(t *testing.T) {
	s := emptyScene(t)
	s.define("blue", `"range": "10.1.0.0/24", "network_name": "blue"`)
	s.pools(true)
	s.advance(booked)
	s.define("red", `"range": "10.1.0.0/24", "network_name": "red"`)
	want := []string{"blue [10.1.0.0-24]", "red [red-10.1.0.0-24] red"}
	equal(t, "with a second name", s.layout(), want...)

	s.moved()
	s.define("plain", `"range": "10.1.0.0/24"`)
	expectObstacle(t, s.plan(migration.Forward), "under another network_name")

	s.definitions = s.definitions[1:2]
	equal(t, "without the first name", s.layout(), want[1])
	s.ipPoolObjects = nil
	s.inSpace("red", func() { s.allod.Pools = nil })
	equal(t, "at the end of a rollback", s.layout(), want[1])
}

func TestWidenedPoolStaysThePoolOfTheMove(t *testing.T) {
	const name = "whereabouts-10.1.0.0-24"
	s := newScene(t)
	s.moved()
	p := &s.allod.Pools[0]
	p.Spec.CIDR, p.FormerCIDRs = prefix("10.1.0.0/23"), []netip.Prefix{p.Spec.CIDR}
	for _, d := range []migration.Direction{migration.Forward, migration.Finish, migration.Rollback} {
		equal(t, "obstacles to "+string(d), s.plan(d).Obstacles)
	}
	equal(t, "steps after the move", texts(s.plan(migration.Forward).Steps, func(s migrations.Step) string { return s.Text }))
	pools, _ := s.world().objectsToDelete()
	equal(t, "deleted by a rollback", pools, name)

	added := newObject(v1alpha1.Resource(v1alpha1.KindBlock), v1alpha1.KindBlock, ref{name: "10-1-1-0-26"})
	added.Object["spec"] = map[string]any{"cidr": "10.1.1.0/26"}
	source := &Source{api: fake.NewSimpleDynamicClient(runtime.NewScheme(), added)}
	if blocks, err := source.listRecords(t.Context(), v1alpha1.KindBlock, s.world()); err != nil || len(blocks) != 1 {
		t.Errorf("a rollback deletes %d blocks of the added part, want 1: %v", len(blocks), err)
	}

	s.pod("late", "10.1.1.7")
	s.allocate("10.1.1.7", owner("late"))
	equal(t, "obstacles to the finish", s.plan(migration.Finish).Obstacles)
	expectObstacle(t, s.plan(migration.Rollback), "no IPPool of whereabouts can record its address 10.1.1.7")

	s.definitions = nil
	pools, _ = s.world().objectsToDelete()
	equal(t, "deleted without a network", pools, name)
}
