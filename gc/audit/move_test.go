// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"slices"
	"testing"
)

// moveCodes are the codes that TestWithMove plants.
var moveCodes = []Code{MoveUnderWay, MoveInterrupted, MoveConflict}

func TestWithMove(t *testing.T) {
	waiting, moved := netip.MustParseAddr("10.1.0.2"), netip.MustParseAddr("10.2.0.2")
	found := WithMove([]Finding{
		{Code: UsedNotAllocated, Addr: waiting}, {Code: UsedByAnother, Addr: waiting}, {Code: LeakedAddress, Addr: waiting}, {Code: UsedNotAllocated, Addr: moved},
	}, Move{
		Source: "flannel", Foreign: []netip.Prefix{netip.MustParsePrefix("10.1.0.0/24")}, Waiting: "a", Closed: "b",
		Conflicts: []Conflict{{moved, "two pods have it"}},
	})
	var got []Code
	for _, f := range found {
		got = append(got, f.Code)
	}
	if want := append([]Code{LeakedAddress, UsedNotAllocated}, moveCodes...); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
