// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/cni/agentapi"
)

// A store reports success for a sandbox that it does not know, so the wrong store would drop the DEL (INV-3).
func TestOnlyItsOwnStoreCompletesADel(t *testing.T) {
	files := t.TempDir()
	own, link, other := filepath.Join(files, "own.db"), filepath.Join(files, "link.db"), filepath.Join(files, "other.db")
	if err := errors.Join(os.WriteFile(own, nil, 0o600), os.WriteFile(other, nil, 0o600), os.Symlink(own, link)); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		entry    entry
		store    string
		holds    bool
		errHolds error
		want     bool
	}{
		"its own":                   {entry: entry{Stores: []string{own}}, store: own, want: true},
		"its own by another path":   {entry: entry{Stores: []string{link}}, store: own, want: true},
		"either of two":             {entry: entry{Stores: []string{ClusterStore, own}}, store: own, want: true},
		"another file":              {entry: entry{Stores: []string{other}}, store: own},
		"two missing files":         {entry: entry{Stores: []string{other + "x"}}, store: own + "x"},
		"the cluster's":             {entry: entry{Stores: []string{ClusterStore}}, store: own},
		"a file's, for the cluster": {entry: entry{Stores: []string{own}}, store: ClusterStore},

		// Older versions named no store.
		"a node's":                   {entry: entry{Node: "node-a"}, store: own, holds: true},
		"a node's, for the cluster":  {entry: entry{Node: "node-a"}, store: ClusterStore, want: true},
		"its own in the reason":      {entry: entry{Why: "DEL: store " + own + ": busy"}, store: own, want: true},
		"another file in the reason": {entry: entry{Why: "DEL: store " + other + ": busy"}, store: own, holds: true},
		"unknown, and it is here":    {store: own, holds: true, want: true},
		"unknown, and not here":      {store: own},
		"unknown, and unreadable":    {store: own, holds: true, errHolds: errors.ErrUnsupported},
		"unknown for too long":       {entry: entry{Queued: time.Now().Add(-2 * unknownStoreWait)}, store: own, want: true},
	} {
		q, _ := newQueue(t.TempDir())
		q.Stores = []string{tt.store}
		q.Holds = func(context.Context, agentapi.Attachment) (bool, error) { return tt.holds, tt.errHolds }
		e := tt.entry
		e.Version, e.DelRequest = version, request(1)
		if e.Queued.IsZero() {
			e.Queued = time.Now()
		}
		data, err := encodeEntry(e)
		if err := errors.Join(err, os.WriteFile(q.entryPath(fileName(e.Attachment)), data, 0o600)); err != nil {
			t.Fatal(err)
		}
		isServed := false
		q.Drain(t.Context(), func(context.Context, agentapi.DelRequest) error { isServed = true; return nil })
		if s := stats(t, q); isServed != tt.want || (s.Queued == 0) != tt.want || s.Dead > 0 {
			t.Errorf("%s: served: %t, and the queue has %+v", name, isServed, s)
		}
	}
}

// The file has one DEL, so the DEL for a second store must not replace it (INV-3).
func TestDelOfAnotherStoreIsNotReplaced(t *testing.T) {
	dir := t.TempDir()
	cluster, _ := newQueue(dir)
	embedded, _ := newQueue(dir)
	embedded.Stores = []string{filepath.Join(dir, "ipam.db")}
	put(t, embedded, 1)
	if err := cluster.Put(request(1), nil); err == nil || has(t, cluster, 1) || !has(t, embedded, 1) {
		t.Errorf("got %v; the cluster has it: %t, and the embedded store: %t", err, has(t, cluster, 1), has(t, embedded, 1))
	}
}

// Each interface of a sandbox has its own DEL (INV-3), which an ADD of another interface must not run (INV-2).
func TestEachAttachmentHasItsOwnEntry(t *testing.T) {
	q, _ := newQueue(t.TempDir())
	all := []agentapi.DelRequest{request(1), request(1), request(1), request(2)}
	all[1].Network, all[2].IfName, all[3].AddressSpace = "other", "net1", "blue"
	for _, r := range all {
		if err := q.Put(r, nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range all {
		var got []agentapi.DelRequest
		err := q.Complete(t.Context(), want.Attachment, func(_ context.Context, r agentapi.DelRequest) error { got = append(got, r); return nil })
		if err != nil || !slices.Equal(got, []agentapi.DelRequest{want}) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

// An ADD would go on before its queued DEL, which would then release the new address (INV-2).
func TestUnreadableQueueIsNotEmpty(t *testing.T) {
	for _, path := range []string{"del", "del/dead"} {
		dir := t.TempDir()
		path = filepath.Join(dir, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		q, _ := newQueue(filepath.Join(dir, "del"))
		_, errHas := q.Has(request(1).Attachment)
		errComplete := q.Complete(t.Context(), request(1).Attachment, func(context.Context, agentapi.DelRequest) error { return nil })
		if errHas == nil || errComplete == nil {
			t.Errorf("%s is a file: Has: %v; Complete: %v", path, errHas, errComplete)
		}
	}
}

// A copied disk brings the DELs of another node, whose sandboxes may still run there (INV-2).
func TestDrainLeavesOutTheDelsOfAnotherNode(t *testing.T) {
	dir := t.TempDir()
	q, j := newQueue(dir)
	for _, node := range []string{"node-b", "node-a"} {
		put(t, New(dir, node, newLog(j)), 1)
		isServed := false
		completedAny := q.Drain(t.Context(), func(context.Context, agentapi.DelRequest) error { isServed = true; return nil })
		if isServed != (node == "node-a") || (isServed && !completedAny) {
			t.Errorf("a DEL of %s: served: %t, reported: %t", node, isServed, completedAny)
		}
	}
}
