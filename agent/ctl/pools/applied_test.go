// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"testing"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/ipam/pool"
)

// A pool that was stored and handed out nothing is told to be activated, once.
func TestNoteActivated(t *testing.T) {
	now := pool.DecideStatus([]pool.Pool{snapshottest.Pool()}, nil)
	for verb, want := range map[string]string{Unchanged: Activated, Configured: Configured} {
		done := []Applied{
			{Ref: store.Ref{Kind: store.KindPool, Name: "default-v4"}, Result: verb},
			{Ref: store.Ref{Kind: store.KindReservation, Name: "default-v4"}, Result: Unchanged},
		}
		noteActivatedPools(done, []pool.Pool{snapshottest.Pool()}, now)
		if done[0].Result != want || done[1].Result != Unchanged {
			t.Errorf("%s: %+v", verb, done)
		}
	}
	done := []Applied{{Ref: store.Ref{Kind: store.KindPool, Name: "default-v4"}, Result: Unchanged}}
	if noteActivatedPools(done, now, now); done[0].Result != Unchanged {
		t.Errorf("again: %+v", done)
	}
	warnOfInactivePools(done, []pool.Pool{snapshottest.Pool()})
	if done[0].Warning != "is not active and assigns no IP addresses: NotAdmitted: the collector has not activated it yet" {
		t.Errorf("warning %q", done[0].Warning)
	}
}
