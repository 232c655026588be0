// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/agent/kube/apiclient"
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

// backend answers the requests on the agent's socket. It has a Service on a cache for each address space, and
// the state between requests. Requests of one attachment are served one after the other. All
// requests hold the host lock shared; direct mode holds it exclusively.
type backend struct {
	*space // the default space; its Service routes the requests
	spaces *spaces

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
	queue           serve.DelQueue
	metrics         *monitoring.Metrics
	log             *slog.Logger

	mu       sync.Mutex // guards the fields below
	isLoaded bool       // the ledger has what its files have
	gen      uint64     // generation of the host lock at which the cache was last valid
}

var _ agentapi.Backend = (*backend)(nil)

// lockHost takes the host lock, shared. If direct mode has written since the last call, lockHost
// invalidates the cache, and reads the ledger again.
func (s *backend) lockHost(ctx context.Context) (leave func(), err error) {
	gen, leave, err := s.lock.Shared(ctx)
	if err != nil {
		return nil, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: err.Error()}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gen != gen {
		s.invalidateCache()
		s.dels.markAllUncertain()
		s.gen, s.isLoaded = gen, false
	}
	if !s.isLoaded {
		if err := s.ledger.Load(); err != nil {
			leave()
			return nil, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: err.Error()}
		}
		s.isLoaded = true
	}
	return leave, nil
}

// findSpace returns an address space, or nil if it has not been started.
func (s *backend) findSpace(name string) *space {
	if name == "" {
		return s.space
	}
	return s.spaces.find(name)
}

// openSpace returns the address space that a request names, and starts it if it has a pool and its records can be
// read. A started space takes part in DELs, so one that fails would make the DELs of all networks fail.
func (s *backend) openSpace(ctx context.Context, name string) (*space, error) {
	if space := s.findSpace(name); space != nil {
		return space, nil
	}
	ctx, cancel := s.WithTimeout(ctx, recovery.ReadyTimeout)
	defer cancel()
	if err := s.Router.CheckHasPool(ctx, name); err != nil {
		return nil, err
	}
	if _, err := s.Router.Store.Open(name).Blocks.List(ctx, datastore.Query{Node: s.Node.Name}); err != nil {
		return nil, fmt.Errorf("address space %s: %w", name, err)
	}
	return s.spaces.open(name), nil
}

// Add implements agentapi.Backend. If the caller has gone, Add releases the new addresses.
// Addresses that the attachment had before stay, because the caller may have repeated an earlier
// request (case R5).
func (s *backend) Add(ctx context.Context, r agentapi.AddRequest) (reply agentapi.AddReply, err error) {
	began, state := time.Now(), &addState{request: r}
	defer func() { s.metrics.Assigned(resultOf(ctx, err), time.Since(began)-state.holderWait.spent) }()
	s.metrics.FoundOtherMachines(len(r.Probe.NewOtherMachines()))
	space, err := s.openSpace(ctx, r.AddressSpace)
	if err != nil {
		return reply, serve.Coded(fmt.Errorf("%w (ADD %s)", err, r.Attachment))
	}
	state.abandoned = func() error {
		if space.recovery.Ready.IsShut() {
			return recovery.ErrRestored
		}
		return context.Cause(ctx)
	}
	return space.adder.add(ctx, state)
}

// attemptInTurn makes one attempt at an ADD, with the locks that the agent needs for it.
func (s *backend) attemptInTurn(ctx context.Context, space *space, state *addState) (reply agentapi.AddReply, err error) {
	r := state.request
	// Wait for the gate before taking the turn, because recovery may need the turn to open the gate.
	if err := space.recovery.Ready.Wait(ctx, recovery.ReadyTimeout); err != nil {
		return reply, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: fmt.Sprintf("%v (ADD %s)", err, r.Attachment)}
	}
	leave, err := s.turns.take(ctx, r.Attachment)
	if err != nil {
		return reply, fmt.Errorf("%w (ADD %s)", err, r.Attachment)
	}
	defer leave()
	if err := serve.CompleteQueuedDel(ctx, s.queue, r.Attachment, s.detach); err != nil {
		return reply, err
	}
	if s.hadDelDuring(state) { // no further DEL would release the addresses
		return reply, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: fmt.Sprintf("%v (ADD %s)", errDelMeanwhile, r.Attachment)}
	}
	state.delsBefore = new(s.dels.count())
	// The ADD of a forgotten sandbox may still be running. The next sandbox must see its entry, or be seen by it.
	leavePod, err := s.podTurns.take(ctx, agentapi.Attachment{ContainerID: cmp.Or(r.Pod.UID, r.ContainerID), IfName: r.IfName})
	if err != nil {
		return reply, fmt.Errorf("%w (ADD %s)", err, r.Attachment)
	}
	defer leavePod()
	unlock, err := s.lockHost(ctx)
	if err != nil {
		return reply, err
	}
	defer unlock()
	defer space.recovery.WatchAdd()()
	reply, err = space.adder.attempt(ctx, state)
	if err != nil {
		// The address may have been taken over from an older sandbox of the pod, and is given back
		// to it. That sandbox may have had its DEL meanwhile, and then needs another one (case S1).
		s.dels.markAllUncertain()
		return space.repeatInOutage(ctx, r, err)
	}
	if len(reply.OldLinks) > 0 {
		return reply, nil
	}
	s.dels.forget(r.Attachment, r.Pod.UID)
	if space.awaitNetwork == nil {
		return reply, nil
	}
	// The wait fails only for sticky addresses. They need no release here, because they stay with the pod.
	if err := space.awaitNetwork(ctx, reply.Addresses); err != nil {
		return agentapi.AddReply{}, &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: fmt.Sprintf("%v (ADD %s)", err, r.Attachment)}
	}
	return reply, nil
}

// repeatInOutage answers a failed ADD from the cache, if the API server is unreachable and the sandbox has its
// addresses from an earlier ADD. Otherwise it returns addErr, the error of the failed ADD. The caller holds the
// attachment's turn and the host lock, and no DEL of the attachment is queued.
func (s *space) repeatInOutage(ctx context.Context, r agentapi.AddRequest, addErr error) (agentapi.AddReply, error) {
	wantsOtherAddress := len(r.Probe.NewOtherMachines()) > 0
	if s.cachedAddresses == nil || wantsOtherAddress || !apiclient.IsOutage(addErr) || s.recovery.Ready.IsShut() {
		return agentapi.AddReply{}, addErr
	}
	reply := s.cachedAddresses(ctx, r)
	lacksEntry := func(a agentapi.Address) bool {
		return !s.recovery.Recorder.Ledger.HasHolder(a.Addr, func(e ledger.Entry) bool { return e.IsOf(block.Attachment(r.Attachment)) })
	}
	if reply == nil || slices.ContainsFunc(reply.Addresses, lacksEntry) {
		return agentapi.AddReply{}, addErr
	}
	s.log.InfoContext(ctx, "a repeated ADD is answered without the API server", "namespace", r.Pod.Namespace, "pod", r.Pod.Name, "err", addErr)
	reply.AddressSpace = s.AddressSpace
	if r.Probe != nil {
		reply.Probe = &agentapi.ProbeOrder{} // the sandbox has had the addresses, so none is probed
	}
	return *reply, nil
}

// Del implements agentapi.Backend. It always completes (INV-10): if the store does not answer, the
// DEL is queued. Del fails only if the queue's disk cannot be written either.
func (s *backend) Del(ctx context.Context, r agentapi.DelRequest) error {
	_, err := s.releaseOrQueue(ctx, r)
	return err
}

// releaseOrQueue releases the addresses of an attachment, or queues the DEL if that fails. queuedBecause is the
// error of the release, and err the error of the queue.
func (s *backend) releaseOrQueue(ctx context.Context, r agentapi.DelRequest) (queuedBecause, err error) {
	began := time.Now()
	defer func() { s.metrics.Released(resultOf(ctx, queuedBecause), time.Since(began)) }()
	ctx = context.WithoutCancel(ctx) // the address is free even if the runtime has gone
	// Recovery takes the turn of an entry's attachment, and a queued DEL matches the name of the network. So the DEL
	// gets the name of its ADD.
	r.Network, r.AnyNetwork = s.findNetwork(ctx, r), true
	turnCtx, cancelTurn := context.WithTimeout(ctx, turnTimeout)
	defer cancelTurn()
	leave, err := s.turns.take(turnCtx, r.Attachment)
	if err != nil {
		return err, serve.QueueFailedDel(s.queue, r, err)
	}
	defer leave()
	// This limit does not grow with a slow store: the queue can wait for it, so the pod's deletion need not.
	detachCtx, cancelDetach := context.WithTimeout(ctx, delTimeout)
	defer cancelDetach()
	if err := s.detach(detachCtx, r); err != nil {
		return err, serve.QueueFailedDel(s.queue, r, err)
	}
	return nil, nil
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

// detach releases the addresses of an attachment now, and remembers the DEL. It skips a repeated DEL that has
// nothing left to release.
func (s *backend) detach(ctx context.Context, r agentapi.DelRequest) error {
	ctx, cancel := s.WithTimeout(ctx, delTimeout)
	defer cancel()
	leave, err := s.lockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	if s.dels.isComplete(r) {
		return nil
	}
	released, err := s.Release(ctx, r)
	if err != nil {
		return err
	}
	// If the interface is still on another network, this DEL must not pass for that network's.
	r.AnyNetwork = r.AnyNetwork && len(s.ledger.ListNetworks(block.Attachment(r.Attachment))) == 0
	isCertain := len(released) > 0 // see servedDel
	s.dels.add(r, time.Now(), isCertain)
	return nil
}

// replayQueuedDel completes the queued DEL of an attachment.
func (s *backend) replayQueuedDel(ctx context.Context, a agentapi.Attachment) error {
	leave, err := s.turns.take(ctx, a)
	if err != nil {
		return err
	}
	defer leave()
	return s.queue.Complete(journal.WithCause(ctx, journal.ByQueuedDEL), a, s.detach)
}

// Check implements agentapi.Backend.
func (s *backend) Check(ctx context.Context, r agentapi.CheckRequest) error {
	space, err := s.openSpace(ctx, r.AddressSpace)
	if err != nil {
		return serve.Coded(fmt.Errorf("%w (CHECK %s)", err, r.Attachment))
	}
	leave, err := s.turns.take(ctx, r.Attachment)
	if err != nil {
		return fmt.Errorf("%w (CHECK %s)", err, r.Attachment)
	}
	defer leave()
	unlock, err := s.lockHost(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	wasComparing := space.recovery.Compared.IsShut()
	err = s.Service.Check(ctx, r)
	if err != nil && (wasComparing || space.recovery.Compared.IsShut()) { // a missing address may be assigned again in a moment (case D11)
		return &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: fmt.Sprintf("%v; this node's addresses are still being compared with the store", err)}
	}
	return err
}

// GC implements agentapi.Backend. Attachments with a request in flight are kept, too: the runtime
// made its list before it sent these requests.
func (s *backend) GC(ctx context.Context, r agentapi.GCRequest) error {
	unlock, err := s.lockHost(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if r.Valid != nil {
		// An empty list must not become nil, which would mean that the valid attachments are not known.
		r.Valid = append(slices.Clip(r.Valid), s.turns.listInFlight(r.Network)...)
	}
	return s.Service.GC(ctx, r)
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
