// SPDX-License-Identifier: Apache-2.0

// Package search chooses the pools and the blocks from which a request takes new addresses. It looks in the host's own
// blocks first, then in new blocks, and last in the blocks of others. Begin with search.go.
package search

import (
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// Criteria say which pools and addresses will do.
type Criteria struct {
	choice.Request
	// NodeLabels and NamespaceLabels are as in ipam.Request.
	NodeLabels, NamespaceLabels func(context.Context) (map[string]string, error)
}

// Want returns the wish for n addresses of a family, from the pools that c names for it.
func (c Criteria) Want(family pool.Family, n int) Want {
	return Want{Family: family, N: n, Pools: c.Of(family).Pools}
}

// LookUpLabelsFor stores in c the labels that the selectors of p and its ranges need, unless c has them already.
func (c *Criteria) LookUpLabelsFor(ctx context.Context, p pool.Pool) error {
	if p.Spec.NodeSelector != "" && c.Node.Labels == nil && c.NodeLabels != nil {
		if err := lookUpLabels(ctx, &c.Node.Labels, c.NodeLabels, "node", c.Node.Name); err != nil {
			return err
		}
	}
	selectsNamespaces := func(part pool.AddressRange) bool { return part.NamespaceSelector != "" }
	needsNamespace := p.Spec.NamespaceSelector != "" || slices.ContainsFunc(p.Spec.Ranges, selectsNamespaces)
	if needsNamespace && c.Namespace.Labels == nil && c.NamespaceLabels != nil {
		return lookUpLabels(ctx, &c.Namespace.Labels, c.NamespaceLabels, "namespace", c.Namespace.Name)
	}
	return nil
}

// Want asks for N addresses of one family.
type Want struct {
	Family pool.Family
	N      int
	Pools  []string   // names or CIDRs; may be empty
	addr   netip.Addr // the address that the request names, if it does
}

// Searcher finds pools, blocks and addresses for one call. Only one goroutine may use it.
type Searcher struct {
	Criteria // with the labels that have been looked up
	home     *home.Home
	guard    *Guard // may be nil
	shared   *Shared

	barred   []string     // see BarPools
	withheld []netip.Addr // see Guard.Withheld
	// excluded has the results of excludedIn for the view excludedBy, by pool and ranges.
	excluded   map[string]pool.Unassignable
	excludedBy *records.View
}

// Shared is what the searchers of one client know of each other. The zero value is ready.
type Shared struct {
	demand  demand
	lenders lenders
}

// New returns a Searcher for the home h. guard may be nil.
func New(h *home.Home, c Criteria, guard *Guard, shared *Shared) *Searcher {
	return &Searcher{Criteria: c, home: h, guard: guard, shared: shared}
}

// BarPools makes the Searcher skip the pools with these names from now on.
func (s *Searcher) BarPools(names []string) { s.barred = append(s.barred, names...) }
