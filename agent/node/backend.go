// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// Limits of a request, counted from its turn. If the store does not answer, an ADD fails within ten
// seconds, including the release of its addresses, and a DEL is queued. While the store answers slowly,
// apiclient.Pace extends the limits.
const (
	addTimeout     = 6 * time.Second
	cleanupTimeout = 2 * time.Second
	delTimeout     = 3 * time.Second
	ledgerTimeout  = 100 * time.Millisecond // a DEL waits so long for the host lock to look up its network
	turnTimeout    = 20 * time.Second       // a DEL waits so long for another request of its attachment
)

// backend answers the requests on the agent's socket with its server, counts them, and hands them over to direct mode
// if it must. It has the state between requests, which agentLocks and agentLedger lend to the server.
type backend struct {
	server       *serve.Server // its WithTimeout must be set
	spaces       *spaces
	defaultSpace *space

	account         account
	handoverWarning rate.Sometimes
	cluster         clusterAccess
	stopping        chan struct{} // closed when the agent stops, which ends the waits of ADDs
	confDir         string        // of the CNI configurations
	isRuntimeSilent func() bool
	turns           turns
	podTurns        turns // for ADDs, by the pod's UID in place of a container ID
	nodeRecovery    *recovery.Coordinator
	ledger          *ledger.Ledger
	dels            servedDels
	lock            serve.HostLock
	invalidateCache func() // invalidates the cache after direct mode has written
	metrics         *monitoring.Metrics
	log             *slog.Logger

	mu       sync.Mutex // guards the fields below
	isLoaded bool       // the ledger has what its files have
	gen      uint64     // generation of the host lock at which the cache was last valid
}

var _ agentapi.Backend = (*backend)(nil)

// findSpace returns an address space, or nil if it has not been started.
func (s *backend) findSpace(name string) *space {
	if name == "" {
		return s.defaultSpace
	}
	return s.spaces.find(name)
}

// openSpace returns the address space that a request names, and starts it if it has a pool and its records can be
// read. A started space takes part in DELs, so one that fails would make the DELs of all networks fail.
func (s *backend) openSpace(ctx context.Context, name string) (*space, error) {
	if space := s.findSpace(name); space != nil {
		return space, nil
	}
	ctx, cancel := s.server.WithTimeout(ctx, recovery.ReadyTimeout)
	defer cancel()
	if err := s.spaces.access.CheckHasPool(ctx, name); err != nil {
		return nil, err
	}
	if _, err := s.spaces.access.Store.Open(name).Blocks.List(ctx, datastore.Query{Node: s.server.Node}); err != nil {
		return nil, fmt.Errorf("address space %s: %w", name, err)
	}
	return s.spaces.open(name), nil
}

// Add implements agentapi.Backend. agentAdd.Finish counts it, and hands it over.
func (s *backend) Add(ctx context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	return s.server.Add(ctx, r)
}

// Del implements agentapi.Backend. The DEL is queued before it is handed over, so it completes even if
// direct mode cannot run.
func (s *backend) Del(ctx context.Context, r agentapi.DelRequest) error {
	began := time.Now()
	ctx = context.WithoutCancel(ctx) // the address is free even if the runtime has gone
	// Recovery takes the turn of an entry's attachment, and a queued DEL matches the name of the network. So the DEL
	// gets the name of its ADD.
	named := r
	named.Network = s.findNetwork(ctx, r)
	queuedBecause, err := s.server.DelOrQueue(ctx, named, began)
	s.metrics.Released(resultOf(ctx, queuedBecause), time.Since(began))
	if err != nil || !s.account.IsCause(queuedBecause) {
		return err
	}
	r.IsFromRuntime = true  // as direct mode will serve it
	const isCertain = false // nothing has been released yet; see servedDel
	s.dels.add(r, time.Now(), isCertain)
	return s.handOver(ctx, queuedBecause)
}

// findNetwork returns the name under which the interface of r has got its addresses. If the host lock is not free, it
// goes by the entries that the agent knows, because the DEL has yet to wait for that lock.
func (s *backend) findNetwork(ctx context.Context, r agentapi.DelRequest) string {
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()
	if leave, err := s.lockHost(ctx); err == nil {
		defer leave()
	}
	return s.ledger.FindNetwork(block.Attachment(r.Attachment))
}

// replayQueuedDel completes the queued DEL of an attachment.
func (s *backend) replayQueuedDel(ctx context.Context, a agentapi.Attachment) error {
	leave, err := s.turns.take(ctx, a)
	if err != nil {
		return err
	}
	defer leave()
	return s.server.Queue.Complete(journal.WithCause(ctx, journal.ByQueuedDEL), a, s.server.Release)
}

// Check implements agentapi.Backend.
func (s *backend) Check(ctx context.Context, r agentapi.CheckRequest) error {
	err := s.server.Check(ctx, r)
	if !s.account.IsCause(err) || s.suspectsLoss(r.AddressSpace) {
		return err
	}
	return s.handOver(ctx, err)
}

// GC implements agentapi.Backend.
func (s *backend) GC(ctx context.Context, r agentapi.GCRequest) error {
	err := s.server.GC(ctx, r)
	if !s.account.IsCause(err) {
		return err
	}
	return s.handOver(ctx, err)
}

// Status implements agentapi.Backend. Without the agent's token, direct mode's credential decides whether
// pods can start.
func (s *backend) Status(ctx context.Context) error {
	err := s.server.Status(ctx)
	revoked := s.account.Revoked()
	if revoked == nil {
		return err
	}
	return s.handOver(ctx, cmp.Or(err, revoked))
}

// resultOf returns the result for the metrics.
func resultOf(ctx context.Context, err error) monitoring.Result {
	switch {
	case err == nil:
		return monitoring.OK
	case ctx.Err() != nil:
		return monitoring.Canceled
	case errors.Is(err, ipam.ErrExhausted), errors.Is(err, ipam.ErrAddressInUse), errors.Is(err, ipam.ErrAddressCooling):
		return monitoring.Exhausted
	case agentapi.AsError(err).Code == agentapi.CodeBadConfig:
		return monitoring.Config
	}
	return monitoring.Unavailable
}
