// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Gate makes ADDs wait while it is shut. It is shut until the agent knows the addresses in use on
// its node (INV-14, case D7).
type Gate struct {
	mu   sync.Mutex
	open chan struct{} // closed while the gate is open
	why  error         // error of the last attempt to open the gate; nil: no attempt has ended yet
}

// NewGate returns a Gate that is shut.
func NewGate() *Gate { return &Gate{open: make(chan struct{})} }

// Shut shuts the gate.
func (g *Gate) Shut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	select {
	case <-g.open:
		g.open, g.why = make(chan struct{}), nil
	default:
	}
}

// OpenUnless opens the gate if why is nil. Otherwise the gate stays as it is, and why is the reason that
// ADDs report.
func (g *Gate) OpenUnless(why error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.why = why
	if why != nil {
		return
	}
	select {
	case <-g.open:
	default:
		close(g.open)
	}
}

// IsShut reports whether Wait would wait.
func (g *Gate) IsShut() bool {
	open, _ := g.state()
	select {
	case <-open:
		return false
	default:
		return true
	}
}

func (g *Gate) state() (open chan struct{}, why error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.open, g.why
}

// Wait waits until the gate is open. After limit it returns the reason why the gate is shut.
func (g *Gate) Wait(ctx context.Context, limit time.Duration) error {
	open, _ := g.state()
	t := time.NewTimer(limit)
	defer t.Stop()
	select {
	case <-open:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-t.C:
	}
	_, why := g.state()
	if why == nil {
		why = errors.New("it is still reading this node's addresses")
	}
	return fmt.Errorf("the node agent is not ready: %w", why)
}
