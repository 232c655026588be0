// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/cni/direct/journal"
	"github.com/allod/allod/ipam/block"
)

// Only the ADD of the same sandbox and interface makes a report certain (INV-1, INV-2).
func TestConfirmReports(t *testing.T) {
	type entries = []journal.Entry
	addr := netip.MustParseAddr("10.0.0.1")
	reported := use{
		addr: addr, isRebuilt: true, isFromAnnotation: true, isGuess: true,
		owner: block.Owner{Namespace: "shop", PodUID: "u1", ContainerID: "c1", IfName: "net1", Network: "office"},
	}
	confirmed := with(reported, func(u *use) { u.isFromAnnotation, u.isGuess, u.isRebuilt, u.owner.Network = false, false, false, "lan" })
	add := journal.Entry{
		Event: journal.Allocated, Why: journal.ByADD, Addr: addr, AddressSpace: "blue",
		Holder: journal.Holder{Namespace: "shop", PodUID: "u1", ContainerID: "c1", IfName: "net1", Network: "lan"},
	}
	other := func(change func(*journal.Entry)) journal.Entry { return with(add, change) }
	del := other(func(e *journal.Entry) { e.Event, e.Why = journal.Released, journal.ByDEL })
	for name, tt := range map[string]struct {
		entries entries
		want    []use
	}{
		"its ADD":                      {entries{add}, []use{confirmed}},
		"its ADD in another space":     {entries{other(func(e *journal.Entry) { e.AddressSpace = "" })}, nil},
		"the ADD of a VM's pod":        {entries{other(func(e *journal.Entry) { e.Type = block.VM })}, []use{with(confirmed, func(u *use) { u.isRebuilt = true })}},
		"no entry":                     {nil, []use{reported}},
		"another address":              {entries{other(func(e *journal.Entry) { e.Addr = addr.Next() })}, []use{reported}},
		"another pod":                  {entries{other(func(e *journal.Entry) { e.PodUID = "u2" })}, []use{reported}},
		"its UID in another namespace": {entries{other(func(e *journal.Entry) { e.Namespace = "kube-system" })}, []use{reported}},
		"another interface":            {entries{other(func(e *journal.Entry) { e.IfName = "net2" })}, []use{reported}},
		"another sandbox":              {entries{other(func(e *journal.Entry) { e.ContainerID = "c0" })}, []use{reported}},
		"an earlier guess":             {entries{other(func(e *journal.Entry) { e.Why = journal.ByRecovery })}, []use{reported}},
		"released":                     {entries{add, del}, []use{reported}},
		"retained":                     {entries{add, with(del, func(e *journal.Entry) { e.Event = journal.Retained })}, []use{reported}},
		"released and added again":     {entries{add, del, add}, []use{confirmed}},
		"a wrong guess was released":   {entries{add, with(del, func(e *journal.Entry) { e.AddressSpace = "" })}, []use{confirmed}},
	} {
		if got := confirmReports([]use{reported}, tt.entries, "blue"); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
	reported.owner.ContainerID = ""
	if got := confirmReports([]use{reported}, entries{add}, "blue"); got[0].isGuess || !got[0].isRebuilt {
		t.Errorf("without a runtime, the ADD may be that of an earlier sandbox: got %+v", got)
	}
}

// ADDs wait for the comparison, so a disk that hangs must not stop it.
func TestJournalThatHangsConfirmsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read := newJournalReader(func([]netip.Addr) (journal.Extract, error) {
			<-t.Context().Done()
			return journal.Extract{Entries: make([]journal.Entry, 1)}, nil
		}, slog.New(slog.DiscardHandler))
		if got := read(t.Context(), []netip.Addr{netip.MustParseAddr("10.0.0.1")}); got != nil {
			t.Errorf("got %+v", got)
		}
	})
}
