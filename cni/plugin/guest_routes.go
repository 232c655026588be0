// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/cni/agentapi"
)

// launcherPrefix starts the name of every pod in which KubeVirt runs a VM.
const launcherPrefix = "virt-launcher-"

// isLauncher reports whether the pod may run a KubeVirt VM. The name is known with every datastore and
// with an agent of any version. A false match is harmless, because guestRoutes only repeat a route that the pod
// has anyway, deleteGuestLink finds no link, and the agent reports its further interfaces as not first.
func isLauncher(pod agentapi.Pod) bool { return strings.HasPrefix(pod.Name, launcherPrefix) }

// nameGuestsGateway writes into the IPv4 default route the gateway that the main plugin would use anyway. Multus copies it to the
// pod's annotation, which is the only place where the cluster shows the gateway that a guest has got.
func nameGuestsGateway(routes []Route, subnet netip.Prefix, gateway netip.Addr) []Route {
	for i, r := range routes {
		if r.Dst == defaultDestinationOf(IPv4) && r.isInMainTable() && !r.Gateway.IsValid() && subnet.Contains(gateway) {
			routes[i].Gateway = gateway
		}
	}
	return routes
}

// guestRoutes returns the extra routes that the guest of a VM needs to reach the other pods of its
// subnet. subnet is the prefix of the interface's first IPv4 address, which KubeVirt gives to the guest.
//
// ptp routes the subnet through the gateway, because no other pod is on the link. With its bridge
// binding, KubeVirt passes the prefix length and the pod's routes to the guest by DHCP, but leaves out
// the route to the subnet. The guest would then look for other pods on its own link. Routes to the two
// halves of the subnet are passed on, and win because they are more specific.
//
// Other main plugins need nothing: their subnet is on the link, and their gateway may not even exist.
func (c Conf) guestRoutes(subnet netip.Prefix) []Route {
	// A /31 holds only the guest and its gateway.
	if c.Type != "ptp" || !subnet.IsValid() || subnet.Bits() >= 31 {
		return nil
	}
	var routes []Route
	for _, half := range splitInHalves(subnet) {
		isConfigured := slices.ContainsFunc(c.Routes, func(r Route) bool { return r.Dst == half && r.isInMainTable() })
		if !isConfigured {
			routes = append(routes, Route{Dst: half})
		}
	}
	return routes
}

// splitInHalves splits an IPv4 prefix of at least two addresses.
func splitInHalves(p netip.Prefix) [2]netip.Prefix {
	lower := p.Masked().Addr()
	upper := lower.As4()
	upper[p.Bits()/8] |= 0x80 >> (p.Bits() % 8)
	return [2]netip.Prefix{netip.PrefixFrom(lower, p.Bits()+1), netip.PrefixFrom(netip.AddrFrom4(upper), p.Bits()+1)}
}
