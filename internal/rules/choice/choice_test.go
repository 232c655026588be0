// SPDX-License-Identifier: Apache-2.0

package choice

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/pool"
)

// crossing is an interface on a network with IPv4.
type crossing struct {
	Num6              int
	Named, Reported   []netip.Addr
	Reserved          []Reservation
	Held              []Held
	GuestHasInterface bool
	Persistence       Persistence
}

func (c crossing) decide() (Decision, error) {
	r, err := Request{V4: FamilyRequest{Count: 1}, V6: FamilyRequest{Count: c.Num6}}.WithNamed(c.Named).WithReserved(c.Reserved, c.GuestHasInterface)
	if err != nil {
		return Decision{}, err
	}
	return Decide(InterfaceFacts{
		Request: r, Held: c.Held, Persistence: c.Persistence, GuestHasInterface: c.GuestHasInterface, Reported: c.Reported, IsReportKnown: c.Reported != nil,
	})
}

// The test in agent/node/podattach goes through all crossings, with the library. These are the cases that it cannot reach.
func TestDecide(t *testing.T) {
	a, b, six := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("fd00::1")
	inGuest := Held{Addr: a, IsOfInterface: true, IsSurelyOwn: true, IsInGuest: true}
	own := Held{Addr: a, IsOfInterface: true, IsSurelyOwn: true}
	inSandbox := Held{Addr: a, IsOfInterface: true, IsSurelyOwn: true, IsInSandbox: true}
	with := func(h Held, change func(*Held)) []Held {
		change(&h)
		return []Held{h}
	}
	conflict := []Reservation{{b, errors.New("two MAC addresses")}}
	for name, tt := range map[string]struct {
		facts crossing
		want  string // the IPs, then those that are given up; or the error
	}{
		"named IPs decide both families":      {crossing{Num6: 1, Named: []netip.Addr{a}, Held: []Held{{Addr: six, IsOfInterface: true, IsSurelyOwn: true}}}, "Named 10.0.0.1, -fd00::1"},
		"a reserved IP only its own":          {crossing{Num6: 1, Reserved: []Reservation{{Addr: a}}}, "Reserved 10.0.0.1, Automatic"},
		"no IP of an unwanted family":         {crossing{Reserved: []Reservation{{Addr: six}}}, "Automatic"},
		"its own IP before a spare one":       {crossing{Held: []Held{{Addr: b}, own}}, "Kept 10.0.0.1"},
		"a reported IP before all others":     {crossing{Reported: []netip.Addr{b}, Reserved: []Reservation{{Addr: a}}, Held: []Held{own}}, "Guest 10.0.0.2, -10.0.0.1"},
		"but not before the guest's record":   {crossing{Reported: []netip.Addr{b}, Held: with(inGuest, func(h *Held) { h.Verdict.Outcome = permit.Another })}, "Automatic, -10.0.0.1"},
		"nor before a named IP":               {crossing{Reported: []netip.Addr{b}, Named: []netip.Addr{a}}, "Named 10.0.0.1"},
		"a conflict":                          {crossing{Reserved: conflict, Held: []Held{own}}, "two MAC addresses"},
		"a conflict in a migration":           {crossing{Reserved: conflict, GuestHasInterface: true}, "Automatic"},
		"a named IP beside a conflict":        {crossing{Reserved: conflict, Named: []netip.Addr{a}}, "Named 10.0.0.1"},
		"a kept IP that is refused":           {crossing{Held: with(own, func(h *Held) { h.Verdict.Outcome = permit.Refused })}, "10.0.0.1: " + string(Forbidden)},
		"a kept IP of other pools":            {crossing{Held: with(own, func(h *Held) { h.Verdict.Outcome = permit.Another })}, "Automatic, -10.0.0.1"},
		"a kept IP that does not work":        {crossing{Held: with(own, func(h *Held) { h.Obstacle = "x" })}, "Automatic, -10.0.0.1"},
		"a kept IP for a sibling":             {crossing{Held: with(own, func(h *Held) { h.IsForOtherInterface = true })}, "Automatic"},
		"a claim's IP for a sibling":          {crossing{Held: with(own, func(h *Held) { h.IsForOtherInterface, h.IsOfClaim = true, true })}, "Automatic, -10.0.0.1"},
		"a spare IP for a sibling":            {crossing{Held: []Held{{Addr: a, IsForOtherInterface: true}}}, "Automatic"},
		"the guest's IP for a sibling":        {crossing{Held: with(inGuest, func(h *Held) { h.IsForOtherInterface = true })}, "Guest 10.0.0.1"},
		"the target's IP before the source's": {crossing{GuestHasInterface: true, Held: []Held{{Addr: b, IsOfInterface: true, IsInSandbox: true}, inGuest}}, "Guest 10.0.0.2, -10.0.0.1"},
		"the sandbox's IP before a reserved":  {crossing{Reserved: []Reservation{{Addr: b}}, Held: []Held{inSandbox}}, "Kept 10.0.0.1"},
		"but not before a named one":          {crossing{Named: []netip.Addr{b}, Held: []Held{inSandbox}}, "Named 10.0.0.2, -10.0.0.1"},
		"nor if it is of other pools":         {crossing{Held: with(inSandbox, func(h *Held) { h.Verdict.Outcome = permit.Another })}, "Automatic, -10.0.0.1"},
		"the guest's IP does not work":        {crossing{Held: with(inGuest, func(h *Held) { h.Obstacle = "x" })}, "10.0.0.1: " + string(CannotFollow)},
		"and it may stay behind":              {crossing{Held: with(inGuest, func(h *Held) { h.Obstacle, h.MayStayBehind = "x", true })}, "Automatic, -10.0.0.1"},
		"but not if it is named": {
			crossing{Named: []netip.Addr{a}, Held: with(inGuest, func(h *Held) { h.Obstacle, h.MayStayBehind = "x", true })}, "10.0.0.1: " + string(CannotFollow),
		},
		"the guest's IP is no longer named": {crossing{Named: []netip.Addr{b}, Held: []Held{inGuest}}, "10.0.0.1: " + string(RequestIsChanged)},
		"and was on another network":        {crossing{Named: []netip.Addr{b}, Held: with(inGuest, func(h *Held) { h.IsSurelyOwn = false })}, "Named 10.0.0.2"},
	} {
		if got := describe(tt.facts.decide()); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestPersistence(t *testing.T) {
	a, b := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	inGuest := []Held{{Addr: a, IsOfInterface: true, IsSurelyOwn: true, IsInGuest: true}}
	for name, tt := range map[string]struct {
		facts crossing
		want  string
	}{
		"enabled":             {crossing{Held: inGuest}, "Guest 10.0.0.1"},
		"disabled":            {crossing{Held: inGuest, Persistence: Persistence{IsDisabled: true}}, "Automatic"},
		"a report":            {crossing{Reported: []netip.Addr{a}, Persistence: Persistence{IsDisabled: true}}, "Automatic"},
		"the pod's own IP":    {crossing{Held: []Held{{Addr: a, IsOfInterface: true, IsOfPod: true}}, Persistence: Persistence{IsDisabled: true}}, "Kept 10.0.0.1"},
		"a claim":             {crossing{Held: inGuest, Persistence: Persistence{IsDisabled: true, HasClaim: true}}, "Guest 10.0.0.1"},
		"an earlier ADD":      {crossing{Held: inGuest, Persistence: Persistence{IsDisabled: true, PodHasIPOfVM: true}}, "Guest 10.0.0.1"},
		"a MAC reservation":   {crossing{Held: inGuest, Reserved: []Reservation{{Addr: b}}, Persistence: Persistence{IsDisabled: true}}, "Guest 10.0.0.1"},
		"the guest's, named":  {crossing{Held: inGuest, Named: []netip.Addr{a}, Persistence: Persistence{IsDisabled: true, IsNamedInUse: true}}, "Guest 10.0.0.1"},
		"a free one is named": {crossing{Held: inGuest, Named: []netip.Addr{b}, Persistence: Persistence{IsDisabled: true}}, "Named 10.0.0.2"},
	} {
		tt.facts.GuestHasInterface = true
		if got := describe(tt.facts.decide()); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestWhenTheReportIsNeeded(t *testing.T) {
	a := netip.MustParseAddr("10.0.0.1")
	own := Held{Addr: a, IsOfInterface: true, IsSurelyOwn: true}
	inGuest, leftBehind := own, own
	inGuest.IsInGuest = true
	leftBehind.IsInGuest, leftBehind.Obstacle, leftBehind.MayStayBehind = true, "x", true
	for name, tt := range map[string]struct {
		facts crossing
		want  bool
	}{
		"no record":                   {crossing{GuestHasInterface: true}, true},
		"only that of an earlier run": {crossing{GuestHasInterface: true, Held: []Held{own}}, true},
		"none of one family":          {crossing{GuestHasInterface: true, Num6: 1, Held: []Held{inGuest}}, true},
		"a record":                    {crossing{GuestHasInterface: true, Held: []Held{inGuest}}, false},
		"a record that is given up":   {crossing{GuestHasInterface: true, Held: []Held{leftBehind}}, false},
		"no guest":                    {crossing{}, false},
		"it has been read":            {crossing{GuestHasInterface: true, Reported: []netip.Addr{}}, false},
		"a named IP":                  {crossing{GuestHasInterface: true, Named: []netip.Addr{a}}, false},
	} {
		if d, err := tt.facts.decide(); err != nil || d.NeedsReport != tt.want {
			t.Errorf("%s: got %+v, %v", name, d, err)
		}
	}
}

func TestWhatReplacesAHeldIPThatIsGone(t *testing.T) {
	a, b := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	for want, fixed := range map[string][]FixedIP{"Automatic": nil, "Named 10.0.0.1": {{a, Named}}, "Reserved 10.0.0.2": {{b, Reserved}}} {
		r := Request{V4: FamilyRequest{Count: 1}, Fixed: fixed}
		d, err := Decide(InterfaceFacts{Request: r, Held: []Held{{Addr: a, IsOfInterface: true, IsInSandbox: true}}})
		if got := describe(d.Without(a, r), err); !d.Keeps(a) || got != want {
			t.Errorf("got %q after %+v, want %q", got, d, want)
		}
	}
}

// The library knows no guest. It must get the guest's IP as a fixed one, also if an earlier sandbox of the target has it.
func TestRequestForTheIPOfAGuest(t *testing.T) {
	a := netip.MustParseAddr("10.0.0.1")
	whole := Request{V4: FamilyRequest{1, []string{"lan/auto"}}, V6: FamilyRequest{1, []string{"six"}}}
	for _, isHeld := range []bool{true, false} {
		r := whole.For([]IP{{Family: pool.V4, Source: Guest, Addr: a, IsHeld: isHeld}})
		if !r.IsFixed(a) || r.V4.Count != 1 || r.V4.Pools != nil || r.V6.Count != 0 {
			t.Errorf("held: %t: got %+v", isHeld, r)
		}
	}
}

func describe(d Decision, err error) string {
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, ip := range d.IPs {
		if ip.Source == Automatic {
			parts = append(parts, string(ip.Source))
		} else {
			parts = append(parts, fmt.Sprint(ip.Source, " ", ip.Addr))
		}
	}
	for _, addr := range d.GivenUp {
		parts = append(parts, "-"+addr.String())
	}
	return strings.Join(parts, ", ")
}
