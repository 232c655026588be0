// SPDX-License-Identifier: Apache-2.0

package host

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/migrate"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/bynode"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/agent/migrations/onnode"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// HostLocalSource implements migrate.HostMigrator.
func (Machine) HostLocalSource(m migrate.HostMigration) (migrations.Source, error) {
	host, err := describeHost(m)
	if err != nil {
		return nil, err
	}
	st := migrate.NewMoveStore(embeddedStore{path: m.StorePath, isMigrating: true}, m.Progress)
	return bynode.OnHost(st, host, m.Options), nil
}

// NodeCommands implements migrate.HostMigrator.
func (Machine) NodeCommands() []*cobra.Command {
	return []*cobra.Command{onnode.Command(), onnode.ProbeCommand()}
}

// describeHost describes this machine for a migration.
func describeHost(m migrate.HostMigration) (onnode.Runner, error) {
	if err := checkWholeHost(m.WholeHost); err != nil {
		return onnode.Runner{}, err
	}
	name, err := os.Hostname()
	if err != nil {
		return onnode.Runner{}, err
	}
	// The plugin has another working directory, so its configuration needs absolute paths.
	for _, path := range []*string{&m.StorePath, &m.ConfDir, &m.LockFile} {
		if *path, err = filepath.Abs(*path); err != nil {
			return onnode.Runner{}, err
		}
	}
	settings := conflist.Object{"datastore": conflist.Object{"type": config.Bolt, "path": m.StorePath}}
	if m.LockFile != hostpaths.DefaultLockFile {
		settings["lockFile"] = m.LockFile
	}
	return onnode.Runner{
		Node: pool.Node{Name: strings.ToLower(name)}, ConfDir: m.ConfDir, Plugin: filepath.Join(m.BinDir, install.Plugin),
		Lock: serve.HostLock{Path: m.LockFile}, Settings: settings,
		Did: func(text string) error {
			_, err := fmt.Fprintln(m.Out, "  "+plaintext.Line(text))
			return err
		},
	}, nil
}
