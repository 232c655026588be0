// SPDX-License-Identifier: Apache-2.0

package search

import (
	"math/big"
	"strings"
	"testing"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

func TestAnUnnamedRangeShowsThatItHasMoreEntries(t *testing.T) {
	entries := []pool.Interval{"10.0.0.0-10.0.0.3", "10.0.0.9", "10.0.0.254/31"}
	got := listRanges([]pool.AddressRange{{Addresses: entries}, {Name: "a", Addresses: entries}, {Addresses: entries[1:2]}})
	if want := "10.0.0.0-10.0.0.3 (+2 more), a, 10.0.0.9"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReservedPoolGetsNoHint(t *testing.T) {
	for _, tt := range []struct {
		usable, reserved int64
		hasHint          bool
	}{{0, 4, false}, {1, 3, true}, {0, 0, true}} {
		e := &ExhaustedError{Pools: []PoolReport{{Name: "lan", Reserved: big.NewInt(tt.reserved), Barred: new(big.Int), Usable: big.NewInt(tt.usable)}}}
		if strings.Contains(e.Error(), e.hint(problem.Agent)) != tt.hasHint {
			t.Errorf("%+v: %v", tt, e)
		}
	}
}

// Without a cause of its own, the error would be tagged as that of a full pool.
func TestLostBlockHasItsOwnCause(t *testing.T) {
	for _, lost := range []string{"", "block 10.0.0.0/26"} {
		h := home.Homes{Store: &records.Store{}}.Open(block.Host("node-a"), home.Terms{}, &records.View{})
		s := New(h, Criteria{}, nil, nil).newSurvey(Want{Family: pool.V4}, pool.Selection{})
		s.lostBlock = lost
		if _, hasCause := problem.FindCause(s.exhaustedError()); hasCause != (lost != "") {
			t.Errorf("%q: has a cause: %t", lost, hasCause)
		}
	}
}
