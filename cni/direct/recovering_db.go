// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
)

// RecoveringDB is an embedded store that notices when its file was replaced, for example by a backup.
// Its next transaction then first records the addresses that containers have.
//
// It notices this by a marker: a small file with the store's state after the last write. The marker
// lies beside the host lock, in /run, and a boot removes it together with all containers.
type RecoveringDB struct {
	kv.DB
	path, markerPath string
	// isPlugin is true in the CNI plugin, which always sees the containers. Any other program may run in
	// a container or lack capabilities. So it writes its doubt to the marker, and the plugin compares again.
	isPlugin bool
	node     string // "": the host's name
}

// MarkerPattern matches the names of the markers, which lie in the directory of the host lock.
const MarkerPattern = "store-*.revision"

// NewRecoveringDB returns the embedded store at path. lockFile is the host lock of the networks that use it.
func NewRecoveringDB(path, lockFile string) *RecoveringDB {
	name := path
	if absolute, err := filepath.Abs(name); err == nil {
		name = absolute
	}
	sum := sha256.Sum256([]byte(name))
	return &RecoveringDB{
		DB:         boltstore.New(path, boltstore.Options{}),
		path:       path,
		markerPath: filepath.Join(filepath.Dir(lockFile), strings.Replace(MarkerPattern, "*", fmt.Sprintf("%x", sum[:8]), 1)),
	}
}

var errMustCompare = errors.New("the store must be compared with the containers")

// findDoubt checks the store against the marker, to tell whether its records must be compared with the containers.
// It returns the reason for this process to compare, and the reason for the CNI plugin. Each may be noDoubt.
//
// Every program acts on a store that was rolled back. Only the plugin acts on a doubt that another
// program has left in the marker, or on a store with pools whose file has changed since the plugin's
// last write. A missing marker counts as such a change.
func (r *RecoveringDB) findDoubt(tx kv.Tx) (own, ofPlugin doubt) {
	m, ok := readMarker(r.markerPath)
	if ok && m.isAheadOf(tx) {
		return rolledBack, rolledBack
	}
	ofPlugin = m.doubt
	if m.changed != changeTime(r.path) && firstPoolUID(tx) != "" {
		ofPlugin = max(ofPlugin, mayLackRecords)
	}
	if r.isPlugin {
		return ofPlugin, ofPlugin
	}
	return noDoubt, ofPlugin
}

// View implements kv.DB. If the store is in doubt, fn runs in an Update, which first records the
// missing addresses.
func (r *RecoveringDB) View(ctx context.Context, fn func(kv.Tx) error) error {
	err := r.DB.View(ctx, func(tx kv.Tx) error {
		if own, _ := r.findDoubt(tx); own != noDoubt {
			return errMustCompare
		}
		return fn(tx)
	})
	if errors.Is(err, errMustCompare) {
		return r.Update(ctx, fn)
	}
	return err
}

// Update implements kv.DB. If the store is in doubt, it records the missing addresses before fn runs,
// in the same transaction. After the commit it writes the new state to the marker.
func (r *RecoveringDB) Update(ctx context.Context, fn func(kv.Tx) error) error {
	var next marker
	err := r.DB.Update(ctx, func(inner kv.Tx) error {
		tx := &trackedTx{Tx: inner}
		own, ofPlugin := r.findDoubt(tx)
		if own != noDoubt {
			c, err := r.recordMissing(ctx, tx, own == rolledBack)
			if err != nil {
				return err
			}
			mayBeIncomplete := own == rolledBack && c.Unseen != nil
			if len(c.Recorded()) > 0 || mayBeIncomplete {
				newStderrLogger().Warn("the store lacked addresses that are in use on this host, so they are recorded now",
					"addresses", len(c.Recorded()), "err", c.Unseen)
			}
		}
		if err := fn(tx); err != nil {
			return err
		}
		next = marker{rev: tx.Rev(), poolUID: firstPoolUID(tx)}
		if tx.wrote {
			next.rev++ // The commit will raise the revision.
		}
		if !r.isPlugin {
			next.doubt = ofPlugin
		}
		return nil
	})
	if err != nil {
		return err
	}
	if r.isPlugin {
		next.changed = changeTime(r.path)
	}
	mayCreate := r.isPlugin // Other programs only update a marker that exists.
	next.write(r.markerPath, mayCreate)
	return nil
}

// Recover runs change, and in the same transaction records the addresses that containers have in the
// pools of the changed store.
func (r *RecoveringDB) Recover(ctx context.Context, change func(kv.Tx) error) (c Comparison, err error) {
	err = r.Update(ctx, func(tx kv.Tx) error {
		if err := change(tx); err != nil {
			return err
		}
		const isOutdated = false // Update has already corrected a store that was rolled back.
		c, err = r.recordMissing(ctx, tx, isOutdated)
		return err
	})
	return c, err
}

// Compare compares the store with the interfaces of this host and its containers. It writes nothing.
func (r *RecoveringDB) Compare(ctx context.Context) (c Comparison, err error) {
	err = r.DB.View(ctx, func(tx kv.Tx) error {
		own, _ := r.findDoubt(tx)
		c, err = compareWithHost(ctx, tx, own == rolledBack)
		return err
	})
	return c, err
}

// recordMissing compares the store with the host's interfaces, and records the addresses that it lacks.
// isOutdated says that the store is an older copy, so its records may name earlier owners.
func (r *RecoveringDB) recordMissing(ctx context.Context, tx kv.Tx, isOutdated bool) (Comparison, error) {
	c, err := compareWithHost(ctx, tx, isOutdated)
	if err != nil {
		return c, err
	}
	node, err := resolveNodeName(r.node)
	if err != nil {
		return c, err
	}
	return c, recordMismatches(ctx, tx, node, c.Recorded())
}

// trackedTx notes whether a transaction has stored a value, and so will raise the revision.
type trackedTx struct {
	kv.Tx
	wrote bool
}

func (t *trackedTx) Put(table, key string, value []byte) error {
	t.wrote = true
	return t.Tx.Put(table, key, value)
}
