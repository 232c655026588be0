// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/allod/allod/ipam/datastore"
)

// turns lets one request of a node agent at a time look beyond the host's own blocks.
//
// When the host's blocks are full, all waiting requests notice it at once. If each acquired a block, the
// host would get dozens where it needs one. So one request takes the turn, and the others wait. If it
// acquires a block, they wake up and take from that block without a turn. If it finds nothing, its error
// also answers the waiting requests that look for the same thing, so a full pool is not searched once for
// each of them. That error counts only for requests that were already looking when the turn began, because
// an address may have been released since.
type turns struct {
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
	key  string // see search.equivalenceKey
	err  error
}

func newTurns() *turns { return &turns{turn: make(chan struct{}, 1), grown: make(chan struct{})} }

// observe returns a channel that closes when the host gets a block, and the number of turns so far.
func (t *turns) observe() (grown <-chan struct{}, begun uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.grown, t.begun
}

// announceBlock tells the waiting requests that the host has got a block. It returns whether any request waits.
func (t *turns) announceBlock() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.grown)
	t.grown = make(chan struct{})
	return t.waiting > 0
}

func (t *turns) addWaiting(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting += n
}

// await waits for the turn. ok is false if grown was closed first.
func (t *turns) await(ctx context.Context, grown <-chan struct{}) (ok bool, err error) {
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

// enter waits for the turn, for a search with the given equivalenceKey. grown and begunBefore are the
// results of an earlier call of observe. enter returns false if the host has got a block since that call. It
// returns false and an error if an equivalent search has begun since then and failed with that error.
func (t *turns) enter(ctx context.Context, key string, grown <-chan struct{}, begunBefore uint64) (ok bool, err error) {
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
func (t *turns) leave(key string, gotBlock bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if errors.Is(err, ErrExhausted) {
		t.lastExhausted = exhaustedTurn{t.begun, key, err}
	}
	if gotBlock {
		close(t.grown)
		t.grown = make(chan struct{})
	}
	<-t.turn
}

// takeOwnOrAwaitTurn takes from the host's blocks. If that is not enough, it waits for the turn to look
// further. With the turn it reads the host's blocks from the store, because the cache may have missed that
// one was released or has room (INV-14). The caller must call leave with the result of its search.
//
// A client without a cache has no turns. In direct mode the host's lock does their job.
func (s *search) takeOwnOrAwaitTurn(ctx context.Context) (leave func(error), err error) {
	nothing := func(error) {}
	t := s.client.turns
	if t == nil {
		return nothing, s.takeFromOwnBlocks(ctx)
	}
	for {
		grown, begun := t.observe()
		if err := s.takeFromOwnBlocks(ctx); err != nil || s.need == 0 {
			return nothing, err
		}
		key := s.equivalenceKey()
		hasTurn, err := t.enter(ctx, key, grown, begun)
		if err != nil {
			return nothing, err
		}
		if !hasTurn { // another request has acquired a block, and the cache has it
			if err := s.rereadHost(ctx, useCache); err != nil {
				return nothing, err
			}
			continue
		}
		if err := s.rereadHost(ctx, useStore); err != nil {
			t.leave(key, false /* gotBlock */, err)
			return nothing, err
		}
		return s.turnEnder(key), nil
	}
}

// turnEnder returns the function that ends the present turn with the result of the search. That function
// wakes the waiting requests if the host has more blocks than it has now.
func (s *search) turnEnder(key string) func(error) {
	before := len(s.host.ownBlocks(s.want.family))
	return func(err error) {
		gotBlock := len(s.host.ownBlocks(s.want.family)) > before
		s.client.turns.leave(key, gotBlock, err)
	}
}

// awaitTurn waits for the turn of a request that needs one particular block. Unlike takeOwnOrAwaitTurn it
// does not stop waiting when the host gets some other block.
func (s *search) awaitTurn(ctx context.Context) (leave func(error), err error) {
	if s.client.turns == nil {
		return func(error) {}, nil
	}
	if _, err := s.client.turns.await(ctx, nil); err != nil {
		return nil, err
	}
	return s.turnEnder(""), nil
}

// equivalenceKey describes what s looks for. Two searches on one host with the same key find the same, so
// every setting of a request that can exclude an address or a block belongs in it.
func (s *search) equivalenceKey() string {
	var pools []string
	for _, p := range s.sel.Pools {
		pools = append(pools, fmt.Sprint(p.Name, p.Generation, p.Spec.Ranges))
	}
	return fmt.Sprint(s.want.family, s.need, pools, s.sel.Skipped, s.req.MaxBlocksPerHost, s.req.hostReservedOf(s.want.family), s.ensured != nil, s.view.config,
		s.req.Segment, s.req.SpareFirst, s.req.SpareLast, s.req.BlockMask, s.req.HostAddrs)
}

// rereadHost reads the host's blocks and affinities again. With cached, the blocks may come from the cache.
func (s *search) rereadHost(ctx context.Context, cached bool) error {
	host, err := s.client.readHostBlocks(ctx, s.host.home, s.req.mayUseAnyBlock(), cached)
	if err != nil {
		return err
	}
	host.affinities, err = s.client.store.Affinities.List(ctx, datastore.Query{Owner: host.home, MayBeStale: true})
	if err != nil {
		return fmt.Errorf("list affinities of %s: %w", host, err)
	}
	s.host = host
	return nil
}
