// SPDX-License-Identifier: Apache-2.0

package diagnose

// This file compares the second networks and their pools with what the nodes have on their links.

import (
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

type linkMisfit struct{ code, cause string }

func (f Facts) addLinkMisfits(p *Part) {
	var misfits groups[linkMisfit, servedNetwork]
	for _, n := range f.nodes.value {
		report := f.currentReport(n)
		if report == nil {
			continue
		}
		for _, network := range report.Status.Networks {
			for _, m := range f.listMisfits(network) {
				misfits.add(m, servedNetwork{n.name, network})
			}
		}
	}
	for m, served := range misfits.all {
		found := findingOfNetworks(m.code, served)
		found.Cause, found.Evidence = m.cause, []string{"That is so on " + nameAll("node", found.Nodes) + "."}
		p.add(found)
	}
}

func (f Facts) listMisfits(n v1alpha1.NetworkReport) (found []linkMisfit) {
	if n.Isolated {
		found = append(found, linkMisfit{"BridgeIsolated", fmt.Sprintf("The bridge %s of network %s has no uplink, so its pods reach only each other.", n.Link, n.Name)})
	}
	for _, name := range n.Pools {
		of, _ := f.snapshot.value.OfPool(name).Pool(name)
		for _, text := range n.LinkAddresses {
			own, _ := netip.ParsePrefix(text) // an invalid one overlaps nothing
			cidr, _ := of.BlockOf(own.Addr())
			switch {
			case f.mayAssign(of, own.Addr()) && of.GatewayOf(cidr) != own.Addr():
				found = append(found, linkMisfit{"PoolHasNodeIP", fmt.Sprintf("Pool %s can give a pod the IP that a node has on its link %s.", name, n.Link)})
			case n.Segment && !of.HasGateway() && own.Overlaps(of.Spec.CIDR) && own.Bits() < of.Spec.CIDR.Bits():
				found = append(found, linkMisfit{"PoolNarrowerThanLink", fmt.Sprintf("Pool %s is %s, so without a route its pods do not reach the rest of %s on link %s.", name, of.Spec.CIDR, own.Masked(), n.Link)})
			}
		}
	}
	return found
}
