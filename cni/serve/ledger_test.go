// SPDX-License-Identifier: Apache-2.0

//go:build linux

package serve

import (
	"errors"
	"slices"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/block"
)

// A GC keeps the addresses that pods still use. If it cannot read which ones these are, it fails and keeps all (INV-2).
func TestGCKeepsWhatMayStillBeUsed(t *testing.T) {
	for name, tt := range map[string]struct {
		ledger fakeLedger
		want   []string
	}{
		"none is used":   {fakeLedger{}, []string{"c1"}},
		"one is used":    {fakeLedger{used: []block.Attachment{block.Attachment(attachment("c2"))}}, []string{"c1", "c2"}},
		"the read fails": {fakeLedger{err: errors.New("the store is unreachable")}, []string{"c1", "c2", "c3"}},
	} {
		t.Run(name, func(t *testing.T) {
			s, mem, _ := service(t)
			for _, id := range []string{"c1", "c2", "c3"} {
				add(t, s, id)
			}
			*s.ledger = tt.ledger
			err := s.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{attachment("c1")}})
			if !errors.Is(err, tt.ledger.err) {
				t.Errorf("GC: %v, want %v", err, tt.ledger.err)
			}
			if got := held(t, mem); !slices.Equal(got, tt.want) {
				t.Errorf("the store has %v, want %v", got, tt.want)
			}
		})
	}
}

// An entry that outlived its DEL would bring the record back, so the DEL fails and is repeated (INV-3).
func TestDelReleasesNothingIfItCannotBegin(t *testing.T) {
	s, mem, _ := service(t)
	add(t, s, "c1")
	*s.ledger = fakeLedger{err: errors.New("the disk is read-only")}
	err := s.Release(t.Context(), agentapi.DelRequest{Attachment: attachment("c1")})
	if got := held(t, mem); err == nil || len(got) != 1 {
		t.Errorf("DEL: %v, and the store has %v", err, got)
	}
}

// The sandbox of a DEL has ended even if the store does not answer, so a later ADD for it is late (INV-2).
func TestFailedDelIsFinishedToo(t *testing.T) {
	s, _, faults := service(t)
	faults.DeadFrom(1)
	if err := s.Release(t.Context(), agentapi.DelRequest{Attachment: attachment("c1")}); err == nil || s.ledger.finished != 1 {
		t.Errorf("DEL: %v, and %d calls", err, s.ledger.finished)
	}
}
