// SPDX-License-Identifier: Apache-2.0

package host

import (
	"log/slog"
	"path/filepath"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/serve"
)

var _ diagnose.QueueReader = embeddedStore{}

// ReadQueue implements diagnose.QueueReader. Unless a network configuration sets stateDir, the queue is beside the store.
func (b embeddedStore) ReadQueue() (diagnose.Queue, error) {
	dir := serve.QueueDir(filepath.Dir(b.path))
	stats, err := delqueue.New(dir, "", slog.New(slog.DiscardHandler)).Stats()
	return diagnose.Queue{Dir: dir, Waiting: stats.Queued, Dead: stats.Dead, Oldest: stats.Oldest}, err
}
