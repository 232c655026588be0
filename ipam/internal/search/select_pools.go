// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// SelectPools returns the pools that may serve w, as [pool.Select] decides. If a selector needs the labels
// of the node or the namespace, it looks them up and selects again.
func (s *Searcher) SelectPools(ctx context.Context, w Want) (pool.Selection, error) {
	for {
		sel := s.selectWithKnownLabels(w)
		var err error
		switch {
		case sel.NeedNode && s.NodeLabels != nil:
			err = lookUpLabels(ctx, &s.Node.Labels, s.NodeLabels, "node", s.Node.Name)
		case sel.NeedNamespace && s.NamespaceLabels != nil:
			err = lookUpLabels(ctx, &s.Namespace.Labels, s.NamespaceLabels, "namespace", s.Namespace.Name)
		default:
			return sel, nil
		}
		if err != nil {
			return pool.Selection{}, err
		}
	}
}

// selectWithKnownLabels returns the pools that may serve w as far as labels are known.
func (s *Searcher) selectWithKnownLabels(w Want) pool.Selection {
	r, reserved := s.ToSelect(w.Family), s.home.ReservedOf(w.Family)
	r.Requested, r.Addr, r.AddressSpace = w.Pools, w.addr, s.home.Store.AddressSpace()
	r.NodeNetwork, r.ReservedStart, r.ReservedEnd = s.hasNodeNetwork(), reserved.StartOfBlock, reserved.EndOfBlock
	sel := pool.Select(s.home.View.Pools, r)
	sel.Pools = slices.DeleteFunc(sel.Pools, func(p pool.Pool) bool { return slices.Contains(s.barred, p.Name) })
	return sel
}

// limitToBridgeSubnet leaves only the pool in which the node has its subnet, if there is one and the network is a
// bridge with one subnet. A block of another pool, such as another part of a split pool, would not work there. If the
// node has several, its bridge has the gateway of the oldest.
func (s *Searcher) limitToBridgeSubnet(sel pool.Selection, w Want) pool.Selection {
	if !s.BlockMask || !s.Segment {
		return sel
	}
	ofNetwork := sel.Pools
	if w.addr.IsValid() { // sel has only the pool of that address
		ofNetwork = s.selectWithKnownLabels(s.Want(w.Family, 1)).Pools
	}
	withSubnet := slices.DeleteFunc(slices.Clone(ofNetwork), func(p pool.Pool) bool {
		return !s.home.IsLimitedToSubnetIn(p) || !s.findSubnet(p).Key.IsValid()
	})
	if len(withSubnet) == 0 {
		return sel
	}
	ofBridge := slices.MinFunc(withSubnet, func(p, q pool.Pool) int {
		return subnets.CompareAge(subnets.Of(s.findSubnet(p).Value), subnets.Of(s.findSubnet(q).Value))
	})
	reason := fmt.Sprintf("the network has one subnet on each node, and this node's is in pool %s", ofBridge.Name)
	var kept []pool.Pool
	for _, p := range sel.Pools {
		if p.Name == ofBridge.Name || !slices.ContainsFunc(ofNetwork, func(q pool.Pool) bool { return q.Name == p.Name }) {
			kept = append(kept, p)
		} else {
			sel.Skipped = append(sel.Skipped, pool.Skipped{Pool: p.Name, Reason: reason})
		}
	}
	sel.Pools = kept
	return sel
}

// findSubnet returns the host's first block of p, or the zero value.
func (s *Searcher) findSubnet(p pool.Pool) records.BlockEntry {
	for _, e := range s.home.OwnBlocks(p.Family()) {
		if p.HasBlock(e.Key) {
			return e
		}
	}
	return records.BlockEntry{}
}

// hasNodeNetwork reports whether the node agents build the tunnels that pools ask for. A sole host has none.
func (s *Searcher) hasNodeNetwork() bool {
	return s.home.View.Config.NodeNetwork == datastore.NetworkEnabled && !s.home.Store.IsSoleHost
}

// lookUpLabels sets labels to the answer of get. For an object without labels it sets an empty map, because
// nil means that the labels are unknown.
func lookUpLabels(
	ctx context.Context, labels *map[string]string, get func(context.Context) (map[string]string, error), kind, name string,
) error {
	got, err := get(ctx)
	if err != nil {
		return fmt.Errorf("look up the labels of %s %s, which the selector of an IP pool needs: %w", kind, name, err)
	}
	if got == nil {
		got = map[string]string{}
	}
	*labels = got
	return nil
}

// noPoolError says why no pool may serve the request.
func (s *Searcher) noPoolError(w Want, sel pool.Selection) error {
	why := strings.Join(failure.DescribeSkipped(sel.Skipped), "; ")
	if why == "" {
		why = fmt.Sprintf("there is no %s pool: create an IPPool", w.Family)
		if slices.ContainsFunc(s.home.View.Pools, func(p pool.Pool) bool { return p.Family() != w.Family }) {
			why += fmt.Sprintf(", or remove %s from the requested families (ipam.families, which ALLOD_FAMILIES sets on a cluster)", w.Family)
		}
	}
	namespace := ""
	if s.Namespace.Name != "" {
		namespace = ", namespace " + s.Namespace.Name
	}
	request := fmt.Sprintf("%s for %s%s", w.Family, s.home, namespace)
	err := fmt.Errorf("%w: %s (%s)", failure.ErrNoPool, why, request)
	err = problem.WithAbridgement(err, problem.Abridgement{Long: " (" + request + ")", Detail: request})
	awaitsCollector := func(p pool.Pool) bool {
		isSkipped := slices.ContainsFunc(sel.Skipped, func(skipped pool.Skipped) bool { return skipped.Pool == p.Name })
		return isSkipped && !p.Deleting && !p.Spec.Disabled && p.Status.ObservedGeneration != p.Generation
	}
	if slices.ContainsFunc(s.home.View.Pools, awaitsCollector) {
		return problem.MarkPoolIsNew(err)
	}
	return err
}
