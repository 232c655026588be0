// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"testing"

	"github.com/allod/allod/agent/ctl/store"
)

// readOnlyStore is neither a cluster nor an Editor.
type readOnlyStore struct{ store.Store }

func (readOnlyStore) Cluster() (*store.Cluster, bool) { return nil, false }

func (readOnlyStore) String() string { return "read-only" }

func TestStoreWithoutEditorIsRefused(t *testing.T) {
	if editor, err := EditorFor(readOnlyStore{}); err == nil {
		t.Errorf("got %v, want an error", editor)
	}
}
