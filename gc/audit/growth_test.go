// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"testing"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
)

func TestAuditOfManyLANs(t *testing.T) {
	snapshottest.CheckGrowth(t, func(s snapshot.Snapshot) { Objects(s, nil) })
}
