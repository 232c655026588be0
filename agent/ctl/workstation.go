// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"context"
	"net/netip"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/ctl/bugreport"
	"github.com/allod/allod/agent/ctl/migrate"
	"github.com/allod/allod/agent/ctl/release"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/snapshot"
)

// Workstation is the Machine of kubectl-allod. It has no embedded store, and no containers that Allod serves.
type Workstation struct{}

// Addresses implements check.HostChecker. The plugin may run on a node, whose addresses no pod must have.
func (Workstation) Addresses() ([]netip.Addr, error) { return serve.HostAddrs() }

// AuditInterfaces implements check.HostChecker.
func (Workstation) AuditInterfaces(context.Context, string, snapshot.Snapshot) ([]audit.Finding, string, error) {
	return nil, "", store.ErrNoEmbeddedStore
}

// DescribeHost implements bugreport.HostCollector.
func (Workstation) DescribeHost(context.Context, string) []bugreport.Part { return nil }

// HostLocalSource implements migrate.HostMigrator.
func (Workstation) HostLocalSource(migrate.HostMigration) (migrations.Source, error) {
	return nil, store.ErrNoEmbeddedStore
}

// NodeCommands implements migrate.HostMigrator. The pods of a migration run allod-agent, so the plugin needs none.
func (Workstation) NodeCommands() []*cobra.Command { return nil }

// ReleaseStopped implements release.HostReleaser.
func (Workstation) ReleaseStopped(*cobra.Command, release.StoppedOptions) error {
	return store.ErrNoEmbeddedStore
}
