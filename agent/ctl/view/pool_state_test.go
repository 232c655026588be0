// SPDX-License-Identifier: Apache-2.0

package view

import (
	"net/netip"
	"strings"
	"testing"

	"go4.org/netipx"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/ipam/pool"
)

func TestStateOfAnEditedPool(t *testing.T) {
	for reason, want := range map[string]string{
		"":                     pool.ReasonOK,
		pool.ReasonCIDROverlap: poolstate.EditPending,
	} {
		s := snapshottest.Sound(t)
		p := &s.Pools[0]
		p.Edit = &pool.Edit{Spec: p.Spec, Reason: reason, Message: "why"}
		row := PoolRows(s, Surroundings{})[0]
		if row.State != want || row.Status != pool.ReasonOK || !strings.Contains(row.StateDetails, reason) {
			t.Errorf("reason %q: got %+v, want state %s", reason, row, want)
		}
		if advice := row.Advice("allod"); advice != "" {
			t.Errorf("reason %q: the pool is active, but the advice is %q", reason, advice)
		}
		for _, graver := range []string{poolstate.Full, pool.ReasonDisabled} {
			if got := poolstate.WithEdit(graver, p.Edit); got != graver {
				t.Errorf("reason %q: %s hides %s", reason, got, graver)
			}
		}
	}
}

// A pool is full when no pod gets an address, even if its broadcast address is still available (INV-13).
func TestStateOfAFullPool(t *testing.T) {
	for lastReserved, want := range map[string]string{
		"10.64.0.253": pool.ReasonOK,
		"10.64.0.254": poolstate.Full,
		"10.64.0.255": poolstate.Full,
	} {
		s, p := snapshottest.Sound(t), snapshottest.Pool()
		p.Spec.CIDR = netip.MustParsePrefix("10.64.0.0/24")
		s.Pools = pool.DecideStatus([]pool.Pool{p}, nil)
		reserved := netipx.IPRangeFrom(p.Spec.CIDR.Addr(), netip.MustParseAddr(lastReserved))
		s.Reservations = []pool.Reservation{{Name: "most", CIDRs: reserved.Prefixes()}}
		if got := PoolRows(s, Surroundings{})[0].State; got != want {
			t.Errorf("reserved up to %s: got %s, want %s", lastReserved, got, want)
		}
	}
}

// More addresses do not help a pool that a reservation covers, such as that of the Service range.
func TestReservedPoolIsNotToldToGrow(t *testing.T) {
	for reserved, isToldToGrow := range map[string]bool{"8": false, "2": true} {
		row := PoolRow{Name: "lan", State: poolstate.Full, Usage: Usage{Capacity: "8", Reserved: reserved}}
		if advice := row.Advice("allod"); strings.Contains(advice, AdviseGrowth(0)) != isToldToGrow {
			t.Errorf("%s reserved: %s", reserved, advice)
		}
	}
}

func TestOnlyOneHostIsOfferedAPool(t *testing.T) {
	s := snapshottest.Sound(t)
	for _, s.Embedded = range []bool{false, true} {
		if advice := NoPoolsAdvice(s, "allod"); strings.Contains(advice, "apply") != s.Embedded {
			t.Errorf("embedded %t: %s", s.Embedded, advice)
		}
	}
}
