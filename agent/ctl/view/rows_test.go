// SPDX-License-Identifier: Apache-2.0

package view

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

func TestPoolRowHasTheStanding(t *testing.T) {
	p := snapshottest.Pool() // which nobody has admitted
	row, want := PoolRows(snapshot.Snapshot{Pools: []pool.Pool{p}}, Surroundings{})[0], snapshot.Standings([]pool.Pool{p})[p.Name]
	if row.Status != want.Status || row.Message != want.Message || row.Message == "" || row.Available != "0" {
		t.Errorf("row %+v, want %+v", row, want)
	}
}

// The MAC address in a sticky record is not that of its owner.
func TestAddressRowHasOnlyTheMACOfItsOwner(t *testing.T) {
	const mac = "02:00:00:00:00:01"
	for kind, want := range map[block.Type]string{block.Sticky: "", block.Foreign: mac} {
		slot := block.Slot{State: block.Allocated, Type: kind, Handle: "h", Active: block.Owner{MAC: mac, Keeper: "statefulset/web"}}
		if got := NewAddressRow(snapshot.Snapshot{}, snapshot.Block{}, netip.MustParseAddr("10.64.0.1"), slot).MAC; got != want {
			t.Errorf("%s: got %q, want %q", kind, got, want)
		}
	}
}

// With any stored text nothing panics, every object is either read or reported, and show lists as
// many addresses as check counts.
func FuzzSnapshot(f *testing.F) {
	f.Add("10-64-0-64-29", `{"metadata":{"name":"10-64-0-64-29","labels":{"ipam.allod.io/pool":"p"}},"spec":{"format":1,"cidr":"10.64.0.64/29","affinity":"host:a","sequence":"1020","queue":"0,2-3,5-7","slots":["`+snapshottest.LineWeb0+`","`+snapshottest.LineCold+`"]}}`,
		`{"metadata":{"name":"p"},"spec":{"cidr":"10.64.0.0/16","blockSize":29,"gateway":"first"}}`,
		`{"spec":{"state":"confirmed","name":"a","cidr":"10.64.0.64/29","pool":"p","blockSequence":"7"}}`)
	f.Add("fd00--7e-127", `{"spec":{"cidr":"fd00::7e/127","queue":"0","slots":["1 x"]}}`, `{"spec":{"cidr":"::/0"}}`, `{}`)
	f.Add("b", `null`, `[]`, `{"spec":{"cidr":"10.64.0.64/33"}}`)
	f.Fuzz(func(t *testing.T, key, b, p, a string) {
		s := snapshot.Read(snapshottest.Tx{kv.Blocks: {key: b}, kv.Pools: {"p": p}, kv.Affinities: {"a.10-64-0-64-29": a}})
		if n := len(s.Blocks) + len(s.Pools) + len(s.Affinities) + len(s.Unreadable); n != 3 {
			t.Fatalf("%d of 3 objects accounted for", n)
		}
		r := NewReport(s, audit.Objects(s, nil))
		if r.Summary.Problems+r.Summary.Notices != len(r.Problems) {
			t.Fatalf("summary %+v of %d findings", r.Summary, len(r.Problems))
		}
		for _, found := range audit.Owners(s, snapshottest.Cast{}) {
			if len(found.Holders()) == 0 {
				t.Fatalf("%+v is about nobody", found)
			}
		}
		if rows := slices.Collect(AddressRows(s)); len(rows) != r.Summary.Allocated+r.Summary.Cooling {
			t.Fatalf("show lists %d addresses, check counts %d + %d", len(rows), r.Summary.Allocated, r.Summary.Cooling)
		}
		PoolRows(s, Surroundings{})
		BlockRows(s, Surroundings{})
		BlocksWithoutPool(s)
		for row := range AddressRows(s) {
			addr, err := netip.ParseAddr(row.Address)
			if err != nil || len(RowsOfAddress(s, addr)) == 0 {
				t.Fatalf("row %+v: %v", row, err)
			}
		}
	})
}
