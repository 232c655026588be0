// SPDX-License-Identifier: Apache-2.0

//go:build linux

package serve

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/block"
)

// stillUsedChecker answers only at the beginning of a GC or a DEL.
type stillUsedChecker struct {
	sandboxChecker
	used []block.Attachment
	err  error
}

func (c stillUsedChecker) BeginGC(context.Context, agentapi.GCRequest) ([]block.Attachment, error) {
	return c.used, c.err
}

// A GC keeps the addresses that pods still use. If it cannot read which ones these are, it fails and keeps all (INV-2).
func TestGCKeepsWhatMayStillBeUsed(t *testing.T) {
	for name, tt := range map[string]struct {
		checker stillUsedChecker
		want    []string
	}{
		"none is used":   {stillUsedChecker{}, []string{"c1"}},
		"one is used":    {stillUsedChecker{used: []block.Attachment{toBlockAttachment(attachment("c2"))}}, []string{"c1", "c2"}},
		"the read fails": {stillUsedChecker{err: errors.New("the store is unreachable")}, []string{"c1", "c2", "c3"}},
	} {
		t.Run(name, func(t *testing.T) {
			s, mem, _ := service(t)
			for _, id := range []string{"c1", "c2", "c3"} {
				add(t, s, id)
			}
			s.Checker = tt.checker
			err := s.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{attachment("c1")}})
			if !errors.Is(err, tt.checker.err) {
				t.Errorf("GC: %v, want %v", err, tt.checker.err)
			}
			if got := held(t, mem); !slices.Equal(got, tt.want) {
				t.Errorf("the store has %v, want %v", got, tt.want)
			}
		})
	}
}

func (stillUsedChecker) FindNetwork(agentapi.DelRequest) string { return "net" }

func (c stillUsedChecker) BeginDel(agentapi.DelRequest) error { return c.err }
func (stillUsedChecker) FinishDel(agentapi.DelRequest)        {}

// An entry that outlived its DEL would bring the record back, so the DEL fails and is repeated (INV-3).
func TestDelReleasesNothingIfItCannotBegin(t *testing.T) {
	s, mem, _ := service(t)
	add(t, s, "c1")
	s.Checker = stillUsedChecker{err: errors.New("the disk is read-only")}
	_, err := s.Release(t.Context(), agentapi.DelRequest{Attachment: attachment("c1")})
	if got := held(t, mem); err == nil || len(got) != 1 {
		t.Errorf("DEL: %v, and the store has %v", err, got)
	}
}

// finishingChecker counts the calls of FinishDel.
type finishingChecker struct {
	stillUsedChecker
	finished int
}

func (c *finishingChecker) FinishDel(agentapi.DelRequest) { c.finished++ }

// The sandbox of a DEL has ended even if the store does not answer, so a later ADD for it is late (INV-2).
func TestFailedDelIsFinishedToo(t *testing.T) {
	s, _, _ := service(t)
	checker := &finishingChecker{}
	s.Checker = checker
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Release(ctx, agentapi.DelRequest{Attachment: attachment("c1")}); err == nil || checker.finished != 1 {
		t.Errorf("DEL: %v, and %d calls", err, checker.finished)
	}
}
