// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube/flannelnode"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/filelock"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// Runner is the machine on which tasks run.
type Runner struct {
	Node    pool.Node
	NodeUID string
	Flannel flannelnode.Notes // as published
	// Cluster is set if the host is a node, whose runtime takes the first network configuration.
	Cluster bool
	HasCRIO bool // known only on a cluster
	ConfDir string
	Plugin  string // path of allod, which must exist; "": the agent's pod has installed it
	Lock    serve.HostLock
	// Settings are the keys of the ipam object by which the plugin finds its agent or its store.
	Settings conflist.Object
	// ReadyFile is the node agent's. The network configuration of a finished node waits for it.
	ReadyFile string

	// Allocations reads the node's allocations.
	Allocations func(context.Context) ([]ipam.Allocation, error)
	// Change calls fn with a client of the store.
	Change func(ctx context.Context, fn func(context.Context, *ipam.Client) error) error
	// Owners adds the sandboxes and pods to facts. It is called after the leases and allocations were read.
	Owners func(context.Context, *hostlocal.NetworkFacts) error
	// Expect returns an error if the move has another direction.
	Expect func(ctx context.Context, source string, d migration.Direction) error
	// Did reports a write after it was made. An error ends the task.
	Did func(text string) error

	memoryDir string // for tests: the only directory that counts as being in memory
}

func (r *Runner) isInMemory(dir string) bool {
	if r.memoryDir != "" {
		return dir == r.memoryDir
	}
	return hostpaths.IsOnTmpfs(dir)
}

// taskTimeout limits a task, because new pods of the node wait for its locks.
const taskTimeout = time.Minute

// taskRun is one run of a task.
type taskRun struct {
	*Runner
	Task
	networkFiles
}

// Run carries out a task, and reports the state after it.
func (r *Runner) Run(ctx context.Context, t Task) (Report, error) {
	ctx, cancel := context.WithTimeout(ctx, taskTimeout)
	defer cancel()
	w := &taskRun{Runner: r, Task: t}
	release, err := w.lockHost(ctx)
	if err != nil {
		return Report{}, err
	}
	defer release()
	var o obstacle
	switch err := w.findNetwork(); {
	case errors.Is(err, errNative):
		return Report{State: migrations.Finished, Settled: true, Native: true}, nil
	case errors.As(err, &o) && t.Action == Look:
		return Report{State: migrations.Unknown, Obstacles: []migrations.Obstacle{migrations.Obstacle(o)}}, nil
	case err != nil:
		return Report{}, err
	}
	if t.Action != Look {
		if err := w.runAction(ctx); err != nil {
			return Report{}, err
		}
	}
	return w.buildReport(ctx)
}

// lockHost takes the host lock. So tasks of several commands take turns, a look never sees a half-made
// change, and the agent reads the node's blocks again after a change.
func (w *taskRun) lockHost(ctx context.Context) (release func(), err error) {
	if w.Action == Look {
		_, release, err = w.Lock.Shared(ctx)
		return release, err
	}
	return w.Lock.Exclusive(ctx)
}

// runAction makes the writes of the task. It holds host-local's lock, so no lease changes meanwhile.
func (w *taskRun) runAction(ctx context.Context) error {
	do, known := map[Action]func(context.Context) error{
		Move: w.moveToAllod, Back: w.moveBack, HandOver: w.handOver, Reroute: w.removeFlannelRoutes, Clean: w.removeOldAllocator,
	}[w.Action]
	if !known {
		return fmt.Errorf("this version of the node agent does not know the action %q; use the allod-agent of the same version", w.Action)
	}
	if err := w.Expect(ctx, w.Source(), w.Direction); err != nil {
		return err
	}
	if w.HasCRIO { // there an installation also writes the moved network configuration
		unlock, err := install.Dirs{ConfDir: w.ConfDir}.Lock()
		if err != nil {
			return err
		}
		defer unlock()
	}
	if err := w.makeDir(w.leaseDir()); err != nil {
		return err
	}
	lock, err := filelock.Acquire(ctx, filepath.Join(w.leaseDir(), hostlocal.LockFile), true)
	if err != nil {
		return err
	}
	defer lock.Release()
	return do(ctx)
}

// obstacle is an error that a look reports as a migrations.Obstacle.
type obstacle migrations.Obstacle

func (o obstacle) Error() string { return o.What + "; " + o.Action }

func (w *taskRun) newObstacle(action, format string, args ...any) obstacle {
	kind := "host "
	if w.Cluster {
		kind = "node "
	}
	return obstacle{Object: kind + w.Node.Name, What: fmt.Sprintf(format, args...), Action: action}
}
