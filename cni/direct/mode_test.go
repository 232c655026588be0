// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
)

// Without a store, a DEL is queued. If the disk does not accept the DEL either, the error has both
// reasons.
func TestDirectWithoutStore(t *testing.T) {
	dir := t.TempDir()
	mode := Mode{Kubernetes: func(plugin.Conf, func(string) *delqueue.Queue, *slog.Logger) (agentapi.Backend, error) {
		return nil, errors.New("no kubeconfig")
	}}
	none := plugin.Datastore{Path: filepath.Join(dir, "ipam.db"), Kubeconfig: filepath.Join(dir, "kubeconfig")}
	for _, kind := range []plugin.StoreType{plugin.StoreUnset, plugin.StoreBolt, plugin.StoreKubernetes} {
		c := plugin.Conf{StateDir: filepath.Join(dir, "state"), LockFile: filepath.Join(dir, "host.lock"), Datastore: none}
		c.Datastore.Type = kind
		b, err := mode.Backend(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		id := "c" + string(kind)
		if err := b.Del(t.Context(), del(id)); err != nil {
			t.Errorf("%q: DEL: %v", kind, err)
		}
		agents := delqueue.New(serve.QueueDir(c.StateDir), "node-a", slog.New(slog.DiscardHandler))
		if there, err := agents.Has(attachment(id)); err != nil || there == (kind == plugin.StoreBolt) {
			t.Errorf("%q: the agent finds the DEL: %t, %v", kind, there, err)
		}
		if _, err := b.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(id), Num4: 1}); agentapi.AsError(err) == nil {
			t.Errorf("%q: ADD succeeded", kind)
		} else if kind == plugin.StoreBolt && !strings.Contains(err.Error(), "--datastore-path "+none.Path) {
			t.Errorf("%q: the ADD's error does not say how to create this store: %v", kind, err)
		}

		c.StateDir = filepath.Join(dir, "file")
		if err := os.WriteFile(c.StateDir, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if b, err = mode.Backend(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		err = b.Del(t.Context(), del(id))
		if e := agentapi.AsError(err); e == nil || e.Code != agentapi.CodeTryAgain ||
			!strings.Contains(e.Error(), dir+"/") || !strings.Contains(e.Error(), "cannot be queued") {
			t.Errorf("%q: neither store nor disk: %v", kind, err)
		}
	}
}

// The host lock must not be a file of the store: the process would wait for itself.
func TestDirectRefusesTheStoresFilesAsLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ipam.db")
	for _, suffix := range []string{"", ".lock", ".turn"} {
		c := plugin.Conf{LockFile: path + suffix, Datastore: plugin.Datastore{Type: plugin.StoreBolt, Path: path}}
		b, err := Mode{}.Backend(t.Context(), c)
		if err == nil {
			err = b.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}})
		}
		if e := agentapi.AsError(err); e == nil || e.Code != agentapi.CodeBadConfig {
			t.Errorf("%s: %v, want code 7", c.LockFile, err)
		}
	}
}
