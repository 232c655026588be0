// SPDX-License-Identifier: Apache-2.0

package diagnose

// This file compares the secondary networks and their pools with what the nodes have on their links.

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

type linkMisfit struct {
	code, cause string
	state       State // "" for that of the table
}

func (f HealthFacts) addLinkMisfits(p *Part) {
	var misfits groups[linkMisfit, servedNetwork]
	reserved := pool.IndexReservations(f.snapshot.value.Reservations)
	for _, n := range f.nodes.value {
		report := f.currentReport(n)
		if report == nil {
			continue
		}
		for _, network := range report.Status.Networks {
			network.Isolated = network.Isolated && !p.hasFailedBridge(n.name, network.Link) // The note would play that failure down.
			for _, m := range f.listMisfits(network, reserved) {
				misfits.add(m, servedNetwork{n.name, network})
			}
		}
	}
	for m, served := range misfits.all {
		found := findingOfNetworks(m.code, served)
		found.State, found.Cause, found.Evidence = m.state, m.cause, []string{"That concerns " + nameAll("node", found.Nodes) + "."}
		if first := served[0]; len(first.LinkAddresses) > 0 {
			found.Evidence = append(found.Evidence, fmt.Sprintf("Node %s has %s on that link.", first.node, strings.Join(first.LinkAddresses, ", ")))
		}
		p.add(found)
	}
}

func (f HealthFacts) listMisfits(n v1alpha1.NetworkReport, reserved *pool.ReservationIndex) (found []linkMisfit) {
	if n.Isolated {
		found = append(found, linkMisfit{code: bridgeIsolated, cause: fmt.Sprintf("The bridge %s of network %s has no uplink, so its pods reach only each other.", n.Link, n.Name)})
	}
	for _, name := range n.Pools {
		of, _ := f.snapshot.value.OfPool(name).Pool(name)
		if subnets := listOtherSubnets(n, of.Spec.CIDR); len(subnets) > 0 {
			found = append(found, linkMisfit{code: "PoolOutsideLink", cause: fmt.Sprintf("Pool %s is %s, but link %s of network %s is in %s, so other machines there may not reach its pods.",
				name, of.Spec.CIDR, n.Link, n.Name, strings.Join(subnets, " and "))})
		}
		for _, text := range n.LinkAddresses {
			own, _ := netip.ParsePrefix(text) // an invalid one overlaps nothing
			cidr, _ := of.BlockOf(own.Addr())
			places := f.snapshot.value.OfPool(name).Find(own.Addr())
			switch i := slices.IndexFunc(places, func(at snapshot.Place) bool {
				return at.Pool.Name == name && at.Slot.State == block.Allocated && at.Slot.Active.HasPod()
			}); {
			case i >= 0:
				found = append(found, linkMisfit{"PoolHasNodeIP", fmt.Sprintf("Pod %s has %s, which a node has too on its link %s.", places[i].Slot.Active.PodName(), own.Addr(), n.Link), Failed})
			case mayAssign(of, own.Addr(), reserved) && of.GatewayOf(cidr) != own.Addr():
				found = append(found, linkMisfit{code: "PoolHasNodeIP", cause: fmt.Sprintf("Pool %s can give a pod the IP that a node has on its link %s.", name, n.Link)})
			case n.Segment && !of.HasGateway() && own.Overlaps(of.Spec.CIDR) && own.Bits() < of.Spec.CIDR.Bits():
				found = append(found, linkMisfit{code: "PoolNarrowerThanLink", cause: fmt.Sprintf("Pool %s is %s, so without a route its pods do not reach the rest of %s on link %s.", name, of.Spec.CIDR, own.Masked(), n.Link)})
			}
		}
	}
	return found
}

// listOtherSubnets returns the subnets of a network's link in the family of a pool, if none of them overlaps it. The pods of the plugin
// vlan are on another segment than their link, and those of ipvlan in layer 3 are on none.
func listOtherSubnets(n v1alpha1.NetworkReport, cidr netip.Prefix) (subnets []string) {
	if !n.Segment || n.Plugin == "vlan" || !cidr.IsValid() {
		return nil
	}
	for _, text := range n.LinkAddresses {
		own, err := netip.ParsePrefix(text)
		if own.Overlaps(cidr) {
			return nil
		}
		if err == nil && own.Addr().Is4() == cidr.Addr().Is4() && !own.IsSingleIP() {
			subnets = append(subnets, own.Masked().String())
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(subnets)))
}
