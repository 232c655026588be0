// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Copy returns a store in memory with the readable objects of all address spaces, opened at that of s.
// Nothing written to the copy reaches the store that s was read from. now is the clock of the copy.
func (s Snapshot) Copy(ctx context.Context, now clock.PassiveClock) (datastore.Store, error) {
	mem := memstore.New(memstore.Options{Clock: now, ActivateLater: true})
	err := mem.Update(ctx, func(tx kv.Tx) error {
		var errs []error
		putIn := func(space, table, uid string, o metav1.Object) {
			key := o.GetName()
			if space != "" {
				table, key = kv.TableInSpace(table), space+"/"+key
			}
			o.SetUID(types.UID(uid))
			o.SetResourceVersion("1")
			text, err := json.Marshal(o)
			errs = append(errs, err, tx.Put(table, key, text))
		}
		put := func(table, uid string, o metav1.Object) { putIn("", table, uid, o) }
		for _, p := range s.AllPools() {
			o := v1alpha1.FromPool(p)
			if p.Deleting {
				o.DeletionTimestamp = &metav1.Time{Time: s.At}
			}
			put(kv.Pools, p.UID, o)
		}
		for _, r := range s.AllReservations() {
			put(kv.Reservations, r.Name, v1alpha1.FromReservation(r))
		}
		put(kv.Config, datastore.DefaultConfig, v1alpha1.FromConfig(s.Settings()))
		for _, space := range s.Spaces() {
			for _, b := range space.Blocks {
				putIn(space.AddressSpace, kv.Blocks, b.UID, v1alpha1.FromBlock(b.Whole()))
			}
			for _, a := range space.Affinities {
				o := v1alpha1.FromAffinity(a.Key, a.Affinity)
				putIn(space.AddressSpace, kv.Affinities, o.Name, o)
			}
			for id, h := range space.Handles {
				o := v1alpha1.FromHandle(id, h)
				putIn(space.AddressSpace, kv.Handles, o.Name, o)
			}
		}
		return errors.Join(errs...)
	})
	if err != nil {
		return datastore.Store{}, fmt.Errorf("copy of the store: %w", err)
	}
	return mem.Store().Spaces.Open(s.AddressSpace), nil
}
