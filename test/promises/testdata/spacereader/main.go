// SPDX-License-Identifier: Apache-2.0

// Command spacereader must keep its output, because that was recorded for each release. It prints
// the records of the named address spaces as JSON, because testdata/reader sees only the default space. It
// reads the embedded store in the file that it is given, or else the custom resources on standard input.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/netip"
	"os"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// record is one stored object.
type record struct {
	Space string `json:"space"`
	Kind  string `json:"kind"`
	Key   any    `json:"key"`
	UID   string `json:"uid"`
	Value any    `json:"value"`
	// The JSON of a block has neither its slots nor its free addresses.
	Slots map[netip.Addr]block.Slot `json:"slots,omitempty"`
	Free  []netip.Addr              `json:"free,omitempty"`
}

func main() {
	var records []record
	var err error
	if len(os.Args) == 2 {
		records, err = readStore(context.Background(), os.Args[1])
	} else {
		records, err = readResources(os.Stdin)
	}
	if err != nil {
		log.Fatal(err)
	}
	out := json.NewEncoder(os.Stdout)
	out.SetIndent("", "  ")
	if err := out.Encode(records); err != nil {
		log.Fatal(err)
	}
}

func newRecord(space, kind string, key any, uid string, value any) record {
	r := record{Space: space, Kind: kind, Key: key, UID: uid, Value: value}
	if b, ok := value.(block.Block); ok {
		r.Slots = map[netip.Addr]block.Slot{}
		for a, s := range b.All() {
			r.Slots[a] = s
		}
		for a := range b.Free() {
			r.Free = append(r.Free, a)
		}
	}
	return r
}

func readStore(ctx context.Context, path string) ([]record, error) {
	store, err := boltstore.OpenStore(ctx, path, boltstore.Options{}, kv.Options{})
	if err != nil {
		return nil, err
	}
	spaces, err := store.Spaces.WithBlocks(ctx, "")
	if err != nil {
		return nil, err
	}
	var all []record
	for _, space := range spaces {
		s := store.Spaces.Open(space)
		err := errors.Join(
			list(ctx, &all, space, v1alpha1.KindPool, s.Pools), list(ctx, &all, space, v1alpha1.KindReservation, s.Reservations),
			list(ctx, &all, space, v1alpha1.KindSpaceBlock, s.Blocks), list(ctx, &all, space, v1alpha1.KindSpaceAffinity, s.Affinities),
			list(ctx, &all, space, v1alpha1.KindSpaceHandle, s.Handles))
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func list[K comparable, V any](ctx context.Context, to *[]record, space, kind string, t datastore.Table[K, V]) error {
	entries, err := t.List(ctx, datastore.Query{Strict: true})
	for _, e := range entries {
		*to = append(*to, newRecord(space, kind, e.Key, e.UID, e.Value))
	}
	return err
}

// readResources reads a List, as kubectl get -o json prints it. It skips the objects of the default space.
func readResources(r io.Reader) ([]record, error) {
	var objects struct{ Items []json.RawMessage }
	if err := json.NewDecoder(r).Decode(&objects); err != nil {
		return nil, err
	}
	decoders := map[string]func(kind string, raw []byte) (record, error){
		v1alpha1.KindPool:          decodeWith(v1alpha1.PoolCodec()),
		v1alpha1.KindReservation:   decodeWith(v1alpha1.ReservationCodec()),
		v1alpha1.KindSpaceBlock:    decodeWith(v1alpha1.BlockCodec()),
		v1alpha1.KindSpaceAffinity: decodeWith(v1alpha1.AffinityCodec()),
		v1alpha1.KindSpaceHandle:   decodeWith(v1alpha1.HandleCodec()),
	}
	var all []record
	for _, raw := range objects.Items {
		var head struct{ Kind string }
		if err := json.Unmarshal(raw, &head); err != nil {
			return nil, err
		}
		decode := decoders[head.Kind]
		if decode == nil {
			continue
		}
		one, err := decode(head.Kind, raw)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", raw, err)
		}
		if one.Space != "" {
			all = append(all, one)
		}
	}
	return all, nil
}

func decodeWith[K comparable, V any](c v1alpha1.Codec[K, V]) func(string, []byte) (record, error) {
	return func(kind string, raw []byte) (record, error) {
		key, value, object, err := c.Decode(raw)
		if err != nil {
			return record{}, err
		}
		space := object.GetLabels()[v1alpha1.LabelAddressSpace]
		switch v := any(value).(type) {
		case pool.Pool:
			space = v.Spec.AddressSpace
		case pool.Reservation:
			space = v.AddressSpace
		}
		return newRecord(space, kind, key, string(object.GetUID()), value), nil
	}
}
