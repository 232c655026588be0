// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// The status in show agrees with pool.Select, even if the stored condition is outdated (INV-13).
func TestStandings(t *testing.T) {
	ok := pool.DecideStatus([]pool.Pool{snapshottest.Pool()}, nil)[0]
	const advice = `: the collector (allod-gc) activates new and changed pools; if this lasts, run "kubectl allod status"`
	for name, tc := range map[string]struct {
		edit func(*pool.Pool)
		want snapshot.Standing
	}{
		"admitted": {func(*pool.Pool) {}, snapshot.Standing{Status: "OK", Message: "the pool hands out addresses"}},
		"its selectors and uses are of no matter": {func(p *pool.Pool) {
			p.Spec.NodeSelector, p.Spec.NamespaceSelector, p.Spec.AllowedUses = "zone=a", "team", []pool.Use{pool.UseTunnel}
			p.Spec.AssignmentMode = pool.Manual
		}, snapshot.Standing{Status: "OK", Message: "the pool hands out addresses"}},
		"never looked at":         {func(p *pool.Pool) { p.Status = pool.Status{} }, snapshot.Standing{Status: snapshot.NotActivated, Message: "the collector has not activated it yet"}},
		"status removed":          {func(p *pool.Pool) { p.Status = pool.Status{Finalizer: true} }, snapshot.Standing{Status: snapshot.NotActivated, Message: "its status was removed, or its activation was interrupted"}},
		"changed with kubectl":    {func(p *pool.Pool) { p.Generation++ }, snapshot.Standing{Status: snapshot.NotActivated, Message: "it is not active yet" + advice}},
		"finalizer missing":       {func(p *pool.Pool) { p.Status.Finalizer = false }, snapshot.Standing{Status: snapshot.NotActivated, Message: "it is not active yet (its finalizer is missing)" + advice}},
		"being deleted, admitted": {func(p *pool.Pool) { p.Deleting = true }, snapshot.Standing{Status: "Terminating", Message: "it is being deleted, and kubectl apply does not stop that; to keep it, see docs/troubleshooting.md#a-pool-was-deleted-by-mistake"}},
		"disabled, admitted":      {func(p *pool.Pool) { p.Spec.Disabled = true }, snapshot.Standing{Status: "Disabled", Message: "it is disabled (spec.disabled)"}},
		"disabled and changed":    {func(p *pool.Pool) { p.Spec.Disabled, p.Generation = true, 2 }, snapshot.Standing{Status: "Disabled", Message: "it is disabled (spec.disabled)"}},
		"refused": {func(p *pool.Pool) {
			p.Status.Allocatable, p.Status.Reason, p.Status.Message = false, pool.ReasonBlockSizeConflict, "why"
		}, snapshot.Standing{Status: "BlockSizeConflict", Message: "why"}},
		"a reason that is none": {func(p *pool.Pool) {
			p.Status.Allocatable, p.Status.Reason, p.Status.Message = false, "Because", "so"
		}, snapshot.Standing{Status: snapshot.NotActivated, Message: "it is not active (Because: so)"}},
	} {
		p := ok
		tc.edit(&p)
		got := snapshot.Standings([]pool.Pool{p})[p.Name]
		if got != tc.want {
			t.Errorf("%s: %+v, want %+v", name, got, tc.want)
		}
		s := snapshot.Snapshot{Pools: []pool.Pool{p}}
		if u := s.Utilization(s.Reserved()).Pools[0]; (u.Available.Sign() > 0) != got.Serves() {
			t.Errorf("%s: exactly an active pool has available addresses, but it has %+v", name, u.Usage)
		}
	}
}

// Of two pools that were both active, one goes first (case D10).
func TestStandingsOfOverlap(t *testing.T) {
	a, b := snapshottest.Pool(), snapshottest.Pool()
	b.Name, b.Spec.CIDR = "late", netip.MustParsePrefix("10.64.128.0/17")
	pools := append(pool.DecideStatus([]pool.Pool{a}, nil), pool.DecideStatus([]pool.Pool{b}, nil)...)
	got := snapshot.Standings(pools)
	want := snapshot.Standing{Status: "CIDROverlap", Message: "it overlaps pool default-v4 (10.64.0.0/16), which takes precedence"}
	if !got["default-v4"].Serves() || got["late"] != want {
		t.Errorf("%+v", got)
	}
}
