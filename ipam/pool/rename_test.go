// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

// deletedLAN returns a pool that was widened, and deleted while it is in use.
func deletedLAN() Pool {
	p := valid("lan", "10.0.0.0/24", was(ReasonOK))
	p.UID, p.Deleting, p.IsSpecRecorded, p.FormerCIDRs = "uid-of-lan", true, true, []netip.Prefix{cidr("10.0.0.0/25")}
	return p
}

var blockOfLAN = Range{Pool: "lan", CIDR: cidr("10.0.0.0/26")}

func TestRename(t *testing.T) {
	withRanges := spec(func(s *Spec) { s.Ranges = []AddressRange{{Addresses: []Interval{"10.0.0.0/25"}}} })
	withGateway := func(addr string) func(*Pool) {
		return spec(func(s *Spec) { s.Gateway.Addr = netip.MustParseAddr(addr) })
	}
	same, marked := func(*Pool) {}, spec(func(s *Spec) { s.PodNetwork = true })
	for name, c := range map[string]struct {
		old, next func(*Pool)
		want      string
	}{
		"the same spec":                {same, same, ReasonOK},
		"a free gateway":               {same, withGateway("10.0.0.1"), ReasonOK},
		"a feature that is in use":     {withRanges, withRanges, ReasonOK},
		"a copy with its metadata":     {same, func(p *Pool) { p.Succeeds, p.Status.Finalizer = "an older pool", true }, ReasonOK},
		"both are disabled":            {disabled, disabled, ReasonDisabled},
		"both are for the pod network": {marked, marked, ReasonOK},
		"only the old one is":          {marked, same, ReasonCIDROverlap},
		"a gateway in use":             {same, withGateway("10.0.0.7"), ReasonCIDROverlap},
		"its first ranges":             {same, withRanges, ReasonOK},
		"an invalid spec":              {same, withGateway("10.9.0.1"), ReasonCIDROverlap},
		"another block size":           {same, spec(func(s *Spec) { s.BlockSize = 27 }), ReasonCIDROverlap},
		"a pool for Services":          {same, spec(func(s *Spec) { s.AllowedUses = []Use{UseLoadBalancer} }), ReasonCIDROverlap},
		"a part of the CIDR":           {same, spec(toCIDR("10.0.0.0/25")), ReasonCIDROverlap},
		"the old pool still serves":    {func(p *Pool) { p.Deleting = false }, same, ReasonCIDROverlap},
		"the old one is from future":   {func(p *Pool) { p.Features = []Feature{"Later"} }, same, ReasonCIDROverlap},
	} {
		old := deletedLAN()
		c.old(&old)
		old.Spec = old.Spec.WithDefaults()
		pools := []Pool{old, valid("office", "10.0.0.0/24", c.next)}
		ev := Evidence{Ranges: []Range{blockOfLAN}, IsAllocated: isAmong("10.0.0.7")}
		takesOver := c.want == ReasonOK || c.want == ReasonDisabled
		for round := range 2 {
			pools = Decide(pools, ev)
			got := pools[1]
			hasBlock := OfBlock(pools, blockOfLAN.Pool, blockOfLAN.CIDR) == 1
			if got.Status.Reason != c.want || got.SuccessorOf(old) != takesOver || hasBlock != takesOver || got.Status.Finalizer != takesOver {
				t.Errorf("%s, round %d: got %+v, which has the block: %t; want %s", name, round, got, hasBlock, c.want)
			}
			if keepsEnds := got.FormerRole(netip.MustParseAddr("10.0.0.127")) != ""; keepsEnds != takesOver {
				t.Errorf("%s, round %d: the former broadcast address is withheld: %t", name, round, keepsEnds)
			}
		}
	}
}

// Of several reasons the gravest counts, so that nobody is advised to make a change that would not help.
func TestJudgeRename(t *testing.T) {
	marked, otherSize := spec(func(s *Spec) { s.PodNetwork = true }), spec(func(s *Spec) { s.BlockSize = 27 })
	forServices := spec(func(s *Spec) { s.AllowedUses = []Use{UseLoadBalancer} })
	usedGateway := spec(func(s *Spec) { s.Gateway.Addr = netip.MustParseAddr("10.0.0.7") })
	old := valid("lan", "10.0.0.0/24", marked)
	for want, changes := range map[Verdict][]func(*Pool){
		NoHeir:                {spec(toCIDR("10.0.0.0/25")), forServices},
		HeirServesNoPods:      {forServices, otherSize},
		HeirHasOtherBlockSize: {otherSize, usedGateway},
		HeirIsRefusedEdit:     {usedGateway, disabled},
		HeirIsDisabled:        {disabled},
		HeirLacksMark:         nil,
		HeirFits:              {marked},
	} {
		ev := Evidence{Ranges: []Range{blockOfLAN}, IsAllocated: isAmong("10.0.0.7")}
		if got := JudgeRename(old, valid("office", "10.0.0.0/24", changes...), ev); got.Verdict != want {
			t.Errorf("got %+v, want the verdict %d", got, want)
		}
	}
	old.Deleting = true
	if got := JudgeRename(old, valid("office", "10.0.0.0/24", marked, disabled), Evidence{}); got.Verdict != HeirFits {
		t.Errorf("the old pool allocates nothing either, but got %+v", got)
	}
}

// A command that deletes a pool expects the heir that activation will choose.
func TestFindHeir(t *testing.T) {
	marked := spec(func(s *Spec) { s.PodNetwork = true })
	old := valid("lan", "10.0.0.0/24", was(ReasonOK), marked)
	old.UID = "uid-of-lan"
	waiting := func(name string, changes ...func(*Pool)) Pool { return valid(name, "10.0.0.0/24", changes...) }
	otherDeleted := valid("other", "10.1.0.0/24", was(ReasonOK), func(p *Pool) { p.Deleting = true })
	successor := waiting("b", was(ReasonOK), func(p *Pool) { p.Succeeds = old.UID })
	for name, c := range map[string]struct {
		others      []Pool // The first name counts as the oldest.
		want        string
		wantVerdict Verdict
	}{
		"the heir of another pool":      {[]Pool{otherDeleted, valid("a", "10.1.0.0/24")}, "", NoHeir},
		"two fit":                       {[]Pool{waiting("b", marked), waiting("a", marked)}, "a", HeirFits},
		"only the younger has the mark": {[]Pool{waiting("a"), waiting("b", marked)}, "b", HeirFits},
		"both lack the mark":            {[]Pool{waiting("b"), waiting("a")}, "a", HeirLacksMark},
		"the older is disabled":         {[]Pool{waiting("a", marked, disabled), waiting("b", marked)}, "a", HeirIsDisabled},
		"one has taken over":            {[]Pool{waiting("a", marked), successor}, "b", HeirFits},
	} {
		if got := FindHeir(old, append(c.others, old), Evidence{}); got.To != c.want || got.Verdict != c.wantVerdict {
			t.Errorf("%s: got %+v, want %q with the verdict %d", name, got, c.want, c.wantVerdict)
		}
	}
}

func TestOnlyOnePoolTakesOver(t *testing.T) {
	older, younger := valid("z", "10.0.0.0/24"), valid("a", "10.0.0.0/24")
	younger.Created = older.Created.Add(time.Second)
	part := valid("lan-0", "10.0.0.0/25", was(ReasonOK))
	part.Succeeds = deletedLAN().UID
	for name, c := range map[string]struct {
		others []Pool
		want   []string
	}{
		"the older is listed first": {[]Pool{older, younger}, []string{"z"}},
		"the older is listed last":  {[]Pool{younger, older}, []string{"z"}},
		"the pool has been split":   {[]Pool{older, part}, []string{"lan-0"}},
	} {
		var got []string
		for _, p := range Decide(append(c.others, deletedLAN()), Evidence{Ranges: []Range{blockOfLAN}}) {
			if p.Succeeds != "" || p.Status.Allocatable {
				got = append(got, p.Name)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v take over, want %v", name, got, c.want)
		}
	}
}

func TestPoolOfAnotherAddressSpaceDoesNotTakeOver(t *testing.T) {
	blue := valid("blue", "10.0.0.0/24", spec(func(s *Spec) { s.AddressSpace, s.AssignmentMode = "blue", Manual }))
	if got := Decide([]Pool{deletedLAN(), blue}, Evidence{Ranges: []Range{blockOfLAN}})[1]; got.Succeeds != "" {
		t.Errorf("got %+v", got)
	}
}
