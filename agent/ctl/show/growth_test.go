// SPDX-License-Identifier: Apache-2.0

package show

import (
	"testing"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
)

func TestRowsOfManyReservations(t *testing.T) {
	snapshottest.CheckGrowth(t, func(s snapshot.Snapshot) { reservationRows(s, s.Pools) })
}
