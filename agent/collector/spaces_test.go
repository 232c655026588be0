// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/allod/allod/agent/collector/metrics"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// emptyCluster are the facts of a cluster without nodes and pods.
type emptyCluster struct{}

func (emptyCluster) Node(string) owner.Presence { return owner.Absent }

func (emptyCluster) Owners(of ...owner.Holder) []owner.Presence {
	return slices.Repeat([]owner.Presence{owner.Absent}, len(of))
}

type emptyLiveCluster struct{}

func (emptyLiveCluster) Node(context.Context, string) (owner.Presence, error) {
	return owner.Absent, nil
}

func (emptyLiveCluster) Owner(context.Context, owner.Holder) (owner.Presence, error) {
	return owner.Absent, nil
}

// A Runner runs while its space has a pool or a record, also if the pool was gone before the collector started.
func TestRunnersFollowTheSpaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, log := t.Context(), slog.New(slog.DiscardHandler)
		must := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		spaces := memstore.New(memstore.Options{}).Store().Spaces
		cidr := netip.MustParsePrefix("10.0.0.0/28")
		empty, err := block.New(cidr, block.Host("deleted"), 1, time.Now())
		must(nil, err)
		must(spaces.Open("orphaned").Blocks.Create(ctx, cidr, empty))
		var pools mirror[pool.Pool]
		started := map[string]int{}
		s := &spaceRunners{
			task: newTask(spacesPause), pools: pools.list, withBlocks: spaces.WithBlocks,
			report: newReporter(metrics.New(), log), running: map[string]spaceRunner{},
			newRunner: func(space string, o gc.Options) *gc.Runner {
				started[space]++
				o.Store, o.Owners, o.Live = spaces.Open(space), emptyCluster{}, emptyLiveCluster{}
				o.Client = ipam.New(o.Store, ipam.Options{})
				return gc.NewRunner(o)
			},
		}
		defer startUntilStopped(ctx, func(ctx context.Context) { pools.follow(ctx, spaces.Pools, "IP pools", log, s.wake) })()
		defer startUntilStopped(ctx, func(ctx context.Context) { _ = s.run(ctx) })()
		wantRunning := func(want ...string) {
			t.Helper()
			<-time.After(time.Hour)
			synctest.Wait()
			if got := slices.Sorted(maps.Keys(s.running)); !slices.Equal(got, want) {
				t.Errorf("the spaces %q have a Runner, want %q", got, want)
			}
		}

		spec := pool.Spec{CIDR: cidr, AddressSpace: "blue", AssignmentMode: pool.Manual}.WithDefaults()
		blue, err := spaces.Open("blue").Pools.Create(ctx, "blue", pool.Pool{Name: "blue", Spec: spec})
		must(nil, err)
		wantRunning("", "blue")
		must(nil, spaces.Open("blue").Pools.Delete(ctx, blue))
		wantRunning("")
		if want := (map[string]int{"": 1, "blue": 1, "orphaned": 1}); !maps.Equal(started, want) {
			t.Errorf("started the Runners %v, want %v", started, want)
		}
	})
}

// Two spaces have blocks without a pool on one node, and both list a pool that has just changed its space.
func TestJoinedSnapshotsRepeatNoSeries(t *testing.T) {
	r := newReporter(metrics.New(), slog.New(slog.DiscardHandler))
	usage := pool.UsageOf(netip.MustParsePrefix("10.0.0.0/28"), pool.Unassignable{}, nil, nil)
	s := gc.Snapshot{Pools: []gc.PoolUse{{Pool: pool.Pool{Name: "lan"}, Usage: usage}}, Nodes: []gc.NodeUse{{Node: "a", InUse: 2}}}
	r.addSpace("", nil).Scanned(s, 0)
	r.addSpace("blue", nil).Scanned(s, 0)
	registry := prometheus.NewRegistry()
	registry.MustRegister(r.Metrics)
	if _, err := registry.Gather(); err != nil {
		t.Error(err)
	}
	if joined, _ := r.takeSnapshot(); !slices.Equal(joined.Nodes, []gc.NodeUse{{Node: "a", InUse: 4}}) {
		t.Errorf("the nodes are %+v", joined.Nodes)
	}
}

// The status of an IPAMClaim would be cleared if the old Snapshot of its space counted twice.
func TestClaimsWaitForEverySpace(t *testing.T) {
	r := newReporter(metrics.New(), slog.New(slog.DiscardHandler))
	plain, blue := r.addSpace("", nil), r.addSpace("blue", nil)
	for i, step := range []struct {
		pass gc.Observer
		want bool
	}{{plain, false}, {blue, true}, {plain, false}, {plain, false}, {blue, true}} {
		step.pass.Scanned(gc.Snapshot{}, 0)
		if _, news := r.takeSnapshot(); news.isAllNew != step.want {
			t.Errorf("after pass %d all Snapshots are new: %t", i, news.isAllNew)
		}
	}
}

// The space blue cannot be read at first. It may have the addresses of the claim "released".
func TestUnreadableSpaceDoesNotStopTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var written []string
		var uses []gc.ClaimUse
		var logged strings.Builder
		r := newReporter(metrics.New(), slog.New(slog.NewTextHandler(&logged, nil)))
		r.claims, uses = claimsToCorrect(&written)
		r.occupied = func(context.Context) ([]pool.Occupied, error) { return nil, nil }
		spaces := map[string]gc.Observer{"": r.addSpace("", nil), "blue": r.addSpace("blue", nil), "red": r.addSpace("red", nil)}
		defer startUntilStopped(t.Context(), func(ctx context.Context) { _ = r.run(ctx) })()
		wantWritten := func(passes []string, want ...string) {
			t.Helper()
			written = nil
			for _, space := range passes {
				s := gc.Snapshot{At: time.Now()}
				if space == "red" {
					s.Claims = uses
				}
				spaces[space].Scanned(s, 0)
				synctest.Wait()
			}
			if !slices.Equal(written, want) {
				t.Errorf("passes in %q have written %q, want %q", passes, written, want)
			}
		}

		wantWritten([]string{"red", "", ""}) // one Snapshot of red is not enough
		wantWritten([]string{"red"}, "restored")
		wantWritten([]string{"", "red", "", "red"})

		<-time.After(stuckAfter)
		wantWritten([]string{"", "red"})
		<-time.After(time.Minute)
		wantWritten([]string{""})
		wantWritten([]string{"blue", "red", ""})
		wantWritten([]string{"blue"}, "released")

		if got := logged.String(); strings.Count(got, opReadSpace) != 1 || !strings.Contains(got, "blue") {
			t.Errorf("want one failure for blue, got:\n%s", got)
		}
	})
}
