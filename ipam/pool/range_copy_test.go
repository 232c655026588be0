// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"net/netip"
	"testing"
)

func TestRangeCopy(t *testing.T) {
	addRanges := func(s *Spec) { s.Ranges = []AddressRange{named("", "10.0.0.0/25")} }
	removeRanges := func(s *Spec) { s.Ranges = nil }
	lan := func(changes ...func(*Pool)) Pool { return valid("lan", "10.0.0.0/24", changes...) }
	listing := func(f Feature) func(*Pool) { return func(p *Pool) { p.Features = []Feature{f} } }
	rangeCopy := Reservation{Name: RangeCopyName("lan"), CIDRs: cidrs("10.0.0.0/24")}
	for name, c := range map[string]struct {
		pool                   Pool
		isObeyed, isSuperseded bool
	}{
		"a pool with ranges":             {lan(spec(addRanges)), false, true},
		"a pool in an address space":     {lan(spec(func(s *Spec) { s.AddressSpace = "blue" })), false, true},
		"the removal of ranges waits":    {edited(lan(spec(addRanges)), removeRanges), false, true},
		"the ranges are lost":            {lan(), true, false},
		"they are lost beside subnets":   {lan(spec(func(s *Spec) { s.NodeSubnets = true }), listing(FeatureNodeSubnets)), true, false},
		"the return of the ranges waits": {edited(lan(), addRanges), true, false},
		"first ranges were taken back":   {lan(listing(FeatureRanges)), true, true},
		"a pool of a later version":      {lan(spec(addRanges), listing("Later")), false, false},
		"another pool":                   {valid("other", "10.0.0.0/24"), false, false},
		"another pool with ranges":       {valid("other", "10.0.0.0/24", spec(addRanges)), false, false},
	} {
		isObeyed := NewUnassignable(c.pool, []Reservation{rangeCopy}).Contains(netip.MustParseAddr("10.0.0.7"))
		if isSuperseded := rangeCopy.IsSupersededBy(c.pool); isObeyed != c.isObeyed || isSuperseded != c.isSuperseded {
			t.Errorf("%s: the copy is obeyed: %t, and superseded: %t", name, isObeyed, isSuperseded)
		}
	}
	rangeCopy.AddressSpace = "blue"
	if rangeCopy.IsSupersededBy(lan(spec(addRanges))) {
		t.Error("a reservation in an address space counts as a range copy")
	}
}
