// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
)

// silentNodes is a cluster in which no node is Ready.
type silentNodes struct{ ObjectLookup }

func (silentNodes) Node(string) owner.Presence { return owner.Silent }

// The record of another machine expires whatever the grace period, the nodes and its own time are.
func TestOtherMachineExpires(t *testing.T) {
	start := time.Date(2026, 12, 2, 0, 0, 0, 0, time.UTC)
	for age, left := range map[time.Duration]time.Duration{0: time.Hour, 50 * time.Minute: 10 * time.Minute, -1000 * time.Hour: time.Hour} {
		for _, grace := range []time.Duration{0, time.Second, 24 * time.Hour} {
			s, cast := snapshottest.WithVM(t, "1 allocated foreign.a 5 type=foreign since="+start.Add(-age).Format(time.RFC3339)+" mac=02:00:00:00:00:01 seenfrom=node-a")
			s.Handles, s.Blocks[0].UID = nil, "b1"
			if found := Owners(s, cast); len(found) > 0 {
				t.Errorf("check finds %+v", found)
			}
			cfg := s.Settings()
			cfg.LeakGracePeriod = grace
			state := stateOf(s, cfg)
			for _, passed := range []time.Duration{0, left - time.Second, left} {
				plan, seen := state.Scan(silentNodes{cast}, start.Add(passed))
				if isDue := len(plan.Leaks) == 1; isDue != (passed == left) || len(seen.Pools[0].OtherMachines) != 1 {
					t.Errorf("age %v, grace %v, after %v: leaks %+v, pool %+v", age, grace, passed, plan.Leaks, seen.Pools[0])
				}
			}
		}
	}
}
