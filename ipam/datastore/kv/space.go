// SPDX-License-Identifier: Apache-2.0

package kv

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
	"github.com/allod/allod/ipam/pool"
)

// spaceTables names, for each table of the default address space, the table that all other spaces share.
// Its keys begin with the name of the space.
var spaceTables = map[string]string{Blocks: "space-blocks", Affinities: "space-affinities", Handles: "space-handles"}

// spaceDB is a DB whose transactions see one address space.
type spaceDB struct {
	DB
	space string
}

func (d spaceDB) View(ctx context.Context, fn func(Tx) error) error {
	return d.DB.View(ctx, func(tx Tx) error { return fn(inSpace(tx, d.space)) })
}

func (d spaceDB) Update(ctx context.Context, fn func(Tx) error) error {
	return d.DB.Update(ctx, func(tx Tx) error { return fn(inSpace(tx, d.space)) })
}

// spaceTx is a transaction that sees one address space. It gets and puts any pool or reservation, because
// their names are unique among all spaces.
type spaceTx struct {
	Tx
	space string
}

// inSpace returns tx as it looks from a space, whichever space it showed before.
func inSpace(tx Tx, space string) Tx {
	if scoped, ok := tx.(spaceTx); ok {
		tx = scoped.Tx
	}
	return spaceTx{tx, space}
}

// locate returns where the database keeps a key of this space.
func (t spaceTx) locate(table, key string) (storedTable, storedKey string) {
	shared, ok := spaceTables[table]
	if !ok || t.space == "" {
		return table, key
	}
	return shared, t.space + "/" + key
}

func (t spaceTx) Get(table, key string) ([]byte, bool) { return t.Tx.Get(t.locate(table, key)) }

func (t spaceTx) Delete(table, key string) error { return t.Tx.Delete(t.locate(table, key)) }

func (t spaceTx) Put(table, key string, val []byte) error {
	table, key = t.locate(table, key)
	return t.Tx.Put(table, key, val)
}

func (t spaceTx) All(table string) iter.Seq2[string, []byte] {
	storedTable, prefix := t.locate(table, "")
	hasSpaceField := table == Pools || table == Reservations
	return func(yield func(string, []byte) bool) {
		for storedKey, raw := range t.Tx.All(storedTable) {
			key, isInSpace := strings.CutPrefix(storedKey, prefix)
			if hasSpaceField {
				isInSpace = decodeSpace(raw) == t.space
			}
			if isInSpace && !yield(key, raw) {
				return
			}
		}
	}
}

// decodeSpace reads the address space of a pool or a reservation. An unreadable object counts for the
// default space, whose lists then report it.
func decodeSpace(raw []byte) string {
	if !bytes.Contains(raw, []byte(`"addressSpace"`)) {
		return ""
	}
	var o struct {
		Spec struct {
			AddressSpace string `json:"addressSpace"`
		} `json:"spec"`
	}
	_ = json.Unmarshal(raw, &o)
	return o.Spec.AddressSpace
}

// spaces returns the way from the tables of e to those of other address spaces.
func (e *engine) spaces() *datastore.Spaces {
	db := e.db.(spaceDB) // tablesOf made it
	unscoped := *e
	unscoped.db = db.DB
	all := unscoped.plainTables()
	return &datastore.Spaces{
		Name: db.space, Pools: all.Pools, Reservations: all.Reservations,
		Open: func(name string) datastore.Store { return unscoped.tablesOf(name) },
		WithBlocks: func(ctx context.Context, node string) (names []string, err error) {
			err = db.DB.View(ctx, func(tx Tx) error {
				names, err = listSpacesWithBlocks(tx, node)
				return err
			})
			return names, err
		},
	}
}

func listSpacesWithBlocks(tx Tx, node string) ([]string, error) {
	var names []string
	for key, raw := range tx.All(spaceTables[Blocks]) {
		h, err := decodeHead(raw)
		if err != nil {
			return nil, fmt.Errorf("%s %s: stored object: %w", record.KindBlock, key, err)
		}
		if record.Match(record.KindBlock, h.Labels, datastore.Query{Node: node}) {
			name, _, _ := strings.Cut(key, "/")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// TableInSpace returns the table that stands for Blocks, Affinities or Handles outside the default address
// space. Its keys are SPACE/NAME. For other tables it returns "".
func TableInSpace(table string) string { return spaceTables[table] }

// DecodePool reads a value of the table Pools. A pool with a [pool.Feature] is stored in a form that other
// decoders refuse.
func DecodePool(raw []byte) (pool.Pool, error) {
	_, p, err := record.DecodePool(raw)
	return p, err
}
