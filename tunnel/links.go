// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// planLinks plans a link for each needed encapsulation. A broken link stays in the plan, so that
// every pass tries it again, but nothing else refers to it.
func (p *planner) planLinks() {
	for _, encap := range Encaps() {
		if !p.needs.Types().Uses(encap) {
			continue
		}
		l := p.buildLink(encap)
		p.Links = append(p.Links, l)
		if p.offered.Uses(encap) {
			p.links[encap] = l
			p.Endpoint.MAC = cmp.Or(p.Endpoint.MAC, l.MAC)
			p.Endpoint.MTU = min(l.MTU, cmp.Or(p.Endpoint.MTU, l.MTU))
		}
	}
}

func (p *planner) buildLink(encap Encap) Link {
	l := Link{Name: encap.linkName(), MTU: p.linkMTU(encap)}
	config, local := p.cluster.Config, p.node.Host.Addrs.First()
	switch encap {
	case VXLAN:
		if local.Is6() {
			l.Name = VXLANV6Link
		}
		l.VNI = cmp.Or(config.VXLANVNI, datastore.DefaultVXLANVNI)
		l.Port = cmp.Or(config.VXLANPort, datastore.DefaultVXLANPort)
		l.Local = local
		l.ChecksumOffload = p.node.ChecksumOffload
		l.MAC = cmp.Or(p.node.Inherited, macOf(p.node.Name, l.Name))
		l.Inherited = p.node.Inherited != MAC{}
	case IPIP:
		l.Local = local // without it the link would collide with the module's tunl0 (case T58)
	default:
		l.Port, l.Key = cmp.Or(config.WireGuardPort, datastore.DefaultWireGuardPort), p.node.Key
	}
	return l
}

// linkMTU returns the MTU of a link, and reports a problem if the underlay is too narrow for it.
func (p *planner) linkMTU(encap Encap) int {
	mtu := cmp.Or(p.node.MTU, p.node.Host.Room(encap))
	if p.needs.Types().Has(Type{encap, pool.V6}) {
		mtu = max(mtu, MinMTU6)
	}
	p.reportFragments(encap, mtu)
	return mtu
}

// reportFragments reports a problem if a link with this MTU sends packets that are too large for the underlay.
// Pods with IPv6 cannot go below MinMTU6, so in a cluster with IPv6 no message advises a lower MTU than that.
func (p *planner) reportFragments(encap Encap, mtu int) {
	least := MinMTU
	if slices.ContainsFunc(p.needs.Pools, func(of pool.Pool) bool { return of.Family() == pool.V6 }) {
		least = MinMTU6
	}
	// Compare with the underlay as it is, and as it would be if its MTU followed the path to other nodes.
	present := p.node.Host.Underlay
	following := present
	following.FollowsPath = true
	room, pathRoom, path := present.Room(encap), following.Room(encap), following.Bottleneck()

	const effect = "so large packets are fragmented, and some networks drop fragments"
	switch {
	case present.Bottleneck().MTU != 0 && mtu > max(room, least):
		p.Endpoint.Report(Problemf(MTUTooLarge, "the setting mtu is %d, and interface %s has room for %d with %s, %s; remove ALLOD_MTU, or lower it to %d",
			mtu, present.Bottleneck().NIC, room, encap, effect, max(room, least)))
	case path.MTU == 0 || mtu <= pathRoom: // the path is unknown, or wide enough
	case mtu <= least:
		p.Endpoint.Report(Problemf(MTUTooSmall, "IPv6 needs an MTU of %d, and the path through %s has room for %d with %s, %s; if you can, raise the MTU of that path to %d",
			MinMTU6, path.NIC, pathRoom, encap, effect, path.MTU+mtu-pathRoom))
	default:
		p.Endpoint.Report(Problemf(MTUExceedsPath, "the %s tunnel has the MTU %d, and the path to other nodes through %s has room for %d, %s; run \"kubectl annotate tunnelendpoints.ipam.allod.io %s %s=true\", and restart the node's agent pod",
			encap, mtu, path.NIC, pathRoom, effect, p.node.Name, FollowsPathAnnotation))
	}
}
