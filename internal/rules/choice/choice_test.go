// SPDX-License-Identifier: Apache-2.0

package choice

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/internal/rules/permit"
)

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
		facts InterfaceFacts
		want  string // the IPs, then those that are given up; or the error
	}{
		"named IPs decide both families":      {InterfaceFacts{Num6: 1, Named: []netip.Addr{a}, Held: []Held{{Addr: six, IsOfInterface: true, IsSurelyOwn: true}}}, "Named 10.0.0.1, -fd00::1"},
		"a reserved IP only its own":          {InterfaceFacts{Num6: 1, Reserved: []Reservation{{Addr: a}}}, "Reserved 10.0.0.1, Automatic"},
		"no IP of an unwanted family":         {InterfaceFacts{Reserved: []Reservation{{Addr: six}}}, "Automatic"},
		"its own IP before a spare one":       {InterfaceFacts{Held: []Held{{Addr: b}, own}}, "Kept 10.0.0.1"},
		"a reported IP before all others":     {InterfaceFacts{Reported: []netip.Addr{b}, Reserved: []Reservation{{Addr: a}}, Held: []Held{own}}, "Guest 10.0.0.2, -10.0.0.1"},
		"but not before the guest's record":   {InterfaceFacts{Reported: []netip.Addr{b}, Held: with(inGuest, func(h *Held) { h.Verdict.Outcome = permit.Another })}, "Automatic, -10.0.0.1"},
		"nor before a named IP":               {InterfaceFacts{Reported: []netip.Addr{b}, Named: []netip.Addr{a}}, "Named 10.0.0.1"},
		"a conflict":                          {InterfaceFacts{Reserved: conflict, Held: []Held{own}}, "two MAC addresses"},
		"a conflict in a migration":           {InterfaceFacts{Reserved: conflict, GuestHasInterface: true}, "Automatic"},
		"a named IP beside a conflict":        {InterfaceFacts{Reserved: conflict, Named: []netip.Addr{a}}, "Named 10.0.0.1"},
		"a kept IP that is refused":           {InterfaceFacts{Held: with(own, func(h *Held) { h.Verdict.Outcome = permit.Refused })}, "10.0.0.1: " + string(Forbidden)},
		"a kept IP of other pools":            {InterfaceFacts{Held: with(own, func(h *Held) { h.Verdict.Outcome = permit.Another })}, "Automatic, -10.0.0.1"},
		"a kept IP that does not work":        {InterfaceFacts{Held: with(own, func(h *Held) { h.Obstacle = "x" })}, "Automatic, -10.0.0.1"},
		"a kept IP for a sibling":             {InterfaceFacts{Held: with(own, func(h *Held) { h.IsForOtherInterface = true })}, "Automatic"},
		"a claim's IP for a sibling":          {InterfaceFacts{Held: with(own, func(h *Held) { h.IsForOtherInterface, h.IsOfClaim = true, true })}, "Automatic, -10.0.0.1"},
		"a spare IP for a sibling":            {InterfaceFacts{Held: []Held{{Addr: a, IsForOtherInterface: true}}}, "Automatic"},
		"the guest's IP for a sibling":        {InterfaceFacts{Held: with(inGuest, func(h *Held) { h.IsForOtherInterface = true })}, "Guest 10.0.0.1"},
		"the target's IP before the source's": {InterfaceFacts{GuestHasInterface: true, Held: []Held{{Addr: b, IsOfInterface: true, IsInSandbox: true}, inGuest}}, "Guest 10.0.0.2, -10.0.0.1"},
		"the sandbox's IP before a reserved":  {InterfaceFacts{Reserved: []Reservation{{Addr: b}}, Held: []Held{inSandbox}}, "Kept 10.0.0.1"},
		"but not before a named one":          {InterfaceFacts{Named: []netip.Addr{b}, Held: []Held{inSandbox}}, "Named 10.0.0.2, -10.0.0.1"},
		"nor if it is of other pools":         {InterfaceFacts{Held: with(inSandbox, func(h *Held) { h.Verdict.Outcome = permit.Another })}, "Automatic, -10.0.0.1"},
		"the guest's IP does not work":        {InterfaceFacts{Held: with(inGuest, func(h *Held) { h.Obstacle = "x" })}, "10.0.0.1: " + string(CannotFollow)},
		"and it may stay behind":              {InterfaceFacts{Held: with(inGuest, func(h *Held) { h.Obstacle, h.MayStayBehind = "x", true })}, "Automatic, -10.0.0.1"},
		"but not if it is named": {
			InterfaceFacts{Named: []netip.Addr{a}, Held: with(inGuest, func(h *Held) { h.Obstacle, h.MayStayBehind = "x", true })}, "10.0.0.1: " + string(CannotFollow),
		},
		"the guest's IP is no longer named": {InterfaceFacts{Named: []netip.Addr{b}, Held: []Held{inGuest}}, "10.0.0.1: " + string(RequestIsChanged)},
		"and was on another network":        {InterfaceFacts{Named: []netip.Addr{b}, Held: with(inGuest, func(h *Held) { h.IsSurelyOwn = false })}, "Named 10.0.0.2"},
	} {
		tt.facts.Num4 = 1
		if got := describe(Decide(tt.facts)); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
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
