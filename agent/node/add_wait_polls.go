// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// This file has the reads with which a waiting ADD finds out whether a hold has ended.

// holderPollPause is the time before each read.
const holderPollPause = 200 * time.Millisecond

// blockPolls has the next read of each block for which ADDs wait. All of them share that read.
type blockPolls struct {
	mu   sync.Mutex
	next map[netip.Prefix]*blockPoll
}

type blockPoll struct {
	due       time.Time
	hasReader atomic.Bool   // the first ADD that wakes up reads for all
	done      chan struct{} // closed when block and err are set
	block     block.Block
	err       error
}

// join returns the next poll of a block. If none is planned, it plans one.
func (p *blockPolls) join(cidr netip.Prefix) *blockPoll {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(p.next, func(_ netip.Prefix, poll *blockPoll) bool { return !poll.due.After(now) })
	if _, isPlanned := p.next[cidr]; !isPlanned {
		p.next[cidr] = &blockPoll{due: now.Add(holderPollPause), done: make(chan struct{})}
	}
	return p.next[cidr]
}

// pollReport pauses, and then finds out whether the holder still reports the address.
func (a *agentAdd) pollReport(ctx context.Context, h block.Hold) (hasEnded, isKnown bool) {
	if !a.backend.pause(ctx, holderPollPause) {
		return false, false
	}
	ctx, cancel := a.backend.server.WithRequestTimeout(ctx)
	defer cancel()
	pod, err := a.backend.cluster.live.ReadPod(ctx, h.By.Namespace, h.By.Pod)
	return !slices.Contains(listReportedAddrs(pod, h.By.PodUID), h.Addr), err == nil
}

// pollRecord waits for the next read of the address's block, and finds out whether h has ended.
func (a *agentAdd) pollRecord(ctx context.Context, h block.Hold) (hasEnded, isKnown bool) {
	ctx, cancel := a.backend.server.WithRequestTimeout(ctx)
	defer cancel()
	current, err := a.awaitBlockPoll(ctx, h.Addr)
	if err != nil {
		return false, false
	}
	record, _ := current.Slot(h.Addr)
	if h.IsOfVM && record.Active == h.By { // The IPAMClaim of a VM goes a moment after the VM.
		vm, err := a.backend.cluster.live.ReadVMOf(ctx, h.Addr, record)
		return vm != owner.Terminating && vm != owner.Waiting, err == nil
	}
	if slices.ContainsFunc(record.Sandboxes(), h.By.IsSamePodInterface) {
		return false, true
	}
	isOnThisNode := func(o block.Owner) bool { return o.Node == a.space.node }
	if a.space.pods.podLink == nil || slices.ContainsFunc(record.Sandboxes(), isOnThisNode) { // the route is then that of a faster successor
		return true, true
	}
	link, err := a.space.pods.podLink(h.Addr) // see checkNoOldRoute
	return link == "", err == nil
}

// awaitBlockPoll returns the block of addr from its next read, which is later than this call. A block that does not exist is empty.
func (a *agentAdd) awaitBlockPoll(ctx context.Context, addr netip.Addr) (none block.Block, _ error) {
	cidr, err := a.space.served.IPAM.BlockOf(ctx, addr)
	if err != nil {
		return none, err
	}
	poll := a.space.blockPolls.join(cidr)
	if !a.backend.pause(ctx, time.Until(poll.due)) {
		return none, context.Canceled
	}
	if !poll.hasReader.Swap(true) {
		poll.block, poll.err = a.readBlock(context.WithoutCancel(ctx), cidr) // This ADD may end before the others.
		close(poll.done)
	}
	select {
	case <-poll.done:
		return poll.block, poll.err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

func (a *agentAdd) readBlock(ctx context.Context, cidr netip.Prefix) (block.Block, error) {
	ctx, cancel := a.backend.server.WithRequestTimeout(ctx)
	defer cancel()
	unlock, err := a.backend.lockHost(ctx)
	if err != nil {
		return block.Block{}, err
	}
	defer unlock()
	e, err := a.space.recovery.Cache.Store().Blocks.Get(ctx, cidr)
	if errors.Is(err, datastore.ErrNotFound) {
		return block.Block{}, nil
	}
	return e.Value, err
}
