// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"syscall"

	"github.com/allod/allod/ipam/datastore/kv"
)

// doubt says why the records of a store must be compared with the containers.
type doubt int

const (
	noDoubt        doubt = iota
	mayLackRecords       // containers may have addresses that are free in the store
	rolledBack           // the store is an older copy, so its records may also name earlier owners
)

// marker is the state of a store after a write. A store with a lower revision is an older copy. A higher
// revision is normal, because writers without a RecoveringDB do not update the marker. The UID of a pool
// reveals a store that was created separately, whatever its revision is.
type marker struct {
	rev     uint64
	poolUID string
	doubt   doubt // left for the plugin by another program
	// changed is the change time of the store's file after the plugin's last write. Whatever else has
	// written or replaced the file has given it another one.
	changed int64
}

// changeTime returns the ctime of a file in nanoseconds, or 0 if it cannot be read.
func changeTime(path string) int64 {
	var file syscall.Stat_t
	if err := syscall.Stat(path, &file); err != nil {
		return 0
	}
	return file.Ctim.Nano()
}

// readMarker reads the marker at path. It returns false if the marker is missing or unreadable.
func readMarker(path string) (m marker, ok bool) {
	text, err := os.ReadFile(path)
	if err != nil {
		return marker{}, false
	}
	if _, err := fmt.Sscan(string(text), &m.rev, &m.doubt, &m.changed, &m.poolUID); err != nil {
		return marker{}, false
	}
	return m, true
}

// write overwrites the marker in one write of a fixed length, so that no reader finds it empty. It ignores
// errors, because the transaction has succeeded, and an older marker is still true.
func (m marker) write(path string, create bool) {
	flags := os.O_WRONLY
	if create {
		flags |= os.O_CREATE
	}
	f, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return
	}
	defer f.Close()
	fmt.Fprintf(f, "%20d %d %20d %-36.36s\n", m.rev, m.doubt, m.changed, m.poolUID)
}

// isAheadOf reports whether tx lacks writes that the marker has seen: it has a lower revision, or no
// pool with the marker's UID.
func (m marker) isAheadOf(tx kv.Tx) bool {
	if tx.Rev() < m.rev {
		return true
	}
	for _, raw := range tx.All(kv.Pools) {
		if bytes.Contains(raw, []byte(m.poolUID)) {
			return false
		}
	}
	return true
}

// firstPoolUID returns the UID of the first readable pool, or "" if there is none.
func firstPoolUID(tx kv.Tx) string {
	for _, raw := range tx.All(kv.Pools) {
		var p struct{ Metadata struct{ UID string } }
		if json.Unmarshal(raw, &p) == nil {
			return p.Metadata.UID
		}
	}
	return ""
}
