// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/pool"
)

// Turns lets one request of a node agent at a time look beyond the host's own blocks.
//
// When the host's blocks are full, all waiting requests notice it at once. If each acquired a block, the
// host would get dozens where it needs one. So one request takes the turn, and the others wait. If it
// acquires a block, they wake up and take from that block without a turn. If it finds nothing, its error
// also answers the waiting requests that look for the same thing, so a full pool is not searched once for
// each of them. That error counts only for requests that were already looking when the turn began, because
// an address may have been released since.
type Turns struct {
	turn chan struct{} // holds a token while a request has the turn

	mu            sync.Mutex
	grown         chan struct{} // closed, and replaced, when the host has got a block
	waiting       int           // requests that wait for the turn or for a block
	begun         uint64        // number of turns so far
	lastExhausted exhaustedTurn // of the last turn that found nothing
}

// exhaustedTurn is the result of a turn that found nothing.
type exhaustedTurn struct {
	turn uint64
	key  string // says what the search has looked for
	err  error
}

// NewTurns returns the Turns of one host.
func NewTurns() *Turns { return &Turns{turn: make(chan struct{}, 1), grown: make(chan struct{})} }

// Observe returns a channel that closes when the host gets a block, and the number of turns so far.
func (t *Turns) Observe() (grown <-chan struct{}, begun uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.grown, t.begun
}

// AnnounceBlock tells the waiting requests that the host has got a block, or lenders. It returns whether any request waits.
func (t *Turns) AnnounceBlock() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.grown)
	t.grown = make(chan struct{})
	return t.waiting > 0
}

func (t *Turns) addWaiting(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting += n
}

// await waits for the turn. ok is false if grown was closed first.
func (t *Turns) await(ctx context.Context, grown <-chan struct{}) (ok bool, err error) {
	t.addWaiting(1)
	defer t.addWaiting(-1)
	select {
	case <-grown:
		return false, nil
	case t.turn <- struct{}{}:
		return true, nil
	case <-ctx.Done():
		return false, fmt.Errorf("wait for other requests of this node that look for a block: %w", context.Cause(ctx))
	}
}

// Enter waits for the turn, for a search with this key. grown and begunBefore are
// results of earlier calls of Observe. Enter returns false if the host has got a block or lenders since then. It
// returns false and an error if an equivalent search has begun since then and failed with that error.
func (t *Turns) Enter(ctx context.Context, key string, grown <-chan struct{}, begunBefore uint64) (ok bool, err error) {
	if ok, err := t.await(ctx, grown); !ok {
		return false, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.grown != grown: // the host has got a block meanwhile, so the caller tries that first
	case t.lastExhausted.key == key && t.lastExhausted.turn > begunBefore:
		err = t.lastExhausted.err
	default:
		t.begun++
		return true, nil
	}
	<-t.turn // give the turn back
	return false, err
}

// leave ends the turn of a search with this key. It remembers an ErrExhausted in err for the equivalent
// searches that wait. If the host has got a block, it wakes all waiting requests.
func (t *Turns) leave(key string, gotBlock bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if errors.Is(err, failure.ErrExhausted) {
		t.lastExhausted = exhaustedTurn{t.begun, key, err}
	}
	if gotBlock {
		close(t.grown)
		t.grown = make(chan struct{})
	}
	<-t.turn
}

// TurnEnder returns the function that ends the present turn with the result of the search. That function
// wakes the waiting requests if the host has more blocks than it has now.
func (h *Home) TurnEnder(key string, f pool.Family) func(error) {
	before := len(h.OwnBlocks(f))
	return func(err error) {
		gotBlock := len(h.OwnBlocks(f)) > before
		h.Turns.leave(key, gotBlock, err)
	}
}

// awaitTurn waits for the turn of a request that needs one particular block. Unlike Turns.Enter it
// does not stop waiting when the host gets some other block.
func (h *Home) awaitTurn(ctx context.Context, f pool.Family) (leave func(error), err error) {
	if h.Turns == nil {
		return func(error) {}, nil
	}
	if _, err := h.Turns.await(ctx, nil); err != nil {
		return nil, err
	}
	return h.TurnEnder("", f), nil
}
