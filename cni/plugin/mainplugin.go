// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
)

// noteMainPlugin sets the fields of c that depend on the main plugin.
func (c *Conf) noteMainPlugin(n netconf) {
	if c.Type == "cnv-bridge" { // OpenShift Virtualization installs the bridge plugin under this name.
		c.Type = "bridge"
	}
	mode := lenientString(n.Mode)
	isBridge := c.Type == "bridge"
	c.hasIsGateway = isTrue(n.IsGateway) || isTrue(n.IsDefaultGateway)
	isBridgeWithGateway := isBridge && c.hasIsGateway
	c.NeedGateway = c.Type == "ptp" || isBridgeWithGateway
	// An unknown main plugin counts as one with a shared segment. If it has none, two addresses
	// of the pool stay unused. The opposite mistake would be worse: a pod with the broadcast
	// address of its segment reaches nobody.
	isRoutedIPVLAN := c.Type == "ipvlan" && (mode == "l3" || mode == "l3s")
	c.Segment = c.Type != "ptp" && !isRoutedIPVLAN
	if !c.isProbeTyped {
		// Other main plugins may create the interface later, or share no segment after all.
		canProbe := c.Segment && slices.Contains([]string{"bridge", "macvlan", "ipvlan", "vlan", "host-device"}, c.Type)
		c.Probe = canProbe && !c.NeedGateway
	}
	c.addsDefaultRoute = isBridge && isTrue(n.IsDefaultGateway)
	c.copiesDeviceRoutes = c.Type == "host-device" && isTrue(n.UseInterfaceNetwork)
	if isBridge {
		c.hostLink = cmp.Or(lenientString(n.Bridge), "cni0")
	} else if slices.Contains([]string{"macvlan", "ipvlan", "vlan"}, c.Type) && !isTrue(n.LinkInContainer) {
		c.hostLink = lenientString(n.Master)
		// vlan needs a master, and a chained ipvlan takes the interface of the previous result.
		hasDefaultMaster := c.Type == "macvlan" || (c.Type == "ipvlan" && n.PrevResult == nil)
		c.usesDefaultLink = c.hostLink == "" && hasDefaultMaster
	}
	if isBridgeWithGateway {
		c.gatewayLink = gatewayLinkOf(c.hostLink, n)
	}
}

// gatewayLinkOf returns the name of the link on which the bridge plugin sets the gateway. That is the bridge, or
// with a VLAN a veth that leads to the bridge.
func gatewayLinkOf(bridge string, n netconf) string {
	var vlan int
	_ = json.Unmarshal(n.VLAN, &vlan) // The bridge plugin reports an invalid value.
	if vlan == 0 {
		return bridge
	}
	return fmt.Sprintf("%s.%d", bridge, vlan)
}

// resultRoutes returns the configured routes in the form that the main plugin needs. gateways has the gateway of the first
// address of each family.
func (c Conf) resultRoutes(gateways map[Family]netip.Addr) []Route {
	routes := slices.Clone(c.Routes)
	if !c.addsDefaultRoute {
		return routes
	}
	// The bridge plugin adds a default route, unless a default route with a gateway exists. If
	// one without a gateway existed, the kernel would refuse the second. So name the gateway.
	for _, f := range []Family{IPv4, IPv6} {
		gateway, ok := gateways[f]
		if !ok {
			continue
		}
		i := slices.IndexFunc(routes, func(r Route) bool { return r.Dst == defaultDestinationOf(f) && r.isInMainTable() })
		if i < 0 {
			routes = append(routes, Route{Dst: defaultDestinationOf(f)})
			i = len(routes) - 1
		}
		if !routes[i].Gateway.IsValid() {
			routes[i].Gateway = gateway
		}
	}
	return routes
}

// isAddedByMainPlugin reports whether the main plugin adds the configured route r by itself, in which
// case the kernel would refuse r as a duplicate. Only ptp does so. ptpPrefixes are the destinations of
// its routes: the prefix of each address, and each gateway.
func (c Conf) isAddedByMainPlugin(r Route, ptpPrefixes []netip.Prefix) bool {
	if c.Type != "ptp" || !slices.Contains(ptpPrefixes, r.Dst) {
		return false
	}
	return r.isInMainTable() && r.Priority == 0 && !r.Gateway.IsValid()
}

// isInMainTable reports whether r is in the kernel's main routing table, number 254. A route
// without a table is in the main one.
func (r Route) isInMainTable() bool { return r.Table == nil || *r.Table == 0 || *r.Table == 254 }
