// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/allod/allod/cni/agentapi"
)

// turns serves the requests of one attachment one after the other, and knows the attachments with a
// request in flight. The zero value is ready.
type turns struct {
	mu   sync.Mutex
	keys map[agentapi.Attachment]*turn
}

// turn exists while a request has the turn or waits for it.
type turn struct {
	users int
	lock  *semaphore.Weighted // held while a request is served
}

// take waits for the turn of a. leave ends the turn.
func (t *turns) take(ctx context.Context, a agentapi.Attachment) (leave func(), err error) {
	t.mu.Lock()
	if t.keys == nil {
		t.keys = make(map[agentapi.Attachment]*turn)
	}
	entry := t.keys[a]
	if entry == nil {
		entry = &turn{lock: semaphore.NewWeighted(1)}
		t.keys[a] = entry
	}
	entry.users++
	t.mu.Unlock()

	unregister := func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		entry.users--
		if entry.users == 0 {
			delete(t.keys, a)
		}
	}
	if entry.lock.Acquire(ctx, 1) != nil {
		unregister()
		return nil, fmt.Errorf("another request for this interface is still in progress: %w", context.Cause(ctx))
	}
	return func() {
		entry.lock.Release(1)
		unregister()
	}, nil
}

// isInFlight reports whether a request for a is being served or waits.
func (t *turns) isInFlight(a agentapi.Attachment) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.keys[a] != nil
}

// mayBeInFlight is isInFlight for the attachment of a record. If that names no sandbox, any request may be for its pod.
func (t *turns) mayBeInFlight(a agentapi.Attachment) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.keys[a] != nil || (a.ContainerID == "" && len(t.keys) > 0)
}

// listInFlight returns the attachments of a network with a request in flight.
func (t *turns) listInFlight(network string) []agentapi.Attachment {
	t.mu.Lock()
	defer t.mu.Unlock()
	var out []agentapi.Attachment
	for a := range t.keys {
		if a.Network == network {
			out = append(out, a)
		}
	}
	return out
}
