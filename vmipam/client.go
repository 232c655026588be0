// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Errors for callers; compare with errors.Is.
var (
	ErrNoAlternate    = errors.New("the address has no alternate owner")
	ErrOtherAlternate = errors.New("the address has another alternate owner")
	// ErrOwnerRuns: an earlier launcher may still use the VM's address. The ADD may be repeated.
	ErrOwnerRuns = errors.New("another pod may still use the VM's address")
	// ErrCannotMigrate: the migration needs another setting, which the error names.
	ErrCannotMigrate = errors.New("the VM cannot keep its IP addresses")
)

// Client changes the addresses of VMs in one store. It knows nothing between calls; methods are
// safe for concurrent use.
type Client struct {
	ipam  *ipam.Client
	store datastore.Store
	log   *slog.Logger
	turns turns
}

// New returns a Client. lib must use the same store. A nil log discards.
func New(lib *ipam.Client, store datastore.Store, log *slog.Logger) *Client {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return &Client{ipam: lib, store: store, log: log, turns: newTurns()}
}

// maxRounds limits how often an operation begins again. Only two launchers and the collector write
// the records of one VM.
const maxRounds = 6

// retryIfStale calls round, which reads and then writes, until no other writer has come in between.
func retryIfStale(round func() error) (err error) {
	for range maxRounds {
		err = round()
		if !errors.Is(err, ipam.ErrStale) {
			return err
		}
	}
	return err
}

// readConfig returns the configuration. In the node agent it costs no call.
func (c *Client) readConfig(ctx context.Context) (datastore.Config, error) {
	list, err := c.store.Config.List(ctx, datastore.Query{MayBeStale: true})
	switch {
	case err != nil:
		return datastore.Config{}, fmt.Errorf("list IPAM configurations: %w", err)
	case len(list) == 0:
		return datastore.ConfigDefaults(), nil
	}
	return list[0].Value, nil
}

// readReservations returns the reservations, from the cache if there is one.
func (c *Client) readReservations(ctx context.Context) (reservations []pool.Reservation, err error) {
	list, err := c.store.Reservations.List(ctx, datastore.Query{MayBeStale: true})
	if err != nil {
		return nil, fmt.Errorf("list IP reservations: %w", err)
	}
	for _, e := range list {
		reservations = append(reservations, e.Value)
	}
	return reservations, nil
}

// readPools returns the pools, from the cache if there is one.
func (c *Client) readPools(ctx context.Context) (pools []pool.Pool, err error) {
	list, err := c.store.Pools.List(ctx, datastore.Query{MayBeStale: true})
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	for _, e := range list {
		pools = append(pools, e.Value)
	}
	return pools, nil
}

// readInstance reads the VMI of a launcher.
func readInstance(ctx context.Context, k LiveReader, namespace string, l Launcher) (Instance, error) {
	vmi, err := k.Instance(ctx, namespace, l.VMI)
	if err != nil {
		return vmi, err
	}
	if vmi.UID != l.VMIUID {
		return vmi, fmt.Errorf("the pod belongs to the instance with UID %s, and the VM has been started again as %s; delete the pod", l.VMIUID, vmi.UID)
	}
	return vmi, nil
}
