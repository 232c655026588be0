// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"net/netip"
	"slices"
	"testing"
)

// edited returns an active pool whose spec the operator has changed since.
func edited(p Pool, change func(*Spec)) Pool {
	was(ReasonOK)(&p)
	p.IsSpecRecorded = true
	next := p.Spec
	change(&next)
	p.Edit = &Edit{Spec: next.WithDefaults(), Generation: 2}
	return p
}

func toCIDR(c string) func(*Spec) { return func(s *Spec) { s.CIDR = cidr(c) } }

func isAmong(addrs ...string) func(netip.Addr) bool {
	return func(a netip.Addr) bool { return slices.Contains(addrs, a.String()) }
}

func TestDecideEdit(t *testing.T) {
	lan := valid("lan", "10.0.0.0/23")
	routed := lan
	routed.Spec.Gateway.Addr = netip.MustParseAddr("10.0.0.1")
	neighbour := valid("next", "10.0.2.0/24", was(ReasonOK))
	addRange := func(s *Spec) { s.Ranges = []AddressRange{named("", "10.0.0.10-10.0.0.19")} }
	setGateway := func(s *Spec) { s.Gateway = routed.Spec.Gateway }
	blocks := func(ss ...string) (ev Evidence) {
		for _, c := range cidrs(ss...) {
			ev.Ranges = append(ev.Ranges, Range{Pool: "lan", CIDR: c})
		}
		return ev
	}
	for _, c := range []struct {
		name     string
		pools    []Pool
		evidence Evidence
		want     string // the reason why the edit waits, or "" if it is in effect
	}{
		{"widen", []Pool{edited(lan, toCIDR("10.0.0.0/22"))}, blocks("10.0.1.0/26"), ""},
		{"widen over a pool", []Pool{edited(lan, toCIDR("10.0.0.0/22")), neighbour}, Evidence{}, ReasonCIDROverlap},
		{"widen over blocks of another size", []Pool{edited(lan, toCIDR("10.0.0.0/22"))}, blocks("10.0.3.0/28"), ReasonBlockSizeConflict},
		{"widen, and move the gateway", []Pool{edited(routed, func(s *Spec) {
			s.CIDR, s.Gateway.Addr = cidr("10.0.0.0/22"), netip.MustParseAddr("10.0.2.1")
		})}, Evidence{}, ReasonInvalid},
		{"move", []Pool{edited(lan, toCIDR("10.9.0.0/23"))}, Evidence{}, ReasonInvalid},
		{"narrow", []Pool{edited(lan, toCIDR("10.0.0.0/24"))}, blocks("10.0.0.0/26"), ""},
		{"narrow past a block", []Pool{edited(lan, toCIDR("10.0.0.0/24"))}, blocks("10.0.1.0/26"), ReasonAddressesInUse},
		{"narrow to a broadcast address in use", []Pool{edited(lan, toCIDR("10.0.0.0/24"))}, Evidence{
			IsAllocated: func(a netip.Addr) bool { return a == netip.MustParseAddr("10.0.0.255") },
		}, ReasonAddressesInUse},
		{"set a free gateway", []Pool{edited(lan, setGateway)}, blocks("10.0.0.0/26"), ""},
		{"set a gateway in use", []Pool{edited(lan, setGateway)}, Evidence{
			Ranges: blocks("10.0.0.0/26").Ranges, IsAllocated: isAmong("10.0.0.1"),
		}, ReasonAddressesInUse},
		{"add ranges", []Pool{edited(lan, addRange)}, blocks("10.0.1.0/26"), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			before, decided := c.pools[0], Decide(c.pools, c.evidence)
			got, wantSpec, reason := decided[0], before.Edit.Spec, ""
			if got.Edit != nil {
				wantSpec, reason = before.Spec, got.Edit.Reason
			}
			if reason != c.want || !got.Spec.HasSameAddresses(wantSpec) {
				t.Errorf("pool has %v and the edit %+v; want the reason %q", got.Spec.CIDR, got.Edit, c.want)
			}
			for _, p := range decided {
				if len(Select(decided, request(requested(p.Name))).Pools) != 1 {
					t.Errorf("pool %s does not serve: %+v", p.Name, p.Status)
				}
			}
		})
	}
}

func TestFindUsedGateway(t *testing.T) {
	blocks := cidrs("10.0.0.128/26", "10.0.0.64/26", "10.0.0.192/26", "10.0.1.0/26")
	fixed := func(a string) Gateway { return Gateway{Addr: netip.MustParseAddr(a)} }
	for name, c := range map[string]struct {
		gateway     Gateway
		isAllocated func(netip.Addr) bool
		want        string // "" for none
	}{
		"a fixed one":             {fixed("10.0.0.70"), isAmong("10.0.0.70"), "10.0.0.70"},
		"a free one":              {fixed("10.0.0.70"), isAmong("10.0.0.71"), ""},
		"outside the blocks":      {fixed("10.0.0.1"), isAmong("10.0.0.1"), ""},
		"the lowest of several":   {Gateway{Second: true}, isAmong("10.0.0.65", "10.0.0.129", "10.0.0.193"), "10.0.0.65"},
		"in another pool's block": {Gateway{First: true}, isAmong("10.0.1.0"), ""},
		"no gateway":              {Gateway{}, isAmong("10.0.0.64"), ""},
		"no address is allocated": {Gateway{First: true}, nil, ""},
	} {
		p := valid("lan", "10.0.0.0/24", spec(func(s *Spec) { s.Gateway = c.gateway }))
		if got, ok := p.FindUsedGateway(blocks, c.isAllocated); ok != (c.want != "") || (ok && got.String() != c.want) {
			t.Errorf("%s: got %v, %t; want %q", name, got, ok, c.want)
		}
	}
}

// A pool is created over the blocks of running pods. Two interfaces would have the gateway's address (INV-1).
func TestNewPoolWaitsForItsGateway(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*Pool)
		allocated string
		want      string
	}{
		"it is in use":             {func(*Pool) {}, "10.0.0.1", ReasonAddressesInUse},
		"it is free":               {func(*Pool) {}, "10.0.0.2", ReasonOK},
		"the pool has been active": {was(ReasonOK), "10.0.0.1", ReasonOK},
		"the pool is from a split": {func(p *Pool) { p.Succeeds = "whole" }, "10.0.0.1", ReasonOK},
		"the pool is disabled":     {disabled, "10.0.0.1", ReasonDisabled},
	} {
		pools := []Pool{valid("lan", "10.0.0.0/24", spec(func(s *Spec) { s.Gateway.Second = true }), c.change)}
		ev := Evidence{Ranges: []Range{{CIDR: cidr("10.0.0.0/26")}}, IsAllocated: isAmong(c.allocated)}
		for round := range 2 { // a refused pool is still new in the next round
			pools = Decide(pools, ev)
			if got := pools[0].Status; got.Reason != c.want || got.Allocatable != (c.want == ReasonOK) {
				t.Errorf("%s, round %d: got %+v, want %s", name, round, got, c.want)
			}
		}
	}
}

// Hosts ignore a refused edit, so the lists that show no obstacle may have missed a block in the making.
func TestRefusedNarrowingIsCheckedTwice(t *testing.T) {
	p := edited(valid("lan", "10.0.0.0/23"), toCIDR("10.0.0.0/24"))
	outside := cidr("10.0.1.0/26")
	accepts := []bool{p.AcceptsBlock(outside)}
	for _, ev := range []Evidence{{Ranges: []Range{{Pool: "lan", CIDR: outside}}}, {}} {
		p = Decide([]Pool{p}, ev)[0]
		accepts = append(accepts, p.AcceptsBlock(outside))
	}
	if want := []bool{false, true, false}; !slices.Equal(accepts, want) || p.Edit == nil {
		t.Fatalf("accepts the block: %v, with the edit %+v; want %v, and an edit that still waits", accepts, p.Edit, want)
	}
	if p = Decide([]Pool{p}, Evidence{})[0]; p.Spec.CIDR != cidr("10.0.0.0/24") {
		t.Errorf("CIDR %v, edit %+v; want the narrower CIDR", p.Spec.CIDR, p.Edit)
	}
}

func TestWidenedPoolKeepsItsFormerNameAndEnds(t *testing.T) {
	p := Decide([]Pool{edited(valid("lan", "10.0.1.0/24"), toCIDR("10.0.0.0/22"))}, Evidence{})[0]
	if s := Select([]Pool{p}, request(requested("10.0.1.0/24"))); len(s.Pools) != 1 {
		t.Errorf("the former CIDR selects nothing: %v", s.Skipped)
	}
	u := NewUnassignable(p, nil)
	for a, want := range map[string]bool{"10.0.0.255": false, "10.0.1.0": true, "10.0.1.1": false, "10.0.1.255": true, "10.0.2.0": false} {
		if got := u.Contains(netip.MustParseAddr(a)); got != want {
			t.Errorf("%s is withheld: %v, want %v", a, got, want)
		}
	}
}

func TestUnknownFeatureHoldsBackOnlyItsPool(t *testing.T) {
	ranged := valid("ranged", "10.1.0.0/24", ranges(named("", "10.1.0.10")))
	fromNewerVersion := valid("newer", "10.2.0.0/24", was(ReasonOK))
	fromNewerVersion.Features = []Feature{"Later"}
	pools := []Pool{valid("plain", "10.0.0.0/24"), ranged, fromNewerVersion}

	pools = Decide(pools, Evidence{})
	if got := names(Select(pools, request()).Pools); !slices.Equal(got, []string{"plain", "ranged"}) {
		t.Errorf("%v serve", got)
	}
	if !pools[2].HasSameDecision(fromNewerVersion) || !slices.Equal(pools[2].Features, fromNewerVersion.Features) {
		t.Errorf("the pool of a newer version was changed to %+v", pools[2])
	}
}

// A stored status can have a reason that this version never writes.
func TestPoolsThatWaitForAgentsAreActivated(t *testing.T) {
	const reason = "WaitingForAgents"
	own := named("", "10.0.0.10")
	created := valid("created", "10.0.0.0/24", ranges(own))
	created.Status = Status{Reason: reason, ObservedGeneration: created.Generation}
	changed := edited(valid("changed", "10.0.0.0/24"), func(s *Spec) { s.Ranges = []AddressRange{own} })
	changed.Edit.Reason, changed.Edit.Generation = reason, changed.Generation
	for _, stored := range []Pool{created, changed} {
		got := Decide([]Pool{stored}, Evidence{})[0]
		if !got.Status.Allocatable || got.Edit != nil || len(got.Spec.Ranges) != 1 || stored.HasSameDecision(got) {
			t.Errorf("got %+v, with the edit %+v", got, got.Edit)
		}
	}
}

func TestOnlyAFormerSubnetOfPodsLosesItsEnds(t *testing.T) {
	p := valid("lan", "10.0.0.16/28", func(s *Pool) { s.Spec.AllowedUses = []Use{UseLoadBalancer} })
	for _, next := range []string{"10.0.0.0/24", "10.0.0.0/23"} {
		p = Decide([]Pool{edited(p, func(s *Spec) { s.CIDR, s.AllowedUses = cidr(next), []Use{UseWorkload} })}, Evidence{})[0]
	}
	u := NewUnassignable(p, nil)
	for a, want := range map[string]bool{"10.0.0.16": false, "10.0.0.31": false, "10.0.0.255": true} {
		if got := u.Contains(netip.MustParseAddr(a)); got != want {
			t.Errorf("%s is withheld: %v, want %v", a, got, want)
		}
	}
}
