// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"encoding/json"
	"fmt"
	"net/netip"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
	"github.com/allod/allod/ipam/pool"
)

// Codec converts one kind of record between key and value and the object that is stored, and refuses invalid values.
// It has the names, defaults and refusals of package record, so that all stores agree.
//
// +kubebuilder:object:generate=false
type Codec[K comparable, V any] struct {
	Kind    string         // of the custom resource
	Name    func(K) string // of the object
	Compare func(K, K) int // the order of lists
	// Accept returns key and value in the form to store. Its error is a refusal
	// (datastore.ErrRefused) with the reason.
	Accept func(K, V) (K, V, error)
	Encode func(K, V) metav1.Object
	// Decode reads an object. An unreadable object is an error.
	Decode func(raw []byte) (K, V, metav1.Object, error)
	// Stored returns the value of an object that Encode made and a store has written. meta is the
	// metadata in the store's answer. Decode would return the same value, but would have to parse
	// the whole object again. Stored is nil for kinds whose objects are small.
	Stored func(written metav1.Object, meta metav1.ObjectMeta) (V, error)
	// Writable returns a refusal if a stored object with this value must not be written or
	// deleted. It is nil for kinds without such objects.
	Writable func(V) error
	// Grows returns a number that rises whenever an address is allocated in a value. A write to an
	// object that is marked as deleted must not raise the number. Grows is nil for kinds without
	// allocations.
	Grows func(V) uint64
}

// BlockCodec is the codec of blocks. A block of a newer format is read, never written.
func BlockCodec() Codec[netip.Prefix, block.Block] {
	kind := record.Blocks()
	return Codec[netip.Prefix, block.Block]{
		Kind: kind.Kind, Name: kind.Name, Compare: kind.Compare, Accept: kind.Accept,
		Encode: func(_ netip.Prefix, b block.Block) metav1.Object { return FromBlock(b) },
		Decode: func(raw []byte) (netip.Prefix, block.Block, metav1.Object, error) {
			var o IPAMBlock
			if err := json.Unmarshal(raw, &o); err != nil {
				return netip.Prefix{}, block.Block{}, nil, err
			}
			b, err := o.Block()
			return b.CIDR, b, &o, err
		},
		Stored: func(written metav1.Object, meta metav1.ObjectMeta) (block.Block, error) {
			o, ok := written.(*IPAMBlock)
			if !ok {
				return block.Block{}, fmt.Errorf("a %T is no block", written)
			}
			return (&IPAMBlock{ObjectMeta: meta, Spec: o.Spec}).Block()
		},
		Writable: func(b block.Block) error { return datastore.Refused(b.Writable()) },
		Grows:    func(b block.Block) uint64 { return b.Seq }, // INV-15
	}
}

// AffinityCodec is the codec of affinities.
func AffinityCodec() Codec[datastore.AffinityKey, datastore.Affinity] {
	kind := record.Affinities()
	return Codec[datastore.AffinityKey, datastore.Affinity]{
		Kind: kind.Kind, Name: kind.Name, Compare: kind.Compare, Accept: kind.Accept,
		Encode: func(k datastore.AffinityKey, a datastore.Affinity) metav1.Object { return FromAffinity(k, a) },
		Decode: func(raw []byte) (datastore.AffinityKey, datastore.Affinity, metav1.Object, error) {
			var o BlockAffinity
			if err := json.Unmarshal(raw, &o); err != nil {
				return datastore.AffinityKey{}, datastore.Affinity{}, nil, err
			}
			k, a, err := o.Affinity()
			return k, a, &o, err
		},
	}
}

// HandleCodec is the codec of handle records.
func HandleCodec() Codec[block.HandleID, datastore.Handle] {
	kind := record.Handles()
	return Codec[block.HandleID, datastore.Handle]{
		Kind: kind.Kind, Name: kind.Name, Compare: kind.Compare, Accept: kind.Accept,
		Encode: func(id block.HandleID, h datastore.Handle) metav1.Object { return FromHandle(id, h) },
		Decode: func(raw []byte) (block.HandleID, datastore.Handle, metav1.Object, error) {
			var o IPAMHandle
			if err := json.Unmarshal(raw, &o); err != nil {
				return "", datastore.Handle{}, nil, err
			}
			id, h, err := o.Handle()
			return id, h, &o, err
		},
	}
}

// PoolCodec is the codec of pools. UID, generation, creation time and status come from the store,
// not from the value that is written.
func PoolCodec() Codec[string, pool.Pool] {
	kind := record.Pools()
	return Codec[string, pool.Pool]{
		Kind: kind.Kind, Name: kind.Name, Compare: kind.Compare, Accept: kind.Accept,
		Encode: func(_ string, p pool.Pool) metav1.Object { return FromPool(p) },
		Decode: func(raw []byte) (string, pool.Pool, metav1.Object, error) {
			var o IPPool
			if err := json.Unmarshal(raw, &o); err != nil {
				return "", pool.Pool{}, nil, err
			}
			p, err := o.Pool()
			return p.Name, p, &o, err
		},
	}
}

// ReservationCodec is the codec of reservations.
func ReservationCodec() Codec[string, pool.Reservation] {
	kind := record.Reservations()
	return Codec[string, pool.Reservation]{
		Kind: kind.Kind, Name: kind.Name, Compare: kind.Compare, Accept: kind.Accept,
		Encode: func(_ string, r pool.Reservation) metav1.Object { return FromReservation(r) },
		Decode: func(raw []byte) (string, pool.Reservation, metav1.Object, error) {
			var o IPReservation
			if err := json.Unmarshal(raw, &o); err != nil {
				return "", pool.Reservation{}, nil, err
			}
			r, err := o.Reservation()
			return r.Name, r, &o, err
		},
	}
}

// ConfigCodec is the codec of the configuration.
func ConfigCodec() Codec[string, datastore.Config] {
	kind := record.Configs()
	return Codec[string, datastore.Config]{
		Kind: kind.Kind, Name: kind.Name, Compare: kind.Compare, Accept: kind.Accept,
		Encode: func(_ string, c datastore.Config) metav1.Object { return FromConfig(c) },
		Decode: func(raw []byte) (string, datastore.Config, metav1.Object, error) {
			var o metav1.PartialObjectMetadata // the fields are read one by one
			if err := json.Unmarshal(raw, &o); err != nil {
				return "", datastore.Config{}, nil, err
			}
			name, c, _, err := kind.Decode(raw)
			return name, c, &o, err
		},
	}
}
