// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// tablesOf returns the tables of an address space.
func (s *Store) tablesOf(space string) datastore.Store {
	affinities := newRecordTable(s.base, v1alpha1.AffinityCodec(), space, reflect.TypeFor[v1alpha1.BlockAffinitySpec]())
	affinities.resumesWatch = s.resumesAffinityWatch
	reservations := newTable(s.base, v1alpha1.ReservationCodec(), failOnUnreadable, reflect.TypeFor[v1alpha1.IPReservationSpec]())
	reservations.refusesUnknownFields = true
	return datastore.Store{
		Blocks:       blockTable{newRecordTable(s.base, v1alpha1.BlockCodec(), space, nil)}, // a block's spec keeps unknown fields itself
		Affinities:   affinities,
		Handles:      newRecordTable(s.base, v1alpha1.HandleCodec(), space, reflect.TypeFor[v1alpha1.IPAMHandleSpec]()),
		Pools:        datastore.PoolsIn(s.pools.table, space),
		Reservations: datastore.ReservationsIn(reservations, space),
		Config:       newTable(s.base, v1alpha1.ConfigCodec(), failOnUnreadable, reflect.TypeFor[v1alpha1.IPAMConfigurationSpec]()),
		PoolStatus:   s.pools.storeStatus,
		Spaces: &datastore.Spaces{
			Name: space, Open: s.tablesOf, Pools: s.pools.table, Reservations: reservations, WithBlocks: s.listSpacesWithBlocks,
		},
	}
}

// newRecordTable returns the table of blocks, affinities or handles in an address space. Outside the default
// space they are objects of other kinds. Their name begins with the name
// of the space, and a label has it too.
func newRecordTable[K comparable, V any](b base, c v1alpha1.Codec[K, V], space string, spec reflect.Type) *table[K, V] {
	t := newTable(b, codecInSpace(c, space), skipUnreadable, spec)
	t.clearsManagedFields = true
	t.queryKind = c.Kind
	if space != "" {
		t.spaceSelector = v1alpha1.LabelAddressSpace + "=" + space
	}
	return t
}

// codecInSpace returns the codec for the records of an address space. plain is that of the default space.
func codecInSpace[K comparable, V any](plain v1alpha1.Codec[K, V], space string) v1alpha1.Codec[K, V] {
	if space == "" {
		return plain
	}
	c := plain
	c.Kind = v1alpha1.KindInSpace(plain.Kind)
	c.Name = func(k K) string { return v1alpha1.NameInSpace(space, plain.Name(k)) }
	c.Encode = func(k K, v V) metav1.Object {
		o := plain.Encode(k, v)
		o.SetName(c.Name(k))
		labels := o.GetLabels()
		if labels == nil {
			labels = map[string]string{}
		}
		labels[v1alpha1.LabelAddressSpace] = space
		o.SetLabels(labels)
		o.(schema.ObjectKind).SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(c.Kind)) // each of our objects has a TypeMeta
		return o
	}
	return c
}

// listSpacesWithBlocks implements datastore.Spaces.WithBlocks.
func (s *Store) listSpacesWithBlocks(ctx context.Context, node string) ([]string, error) {
	const kind = v1alpha1.KindSpaceBlock
	selector := v1alpha1.LabelSelector(v1alpha1.KindBlock, datastore.Query{Node: node})
	items, _, err := s.base.list(ctx, v1alpha1.Resource(kind).Resource, selector, consistentList, nil)
	if err != nil {
		return nil, translateCallError(verbList, kind, "", err)
	}
	var names []string
	for _, raw := range items {
		var o metav1.PartialObjectMetadata
		if err := json.Unmarshal(raw, &o); err != nil {
			return nil, fmt.Errorf("%s %s: stored object: %w", kind, NameOf(raw), err)
		}
		if name := o.Labels[v1alpha1.LabelAddressSpace]; name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
