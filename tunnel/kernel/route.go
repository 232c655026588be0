// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// The offsets of the fields of struct rtmsg.
const (
	routeFamily = iota
	routeDstBits
	_ // the length of the source prefix
	routeTOS
	routeTable
	routeProtocol
	routeScope
	routeType
	routeFlags
)

// readRoutes returns the routes with Allod's protocol, of both families (cases T11, T70). It also renews k.gateways,
// and deletes unused nexthops, which package tunnel does not see.
func (k *Kernel) readRoutes(want tunnel.State) ([]tunnel.Route, error) {
	gateways := gatewayTable{}
	for link, last := range k.gateways {
		gateways[link] = linkGateways{make(map[[4]byte]gateway, len(last.gateways)), make(map[blockRoute]bool, len(last.routes))}
	}
	nexthops, err := k.readNexthops(gateways)
	if err != nil {
		return nil, fmt.Errorf("nexthops: %w", err)
	}
	routes := make([]tunnel.Route, 0, len(want.Routes))
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		filter := make(message, unix.SizeofRtMsg)
		filter[routeFamily], filter[routeProtocol] = family, tunnel.Protocol
		before := routes
		routes, err = retryInterruptedDump(func() ([]tunnel.Route, error) {
			all := before
			err := k.socket.dump(unix.RTM_GETROUTE, filter, func(m message) {
				isCached := m[routeFlags:].uint32()&unix.RTM_F_CLONED != 0
				if m[routeFamily] != family || m[routeProtocol] != tunnel.Protocol || isCached {
					return
				}
				if r, usesNexthop, isOwn := k.routeOf(m, nexthops); isOwn {
					all = append(all, r)
					gateways.addRoute(r, usesNexthop)
				}
			})
			return all, err
		})
		if err != nil {
			return nil, err
		}
	}
	k.gateways = gateways
	if len(want.Links) > 0 { // otherwise this may be a dry run, and the nexthops go with their links
		k.removeUnusedNexthops(nexthops, want.Routes)
	}
	return routes, nil
}

// routeOf converts a route with Allod's protocol, and marks its nexthop as used. isOwn is false in a foreign table.
func (k *Kernel) routeOf(m message, nexthops map[uint32]*nexthop) (r tunnel.Route, usesNexthop, isOwn bool) {
	dst, table := netip.IPv6Unspecified(), uint32(m[routeTable])
	if m[routeFamily] == unix.AF_INET {
		dst = netip.IPv4Unspecified()
	}
	var linkIndex, nexthopID uint32
	var metrics message
	for kind, value := range m.attributes(unix.SizeofRtMsg) {
		switch kind {
		case unix.RTA_DST:
			dst = value.addr()
		case unix.RTA_TABLE:
			table = value.uint32()
		case unix.RTA_PRIORITY:
			r.Metric = value.uint32()
		case unix.RTA_OIF:
			linkIndex = value.uint32()
		case unix.RTA_GATEWAY:
			r.Via = value.addr()
		case unix.RTA_PREFSRC:
			r.Src = value.addr()
		case unix.RTA_METRICS:
			metrics = value
		case unix.RTA_ENCAP:
			r.Altered = true
		case rtaNexthopID:
			nexthopID = value.uint32()
		}
	}
	r.Dst, r.TOS, r.Detour = netip.PrefixFrom(dst, int(m[routeDstBits])), int(m[routeTOS]), table == tunnel.DetourTable
	isOwn = table == unix.RT_TABLE_MAIN || r.Detour
	bare := tunnel.Route{Dst: r.Dst, Metric: r.Metric, TOS: r.TOS, Detour: r.Detour}
	if m[routeType] == unix.RTN_BLACKHOLE && nexthopID == 0 {
		return bare, false, isOwn
	}

	var wantedMark uint32
	if nexthopID != 0 {
		// The nexthop tells link and gateway, because the route does not if nexthop_compat_mode is 0.
		wantedMark, linkIndex = nexthopMark, 0
		if n := nexthops[nexthopID]; n != nil {
			n.isUsed, linkIndex, r.Via = true, uint32(n.linkIndex), netip.AddrFrom4(n.via)
		}
	}
	mtu, mark, hasTuning := parseRouteMetrics(metrics)
	r.Link, r.MTU = k.linkName(int(linkIndex)), int(mtu)
	r.Altered = r.Altered || m[routeType] != unix.RTN_UNICAST || hasTuning || mark != wantedMark || r.Link == ""
	if nexthopID != 0 && !mayUseNexthop(r) {
		// Allod has not written this route. It gets no gateway, because a deletion that names one would fail.
		bare.Altered = true
		return bare, false, isOwn
	}
	return r, nexthopID != 0, isOwn
}

// parseRouteMetrics returns the MTU and the initcwnd of a route, and whether it has settings that Allod never writes.
func parseRouteMetrics(metrics message) (mtu, initcwnd uint32, hasTuning bool) {
	for kind, value := range metrics.attributes(0) {
		switch kind {
		case unix.RTAX_MTU:
			mtu = value.uint32()
		case unix.RTAX_INITCWND:
			initcwnd = value.uint32()
		case unix.RTAX_LOCK:
			hasTuning = hasTuning || value.uint32()&(1<<unix.RTAX_MTU) != 0
		case unix.RTAX_ADVMSS, unix.RTAX_HOPLIMIT, unix.RTAX_WINDOW, unix.RTAX_INITRWND, unix.RTAX_RTO_MIN:
			hasTuning = true
		}
	}
	return mtu, initcwnd, hasTuning
}

// routeSelector returns a request with the fields by which the kernel finds r, except for its path.
func routeSelector(r tunnel.Route) message {
	const room = 128 // for all attributes that callers add
	m := make(message, unix.SizeofRtMsg, room)
	m[routeFamily], m[routeDstBits], m[routeTOS] = byte(addressFamily(r.Dst.Addr())), byte(r.Dst.Bits()), byte(r.TOS)
	m[routeProtocol], m[routeScope] = tunnel.Protocol, unix.RT_SCOPE_NOWHERE // any scope
	table := uint32(unix.RT_TABLE_MAIN)
	if r.Detour {
		table = tunnel.DetourTable
	}
	return m.withNumber(unix.RTA_TABLE, table).with(unix.RTA_DST, r.Dst.Addr().AsSlice()).withNumber(unix.RTA_PRIORITY, r.Metric)
}

// routeRequest returns the request that writes r. nexthopID is 0 for a route that names its link and gateway itself.
func routeRequest(r tunnel.Route, linkIndex int, nexthopID uint32) message {
	m := routeSelector(r)
	m[routeType], m[routeScope] = unix.RTN_UNICAST, unix.RT_SCOPE_UNIVERSE
	metrics := message(nil).withNumber(unix.RTAX_MTU, uint32(r.MTU))
	switch {
	case r.Link == "":
		m[routeType] = unix.RTN_BLACKHOLE
		return m
	case nexthopID != 0:
		metrics = metrics.withNumber(unix.RTAX_INITCWND, nexthopMark)
		return m.withNumber(rtaNexthopID, nexthopID).with(unix.RTA_PREFSRC, r.Src.AsSlice()).with(unix.RTA_METRICS, metrics)
	case !r.Via.IsValid():
		m[routeScope] = unix.RT_SCOPE_LINK
	case tunnel.EncapOf(r.Link) == tunnel.Direct: // the kernel checks that the gateway is a neighbour
	case r.Via.Is4(): // the IPv6 gateway is link-local
		native.PutUint32(m[routeFlags:], unix.RTNH_F_ONLINK)
	}
	m = m.withNumber(unix.RTA_OIF, uint32(linkIndex)).with(unix.RTA_GATEWAY, r.Via.AsSlice())
	return m.with(unix.RTA_PREFSRC, r.Src.AsSlice()).with(unix.RTA_METRICS, metrics)
}

// putRoute adds r, or replaces old by r in one step. It refuses to overwrite the route of another program.
func (k *Kernel) putRoute(old *tunnel.Route, r tunnel.Route) (err error) {
	linkIndex := 0
	if r.Link != "" {
		if linkIndex, err = k.linkIndex(r.Link); err != nil {
			return err
		}
	}
	nexthopID := k.provideNexthop(r, linkIndex)
	if old == nil {
		err = k.addRoute(r, linkIndex, nexthopID)
	} else {
		err = k.socket.write(unix.RTM_NEWROUTE, unix.NLM_F_CREATE|unix.NLM_F_REPLACE, routeRequest(r, linkIndex, nexthopID))
	}
	if err != nil {
		return err
	}
	k.gateways.addRoute(r, nexthopID != 0)
	if old == nil {
		return nil
	}
	if isSameEntry := mayUseNexthop(r) && old.Link == r.Link && old.Via == r.Via; !isSameEntry {
		k.forgetRoute(*old)
	}
	return nil
}

func (k *Kernel) addRoute(r tunnel.Route, linkIndex int, nexthopID uint32) error {
	const flags = unix.NLM_F_CREATE | unix.NLM_F_EXCL // NLM_F_REPLACE would overwrite a foreign route
	request := routeRequest(r, linkIndex, nexthopID)
	err := k.socket.write(unix.RTM_NEWROUTE, flags, request)
	if !errors.Is(err, unix.EEXIST) {
		return err
	}
	// The existing route may be Allod's own, because "ip route change" resets the protocol. It counts as Allod's
	// if it has the same metric, and the same link or nexthop. It is then deleted and added again.
	edited := routeSelector(r)
	edited[routeProtocol], edited[routeType] = unix.RTPROT_UNSPEC, request[routeType]
	if r.Link == "" && r.Dst.Addr().Is6() {
		linkIndex = loopback // for IPv6 the kernel ignores the type, and blackholes are on this link
	}
	err = k.socket.write(unix.RTM_DELROUTE, 0, edited.withNumber(unix.RTA_OIF, uint32(linkIndex)))
	if err != nil && nexthopID != 0 {
		err = k.socket.write(unix.RTM_DELROUTE, 0, edited.withNumber(rtaNexthopID, nexthopID))
	}
	if err != nil {
		return fmt.Errorf("another program has a route with this destination and metric %d; delete that route, or change its metric", r.Metric)
	}
	return k.socket.write(unix.RTM_NEWROUTE, flags, request)
}

// loopback is the index of the link lo in every namespace.
const loopback = 1

func (k *Kernel) removeRoute(r tunnel.Route) error {
	request := routeSelector(r)
	if id := k.gateways.nexthopIDOf(r); id != 0 {
		request = request.withNumber(rtaNexthopID, id)
	} else {
		request = request.with(unix.RTA_GATEWAY, r.Via.AsSlice())
	}
	if err := ignoreMissing(k.socket.write(unix.RTM_DELROUTE, 0, request)); err != nil {
		return err
	}
	k.forgetRoute(r)
	return nil
}
