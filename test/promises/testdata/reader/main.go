// SPDX-License-Identifier: Apache-2.0

// Command reader must keep its output, because that was recorded for each release. It prints
// every record of a store as JSON: of the embedded store in the file that it is given, or
// of the custom resources on standard input, as an API server returns them.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/datastore/kv"
)

// record is one stored object.
type record struct {
	Kind  string `json:"kind"`
	Key   any    `json:"key"`
	UID   string `json:"uid"`
	Value any    `json:"value"`
	// Of a block, whose value keeps them to itself.
	Slots map[netip.Addr]block.Slot `json:"slots,omitempty"`
	Free  []netip.Addr              `json:"free,omitempty"`
}

func main() {
	var records []record
	var err error
	if len(os.Args) == 2 {
		records, err = stored(context.Background(), os.Args[1])
	} else {
		records, err = resources(os.Stdin)
	}
	if err == nil {
		out := json.NewEncoder(os.Stdout)
		out.SetIndent("", "  ")
		err = out.Encode(records)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func newRecord(kind string, key any, uid string, value any) record {
	r := record{Kind: kind, Key: key, UID: uid, Value: value}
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

func stored(ctx context.Context, path string) ([]record, error) {
	s, err := boltstore.OpenStore(ctx, path, boltstore.Options{}, kv.Options{})
	if err != nil {
		return nil, err
	}
	var all []record
	return all, errors.Join(
		list(ctx, &all, "IPPool", s.Pools), list(ctx, &all, "IPReservation", s.Reservations),
		list(ctx, &all, "IPAMConfiguration", s.Config), list(ctx, &all, "IPAMBlock", s.Blocks),
		list(ctx, &all, "BlockAffinity", s.Affinities), list(ctx, &all, "IPAMHandle", s.Handles))
}

func list[K comparable, V any](ctx context.Context, to *[]record, kind string, t datastore.Table[K, V]) error {
	entries, err := t.List(ctx, datastore.Query{Strict: true})
	for _, e := range entries {
		*to = append(*to, newRecord(kind, e.Key, e.UID, e.Value))
	}
	return err
}

// resources reads a List, as kubectl get -o json prints it.
func resources(r io.Reader) ([]record, error) {
	var objects struct{ Items []json.RawMessage }
	if err := json.NewDecoder(r).Decode(&objects); err != nil {
		return nil, err
	}
	decoders := map[string]func([]byte) (record, error){}
	add(decoders, v1alpha1.PoolCodec())
	add(decoders, v1alpha1.ReservationCodec())
	add(decoders, v1alpha1.ConfigCodec())
	add(decoders, v1alpha1.BlockCodec())
	add(decoders, v1alpha1.AffinityCodec())
	add(decoders, v1alpha1.HandleCodec())
	var all []record
	for _, raw := range objects.Items {
		var head struct{ Kind string }
		if err := json.Unmarshal(raw, &head); err != nil {
			return nil, err
		}
		decode := decoders[head.Kind]
		if decode == nil {
			return nil, fmt.Errorf("no codec for %s", head.Kind)
		}
		one, err := decode(raw)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", raw, err)
		}
		all = append(all, one)
	}
	return all, nil
}

func add[K comparable, V any](to map[string]func([]byte) (record, error), c v1alpha1.Codec[K, V]) {
	to[c.Kind] = func(raw []byte) (record, error) {
		key, value, object, err := c.Decode(raw)
		if err != nil {
			return record{}, err
		}
		return newRecord(c.Kind, key, string(object.GetUID()), value), nil
	}
}
