// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"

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
		l := p.link(encap)
		p.Links = append(p.Links, l)
		if e := &p.Endpoint; p.offered.Uses(encap) {
			p.links[encap], e.MAC, e.MTU = l, cmp.Or(e.MAC, l.MAC), min(l.MTU, cmp.Or(e.MTU, l.MTU))
		}
	}
}

func (p *planner) link(encap Encap) Link {
	l := Link{Name: encap.link(), MTU: p.linkMTU(encap)}
	switch config, local := p.cluster.Config, p.node.Host.Addrs.First(); encap {
	case VXLAN:
		if local.Is6() {
			l.Name = VXLANV6Link
		}
		l.VNI, l.Port = cmp.Or(config.VXLANVNI, datastore.DefaultVXLANVNI), cmp.Or(config.VXLANPort, datastore.DefaultVXLANPort)
		l.Local, l.ChecksumOffload = local, p.node.ChecksumOffload
		l.MAC, l.Inherited = cmp.Or(p.node.Inherited, macOf(p.node.Name, l.Name)), p.node.Inherited != MAC{}
	case IPIP:
		l.Local = local // without it the link would collide with the module's tunl0 (case T58)
	default:
		l.Port, l.Key = cmp.Or(config.WireGuardPort, datastore.DefaultWireGuardPort), p.node.Key
	}
	return l
}

func (p *planner) linkMTU(encap Encap) int {
	host := p.node.Host
	room := host.Room(encap)
	mtu := cmp.Or(p.node.MTU, room)
	if host.MTU != 0 && mtu > room {
		p.Endpoint.Report(Problemf(MTUTooLarge, "the setting mtu is %d, and interface %s has room for %d with %s, so large packets travel in fragments; lower or remove ALLOD_MTU", mtu, host.NIC, room, encap))
	}
	if mtu < MinMTU6 && p.needs.Types().Has(Type{encap, pool.V6}) {
		p.Endpoint.Report(Problemf(MTUTooSmall, "the %s tunnel has room for %d bytes, and IPv6 needs %d, so large packets travel in fragments; raise the MTU of the node's interface, or the setting mtu", encap, mtu, MinMTU6))
		return MinMTU6
	}
	return mtu
}
