// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
)

// unknownNode is the node name of a DEL queue that accepts the DELs of any node.
const unknownNode = ""

// Mode serves one CNI request in this process, with the store of the network configuration.
type Mode struct {
	// Kubernetes returns the backend for a store on the API server. queue returns the DEL
	// queue of this host, for the given node name.
	Kubernetes func(c plugin.Conf, queue func(node string) *delqueue.Queue, log *slog.Logger) (agentapi.Backend, error)
}

// Backend returns the backend for one request with configuration c. If the store cannot be
// used, the backend queues a DEL (INV-10), and returns the reason for all other verbs. The
// returned error is always nil.
func (m Mode) Backend(_ context.Context, c plugin.Conf) (agentapi.Backend, error) {
	c, store, err := findStore(c)
	if err == nil && store == plugin.StoreBolt {
		return Embedded(c), nil
	}
	log := newStderrLogger()
	queue := func(node string) *delqueue.Queue { return newQueue(c, node, log) }
	if err != nil { // A queued DEL is for whichever store appears first.
		either := queue(unknownNode)
		either.Stores = append(either.Stores, c.Datastore.Path)
		return withoutStore(either, err), nil
	}
	b, err := m.Kubernetes(c, queue, log)
	if err != nil {
		return withoutStore(queue(unknownNode), err), nil
	}
	return b, nil
}

// StoreOf returns the kind of store that direct mode uses with configuration c.
func StoreOf(c plugin.Conf) (plugin.StoreType, error) {
	_, store, err := findStore(c)
	return store, err
}

// findStore returns the kind of store, and c with the installed kubeconfig in place of the default one.
func findStore(c plugin.Conf) (plugin.Conf, plugin.StoreType, error) {
	d := c.Datastore
	hasDefaultKubeconfig := d.Kubeconfig == hostpaths.DefaultKubeconfig && !d.NamesKubeconfig
	if d.Type != plugin.StoreBolt && hasDefaultKubeconfig {
		path, err := InstalledKubeconfig(pluginDir(c))
		if err != nil {
			return c, plugin.StoreUnset, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: err.Error()}
		}
		c.Datastore.Kubeconfig = cmp.Or(path, d.Kubeconfig)
	}
	store, err := c.Datastore.Choose(func(path string) error {
		_, err := os.Stat(path)
		return err
	})
	return c, store, err
}

// Embedded returns the backend for one request with the embedded store. If the store cannot be
// used, the backend queues a DEL, and returns the reason for all other verbs.
func Embedded(c plugin.Conf) agentapi.Backend {
	c.StateDir = cmp.Or(c.StateDir, filepath.Dir(c.Datastore.Path))
	queue := newQueue(c, unknownNode, newStderrLogger())
	queue.Stores = []string{c.Datastore.Path}
	b, err := newEmbeddedBackend(c, queue)
	if err != nil {
		return withoutStore(queue, err)
	}
	return b
}

// newStderrLogger returns the log of a plugin. Its stdout is for the result only.
func newStderrLogger() *slog.Logger { return newStderrLoggerAt(slog.LevelInfo) }

func newStderrLoggerAt(level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level, ReplaceAttr: plaintext.ReplaceAttr}))
}

func newQueue(c plugin.Conf, node string, log *slog.Logger) *delqueue.Queue {
	return delqueue.New(serve.QueueDir(cmp.Or(c.StateDir, hostpaths.DefaultStateDir)), node, log)
}

// withoutStore returns the backend for a host with an unusable store. err is the reason.
func withoutStore(queue *delqueue.Queue, err error) serve.Refusing {
	return serve.Refusing{Why: err, Release: func(_ context.Context, r agentapi.DelRequest) error { return serve.QueueFailedDel(queue, r, err) }}
}
