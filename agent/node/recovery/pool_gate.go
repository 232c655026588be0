// SPDX-License-Identifier: Apache-2.0

package recovery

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
// lost. Its agent restores the block within a second, but may itself be restarting.
const vanishedFor = 5 * time.Minute

// poolGate is the gate for single pools. A pool is compared if the adopter has looked for addresses in
// use since the pool became active, and has recorded those that it found in the pool.
type poolGate struct {
	gate              *Gate                           // while it is shut, no pool is compared
	listUsed          func(netip.Prefix) []netip.Addr // returns the addresses of a range that the node may use; it makes no call
	requestComparison func()                          // starts a comparison

	mu         sync.Mutex
	surveyed   map[string]bool         // by UID, for active pools; false until a comparison has included the pool
	cidrs      map[string]netip.Prefix // by UID, for active pools: the CIDR as last seen
	unrecorded map[netip.Addr]error    // addresses in use that the store lacks, with the last error
	why        error                   // why the last comparison has not found the addresses in use
	vanished   map[netip.Prefix]time.Time
	changed    chan struct{} // closed and replaced after each change that can open a pool
}

func newPoolGate(g *Gate, listUsed func(netip.Prefix) []netip.Addr, request func()) *poolGate {
	return &poolGate{
		gate: g, listUsed: listUsed, requestComparison: request, changed: make(chan struct{}),
		surveyed: map[string]bool{}, unrecorded: map[netip.Addr]error{}, vanished: map[netip.Prefix]time.Time{},
		cidrs: map[string]netip.Prefix{},
	}
}

// seePool keeps g.surveyed up to date with p. An inactive pool is forgotten. A pool that has just become active
// waits for a comparison, which seePool starts, unless the node uses none of its addresses. The new part of
// a widened pool is compared under the same condition.
func (g *poolGate) seePool(p pool.Pool) {
	g.mu.Lock()
	if !p.Status.Allocatable {
		delete(g.surveyed, p.UID)
		delete(g.cidrs, p.UID)
		g.mu.Unlock()
		return
	}
	seen := g.cidrs[p.UID]
	g.mu.Unlock()
	if seen == p.Spec.CIDR {
		return
	}
	used := g.listUsed(p.Spec.CIDR) // it takes other locks, so another goroutine may see the pool meanwhile
	g.mu.Lock()
	if former, known := g.cidrs[p.UID]; known {
		used = slices.DeleteFunc(used, former.Contains)
		g.surveyed[p.UID] = g.surveyed[p.UID] && len(used) == 0
	} else {
		g.surveyed[p.UID] = len(used) == 0 // in an unused pool there is nothing to find
		// The activation has recorded the addresses of the other nodes.
		maps.DeleteFunc(g.vanished, func(cidr netip.Prefix, _ time.Time) bool { return p.Spec.CIDR.Overlaps(cidr) })
	}
	g.cidrs[p.UID] = p.Spec.CIDR
	isWaiting := !g.surveyed[p.UID]
	g.mu.Unlock()
	if isWaiting {
		g.requestComparison()
	}
}

func (g *poolGate) isCompared(p pool.Pool) bool { return g.findObstacle(p) == nil }

var errComparing = errors.New("the node agent is still comparing it with the running pods")

// findObstacle returns why ADDs must still wait for the comparison of p with the running pods, or nil.
func (g *poolGate) findObstacle(p pool.Pool) error {
	g.seePool(p) // a request can read a pool before the watch yields it
	if g.gate.IsShut() {
		return ErrRestored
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

// awaitCompared waits until at least one of the pools is compared, for at most ReadyTimeout.
func (g *poolGate) awaitCompared(ctx context.Context, pools []pool.Pool) error {
	if slices.ContainsFunc(pools, g.isCompared) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, ReadyTimeout)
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

// listAwaited returns the CIDRs of the active pools by their UIDs. A search that begins now covers them.
func (g *poolGate) listAwaited() map[string]netip.Prefix {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.cidrs)
}

// setSurveyed notes the result of a search for addresses in use. The pools that listAwaited returned
// before the search now count as searched, unless they were widened since. unrecorded replaces the addresses that the store lacks; an
// address that stays keeps its last error.
func (g *poolGate) setSurveyed(searched map[string]netip.Prefix, unrecorded []netip.Addr) {
	g.updateAndNotify(func() {
		for uid, cidr := range searched {
			if g.cidrs[uid] == cidr {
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
