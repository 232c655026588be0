// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
)

func TestAgentFollowsTheReleaseOfAnOrphan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, pods := range [][]kube.PodState{nil, {adoptPod("u1", "10.0.0.2", nil)}} {
			s := newSpace(t)
			s.pods = pods
			must(t, s.add(sandboxOwner("u1"), addr2), s.release(addr2))
			ctx, cancel := context.WithTimeout(t.Context(), 2*orphanInterval)
			must(t, s.followReleases(ctx))
			if cancel(); s.Compared.IsShut() != (pods == nil) {
				t.Errorf("with %d pods a comparison is due: %t", len(pods), s.Compared.IsShut())
			}
		}
	})
}

func TestDirectModeEndsAReleasedEntry(t *testing.T) {
	for name, tt := range map[string]struct {
		isRecorded, isInDoubt bool
		pods                  []kube.PodState
		onInterfaces          []netip.Addr
		ends                  bool
		errOfPod              error
	}{
		"nothing is left":            {ends: true},
		"it has its record":          {isRecorded: true},
		"its pod exists":             {pods: []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}},
		"an interface has its IP":    {onInterfaces: []netip.Addr{addr2}},
		"a namespace cannot be read": {isInDoubt: true},
		"its pod cannot be read":     {errOfPod: memstore.ErrUnreachable},
		"its pod has ended":          {pods: []kube.PodState{adoptPod("u1", "10.0.0.2", func(p *kube.PodState) { p.Terminal = true })}, ends: true},
	} {
		s := newSpace(t)
		s.pods, s.errs["ReadPod"] = tt.pods, tt.errOfPod
		if must(t, s.add(sandboxOwner("u1"), addr2)); !tt.isRecorded {
			must(t, s.release(addr2))
		}
		hasEnded, err := s.Recorder.EndReleasedEntries(t.Context(), func(context.Context) ([]netip.Addr, bool) { return tt.onInterfaces, !tt.isInDoubt })
		if left := s.Recorder.Ledger.Select(isAny); err != nil || hasEnded != tt.ends || (len(left) == 0) != tt.ends {
			t.Errorf("%s: %v, and the entries %v", name, err, left)
		}
	}
}

// The DEL of u1 was lost, and its address has been released and recorded for u2 (INV-2).
func TestOutdatedEntryTakesNoNewerRecord(t *testing.T) {
	added := slotOf(sandboxOwner("u2"))
	for name, outdate := range map[string]func(testSpace){
		"its pod is gone":             func(testSpace) {},
		"its pod has another address": func(s testSpace) { s.pods = []kube.PodState{adoptPod("u1", "10.0.0.3", nil)} },
		"its sandbox has stopped": func(s testSpace) {
			s.pods, s.sandboxes = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}, map[string]sweep.Sandbox{"u1": {ID: "u1", PodUID: "u1"}}
		},
	} {
		for _, record := range []block.Slot{added, stickySlot(added, statefulSet), vmSlot(added, "vmi")} {
			s := newSpace(t)
			must(t, s.Recorder.Ledger.Put(launcherEntry()), s.book(addr2, record))
			outdate(s)
			s.adopter.suspectLoss()
			must(t, s.compare())
			if got := s.readRecord(addr2); got.Active != record.Active || got.Alternate.HasPod() {
				t.Errorf("%s: a record of type %s has become %+v", name, record.Type, got.Slot)
			}
		}
	}
}

// The entry is from before a rollback to whereabouts. Its record would get in the way of the next migration.
func TestEntryWritesNothingWhileWhereaboutsServes(t *testing.T) {
	for hasPod, want := range map[bool]verdict{true: leaveAlone, false: endEntry} {
		v := evidence{node: "node-a", entry: entryOf("u1", "10.0.0.2"), hasPod: hasPod, mayBeLost: true, isOfWhereabouts: true}
		if got := v.decide(); got != want {
			t.Errorf("with a pod %t: got %d, want %d", hasPod, got, want)
		}
	}
}

func TestDirectModeEndsNoEntryOnAListThatCannotHaveItsRecord(t *testing.T) {
	for _, tt := range []struct {
		space string
		err   error
	}{{"blue", nil}, {"", memstore.ErrUnreachable}} {
		s := newSpace(t)
		must(t, s.Recorder.Ledger.Put(with(entryOf("u1", "10.0.0.2"), func(e *ledger.Entry) { e.Space = tt.space })))
		s.faults.Hook(func(context.Context, memstore.Op) error { return tt.err })
		_, err := s.Recorder.EndReleasedEntries(t.Context(), func(context.Context) ([]netip.Addr, bool) { return nil, true })
		if left := s.Recorder.Ledger.Select(isAny); !errors.Is(err, tt.err) || len(left) != 1 {
			t.Errorf("%+v: %v, and the entries %v", tt, err, left)
		}
	}
}
