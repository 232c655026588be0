// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/cni/direct/journal"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam/block"
)

// Only the ADD of the same sandbox and interface makes a report certain (INV-1, INV-2).
func TestConfirmReports(t *testing.T) {
	type entries = []journal.Entry
	addr := netip.MustParseAddr("10.0.0.1")
	reported := usage.Use{
		Addr: addr, Evidence: usage.Annotated, IsGuess: true,
		Owner: block.Owner{Namespace: "shop", PodUID: "u1", ContainerID: "c1", IfName: "net1", Network: "office"},
	}
	confirmed := with(reported, func(u *usage.Use) {
		u.Evidence, u.IsInJournal, u.IsGuess, u.Owner.Network = usage.Proven, true, false, "lan"
	})
	add := journal.Entry{
		Event: journal.Allocated, Why: journal.ByADD, Addr: addr, AddressSpace: "blue",
		Holder: journal.Holder{Namespace: "shop", PodUID: "u1", ContainerID: "c1", IfName: "net1", Network: "lan"},
	}
	other := func(change func(*journal.Entry)) journal.Entry { return with(add, change) }
	del := other(func(e *journal.Entry) { e.Event, e.Why = journal.Released, journal.ByDEL })
	for name, tt := range map[string]struct {
		entries entries
		want    []usage.Use
	}{
		"its ADD":                       {entries{add}, []usage.Use{confirmed}},
		"its ADD in another space":      {entries{other(func(e *journal.Entry) { e.AddressSpace = "" })}, nil},
		"the ADD of a VM's pod":         {entries{other(func(e *journal.Entry) { e.Type = block.VM })}, []usage.Use{with(confirmed, func(u *usage.Use) { u.Evidence = usage.Reported })}},
		"no entry":                      {nil, []usage.Use{reported}},
		"another address":               {entries{other(func(e *journal.Entry) { e.Addr = addr.Next() })}, []usage.Use{reported}},
		"another pod":                   {entries{other(func(e *journal.Entry) { e.PodUID = "u2" })}, []usage.Use{reported}},
		"its UID in another namespace":  {entries{other(func(e *journal.Entry) { e.Namespace = "kube-system" })}, []usage.Use{reported}},
		"another interface":             {entries{other(func(e *journal.Entry) { e.IfName = "net2" })}, []usage.Use{reported}},
		"another sandbox":               {entries{other(func(e *journal.Entry) { e.ContainerID = "c0" })}, []usage.Use{reported}},
		"an earlier guess":              {entries{other(func(e *journal.Entry) { e.Why = journal.ByRecovery })}, []usage.Use{reported}},
		"released":                      {entries{add, del}, []usage.Use{reported}},
		"retained":                      {entries{add, with(del, func(e *journal.Entry) { e.Event = journal.Retained })}, []usage.Use{reported}},
		"given to another pod":          {entries{add, other(func(e *journal.Entry) { e.PodUID = "u2" })}, []usage.Use{reported}},
		"given to a migration's target": {entries{add, other(func(e *journal.Entry) { e.PodUID, e.Type = "u2", block.VM })}, []usage.Use{confirmed}},
		"the same in another space":     {entries{add, other(func(e *journal.Entry) { e.PodUID, e.AddressSpace = "u2", "" })}, []usage.Use{confirmed}},
		"released and added again":      {entries{add, del, add}, []usage.Use{confirmed}},
		"a wrong guess was released":    {entries{add, with(del, func(e *journal.Entry) { e.AddressSpace = "" })}, []usage.Use{confirmed}},
	} {
		if got := confirmReports([]usage.Use{reported}, tt.entries, "blue"); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
	reported.Owner.ContainerID = ""
	if got := confirmReports([]usage.Use{reported}, entries{add}, "blue"); got[0].IsGuess || got[0].Evidence != usage.Reported {
		t.Errorf("without a runtime, the ADD may be that of an earlier sandbox: got %+v", got)
	}
}

// ADDs wait for the comparison, so a disk that hangs must not stop it.
func TestJournalThatHangsConfirmsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read := NewJournal(func([]netip.Addr) (journal.Extract, error) {
			<-t.Context().Done()
			return journal.Extract{Entries: make([]journal.Entry, 1)}, nil
		}, slog.New(slog.DiscardHandler))
		if got := read(t.Context(), []netip.Addr{netip.MustParseAddr("10.0.0.1")}); got != nil {
			t.Errorf("got %+v", got)
		}
	})
}
