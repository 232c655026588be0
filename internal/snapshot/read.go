// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Read returns the content of a transaction. The caller sets At and Embedded.
func Read(tx kv.Tx) Snapshot {
	var s Snapshot
	for _, kind := range Kinds {
		for name, raw := range tx.All(kind.Table) {
			if kind.Table == kv.Pools {
				if p, err := kv.DecodePool(raw); err == nil && p.Name == name && len(p.Features) > 0 {
					s.addPool(p)
					continue
				}
			}
			kind.Add(&s, name, raw)
		}
	}
	s.Sort()
	return s
}

// Kind is a kind of stored objects.
type Kind struct {
	Resource string // kind of the custom resource, on an API server
	Table    string // table of an embedded store
	// Add decodes the object with this name and adds it to s. An object that does not decode
	// is added to Unreadable.
	Add func(s *Snapshot, name string, raw []byte)
}

// Kinds are all kinds, in the order to read them from an API server. Pools come before blocks:
// otherwise a pool and its first block could be created between the two lists, and the block
// would seem to have no pool. Handles come after blocks, because an address is listed in its handle
// before it becomes a VM's.
var Kinds = withKindsInSpaces([]Kind{
	{v1alpha1.KindPool, kv.Pools, newAddFunc(problem.KindPool, func(s *Snapshot, o *v1alpha1.IPPool) (string, func(), error) {
		p, err := o.Pool()
		return p.Name, func() { s.addPool(p) }, err
	})},
	{v1alpha1.KindReservation, kv.Reservations, newAddFunc("reservation", func(s *Snapshot, o *v1alpha1.IPReservation) (string, func(), error) {
		r, err := o.Reservation()
		return r.Name, func() { s.addReservation(r) }, err
	})},
	{v1alpha1.KindConfiguration, kv.Config, newAddFunc("configuration", func(s *Snapshot, text *json.RawMessage) (string, func(), error) {
		_, c, _, err := v1alpha1.ConfigCodec().Decode(*text) // as stores read it
		return datastore.DefaultConfig, func() { s.Config = &c }, err
	})},
	{v1alpha1.KindAffinity, kv.Affinities, newAddFunc(problem.KindAffinity, func(s *Snapshot, o *v1alpha1.BlockAffinity) (string, func(), error) {
		k, a, err := o.Affinity()
		return v1alpha1.AffinityName(k), func() { s.Affinities = append(s.Affinities, Affinity{k, a}) }, err
	})},
	{v1alpha1.KindBlock, kv.Blocks, newAddFunc(problem.KindBlock, func(s *Snapshot, o *v1alpha1.IPAMBlock) (string, func(), error) {
		b, err := o.Block()
		return v1alpha1.BlockName(b.CIDR), func() { s.Blocks = append(s.Blocks, Block{Block: b, UID: string(o.UID), Labels: o.Labels}) }, err
	})},
	{v1alpha1.KindHandle, kv.Handles, newAddFunc("handle", func(s *Snapshot, o *v1alpha1.IPAMHandle) (string, func(), error) {
		id, h, err := o.Handle()
		return v1alpha1.HandleName(id), func() { s.addHandle(id, h) }, err
	})},
})

// withKindsInSpaces appends the kinds that stand for some of these kinds outside the default address space.
func withKindsInSpaces(kinds []Kind) []Kind {
	for _, plain := range kinds {
		if v1alpha1.KindInSpace(plain.Resource) == "" {
			continue
		}
		kinds = append(kinds, Kind{v1alpha1.KindInSpace(plain.Resource), kv.TableInSpace(plain.Table), func(s *Snapshot, key string, raw []byte) {
			// The key is SPACE.NAME on an API server, and SPACE/NAME in an embedded store.
			spaceName, name, isEmbedded := strings.Cut(key, "/")
			if !isEmbedded {
				spaceName, name, _ = strings.Cut(key, ".")
			}
			space := s.space(spaceName)
			plain.Add(space, name, raw)
			if space != s {
				s.Unreadable, space.Unreadable = append(s.Unreadable, space.Unreadable...), nil
			}
		}})
	}
	return kinds
}

// IsInSpace reports whether only address spaces other than the default one have objects of this kind.
func (k Kind) IsInSpace() bool {
	return slices.ContainsFunc(Kinds, func(plain Kind) bool { return v1alpha1.KindInSpace(plain.Resource) == k.Resource })
}

func (s *Snapshot) addPool(p pool.Pool) {
	space := s.space(p.Spec.AddressSpace)
	space.Pools = append(space.Pools, p)
}

func (s *Snapshot) addReservation(r pool.Reservation) {
	space := s.space(r.AddressSpace)
	space.Reservations = append(space.Reservations, r)
}

// qualify returns the name that an object of this address space has on an API server.
func (s Snapshot) qualify(name string) string {
	if s.AddressSpace == "" {
		return name
	}
	return v1alpha1.NameInSpace(s.AddressSpace, name)
}

func (s *Snapshot) addHandle(id block.HandleID, h datastore.Handle) {
	if s.Handles == nil {
		s.Handles = map[block.HandleID]datastore.Handle{}
	}
	s.Handles[id] = h
}

// newAddFunc returns the Add of a kind whose objects have type T. value returns the name that belongs
// to the content of an object, and a function that adds the content to the snapshot. An object
// stored under another name counts as unreadable.
func newAddFunc[T any](kind problem.SubjectKind, value func(*Snapshot, *T) (name string, add func(), err error)) func(*Snapshot, string, []byte) {
	return func(s *Snapshot, key string, raw []byte) {
		err := func() error {
			o := new(T)
			if err := decodeObject(raw, o); err != nil {
				return fmt.Errorf("not the JSON of its kind: %w", err)
			}
			name, add, err := value(s, o)
			switch {
			case err != nil:
				return err
			case s.qualify(name) != s.qualify(key): // a long name is a hash on an API server
				return fmt.Errorf("its content belongs to the name %s", name)
			}
			add()
			return nil
		}()
		if err != nil {
			s.Unreadable = append(s.Unreadable, Unreadable{Object: problem.About(kind, s.qualify(key)), Err: err})
		}
	}
}

// decodeObject is json.Unmarshal. The lines of a block are nearly all of the text of a store, and package json would
// pass over them four times. So they are cut out before, unless anything about them is unusual.
func decodeObject(raw []byte, into any) error {
	const begin, placeholder, end = `"slots":["`, "?", `"]`
	o, isBlock := into.(*v1alpha1.IPAMBlock)
	head, rest, _ := bytes.Cut(raw, []byte(begin))
	text, tail, hasLines := bytes.Cut(rest, []byte(end))
	if !isBlock || !hasLines || bytes.Contains(tail, []byte(`"slots"`)) {
		return json.Unmarshal(raw, into)
	}
	var lines []string
	for line := range bytes.SplitSeq(text, []byte(`","`)) {
		if slices.ContainsFunc(line, func(c byte) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' }) {
			return json.Unmarshal(raw, into)
		}
		lines = append(lines, string(line))
	}
	var short v1alpha1.IPAMBlock
	err := json.Unmarshal(slices.Concat(head, []byte(begin+placeholder+end), tail), &short)
	if err != nil || !slices.Equal(short.Spec.Slots, []string{placeholder}) {
		return json.Unmarshal(raw, into)
	}
	*o = short
	o.Spec.Slots = lines
	return nil
}
