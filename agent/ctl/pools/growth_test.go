// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"errors"
	"testing"

	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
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

func TestWarningsInManyAddressSpaces(t *testing.T) {
	snapshottest.CheckGrowth(t, func(s snapshot.Snapshot) {
		for i, p := range s.Pools {
			s.Pools[i].Spec, s.Reservations[i].Hosts = s.Pools[0].Spec, s.Reservations[0].Hosts
			s.Pools[i].Spec.AddressSpace, s.Reservations[i].AddressSpace = p.Name, p.Name
		}
		done, objects := applyReservations(s)
		describeOutcome(done, s, objects, s.Pools)
	})
}

func TestDeletionOfManyEmbeddedPools(t *testing.T) {
	snapshottest.CheckGrowth(t, func(s snapshot.Snapshot) {
		var objects []v1alpha1.Object
		var refs []store.Ref
		for _, p := range s.Pools {
			objects, refs = append(objects, v1alpha1.FromPool(p)), append(refs, store.Ref{Kind: store.KindPool, Name: p.Name})
		}
		err := memstore.New(memstore.Options{}).Update(t.Context(), func(tx kv.Tx) error {
			_, err := ApplyInTransaction(t.Context(), tx, objects)
			return errors.Join(err, DeleteInTransaction(t.Context(), tx, refs))
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}
