// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// poolsAmong returns the readable pools among objects.
func poolsAmong(objects []v1alpha1.Object) (pools []pool.Pool) {
	for _, o := range objects {
		if manifest, isPool := o.(*v1alpha1.IPPool); isPool {
			if p, err := manifest.Pool(); err == nil {
				pools = append(pools, p)
			}
		}
	}
	return pools
}

// reservationsAfter returns the reservations of all address spaces as they are once the objects are stored.
func reservationsAfter(before snapshot.Snapshot, objects []v1alpha1.Object) []pool.Reservation {
	all := slices.Clone(before.AllReservations())
	for _, o := range objects {
		if manifest, isReservation := o.(*v1alpha1.IPReservation); isReservation {
			if r, err := manifest.Reservation(); err == nil {
				all = append(slices.DeleteFunc(all, func(old pool.Reservation) bool { return old.Name == r.Name }), r)
			}
		}
	}
	return all
}

// warnOfLostNetwork warns about pools that lose their tunnel, their NAT, their podNetwork or their use for pods while they have allocated addresses.
func warnOfLostNetwork(done []Applied, before snapshot.Snapshot, objects []v1alpha1.Object) {
	for _, p := range poolsAmong(objects) {
		a := resultOfPool(done, p.Name)
		old, existed := before.Pool(p.Name) // A pool in another address space has neither.
		if a == nil || !existed {
			continue
		}
		allocated := countAllocated(before, old)
		if allocated == 0 {
			continue
		}
		inUse := output.Count(allocated, "IP") + " in use"
		if poolstate.Tunnel(old.Spec) != poolstate.NoTunnel && poolstate.Tunnel(p.Spec) == poolstate.NoTunnel {
			setting := "vxlanMode: " + string(old.Spec.VXLANMode)
			if old.Spec.IPIPMode == pool.Always || old.Spec.IPIPMode == pool.CrossSubnet {
				setting = "ipipMode: " + string(old.Spec.IPIPMode)
			}
			a.Risks = append(a.Risks, fmt.Sprintf("loses its tunnel with %s: its pods cannot reach other nodes unless your network routes the pool. "+
				"If it is for the pod network, keep the tunnel by applying the manifest with %q", inUse, setting))
		}
		if p.Spec.LacksMarkOf(old.Spec) {
			a.Risks = append(a.Risks, fmt.Sprintf(`loses podNetwork with %s: as a LAN pool it gives the pod network no IPs. To prevent that, apply the manifest with "podNetwork: true"`, inUse))
		}
		if old.Spec.Allows(pool.UseWorkload) && !p.Spec.Allows(pool.UseWorkload) {
			a.Risks = append(a.Risks, fmt.Sprintf("no longer serves pods, and has %s: no new pod or VM gets an IP from it. "+
				"To serve both pods and Services, keep spec.allowedUses, and add a range with allowedUses [LoadBalancer]", inUse))
		}
		if old.Spec.NATOutgoing && !p.Spec.NATOutgoing {
			a.Risks = append(a.Risks, fmt.Sprintf("loses its NAT with %s: its pods cannot reach the outside unless your routers have a route back. "+
				`To keep NAT, apply the manifest with "natOutgoing: true"`, inUse))
		}
	}
}

func countAllocated(s snapshot.Snapshot, p pool.Pool) (n int) {
	for _, b := range s.Blocks {
		if p.Spec.CIDR.Overlaps(b.CIDR) && s.InPool(p, b.Pool, b.CIDR) {
			n += b.Counts().Allocated
		}
	}
	return n
}

// warnOfOverlaps warns about pools that contain addresses of nodes or Services. If these cannot be read, it says so
// in a note, because apply works without them.
func (c ClusterEditor) warnOfOverlaps(ctx context.Context, done []Applied, objects []v1alpha1.Object) {
	pools := slices.DeleteFunc(poolsAmong(objects), func(p pool.Pool) bool { return p.Spec.AddressSpace != "" })
	if len(pools) == 0 {
		return
	}
	occupied, err := c.OccupiedAddresses(ctx)
	if err == nil {
		err = c.NodesError()
	}
	for _, p := range pools {
		a := resultOfPool(done, p.Name)
		if risk := describeOverlap(p, occupied, a.Result); risk != "" {
			a.Risks = append(a.Risks, risk)
		}
		if err != nil {
			a.Notes = append(a.Notes, problem.Plain("was not checked for overlaps with the nodes: "+output.OneLine(err)))
		}
	}
}

// describeOverlap returns the warning for a pool that contains an occupied address, or "". A pool without a tunnel
// may be meant to share the nodes' subnet, so it gets no warning while its result is Unchanged.
func describeOverlap(p pool.Pool, occupied []pool.Occupied, result string) string {
	if why := tunnel.Refusal(p, occupied); why != "" {
		return "overlaps the cluster's own addresses: " + why
	}
	collisions := p.Collisions(pool.NewUnassignable(p, nil), occupied)
	if len(collisions) == 0 || result == Unchanged {
		return ""
	}
	return fmt.Sprintf("overlaps the cluster's own addresses: it contains %s. Allod excludes the IPs of nodes and Services, "+
		"but not those of other machines in the subnet. Use another CIDR, or exclude their IPs with an IPReservation", collisions[0])
}

// warnOfOtherHolders warns about the IPs of the applied MAC reservations that others hold.
func (c ClusterEditor) warnOfOtherHolders(ctx context.Context, done []Applied, before snapshot.Snapshot, objects []v1alpha1.Object) {
	search := c.NewHolderSearch(before)
	for _, r := range reservationsAfter(snapshot.Snapshot{}, objects) {
		a := resultOfReservation(done, r.Name)
		found, err := search.FindOtherHolders(ctx, r)
		for _, other := range found {
			a.Risks = append(a.Risks, "has a MAC reservation whose IP is in use: "+other.What)
		}
		if err != nil {
			a.Notes = append(a.Notes, problem.Plain("has IPs in use, whose owners' MAC addresses were not checked: "+output.OneLine(err)))
		}
	}
}
