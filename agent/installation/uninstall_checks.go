// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/allod/allod/install"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
)

// checkNothingInUse returns an error if the uninstallation would remove what is still needed: the
// embedded store with an allocated address, or the files of an agent that should have ended.
func (r *run) checkNothingInUse(ctx context.Context) error {
	agentMustBeStopped := r.isClusterWide || r.settings.Purge
	if agentMustBeStopped && r.isAgentRunning() {
		return fmt.Errorf("a node agent still listens in %s: end it, and run the command again", r.settings.RunDir)
	}
	if !r.settings.Purge {
		return nil
	}
	store := r.settings.Datastore
	other := filepath.Join(r.settings.StateDir, filepath.Base(store))
	if other != filepath.Clean(store) && exists(other) {
		return fmt.Errorf("--purge would remove %s, but the state directory has %s: set ALLOD_DATASTORE_PATH to the store that you mean", store, other)
	}
	switch n, err := countAllocated(ctx, store); {
	case errors.Is(err, boltstore.ErrNoStore):
	case err != nil:
		return fmt.Errorf("--purge: cannot check whether containers still have addresses: %w; leave out --purge to keep the store", err)
	case n > 0:
		return fmt.Errorf(`--purge: addresses in use in %s: %d; remove their containers ("allod-agent show addresses -A" lists them), or run "allod-agent release --stopped"`, store, n)
	}
	return nil
}

// warnOfAllocatedAddresses warns if the uninstallation removes the plugin while containers of this host have
// addresses in the embedded store. No other program releases these addresses.
func (r *run) warnOfAllocatedAddresses(ctx context.Context) error {
	removesPlugin, err := r.wouldRemovePlugin(ctx)
	if err != nil || !removesPlugin {
		return err
	}
	store := r.settings.Datastore
	n, err := countAllocated(ctx, store)
	advice := "to fix this, install Allod again, remove the containers, and uninstall"
	if r.settings.DryRun {
		advice = `remove the containers first ("allod-agent show addresses -A" lists them)`
	}
	switch {
	case errors.Is(err, boltstore.ErrNoStore):
	case err != nil:
		r.options.Warn("cannot check whether containers still have addresses: %v", err)
	case n > 0:
		r.options.Warn("addresses in use in %s: %d. Without the plugin the runtime cannot remove their containers properly, and the addresses stay taken: %s", store, n, advice)
	}
	return nil
}

// wouldRemovePlugin reports whether the uninstallation would remove the plugin's binary. It makes a silent
// dry run, and looks for the binary's path in the messages.
func (r *run) wouldRemovePlugin(ctx context.Context) (bool, error) {
	isNamed := false
	dryRun := r.options
	dryRun.DryRun = true
	dryRun.Warn = func(string, ...any) {}
	dryRun.Say = func(_ string, args ...any) {
		if slices.Contains(args, any(dryRun.Path(install.Plugin))) {
			isNamed = true
		}
	}
	err := install.Uninstall(ctx, dryRun)
	return isNamed, err
}

// countAllocated returns the number of addresses in use in all address spaces of an embedded store.
func countAllocated(ctx context.Context, path string) (int, error) {
	spaces := kv.New(boltstore.New(path, boltstore.Options{}), kv.Options{}).Spaces
	names, err := spaces.WithBlocks(ctx, "")
	if err != nil {
		return 0, err
	}
	n := 0
	for _, name := range append(names, "") {
		blocks, err := spaces.Open(name).Blocks.List(ctx, datastore.Query{})
		if err != nil {
			return 0, err
		}
		for _, e := range blocks {
			for _, s := range e.Value.All() {
				if s.State == block.Allocated {
					n++
				}
			}
		}
	}
	return n, nil
}
