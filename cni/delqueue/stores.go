// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"
)

// Several stores of a host can share one directory: embedded stores, and the store of a cluster. A
// store reports success for a DEL of an attachment that it does not know. So each entry names its
// store, and the queues of other stores treat the entry as missing.

// ClusterStore is the name of a cluster's store in [Queue.Stores].
const ClusterStore = "kubernetes"

var errOtherStore = fmt.Errorf("the DEL is for another store: %w", fs.ErrNotExist)

// possibleStores returns the stores that may have the addresses of e, or nil if they are unknown.
//
// If the entry names no store, the store is inferred. Among such entries, only those of a cluster
// have the node's name, and the error of an embedded store contains the store's path.
func (e entry) possibleStores() []string {
	if e.Stores != nil {
		return e.Stores
	}
	if e.Node != "" {
		return []string{ClusterStore}
	}
	if _, rest, found := strings.Cut(e.Why, ": store /"); found {
		path, _, _ := strings.Cut(rest, ": ")
		return []string{"/" + path}
	}
	return nil
}

// isForOtherStore reports whether e is known to be for none of the stores of q.
func (q *Queue) isForOtherStore(e entry) bool {
	isOwn := func(store string) bool {
		return slices.ContainsFunc(q.Stores, func(own string) bool { return isSameStore(own, store) })
	}
	return e.possibleStores() != nil && !slices.ContainsFunc(e.possibleStores(), isOwn)
}

// isSameStore reports whether two names mean one store. An embedded store may have several paths.
func isSameStore(a, b string) bool {
	if a == b {
		return true
	}
	if a == ClusterStore || b == ClusterStore {
		return false
	}
	fileA, errA := os.Stat(a)
	fileB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(fileA, fileB)
}

// unknownStoreWait is the time for which a DEL of an unknown store waits for the store with its
// addresses. It cannot wait for ever, because the DEL of a failed ADD has no such store.
const unknownStoreWait = 24 * time.Hour

// canDrain reports whether Drain should complete the entry with this name. If the entry's store is
// unknown, Drain completes it only if this store has its addresses, or after unknownStoreWait.
func (q *Queue) canDrain(ctx context.Context, name string) bool {
	f, e, err := q.openEntry(q.entryPath(name))
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist) // Completing the entry deals with other errors.
	}
	_ = f.Close()
	if e.possibleStores() != nil || q.Holds == nil || time.Since(e.Queued) > unknownStoreWait {
		return true
	}
	holds, err := q.Holds(ctx, e.Attachment)
	return holds && err == nil
}
