// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
)

// SetConfig stores the whole configuration. If a value breaks a rule, it writes nothing and returns
// ErrInvalid. It also writes nothing if the same configuration is stored already.
func (c *Client) SetConfig(ctx context.Context, cfg datastore.Config) error {
	_, _, err := c.ChangeConfig(ctx, func(datastore.Config) datastore.Config { return cfg })
	return err
}

// ChangeConfig applies change to the stored configuration, or to the defaults if none is stored. It stores
// the result, and returns the configuration before and after. change must be pure: if another writer stores
// a configuration meanwhile, change is called again with that one, so that fields which it leaves alone
// keep the other writer's values.
//
// If the result breaks a rule, ChangeConfig writes nothing and returns ErrInvalid. A stored configuration
// may have Faults; a change that sets such a field must clear its fault too.
func (c *Client) ChangeConfig(
	ctx context.Context, change func(datastore.Config) datastore.Config,
) (before, after datastore.Config, err error) {
	triedWrite := false // applyChange runs once for each attempt; this says whether an earlier one wanted to write
	applyChange := func(current datastore.Config) (next datastore.Config, write bool, err error) {
		next = change(current)
		if err := next.Validate(); err != nil {
			return current, false, fmt.Errorf("IPAM configuration: %w: %w", ErrInvalid, err)
		}
		write = next != current
		// If an earlier attempt has stored the change, that attempt's before and after are the answer.
		if write || !triedWrite {
			before, after = current, next
		}
		triedWrite = triedWrite || write
		return next, write, nil
	}
	stored, err := c.store.Config.Get(ctx, datastore.DefaultConfig)
	hint, initial := &stored, datastore.Config{}
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		var write bool
		initial, write, err = applyChange(datastore.ConfigDefaults())
		if err != nil || !write {
			return before, after, err
		}
		hint = nil
	case err != nil:
		return before, after, fmt.Errorf("read IPAM configuration %q: %w", datastore.DefaultConfig, err)
	}
	_, err = commit.CreateOrUpdate(ctx, c.store.Backoff, c.store.Config, datastore.DefaultConfig, hint, commit.Constant(initial),
		func(e datastore.Entry[string, datastore.Config]) (datastore.Config, bool, error) {
			return applyChange(e.Value)
		})
	if err != nil && !errors.Is(err, ErrInvalid) {
		err = fmt.Errorf("store IPAM configuration %q: %w", datastore.DefaultConfig, err)
	}
	return before, after, err
}

// Config returns the stored configuration, or the defaults if there is none. If the stored one
// breaks a rule, its Validate names the field (see datastore.Config.Safe). Config never writes
// (INV-12).
func (c *Client) Config(ctx context.Context) (datastore.Config, error) {
	e, err := c.store.Config.Get(ctx, datastore.DefaultConfig)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return datastore.ConfigDefaults(), nil
	case err != nil:
		return datastore.Config{}, fmt.Errorf("read IPAM configuration %q: %w", datastore.DefaultConfig, err)
	}
	return e.Value, nil
}
