// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/ipam/pool"
)

// vanishedFor is the time for which the node does not create a block whose affinity another node has
// lost. The collector restores the block within a second, but may itself be restarting.
const vanishedFor = 5 * time.Minute

// poolGate is the gate for single pools. A pool is compared if the adopter has looked for addresses in
// use since the pool became active, and has recorded those that it found in the pool.
type poolGate struct {
	gate              *gate                   // while it is shut, no pool is compared
	mayUse            func(netip.Prefix) bool // reports whether the node may use an address of a range; it makes no call
	requestComparison func()                  // starts a comparison

	mu         sync.Mutex
	surveyed   map[string]bool      // by UID, for active pools; false until a comparison has included the pool
	unrecorded map[netip.Addr]error // addresses in use that the store lacks, with the last error
	why        error                // why the last comparison has not found the addresses in use
	vanished   map[netip.Prefix]time.Time
	changed    chan struct{} // closed and replaced after each change that can open a pool
}

func newPoolGate(g *gate, mayUse func(netip.Prefix) bool, request func()) *poolGate {
	return &poolGate{
		gate: g, mayUse: mayUse, requestComparison: request, changed: make(chan struct{}),
		surveyed: map[string]bool{}, unrecorded: map[netip.Addr]error{}, vanished: map[netip.Prefix]time.Time{},
	}
}

// seePool keeps g.surveyed up to date with p. An inactive pool is forgotten. A pool that has just become active
// waits for a comparison, which seePool starts, unless the node uses none of its addresses.
func (g *poolGate) seePool(p pool.Pool) {
	g.mu.Lock()
	if !p.Status.Allocatable {
		delete(g.surveyed, p.UID)
		g.mu.Unlock()
		return
	}
	_, known := g.surveyed[p.UID]
	g.mu.Unlock()
	if known {
		return
	}
	used := g.mayUse(p.Spec.CIDR) // it takes other locks, so another goroutine may see the pool meanwhile
	g.mu.Lock()
	if _, known := g.surveyed[p.UID]; !known {
		g.surveyed[p.UID] = !used // in an unused pool there is nothing to find
		// The activation has recorded the addresses of the other nodes.
		maps.DeleteFunc(g.vanished, func(cidr netip.Prefix, _ time.Time) bool { return p.Spec.CIDR.Overlaps(cidr) })
	}
	g.mu.Unlock()
	if used {
		g.requestComparison()
	}
}

func (g *poolGate) isCompared(p pool.Pool) bool { return g.findObstacle(p) == nil }

var errComparing = errors.New("the node agent is still comparing it with the running pods")

// findObstacle returns why ADDs must still wait for the comparison of p with the running pods, or nil.
func (g *poolGate) findObstacle(p pool.Pool) error {
	g.seePool(p) // a request can read a pool before the watch yields it
	if g.gate.isShut() {
		return errRestored
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.surveyed[p.UID] {
		return cmp.Or(g.why, errComparing)
	}
	for addr, err := range g.unrecorded {
		if p.Spec.CIDR.Contains(addr) {
			return cmp.Or(err, errComparing)
		}
	}
	return nil
}

// awaitCompared waits until at least one of the pools is compared, for at most readyTimeout.
func (g *poolGate) awaitCompared(ctx context.Context, pools []pool.Pool) error {
	if slices.ContainsFunc(pools, g.isCompared) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for {
		g.mu.Lock()
		changed := g.changed
		g.mu.Unlock()
		if slices.ContainsFunc(pools, g.isCompared) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			// The cause is not wrapped: the runtime is to try again, whatever it is.
			cause := cmp.Or(g.findObstacle(pools[0]), errComparing)
			return fmt.Errorf("IP pool %s is not ready on this node: %s", pools[0].Name, cause.Error())
		}
	}
}

// listAwaited returns the UIDs of the pools that wait for a comparison.
func (g *poolGate) listAwaited() (uids []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for uid, done := range g.surveyed {
		if !done {
			uids = append(uids, uid)
		}
	}
	return uids
}

// setSurveyed notes the result of a search for addresses in use. The pools with these UIDs, which listAwaited
// returned before the search, now count as searched. unrecorded replaces the addresses that the store lacks; an
// address that stays keeps its last error.
func (g *poolGate) setSurveyed(uids []string, unrecorded []netip.Addr) {
	g.updateAndNotify(func() {
		for _, uid := range uids {
			if _, active := g.surveyed[uid]; active {
				g.surveyed[uid] = true
			}
		}
		before := g.unrecorded
		g.unrecorded = make(map[netip.Addr]error, len(unrecorded))
		for _, addr := range unrecorded {
			g.unrecorded[addr] = before[addr]
		}
	})
}

// setRecorded notes the result of an attempt to record an address. After an error the address still holds up its
// pool.
func (g *poolGate) setRecorded(addr netip.Addr, err error) {
	g.updateAndNotify(func() {
		if err == nil {
			delete(g.unrecorded, addr)
		} else {
			g.unrecorded[addr] = err
		}
	})
}

func (g *poolGate) setError(why error) { g.updateAndNotify(func() { g.why = why }) }

func (g *poolGate) updateAndNotify(change func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	close(g.changed)
	g.changed = make(chan struct{})
}

func (g *poolGate) setVanished(cidr netip.Prefix) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.vanished[cidr] = time.Now()
}

// hasVanished reports whether another node has recently lost the affinity of this block; see vanishedFor.
func (g *poolGate) hasVanished(cidr netip.Prefix) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.vanished, func(_ netip.Prefix, at time.Time) bool { return time.Since(at) > vanishedFor })
	_, ok := g.vanished[cidr]
	return ok
}
