// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"fmt"
	"time"

	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/install"
)

// installRetryInterval is the pause after a failed attempt to install the pending network configuration.
const installRetryInterval = 10 * time.Second

// installPendingNetwork installs the network configuration that "allod-agent install" has left out for lack of a pool,
// as soon as the cluster has one. The init container cannot wait for that, because secondary networks need the agent.
func (a *Agent) installPendingNetwork(ctx context.Context) error {
	o := install.Options{
		Dirs: install.Dirs{BinDir: a.settings.BinDir, ConfDir: a.settings.ConfDir},
		Say: func(format string, args ...any) {
			a.log.InfoContext(ctx, "the pod network has a pool", "change", fmt.Sprintf(format, args...))
		},
		Warn: func(format string, args ...any) {
			a.log.WarnContext(ctx, "the pod network needs attention", "err", fmt.Sprintf(format, args...))
		},
		HeldBack: func(beside []string) {
			a.log.WarnContext(ctx, "the pod network has a pool, but the pods of this node keep the network that they have", "files", beside)
		},
	}
	for o.HasPendingNetwork() {
		var retry <-chan time.Time
		pools, err := a.spaces.ListAllPools(ctx)
		if err == nil && podnetwork.HasPool(pools) {
			if err = install.InstallPending(ctx, o); err == nil {
				a.reporter.Hurry()
				return nil
			}
		}
		if err != nil {
			a.log.WarnContext(ctx, "the network configuration is not installed yet; if this lasts, delete the agent's pod", "err", err)
			retry = time.After(installRetryInterval)
		}
		select {
		case <-a.cacheChanged:
		case <-retry:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}
