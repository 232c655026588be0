// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"fmt"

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
	return pool.Select(a.view.pools, pool.Request{
		Family: w.family, Requested: w.pools, Network: a.req.Owner.Network, Use: cmp.Or(a.req.Use, pool.UseWorkload), Node: a.req.Host, Namespace: a.req.Namespace,
		NeedGateway: a.req.NeedGateway, BlockMask: a.req.BlockMask, Segment: a.req.Segment,
		NodeNetwork:   a.view.config.NodeNetwork == datastore.NetworkEnabled && !a.client.soleHost, // a sole host has no tunnels
		ReservedStart: reserved.StartOfBlock, ReservedEnd: reserved.EndOfBlock,
		Owner: pool.Owner{Name: cmp.Or(a.req.Owner.Pod, a.req.Owner.Service), Labels: a.req.OwnerLabels},
		Addr:  w.addr, AddressSpace: a.client.addressSpace(),
	})
}

// LookUpLabelsFor stores in r the labels that the selectors of p need, unless r has them already.
func (r *AutoAssignRequest) LookUpLabelsFor(ctx context.Context, p pool.Pool) error {
	if p.Spec.NodeSelector != "" && r.Host.Labels == nil && r.HostLabels != nil {
		if err := lookUpLabels(ctx, &r.Host.Labels, r.HostLabels, "node", r.Host.Name); err != nil {
			return err
		}
	}
	if p.Spec.NamespaceSelector != "" && r.Namespace.Labels == nil && r.NamespaceLabels != nil {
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
