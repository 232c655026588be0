// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/internal/probe"
)

// A network without ipam.routes gives a default route for each family, unless the interface's user has one already. A second
// one could take a pod's packets to Services and the cluster's DNS.
//
// For a container, the routes of its sandbox say what it has. For the guest of a VM they do not: a launcher always has the
// default route of the pod network, but its guest learns only the routes of its own interfaces. So the agent tells which of
// these is the first.

// impliesRoutes reports whether the network leaves its routes to Allod.
func (c Conf) impliesRoutes() bool {
	return c.Routes == nil && !c.copiesDeviceRoutes && !c.addsDefaultRoute
}

// readTakenRoutes returns the destinations of the default routes that a container has from its other interfaces. It
// returns none if they do not matter.
func (c Conf) readTakenRoutes(r agentapi.AddRequest) ([]netip.Prefix, error) {
	if !c.impliesRoutes() || isLauncher(r.Pod) {
		return nil, nil
	}
	taken, err := probe.NewLink(c.Netns, r.IfName).ListOtherDefaultRoutes()
	if err != nil {
		return nil, &agentapi.Error{
			Code:    agentapi.CodeTryAgain,
			Msg:     fmt.Sprintf("the routes of the sandbox cannot be read: %v", err),
			Details: "if this lasts, set ipam.routes, so that Allod need not know them",
		}
	}
	return taken, nil
}

// listImpliedRoutes returns the routes of a network without ipam.routes. taken is the result of readTakenRoutes. For a route
// without a gateway, the main plugin uses that of the address.
func (c Conf) listImpliedRoutes(pod agentapi.Pod, reply agentapi.AddReply, taken []netip.Prefix) (routes []Route) {
	if !c.impliesRoutes() || (isLauncher(pod) && reply.IsNotFirst) {
		return nil
	}
	for _, f := range []Family{IPv4, IPv6} {
		dst := defaultDestinationOf(f)
		chosen := slices.IndexFunc(reply.DefaultRouters, dst.Contains)
		hasGateway := slices.ContainsFunc(reply.Addresses, func(a agentapi.Address) bool { return dst.Contains(a.Gateway) })
		switch {
		case chosen >= 0: // Multus 4.3 fails to remove the route of eth0, and then adds none.
			routes = append(routes, buildPreferredRoute(dst, reply.DefaultRouters[chosen]))
		case slices.Contains(taken, dst):
		case hasGateway || len(taken) == 0: // A further network without a router leads nowhere, and must not draw a family's packets.
			routes = append(routes, Route{Dst: dst})
		}
	}
	return routes
}

// buildPreferredRoute returns a route that goes before an existing one with the default metric. For IPv4 the newer route does.
// For IPv6 the kernel would use both in turn.
func buildPreferredRoute(dst netip.Prefix, gateway netip.Addr) Route {
	r := Route{Dst: dst, Gateway: gateway}
	if gateway.Is6() {
		r.Priority = 1
	}
	return r
}

func defaultDestinationOf(f Family) netip.Prefix {
	if f == IPv4 {
		return netip.PrefixFrom(netip.IPv4Unspecified(), 0)
	}
	return netip.PrefixFrom(netip.IPv6Unspecified(), 0)
}
