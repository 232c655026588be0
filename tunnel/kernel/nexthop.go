// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// The kernel hashes the paths of IPv4 routes without their gateways. So it compares each new route on a link with
// the paths to all other gateways on that link, and writing N routes takes N² steps. A route that names a nexthop
// object is hashed by the object's ID. Package tunnel knows nothing of this: both forms read as the same Route.
const (
	// maxPlainGateways is the number of gateways on a link up to which routes name their gateway themselves. Up to
	// there the comparisons cost little.
	maxPlainGateways = 1000
	// The IDs of Allod's nexthops start with the byte of its protocol. FRR, systemd-networkd and the kernel count from 1.
	firstNexthopID = tunnel.Protocol << 24
	nexthopIDMask  = 1<<24 - 1
	// maxIDAttempts limits the IDs that one route tries, if other programs hold them.
	maxIDAttempts = 8
	// nexthopMark is the initcwnd of a route with a nexthop. It is the kernel's default, so it changes nothing for TCP.
	// The agent of 04ad5e65 takes such a route for altered if it lacks the mark.
	nexthopMark = 10
	// rtaNexthopID is RTA_NH_ID, which package unix lacks.
	rtaNexthopID = 30
)

func isInNexthopIDRange(id uint32) bool { return id&^nexthopIDMask == firstNexthopID }

// mayUseNexthop reports whether r is an IPv4 route to a block, through a tunnel with gateways.
// The kernel deletes a nexthop and its routes when the link loses its carrier, which a tunnel link never does.
func mayUseNexthop(r tunnel.Route) bool {
	isToBlock := r.Dst.Addr().Is4() && !r.Dst.IsSingleIP()
	isLikePlanned := r.Metric == tunnel.Metric && r.TOS == 0 && !r.Detour && !r.Altered
	return isToBlock && isLikePlanned && r.Via.Is4() && tunnel.EncapOf(r.Link) != tunnel.Direct
}

// gateway is what one IPv4 gateway on a link is used for. Its nexthop is deleted with its last route.
type gateway struct {
	routes    int32
	nexthopID uint32 // 0 if it has no nexthop
}

// blockRoute identifies a route on a link, in a tenth of the bytes of a Route.
type blockRoute struct {
	dst, via [4]byte
	bits     uint8
}

func blockRouteOf(r tunnel.Route) blockRoute {
	return blockRoute{r.Dst.Addr().As4(), r.Via.As4(), uint8(r.Dst.Bits())}
}

// linkGateways has the routes on one link for which mayUseNexthop holds, and their gateways.
type linkGateways struct {
	gateways map[[4]byte]gateway
	routes   map[blockRoute]bool // true if the route uses the nexthop of its gateway
}

// gatewayTable has the gateways of each tunnel link, as of the last Read and the writes since.
type gatewayTable map[string]linkGateways

func (t gatewayTable) onLink(name string) linkGateways {
	if _, ok := t[name]; !ok {
		t[name] = linkGateways{map[[4]byte]gateway{}, map[blockRoute]bool{}}
	}
	return t[name]
}

// addRoute notes that the kernel has r. Noting a route twice counts it once.
func (t gatewayTable) addRoute(r tunnel.Route, usesNexthop bool) {
	if !mayUseNexthop(r) {
		return
	}
	link, key := t.onLink(r.Link), blockRouteOf(r)
	if _, isKnown := link.routes[key]; !isKnown {
		g := link.gateways[key.via]
		g.routes++
		link.gateways[key.via] = g
	}
	link.routes[key] = usesNexthop
}

// nexthopIDOf returns the ID of the nexthop that the present route r uses, or 0.
func (t gatewayTable) nexthopIDOf(r tunnel.Route) uint32 {
	if !mayUseNexthop(r) || !t[r.Link].routes[blockRouteOf(r)] {
		return 0
	}
	return t[r.Link].gateways[r.Via.As4()].nexthopID
}

// provideNexthop returns the ID of the nexthop for a route that is about to be written, and creates the nexthop if
// necessary. It returns 0 if the route is to name its gateway itself, which also works if the kernel refuses nexthops.
func (k *Kernel) provideNexthop(r tunnel.Route, linkIndex int) uint32 {
	if !mayUseNexthop(r) || k.lacksNexthops {
		return 0
	}
	gateways, via := k.gateways.onLink(r.Link).gateways, r.Via.As4()
	g, isKnown := gateways[via]
	others := len(gateways)
	if isKnown {
		others--
	}
	if g.nexthopID != 0 || others < maxPlainGateways {
		return g.nexthopID
	}
	for range maxIDAttempts {
		k.lastNexthopID = firstNexthopID | (k.lastNexthopID+1)&nexthopIDMask
		// struct nhmsg: family, scope, protocol, padding, flags
		body := message(native.AppendUint32([]byte{unix.AF_INET, 0, tunnel.Protocol, 0}, unix.RTNH_F_ONLINK))
		body = body.withNumber(unix.NHA_ID, k.lastNexthopID).withNumber(unix.NHA_OIF, uint32(linkIndex)).with(unix.NHA_GATEWAY, via[:])
		err := k.socket.write(unix.RTM_NEWNEXTHOP, unix.NLM_F_CREATE|unix.NLM_F_EXCL, body)
		if err == nil {
			g.nexthopID = k.lastNexthopID
			gateways[via] = g
		}
		if !errors.Is(err, unix.EEXIST) {
			break
		}
	}
	return g.nexthopID
}

// forgetRoute notes that the kernel does not have r, and deletes the nexthop of its gateway if no route is left.
func (k *Kernel) forgetRoute(r tunnel.Route) {
	if !mayUseNexthop(r) {
		return
	}
	link, key := k.gateways[r.Link], blockRouteOf(r)
	if _, isKnown := link.routes[key]; !isKnown {
		return
	}
	delete(link.routes, key)
	g := link.gateways[key.via]
	g.routes--
	link.gateways[key.via] = g
	if g.routes == 0 {
		delete(link.gateways, key.via)
		k.removeNexthop(g.nexthopID)
	}
}

// removeNexthop deletes a nexthop, unless id is 0. An unused nexthop does no harm, and the next Read tries again,
// so an error is not reported. The request has the ID as its sequence number, by which [Watch] knows that it is Allod's.
func (k *Kernel) removeNexthop(id uint32) {
	if id != 0 {
		body := make(message, unix.SizeofNhmsg).withNumber(unix.NHA_ID, id)
		_ = k.socket.exchange(unix.RTM_DELNEXTHOP, unix.NLM_F_ACK, id, body, func(message) {})
	}
}

// removeNexthopRoutes prepares the deletion of a link. Linux 6.1 walks all routes for each nexthop that it deletes
// while routes use it, and blocks all other changes of the network meanwhile. A route that stays goes with the link.
func (k *Kernel) removeNexthopRoutes(link string) {
	for key, usesNexthop := range k.gateways[link].routes {
		if usesNexthop {
			dst := netip.PrefixFrom(netip.AddrFrom4(key.dst), int(key.bits))
			_ = k.removeRoute(tunnel.Route{Dst: dst, Metric: tunnel.Metric, Link: link, Via: netip.AddrFrom4(key.via)})
		}
	}
	delete(k.gateways, link)
}

// nexthop is a nexthop object with Allod's protocol.
type nexthop struct {
	id        uint32
	linkIndex int32 // 0 unless it is a mere IPv4 gateway on a link
	via       [4]byte
	isUsed    bool // by a route of Allod
}

// nexthopOf parses a message about a nexthop, and reports whether the nexthop has Allod's protocol.
func nexthopOf(m message) (n nexthop, isOwn bool) {
	const protocolOffset = 2 // in struct nhmsg
	isPlain, via := true, netip.Addr{}
	for kind, value := range m.attributes(unix.SizeofNhmsg) {
		switch kind {
		case unix.NHA_ID:
			n.id = value.uint32()
		case unix.NHA_OIF:
			n.linkIndex = int32(value.uint32())
		case unix.NHA_GATEWAY:
			via = value.addr()
		case unix.NHA_ENCAP:
			isPlain = false
		}
	}
	if isPlain && via.Is4() {
		n.via = via.As4()
	} else {
		n.linkIndex = 0
	}
	return n, n.id != 0 && m[protocolOffset] == tunnel.Protocol
}

// readNexthops returns Allod's nexthops by their IDs, and enters them into table. A nexthop that no route should use
// has no link in the result: it is of another form, on a foreign link, or the second one for its gateway.
func (k *Kernel) readNexthops(table gatewayTable) (map[uint32]*nexthop, error) {
	all, err := retryInterruptedDump(func() (own []nexthop, err error) {
		err = k.socket.dump(unix.RTM_GETNEXTHOP, make(message, unix.SizeofNhmsg), func(m message) {
			if n, isOwn := nexthopOf(m); isOwn {
				own = append(own, n)
			}
		})
		return own, err
	})
	k.lacksNexthops = isAny(err, unix.EOPNOTSUPP, unix.EINVAL) // Linux before 5.3; EINVAL is the answer of its SELinux
	if err != nil && !k.lacksNexthops {
		return nil, err
	}
	byID := make(map[uint32]*nexthop, len(all))
	for i := range all {
		n := &all[i]
		byID[n.id] = n
		if isInNexthopIDRange(n.id) {
			k.lastNexthopID = max(k.lastNexthopID, n.id)
		}
		link := k.ownLinkName(int(n.linkIndex))
		if link == "" || table[link].gateways[n.via].nexthopID != 0 {
			n.linkIndex = 0
			continue
		}
		table.onLink(link).gateways[n.via] = gateway{nexthopID: n.id}
	}
	return byID, nil
}

// removeUnusedNexthops deletes the nexthops that a killed process or another program has left without
// routes. It spares the nexthops of wanted gateways: deleting a nexthop deletes its routes, so a route that the dump has
// missed must not depend on it.
func (k *Kernel) removeUnusedNexthops(all map[uint32]*nexthop, want []tunnel.Route) {
	var wanted gatewayTable // only a rare Read needs it
	for id, n := range all {
		link := k.ownLinkName(int(n.linkIndex))
		if n.isUsed || k.gateways[link].gateways[n.via].routes > 0 {
			continue
		}
		if wanted == nil {
			wanted = gatewayTable{}
			for _, r := range want {
				wanted.addRoute(r, false)
			}
		}
		if wanted[link].gateways[n.via].routes == 0 {
			delete(k.gateways[link].gateways, n.via)
			k.removeNexthop(id)
		}
	}
}
