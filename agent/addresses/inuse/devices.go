// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// This file is the source for the addresses that pods have on DRANET's devices. Only their ResourceClaims report them.
// An installation that lacks the permission has none; auth.Monitor reports that.

// claimsAtOnce limits the pods whose claims are read at the same time.
const claimsAtOnce = 8

// listDevicesOnNode reads the ResourceClaims of the pods, one by one.
func listDevicesOnNode(ctx context.Context, n NodeSources, space string, pods []kube.PodState) (uses []usage.Use, err error) {
	if !n.ServesDevices {
		return nil, nil
	}
	reported := make([][]ipam.Booking, len(pods))
	var g errgroup.Group
	g.SetLimit(claimsAtOnce)
	for i, p := range pods {
		g.Go(func() error {
			for _, name := range p.ResourceClaims {
				bookings, err := dra.ReadAddresses(ctx, n.API, p.Namespace, name)
				if err != nil && !apierrors.IsForbidden(err) {
					return err
				}
				reported[i] = append(reported[i], slices.DeleteFunc(bookings, func(b ipam.Booking) bool { return !p.Is(b.Owner.PodUID) })...)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	pools, err := n.ListAllPools(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range slices.Concat(reported...) {
		if home, isKnown := dra.Profile(b.Owner.Network).FindSpace(pools); isKnown && home != space {
			n.OpenSpace(home) // If the store has lost the node's blocks there, nothing else would start that space.
			continue
		}
		b.Owner.Node = n.Name
		uses = append(uses, usage.OfBooking(b))
	}
	return uses, nil
}

// listDevices lists all ResourceClaims. nodesOfClaims has the node of each pod with a claim, by its UID; without one
// there is no call.
func listDevices(
	ctx context.Context, api *rest.Config, space string, nodesOfClaims map[string]string, listAllPools func(context.Context) ([]pool.Pool, error),
) (uses []usage.Use, err error) {
	if len(nodesOfClaims) == 0 {
		return nil, nil
	}
	reported, err := dra.ListAddresses(ctx, api)
	if apierrors.IsForbidden(err) {
		return nil, nil
	}
	if err != nil || len(reported) == 0 {
		return nil, err
	}
	pools, err := listAllPools(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range dra.KeepInSpace(reported, space, pools) {
		if b.Owner.Node = nodesOfClaims[b.Owner.PodUID]; b.Owner.Node != "" {
			uses = append(uses, usage.OfBooking(b))
		}
	}
	return uses, nil
}
