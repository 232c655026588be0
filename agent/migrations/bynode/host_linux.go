// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/onnode"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// OnHost returns the Migrator of host-local on a host without a cluster.
func OnHost(store migrations.Store, host onnode.Runner, o Options) *Migrator {
	host.Change = store.Change
	host.Owners = onnode.LookForContainers
	// The store need not exist yet. All its allocations are this host's, which may have had another name.
	host.Allocations = func(ctx context.Context) (held []ipam.Allocation, err error) {
		s, err := store.Snapshot(ctx)
		for _, at := range s.Where(func(s block.Slot) bool { return s.State == block.Allocated }) {
			held = append(held, ipam.Allocation{Addr: at.Addr, Attributes: ipam.Attributes{Slot: at.Slot, Block: at.Block.CIDR, BlockUID: at.Block.UID}})
		}
		return held, err
	}
	host.Expect = func(context.Context, string, migration.Direction) error { return nil } // the host lock is enough
	return &Migrator{Options: o, source: migration.HostLocal, store: store, host: &host, hostName: host.Node.Name}
}
