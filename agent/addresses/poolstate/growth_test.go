// SPDX-License-Identifier: Apache-2.0

package poolstate

import (
	"testing"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/internal/snapshot"
)

func TestFreeIPsOfManyPools(t *testing.T) {
	snapshottest.CheckGrowth(t, func(s snapshot.Snapshot) {
		space := NewSpace(s)
		for i, p := range s.Pools {
			free := int64(0)
			for run := range space.ListFree(i, "", func(string) fullness.Networks { return fullness.Networks{} }) {
				free += run.Size().Int64()
			}
			if free != 64 {
				t.Fatalf("pool %s has %d free IPs", p.Name, free)
			}
		}
	})
}
