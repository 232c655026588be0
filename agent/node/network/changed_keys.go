// SPDX-License-Identifier: Apache-2.0

package network

import "sync"

// changedKeys collects the keys of the objects that have changed since a pass last took them. It is safe for
// concurrent use. Before the first take it collects nothing, so a node without a network pays nothing.
type changedKeys[K comparable] struct {
	mu   sync.Mutex
	keys map[K]struct{}
}

func (c *changedKeys[K]) add(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.keys != nil {
		c.keys[key] = struct{}{}
	}
}

// take returns the keys and forgets them. If isFirst, the caller must read all objects instead.
func (c *changedKeys[K]) take() (keys map[K]struct{}, isFirst bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys, c.keys = c.keys, map[K]struct{}{}
	return keys, keys == nil
}

// reset stops collecting until the next take.
func (c *changedKeys[K]) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys = nil
}
