// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"fmt"
	"net/netip"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/internal/dra"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// listDeviceBookings returns the wanted addresses of an address space that ResourceClaims report for their pods. It
// makes no call unless a pod has a claim, and returns none if an older installation lacks the permission.
func (c Cluster) listDeviceBookings(ctx context.Context, facts Facts, space string, wanted func(netip.Addr) bool) ([]ipam.Booking, error) {
	nodes := facts.NodesOfPodsWithClaims()
	if len(nodes) == 0 {
		return nil, nil
	}
	reported, err := dra.ListAddresses(ctx, c.API)
	if apierrors.IsForbidden(err) {
		return nil, nil
	}
	if err != nil || len(reported) == 0 {
		return nil, err
	}
	entries, err := c.Spaces.Pools.List(ctx, datastore.Query{})
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	var pools []pool.Pool
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
	var bookings []ipam.Booking
	for _, b := range dra.KeepInSpace(reported, space, pools) {
		b.Owner.Node = nodes[b.Owner.PodUID]
		if b.Owner.Node != "" && wanted(b.Addr) {
			bookings = append(bookings, b)
		}
	}
	return bookings, nil
}
