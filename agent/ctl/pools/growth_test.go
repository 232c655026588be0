// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"testing"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func applyReservations(s snapshot.Snapshot) (done []Applied, objects []v1alpha1.Object) {
	for _, r := range s.Reservations {
		done, objects = append(done, Applied{Ref: store.Ref{Kind: store.KindReservation, Name: r.Name}}), append(objects, v1alpha1.FromReservation(r))
	}
	return done, objects
}

func TestWarningsOfManyReservations(t *testing.T) {
	snapshottest.CheckGrowth(t, func(s snapshot.Snapshot) {
		done, objects := applyReservations(s)
		describeOutcome(done, s, objects, s.Pools)
	})
}

func TestHoldersOfManyReservationsAreListedOnce(t *testing.T) {
	s, server := snapshottest.LANs(t, 5), clustertest.NewServer(t)
	done, objects := applyReservations(s)
	ClusterEditor{server.Cluster}.warnOfOtherHolders(t.Context(), done, s, objects)
	if lists := server.TakeLists(); lists["pods"] != 1 {
		t.Errorf("got the lists %v", lists)
	}
}
