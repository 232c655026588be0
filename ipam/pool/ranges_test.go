// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func ranges(rs ...AddressRange) func(*Pool) { return spec(func(s *Spec) { s.Ranges = rs }) }

func named(name string, addresses ...Interval) AddressRange {
	return AddressRange{Name: name, Addresses: addresses}
}

func inSpace(name string) func(*Pool) {
	return spec(func(s *Spec) { s.AddressSpace, s.AssignmentMode, s.AllowedUses = name, Manual, []Use{UseWorkload} })
}

func TestValidateRanges(t *testing.T) {
	var tooMany []Interval
	for i := range MaxIntervals + 1 {
		tooMany = append(tooMany, Interval(fmt.Sprint("10.0.0.", i)))
	}
	for _, c := range []struct {
		name string
		edit func(*Pool)
		want []string
	}{
		{"all three forms, adjacent", ranges(named("a", "10.0.0.0/30", "10.0.0.4", " 10.0.0.5 - 10.0.0.9 "), named("", "10.0.0.10")), nil},
		{"as many as allowed", ranges(named("a", tooMany[1:]...)), nil},
		{"too many", ranges(named("a", tooMany...)), []string{"spec.ranges: has 129 entries"}},
		{"an empty list", ranges([]AddressRange{}...), []string{"spec.ranges: empty"}},
		{"no addresses", ranges(named("a")), []string{"spec.ranges[0].addresses: empty"}},
		{"backwards", ranges(named("a", "10.0.0.9-10.0.0.5")), []string{"spec.ranges[0].addresses[0]: 10.0.0.9-10.0.0.5 runs backwards"}},
		{"ends outside", ranges(named("a", "10.0.0.9-10.0.1.0")), []string{"spec.ranges[0].addresses[0]: 10.0.0.9-10.0.1.0 is not in spec.cidr"}},
		{"other family", ranges(named("a", "fd00::1")), []string{"spec.ranges[0].addresses[0]: fd00::1 is not in spec.cidr"}},
		{"two families", ranges(named("a", "10.0.0.1-fd00::1")), []string{"spec.ranges[0].addresses[0]: 10.0.0.1-fd00::1 mixes"}},
		{"short form", ranges(named("a", "10.0.0.1-9")), []string{`spec.ranges[0].addresses[0]: "10.0.0.1-9" is no CIDR`}},
		{"host bits", ranges(named("a", "10.0.0.1/28")), []string{"spec.ranges[0].addresses[0]: 10.0.0.1/28 has host bits set"}},
		{"overlap by one address", ranges(named("a", "10.0.0.0/29"), named("b", "10.0.0.7-10.0.0.9")), []string{"spec.ranges[1].addresses[0]: 10.0.0.7-10.0.0.9 overlaps 10.0.0.0/29"}},
		{"overlap in one range", ranges(named("a", "10.0.0.1", "10.0.0.1")), []string{"spec.ranges[0].addresses[1]: 10.0.0.1 overlaps"}},
		{"one name twice", ranges(named("a", "10.0.0.1"), named("a", "10.0.0.2")), []string{"spec.ranges[1].name: a is used twice"}},
		{"a slash in a name", ranges(named("a/b", "10.0.0.1")), []string{`spec.ranges[0].name: "a/b"`}},
		{"manual without a name", ranges(AddressRange{Addresses: []Interval{"10.0.0.1"}, AssignmentMode: Manual}), []string{"spec.ranges[0].assignmentMode"}},
		{"a selector for Services that cannot come", ranges(AddressRange{Addresses: []Interval{"10.0.0.1"}, ServiceSelector: "a=b"}), []string{"spec.ranges[0].serviceSelector"}},
		{"an address space", inSpace("blue"), nil},
		{"the space default", inSpace("default"), []string{"spec.addressSpace: the default address space has no name"}},
		{"a space with NAT", func(p *Pool) { inSpace("blue")(p); p.Spec.NATOutgoing = true }, []string{"spec.addressSpace: nodes do not route"}},
		{"an automatic space", func(p *Pool) { inSpace("blue")(p); p.Spec.AssignmentMode = Automatic }, []string{"spec.assignmentMode"}},
	} {
		t.Run(c.name, func(t *testing.T) { checkLines(t, valid("lan", "10.0.0.0/24", c.edit).Validate(), c.want) })
	}
}

func TestSelectRanges(t *testing.T) {
	pools := active(valid("lan", "10.0.0.0/24", uses(UseWorkload), ranges(
		named("", "10.0.0.10-10.0.0.19"),
		named("db", "10.0.0.20-10.0.0.29"),
		AddressRange{Name: "team-y", Addresses: []Interval{"10.0.0.30"}, NamespaceSelector: "team=y", AssignmentMode: Automatic},
		AddressRange{Name: "web", Addresses: []Interval{"10.0.0.40"}, PodSelector: "app=web", AssignmentMode: Automatic},
		AddressRange{Name: "edge", Addresses: []Interval{"10.0.0.50"}, AllowedUses: []Use{UseLoadBalancer}, AssignmentMode: Automatic},
	)))
	web := func(r *Request) { r.OwnerName, r.OwnerLabels = "web-0", map[string]string{"app": "web"} }
	at := func(a string) func(*Request) { return func(r *Request) { r.Addr = netip.MustParseAddr(a) } }
	const all = "10.0.0.10-10.0.0.19 db team-y web edge"
	for _, c := range []struct {
		name          string
		request       Request
		want, refusal string
	}{
		{"no name", request(), "10.0.0.10-10.0.0.19", ""},
		{"the pool", request(requested("lan")), "10.0.0.10-10.0.0.19", ""},
		{"a selected pod", request(web), "10.0.0.10-10.0.0.19 web", ""},
		{"a Service", request(use(UseLoadBalancer)), "edge", ""},
		{"a range", request(requested("lan/db")), "db", ""},
		{"two ranges", request(web, requested("lan/web", "lan/db")), "db web", ""},
		{"a name does not lift a selector", request(requested("lan/team-y")), "", "team=y"},
		{"a name does not lift the use", request(requested("lan/edge")), "", "does not allow the use"},
		{"an unknown range", request(requested("lan/cache")), "", "db, edge, team-y, web"},
		{"a static address outside the ranges", request(at("10.0.0.200")), all, ""},
		{"a static address in a manual range", request(at("10.0.0.21")), all, ""},
		{"a static address of another team", request(at("10.0.0.30")), "", "team=y"},
		{"a Service's static address outside its ranges", request(use(UseLoadBalancer), at("10.0.0.200")), "", "none of its ranges"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := Select(pools, c.request)
			var got []string
			for _, p := range s.Pools {
				for _, r := range p.Spec.Ranges {
					got = append(got, r.String())
				}
			}
			if strings.Join(got, " ") != c.want || !strings.Contains(fmt.Sprint(s.Skipped), c.refusal) {
				t.Errorf("ranges %q, skipped %v; want %q, skipped for %q", got, s.Skipped, c.want, c.refusal)
			}
		})
	}
}

// drawRanges cuts a small pool into runs, and gives some of them to up to three ranges. It also returns the
// index of the range of each address that has one.
func drawRanges(t *rapid.T, p Pool) ([]AddressRange, map[netip.Addr]int) {
	rs := []AddressRange{{AssignmentMode: Automatic}, {Name: "manual", AssignmentMode: Manual}, {Name: "selects", AssignmentMode: Automatic, PodSelector: "a=b"}}
	rangeOf := map[netip.Addr]int{}
	for rest := addressesOf(p.Spec.CIDR); len(rest) > 0; {
		n := rapid.IntRange(1, min(40, len(rest))).Draw(t, "length")
		run := rest[:n]
		rest = rest[n:]
		i := rapid.IntRange(-1, len(rs)-1).Draw(t, "range")
		if i < 0 {
			continue
		}
		rs[i].Addresses = append(rs[i].Addresses, Interval(fmt.Sprintf("%v-%v", run[0], run[n-1])))
		for _, a := range run {
			rangeOf[a] = i
		}
	}
	if len(rangeOf) == 0 {
		rs[0].Addresses, rangeOf[p.Spec.CIDR.Addr()] = []Interval{Interval(p.Spec.CIDR.Addr().String())}, 0
	}
	return rs, rangeOf
}

func TestRangesAgreeWithEnumeration(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := drawPool(t)
		reservations := drawReservations(t, p)
		withoutRanges := unassignableOf(p, reservations)
		var rangeOf map[netip.Addr]int
		p.Spec.Ranges, rangeOf = drawRanges(t, p)

		rangeCopy := Reservation{Name: RangeCopyName(p.Name), CIDRs: []netip.Prefix{p.Spec.CIDR}} // It must have no effect.
		u := NewUnassignable(p, append(slices.Clone(reservations), rangeCopy))
		var unassignable int64
		assignable := make([]int64, len(p.Spec.Ranges))
		for _, a := range addressesOf(p.Spec.CIDR) {
			i, isInRange := rangeOf[a]
			want := withoutRanges[a] || !isInRange
			if u.Contains(a) != want {
				t.Fatalf("%v is unassignable: %v, want %v", a, u.Contains(a), want)
			}
			if want {
				unassignable++
			} else {
				assignable[i]++
			}
		}
		if got := u.Count(p.Spec.CIDR); got.Int64() != unassignable {
			t.Fatalf("%v unassignable addresses, want %d", got, unassignable)
		}
		tally := NewTally(p.Spec.CIDR, u)
		for i, r := range p.Spec.Ranges {
			if got := tally.UsageIn(r).Available; len(r.Addresses) > 0 && got.Int64() != assignable[i] {
				t.Fatalf("range %v has %v available addresses, want %d", r, got, assignable[i])
			}
		}
	})
}

// The first block with an assignable address lies 2^62 blocks into the pool, so a walk over blocks would not end.
func TestRangesOfAnySizeAreNotEnumerated(t *testing.T) {
	p := valid("v6", "fd00::/48", ranges(named("", "fd00:0:0:10::5-fd00:0:0:11::4")))
	if got := take(1, p, "node-a", nil, nil); len(got) != 1 || !p.Spec.Ranges[0].Contains(got[0].Addr().Next().Next().Next().Next().Next()) {
		t.Errorf("first block %v, want one in %v", got, p.Spec.Ranges[0])
	}
	tally := NewTally(p.Spec.CIDR, NewUnassignable(p, nil))
	if d := cmp.Diff("18446744073709551616", tally.Usage().Available.String()); d != "" {
		t.Errorf("available addresses (-want +got):\n%s", d)
	}
}

func FuzzInterval(f *testing.F) {
	for _, seed := range []string{"10.0.0.0/28", "10.0.0.7", "10.0.0.9 - 10.0.0.11", "FD00::1-fd00::0:9", "::ffff:1.2.3.4", "fe80::1%a-b", "-"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := Interval(text).Parse()
		if err != nil {
			return
		}
		for _, again := range []Interval{IntervalOf(parsed), Interval(text).canonical()} {
			if got, err := again.Parse(); err != nil || got != parsed || !got.IsValid() {
				t.Errorf("%q is %v, but its form %q is %v, %v", text, parsed, again, got, err)
			}
		}
	})
}
