// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/cni/serve"
)

// INV-10: the main plugin was killed, so nobody reads the output and the log of a DEL. The DEL goes
// on: it queues the release under both names of the network, and logs both.
func TestDelWithoutReader(t *testing.T) {
	dir := t.TempDir()
	stdin := conf("1.1.0", map[string]any{"datastore": map[string]any{"type": "bolt", "path": filepath.Join(dir, "none.db")}})
	reader, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	reader.Close()
	cmd := exec.CommandContext(t.Context(), allod)
	cmd.Env, cmd.Stdout, cmd.Stderr = env("DEL"), out, out
	cmd.Stdin = strings.NewReader(strings.Replace(stdin, `"name":"net"`, `"name":"net","name":"other"`, 1))
	if err := cmd.Run(); err != nil {
		t.Error(err)
	}
	if queued, err := filepath.Glob(filepath.Join(serve.QueueDir(dir), "*.json")); err != nil || len(queued) != 2 {
		t.Errorf("queued: %v, %v", queued, err)
	}
}
