// SPDX-License-Identifier: Apache-2.0

package poolmap

import (
	"testing"

	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
)

func TestSummaryOfManyPools(t *testing.T) {
	snapshottest.CheckGrowth(t, func(s snapshot.Snapshot) { summarizePools(s, view.Surroundings{}) })
}
