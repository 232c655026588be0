// SPDX-License-Identifier: Apache-2.0

package record

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Codec converts one kind of record to and from its stored form.
type Codec[K comparable, V any] struct {
	Kind    string         // of the custom resource
	Name    func(K) string // of the object
	Compare func(K, K) int // the order of lists
	// Accept returns key and value in the form to store. Its error is a refusal
	// (datastore.ErrRefused) with the reason.
	Accept func(K, V) (K, V, error)
	Encode func(K, V) Object
	// Decode reads an object. An unreadable object is an error.
	Decode func(raw []byte) (K, V, Object, error)
}

// Blocks is the codec of blocks. A block of a newer format is read, never written.
func Blocks() Codec[netip.Prefix, block.Block] {
	return Codec[netip.Prefix, block.Block]{
		Kind: KindBlock, Name: BlockName, Compare: netip.Prefix.Compare,
		Accept: func(k netip.Prefix, b block.Block) (netip.Prefix, block.Block, error) {
			if b.CIDR != k {
				return k, b, datastore.Refused(fmt.Errorf("block %v: the value is for %v", k, b.CIDR))
			}
			return k, b, datastore.Refused(b.Writable())
		},
		Encode: func(_ netip.Prefix, b block.Block) Object { return FromBlock(b) },
		Decode: func(raw []byte) (netip.Prefix, block.Block, Object, error) {
			var o Block
			if err := json.Unmarshal(raw, &o); err != nil {
				return netip.Prefix{}, block.Block{}, nil, err
			}
			b, err := o.Block()
			return b.CIDR, b, &o, err
		},
	}
}

// Affinities is the codec of affinities.
func Affinities() Codec[datastore.AffinityKey, datastore.Affinity] {
	return Codec[datastore.AffinityKey, datastore.Affinity]{
		Kind: KindAffinity, Name: AffinityName,
		Compare: func(a, b datastore.AffinityKey) int {
			return cmp.Or(strings.Compare(a.Owner.String(), b.Owner.String()), a.CIDR.Compare(b.CIDR))
		},
		Accept: func(k datastore.AffinityKey, a datastore.Affinity) (datastore.AffinityKey, datastore.Affinity, error) {
			// Reading fills in defaults, so they are filled in before writing too.
			k, a, err := FromAffinity(k, a).Affinity()
			if err == nil && k.CIDR != k.CIDR.Masked() {
				err = fmt.Errorf("affinity of %v: %v has host bits set", k.Owner, k.CIDR)
			}
			return k, a, datastore.Refused(err)
		},
		Encode: func(k datastore.AffinityKey, a datastore.Affinity) Object { return FromAffinity(k, a) },
		Decode: func(raw []byte) (datastore.AffinityKey, datastore.Affinity, Object, error) {
			var o Affinity
			if err := json.Unmarshal(raw, &o); err != nil {
				return datastore.AffinityKey{}, datastore.Affinity{}, nil, err
			}
			k, a, err := o.Affinity()
			return k, a, &o, err
		},
	}
}

// Handles is the codec of handle records.
func Handles() Codec[block.HandleID, datastore.Handle] {
	return Codec[block.HandleID, datastore.Handle]{
		Kind: KindHandle, Name: HandleName, Compare: cmp.Compare[block.HandleID],
		Accept: func(id block.HandleID, h datastore.Handle) (block.HandleID, datastore.Handle, error) {
			id, h, err := FromHandle(id, h).Handle()
			return id, h, datastore.Refused(err)
		},
		Encode: func(id block.HandleID, h datastore.Handle) Object { return FromHandle(id, h) },
		Decode: func(raw []byte) (block.HandleID, datastore.Handle, Object, error) {
			var o Handle
			if err := json.Unmarshal(raw, &o); err != nil {
				return "", datastore.Handle{}, nil, err
			}
			id, h, err := o.Handle()
			return id, h, &o, err
		},
	}
}

// Pools is the codec of pools. UID, generation, creation time and status come from the store,
// not from the value that is written.
func Pools() Codec[string, pool.Pool] {
	return Codec[string, pool.Pool]{
		Kind: KindPool, Name: nameFromKey, Compare: strings.Compare,
		Accept: func(name string, p pool.Pool) (string, pool.Pool, error) {
			p = p.WithSpec(p.Written().WithDefaults())
			p.Name = cmp.Or(p.Name, name)
			err := errors.Join(checkSameName(KindPool, name, p.Name), p.CheckFeatures(), p.Validate())
			return name, p, datastore.Refused(err)
		},
		Encode: func(_ string, p pool.Pool) Object { return FromPool(p) },
		Decode: func(raw []byte) (string, pool.Pool, Object, error) {
			o, p, err := DecodePool(raw)
			return p.Name, p, o, err
		},
	}
}

// Reservations is the codec of reservations.
func Reservations() Codec[string, pool.Reservation] {
	return Codec[string, pool.Reservation]{
		Kind: KindReservation, Name: nameFromKey, Compare: strings.Compare,
		Accept: func(name string, r pool.Reservation) (string, pool.Reservation, error) {
			r.Name = cmp.Or(r.Name, name)
			err := errors.Join(checkSameName(KindReservation, name, r.Name), r.Validate())
			return name, r, datastore.Refused(err)
		},
		Encode: func(_ string, r pool.Reservation) Object { return FromReservation(r) },
		Decode: func(raw []byte) (string, pool.Reservation, Object, error) {
			var o Reservation
			if err := json.Unmarshal(raw, &o); err != nil {
				return "", pool.Reservation{}, nil, err
			}
			r, err := o.Reservation()
			return r.Name, r, &o, err
		},
	}
}

// Configs is the codec of the configuration.
func Configs() Codec[string, datastore.Config] {
	return Codec[string, datastore.Config]{
		Kind: KindConfiguration, Name: nameFromKey, Compare: strings.Compare,
		Accept: func(name string, c datastore.Config) (string, datastore.Config, error) {
			err := errors.Join(checkSameName(KindConfiguration, datastore.DefaultConfig, name), c.Validate())
			return name, c, datastore.Refused(err)
		},
		Encode: func(_ string, c datastore.Config) Object { return FromConfig(c) },
		Decode: decodeConfig,
	}
}

func nameFromKey(name string) string { return name }

func checkSameName(kind, want, got string) error {
	if want == got {
		return nil
	}
	return fmt.Errorf("%s: metadata.name: %q; it must be %q here", kind, got, want)
}
