// SPDX-License-Identifier: Apache-2.0

package bugreport

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/status"
)

func newTestArchive(t *testing.T) *archive {
	t.Helper()
	a, err := createArchive(filepath.Join(t.TempDir(), "a.tar.gz"), time.Now(), output.NewProgress(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestAnInterruptedArchiveIsRemoved(t *testing.T) {
	a := newTestArchive(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := a.finish(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	if _, err := os.Stat(a.file.Name()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file is left: %v", err)
	}
}

func TestANodeCannotNameFilesOutsideItsDirectory(t *testing.T) {
	a := newTestArchive(t)
	a.addParts("nodes/a", []Part{{Name: "../../x", Text: "x"}, {Name: "..", Text: "x"}, {Name: `a\b`, Text: "x"}, {Name: "routes.txt", Text: "x"}})
	if a.files != 1 || len(a.missing) != 3 {
		t.Errorf("%d files, missing: %q", a.files, a.missing)
	}
	if err := a.finish(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestUnhealthyNodesAreChosenFirst(t *testing.T) {
	f := nodeFacts{
		agents: map[string]agents.Agent{"a": {}, "b": {}, "down": {}, "pods": {}, "x-crash": {}, "y-cni": {}},
		ranks: rankNodes([]status.Finding{
			{Code: "AgentNotRunning", Nodes: []string{"y-cni", "x-crash"}}, {Code: "NodeUnreachable", Nodes: []string{"down"}}, {Code: "PodsStalled", Nodes: []string{"down", "pods", "y-cni"}},
		}),
	}
	if got, want := f.chooseNodes(5), []string{"x-crash", "y-cni", "pods", "down", "a"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
