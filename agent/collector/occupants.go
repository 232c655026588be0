// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/pool"
)

// occupants lists the addresses of a cluster's nodes and Services. Its methods are safe for concurrent use.
type occupants struct {
	waitNodes func(context.Context) error
	nodes     func() []ownerlookup.NodeSummary
	services  func(context.Context) ([]pool.Occupied, error)

	mu           sync.Mutex
	ranges       []pool.Occupied            // the Service CIDRs
	byNode       map[string][]pool.Occupied // the last result of nodeAddresses
	rangesReadAt time.Time                  // when ranges was read; zero if it is outdated

	cidrs           []netip.Prefix // the last result of listCIDRs
	cidrsListedAt   time.Time
	areCIDRsCurrent atomic.Bool
}

// occupantsTimeout limits the wait for the addresses, because the activation of pools waits for them.
const occupantsTimeout = 10 * time.Second

// list returns the addresses, or an error if some are unknown. On success the result is never nil.
func (o *occupants) list(ctx context.Context) ([]pool.Occupied, error) {
	ctx, cancel := context.WithTimeout(ctx, occupantsTimeout)
	defer cancel()
	if err := o.waitNodes(ctx); err != nil {
		return nil, err
	}
	ranges, err := o.serviceRanges(ctx)
	if err != nil {
		return nil, err
	}
	return append(append([]pool.Occupied{}, ranges...), o.nodeAddresses()...), nil
}

// listCIDRs returns the CIDRs of list. It returns the same slice until one of them may have changed, so that a new
// Service costs nothing for each node. It is not safe for concurrent use with itself.
func (o *occupants) listCIDRs(ctx context.Context) ([]netip.Prefix, error) {
	wasCurrent := o.areCIDRsCurrent.Swap(true) // before the list, so that a change during it is not lost
	if wasCurrent && time.Since(o.cidrsListedAt) < recheckInterval {
		return o.cidrs, nil
	}
	occupied, err := o.list(ctx)
	if err != nil {
		o.forgetCIDRs()
		return nil, err
	}
	o.cidrs, o.cidrsListedAt = make([]netip.Prefix, len(occupied)), time.Now()
	for i, occupant := range occupied {
		o.cidrs[i] = occupant.CIDR
	}
	return o.cidrs, nil
}

// forgetCIDRs makes the next call of listCIDRs look at the nodes again. It does not block.
func (o *occupants) forgetCIDRs() { o.areCIDRsCurrent.Store(false) }

// nodeAddresses returns the addresses of all nodes. A Node that shows none keeps its previous ones,
// because that happens while its cloud controller is failing.
func (o *occupants) nodeAddresses() (all []pool.Occupied) {
	o.mu.Lock()
	defer o.mu.Unlock()
	before := o.byNode
	o.byNode = make(map[string][]pool.Occupied, len(before))
	for _, n := range o.nodes() {
		addrs := n.Occupied()
		if len(n.Addrs) == 0 && len(before[n.Name]) > 0 {
			addrs = before[n.Name]
		}
		o.byNode[n.Name] = addrs
		all = append(all, addrs...)
	}
	return all
}

// serviceRanges returns the Service CIDRs, which it caches for recheckInterval.
func (o *occupants) serviceRanges(ctx context.Context) ([]pool.Occupied, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.rangesReadAt) < recheckInterval {
		return o.ranges, nil
	}
	ranges, err := o.services(ctx)
	if err != nil && !apierrors.IsForbidden(err) { // auth.Monitor reports a missing permission.
		return nil, err
	}
	o.ranges, o.rangesReadAt = ranges, time.Now()
	return ranges, nil
}

// forgetServices makes the next call read the ranges of the Services again.
func (o *occupants) forgetServices() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.rangesReadAt = time.Time{}
	o.forgetCIDRs()
}

// awaitMachines waits until nodes and endpoints have been listed. It does not wait for endpoints that the
// collector cannot read, because pools must still become active. auth.Monitor reports a missing permission.
func (c *Collector) awaitMachines(ctx context.Context) error {
	if err := c.cache.WaitNodes(ctx); err != nil {
		return err
	}
	if fault := c.endpoints.Fault(); c.o.WithoutPodNetwork || apierrors.IsForbidden(fault) || apierrors.IsNotFound(fault) {
		return nil
	}
	return c.endpoints.Wait(ctx)
}

// listMachines returns the nodes, each with the addresses from its TunnelEndpoint added.
func (c *Collector) listMachines() []ownerlookup.NodeSummary {
	return ownerlookup.AddEndpoints(c.cache.Nodes(), c.endpoints.All())
}
