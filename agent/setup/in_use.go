// SPDX-License-Identifier: Apache-2.0

package setup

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

// refuseInUse returns an error if the uninstallation would remove what is still needed: the
// embedded store with an allocated address, or the files of an agent that should have ended.
func (r *run) refuseInUse(ctx context.Context) error {
	if (r.ofCluster || r.settings.Purge) && r.agentRuns() {
		return fmt.Errorf("a node agent still listens in %s: end it, and run the command again", r.settings.RunDir)
	}
	if !r.settings.Purge {
		return nil
	}
	store := r.settings.Datastore
	if other := filepath.Join(r.settings.StateDir, filepath.Base(store)); other != filepath.Clean(store) && exists(other) {
		return fmt.Errorf("--purge would remove %s, but the state folder has %s: set ALLOD_DATASTORE_PATH to the store that you mean", store, other)
	}
	switch n, err := allocated(ctx, store); {
	case errors.Is(err, boltstore.ErrNoStore):
	case err != nil:
		return fmt.Errorf("--purge: cannot check whether containers still have addresses: %w; leave out --purge to keep the store", err)
	case n > 0:
		return fmt.Errorf(`--purge: addresses in use in %s: %d; remove their containers ("allod-agent show --addresses" lists them), or run "allod-agent release --stopped"`, store, n)
	}
	return nil
}

// warnInUse warns if the uninstallation removes the plugin while containers of this host have
// addresses in the embedded store. No other program releases these addresses.
func (r *run) warnInUse(ctx context.Context) error {
	goes := false
	rehearsal := r.options
	rehearsal.DryRun, rehearsal.Warn = true, func(string, ...any) {}
	rehearsal.Say = func(_ string, args ...any) {
		goes = goes || slices.Contains(args, any(rehearsal.Path(install.Plugin)))
	}
	if err := install.Uninstall(ctx, rehearsal); err != nil || !goes {
		return err
	}
	store := r.settings.Datastore
	n, err := allocated(ctx, store)
	first := "to mend this, install Allod again, remove the containers, and uninstall"
	if r.settings.DryRun {
		first = `remove the containers first ("allod-agent show --addresses" lists them)`
	}
	switch {
	case errors.Is(err, boltstore.ErrNoStore):
	case err != nil:
		r.options.Warn("cannot check whether containers still have addresses: %v", err)
	case n > 0:
		r.options.Warn("addresses in use in %s: %d. Without the plugin the runtime cannot remove their containers properly, and the addresses stay taken: %s", store, n, first)
	}
	return nil
}

// allocated returns the number of addresses in use in an embedded store.
func allocated(ctx context.Context, path string) (int, error) {
	blocks, err := kv.New(boltstore.New(path, boltstore.Options{}), kv.Options{}).Blocks.List(ctx, datastore.Query{})
	n := 0
	for _, e := range blocks {
		for _, s := range e.Value.All() {
			if s.State == block.Allocated {
				n++
			}
		}
	}
	return n, err
}
