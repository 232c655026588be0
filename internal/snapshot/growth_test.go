// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"testing"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

func TestFindDoesNotIndexAllBlocks(t *testing.T) {
	snapshottest.CheckGrowth(t, func(s snapshot.Snapshot) {
		for _, b := range s.Blocks {
			s.Find(b.CIDR.Addr())
			s.FindInAllSpaces(b.CIDR.Addr())
		}
	})
}

func TestWhereAllocatesOnlyItsResult(t *testing.T) {
	places := snapshottest.LANs(t, 300).Where(func(block.Slot) bool { return true })
	if len(places) != 300 || cap(places) > 310 {
		t.Errorf("got %d places, with room for %d", len(places), cap(places))
	}
}
