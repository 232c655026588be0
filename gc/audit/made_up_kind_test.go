// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// printer is all that the file of a new kind of owner needs. A printer keeps its address while its object exists.
var printer = owner.Kind{
	Noun:       "printer",
	IsNamedBy:  func(s block.Slot) bool { return s.State == block.Allocated && s.Active.Keeper != "" && !s.Unknown() },
	MinGrace:   30 * time.Minute,
	GraceIfOff: 30 * time.Minute,
	Observe: func(l owner.Lookup, a netip.Addr, s *block.Slot) owner.Observation {
		return owner.Observation{Owner: l.Keeping(owner.Holder{Type: s.Type, Owner: s.Active, Addr: a}).Keeper}
	},
	DescribeLeak: func(owner.Reason, block.Slot) string { return "that printer is scrapped" },
	Advice:       owner.Advice{Stays: "Printers keep their addresses", NewAddress: problem.Plain("delete the printer")},
}

// livePrinter answers live reads.
type livePrinter struct{ is owner.Presence }

func (l livePrinter) Keeping(context.Context, owner.Holder) (owner.Keeping, error) {
	return owner.Keeping{Keeper: l.is}, nil
}

func (livePrinter) Node(context.Context, string) (owner.Presence, error) { return owner.Present, nil }

func (livePrinter) Owner(context.Context, owner.Holder) (owner.Presence, error) {
	return owner.Unknown, nil
}

// One Kind and one row are enough for the collector, check and who-has.
func TestMadeUpKind(t *testing.T) {
	const leak = "allocated to Printer shop/hall, and that printer is scrapped"
	const leaked = "Leaked: the printer was deleted or has finished. The IP is released after 30m0s (leakGracePeriod)"
	for _, tc := range []struct {
		name         string
		hasRow       bool
		cached, live owner.Presence
		finding, why string
		released     bool
	}{
		{"without the row", false, owner.Absent, owner.Absent, "", reasonTexts[owner.UnknownType], false},
		{"it exists", true, owner.Present, owner.Present, "", "In use: the printer exists", false},
		{"it is gone", true, owner.Absent, owner.Absent, leak, leaked, true},
		{"only the live read finds it", true, owner.Absent, owner.Present, leak, leaked, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if before := owner.Table; tc.hasRow {
				owner.Table = append(slices.Clone(before), owner.Row{Type: "printer", Kind: &printer})
				t.Cleanup(func() { owner.Table = before })
			}
			s, cast := snapshottest.WithVM(t, "1 allocated hall 5 type=printer pod=shop/ keeper=Printer.example.com/hall")
			s.Handles, s.Blocks[0].UID = nil, "b1"
			lookup := withKeeper{Cast: cast, keeping: owner.Keeping{Keeper: tc.cached}}
			at := s.Find(s.Blocks[0].Addr(1))[0]

			var found []string
			for _, f := range Owners(s, lookup) {
				found = append(found, f.What)
			}
			if got := strings.Join(found, "; "); got != tc.finding {
				t.Errorf("check finds %q, want %q", got, tc.finding)
			}

			policy := gc.Policy{Grace: s.Settings().LeakGracePeriod}
			node, is := gc.PresenceOf(lookup, at.Addr, at.Slot)
			_, reason := gc.Classify(at.Slot.Type, node, is, policy, 0)
			if got := Explain(reason, at.Addr, at.Slot, policy.GraceOf(at.Slot.Type).String(), owner.Present, problem.Agent); got != tc.why {
				t.Errorf("explained as %q, want %q", got, tc.why)
			}
			if _, advice := AdviceFor(at.Slot); advice.IsZero() == tc.hasRow {
				t.Errorf("advice %q", advice)
			}

			clock := clocktesting.NewFakePassiveClock(time.Date(2026, 12, 2, 0, 0, 0, 0, time.UTC))
			store, err := s.Copy(t.Context(), clock)
			if err != nil {
				t.Fatal(err)
			}
			runner := gc.NewRunner(gc.Options{
				Store: store, Client: ipam.New(store, ipam.Options{Clock: clock}), Clock: clock, Owners: lookup, Live: livePrinter{is: tc.live},
			})
			if err := runner.Once(t.Context(), func(d time.Duration) { clock.SetTime(clock.Now().Add(d)) }); err != nil {
				t.Fatal(err)
			}
			e, err := store.Blocks.Get(t.Context(), at.Block.CIDR)
			if err != nil {
				t.Fatal(err)
			}
			if slot, _ := e.Value.Slot(at.Addr); (slot.State != block.Allocated) != tc.released {
				t.Errorf("after the collector the address is %s", slot.State)
			}
		})
	}
}
