// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/internal/permit"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// selectPools returns the pools that may serve w, as [pool.Select] decides. If a selector needs the labels
// of the node or the namespace, it looks them up and selects again.
func (a *assigner) selectPools(ctx context.Context, w familyRequest) (pool.Selection, error) {
	for {
		sel := a.selectWithKnownLabels(w)
		var err error
		switch {
		case sel.NeedNode && a.req.HostLabels != nil:
			err = lookUpLabels(ctx, &a.req.Host.Labels, a.req.HostLabels, "node", a.req.Host.Name)
		case sel.NeedNamespace && a.req.NamespaceLabels != nil:
			err = lookUpLabels(ctx, &a.req.Namespace.Labels, a.req.NamespaceLabels, "namespace", a.req.Namespace.Name)
		default:
			return sel, nil
		}
		if err != nil {
			return pool.Selection{}, err
		}
	}
}

// selectWithKnownLabels returns the pools that may serve w as far as labels are known.
func (a *assigner) selectWithKnownLabels(w familyRequest) pool.Selection {
	reserved := a.req.hostReservedOf(w.family)
	sel := pool.Select(a.view.pools, pool.Request{
		Family: w.family, Requested: w.pools, Network: a.req.Owner.Network, Use: cmp.Or(a.req.Use, pool.UseWorkload), Node: a.req.Host, Namespace: a.req.Namespace,
		NeedGateway: a.req.NeedGateway, BlockMask: a.req.BlockMask, Segment: a.req.Segment,
		NodeNetwork:   a.hasNodeNetwork(),
		ReservedStart: reserved.StartOfBlock, ReservedEnd: reserved.EndOfBlock,
		Owner: a.req.ownerForSelectors(),
		Addr:  w.addr, AddressSpace: a.client.addressSpace(),
	})
	sel.Pools = slices.DeleteFunc(sel.Pools, func(p pool.Pool) bool { return slices.Contains(a.unmovable, p.Name) })
	return sel
}

// hasNodeNetwork reports whether the node agents build the tunnels that pools ask for. A sole host has none.
func (a *assigner) hasNodeNetwork() bool {
	return a.view.config.NodeNetwork == datastore.NetworkEnabled && !a.client.soleHost
}

func (r AutoAssignRequest) ownerForSelectors() pool.Owner {
	return pool.Owner{Name: cmp.Or(r.Owner.Pod, r.Owner.Service), Labels: r.OwnerLabels}
}

// takeNewInOrder is takeNew, but takes from the pools of last resort only if the others are full.
func (a *assigner) takeNewInOrder(ctx context.Context, w familyRequest) error {
	isOfPod := cmp.Or(a.req.Use, pool.UseWorkload) == pool.UseWorkload
	if w.n == 0 || len(w.pools) > 0 || !isOfPod || !a.hasNodeNetwork() {
		return a.takeNew(ctx, w)
	}
	sel, err := a.selectPools(ctx, w)
	if err != nil {
		return err
	}
	if preferred, lastResort := permit.SplitLastResort(sel.Pools); len(lastResort) > 0 {
		first, had := w, len(a.taken)
		for _, p := range preferred {
			first.pools = append(first.pools, p.Name)
		}
		if err := a.takeNew(ctx, first); !errors.Is(err, ErrExhausted) && !errors.Is(err, ErrNoPool) {
			return err
		}
		w.n -= len(a.taken) - had
	}
	return a.takeNew(ctx, w)
}

// LookUpLabelsFor stores in r the labels that the selectors of p and its ranges need, unless r has them already.
func (r *AutoAssignRequest) LookUpLabelsFor(ctx context.Context, p pool.Pool) error {
	if p.Spec.NodeSelector != "" && r.Host.Labels == nil && r.HostLabels != nil {
		if err := lookUpLabels(ctx, &r.Host.Labels, r.HostLabels, "node", r.Host.Name); err != nil {
			return err
		}
	}
	selectsNamespaces := func(part pool.AddressRange) bool { return part.NamespaceSelector != "" }
	needsNamespace := p.Spec.NamespaceSelector != "" || slices.ContainsFunc(p.Spec.Ranges, selectsNamespaces)
	if needsNamespace && r.Namespace.Labels == nil && r.NamespaceLabels != nil {
		return lookUpLabels(ctx, &r.Namespace.Labels, r.NamespaceLabels, "namespace", r.Namespace.Name)
	}
	return nil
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
