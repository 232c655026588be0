// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"fmt"
	"net"
	"net/netip"

	"github.com/containernetworking/cni/pkg/types"
	types100 "github.com/containernetworking/cni/pkg/types/100"

	"github.com/allod/allod/cni/agentapi"
)

// buildResult converts the backend's reply to the CNI result. Masks are chosen only here. The
// result of an IPAM plugin has no interfaces: the main plugin adds them. takenRoutes is the result of readTakenRoutes.
func buildResult(c Conf, pod agentapi.Pod, reply agentapi.AddReply, takenRoutes []netip.Prefix) (*types100.Result, error) {
	if len(reply.Addresses) == 0 {
		return nil, badReply("no address")
	}
	res := &types100.Result{
		CNIVersion: types100.ImplementedSpecVersion,
		Routes:     []*types.Route{},
		DNS: types.DNS{
			Nameservers: c.DNS.Nameservers,
			Domain:      c.DNS.Domain,
			Search:      c.DNS.Search,
			Options:     c.DNS.Options,
		},
	}
	gateways := map[Family]netip.Addr{} // of the first address of each family; zero: no gateway
	var ptpPrefixes []netip.Prefix      // ptp adds routes to these by itself
	var firstIPv4 netip.Prefix
	for _, a := range reply.Addresses {
		ip, err := buildIPConfig(c, a)
		if err != nil {
			return nil, err
		}
		res.IPs = append(res.IPs, ip)
		ptpPrefixes = append(ptpPrefixes, prefixOf(ip).Masked(), netip.PrefixFrom(a.Gateway, a.Addr.BitLen()))
		if _, ok := gateways[familyOf(a.Addr)]; !ok {
			gateways[familyOf(a.Addr)] = a.Gateway
		}
		if a.Addr.Is4() && !firstIPv4.IsValid() {
			firstIPv4 = prefixOf(ip)
		}
	}
	routes := append(c.resultRoutes(gateways), c.listImpliedRoutes(pod, reply, takenRoutes)...)
	if isLauncher(pod) {
		routes = append(nameGuestsGateway(routes, firstIPv4, gateways[IPv4]), c.guestRoutes(firstIPv4)...)
	}
	for _, r := range routes {
		_, hasFamily := gateways[familyOf(r.Dst.Addr())]
		if hasFamily && !c.isAddedByMainPlugin(r, ptpPrefixes) {
			res.Routes = append(res.Routes, r.toCNIRoute())
		}
	}
	return res, nil
}

func (r Route) toCNIRoute() *types.Route {
	route := &types.Route{
		Dst: ipNet(r.Dst), MTU: r.MTU, AdvMSS: r.AdvMSS, Priority: r.Priority, Table: r.Table, Scope: r.Scope,
	}
	if r.Gateway.IsValid() {
		route.GW = r.Gateway.AsSlice()
	}
	return route
}

// hasOldResultFormat reports whether the result has the form of versions 0.1.0 and 0.2.0: one address
// of each family, and routes with only a destination and a gateway.
func (c Conf) hasOldResultFormat() bool { return c.CNIVersion == "0.1.0" || c.CNIVersion == "0.2.0" }

// checkRoutes refuses routes with fields that the configuration's version does not have.
func (c Conf) checkRoutes() error {
	if !c.hasOldResultFormat() {
		return nil
	}
	for i, r := range c.Routes {
		if r != (Route{Dst: r.Dst, Gateway: r.Gateway}) {
			return badConf(fmt.Errorf("ipam.routes[%d]: in cniVersion %s a route can have only dst and gw; use 0.3.0 or later", i, c.CNIVersion))
		}
	}
	return nil
}

// buildIPConfig applies the mask. Main plugins need the gateway inside the address's prefix. With
// MaskHost the result has no gateway. With MaskBlock a gateway outside the block is an error:
// the pool's gateway is then a fixed address, and only MaskPool reaches it.
func buildIPConfig(c Conf, a agentapi.Address) (*types100.IPConfig, error) {
	isPlainAddress := a.Addr.IsValid() && !a.Addr.Is4In6()
	if !isPlainAddress || !a.Block.Contains(a.Addr) || !a.Pool.Contains(a.Addr) {
		return nil, badReply(fmt.Sprintf("address %q, block %q, pool %q", a.Addr, a.Block, a.Pool))
	}
	bits := a.Addr.BitLen()
	switch c.Mask {
	case MaskPool:
		bits = a.Pool.Bits()
	case MaskBlock:
		bits = a.Block.Bits()
	case MaskHost:
	}
	prefix := netip.PrefixFrom(a.Addr, bits)
	ip := &types100.IPConfig{Address: ipNet(prefix)}
	switch {
	case !a.Gateway.IsValid():
	case prefix.Contains(a.Gateway):
		ip.Gateway = a.Gateway.AsSlice()
	case c.Mask == MaskBlock:
		return nil, &agentapi.Error{
			Code:    agentapi.CodeBadConfig,
			Msg:     fmt.Sprintf("ipam.mask: %q, but gateway %s of pool %s is outside block %s", MaskBlock, a.Gateway, a.Pool, a.Block),
			Details: fmt.Sprintf("set the pool's gateway to \"first\" or \"second\", or the mask to %q", MaskPool),
		}
	}
	if c.NeedGateway && ip.Gateway == nil {
		return nil, &agentapi.Error{
			Code:    agentapi.CodeBadConfig,
			Msg:     fmt.Sprintf("pool %s has no gateway for %s, and main plugin %s needs one", a.Pool, a.Addr, c.Type),
			Details: "set the pool's gateway",
		}
	}
	return ip, nil
}

func badReply(what string) error {
	return &agentapi.Error{Code: agentapi.CodeInternal, Msg: "the reply of allod-agent is invalid", Details: what}
}

func prefixOf(ip *types100.IPConfig) netip.Prefix {
	a, _ := netip.AddrFromSlice(ip.Address.IP)
	bits, _ := ip.Address.Mask.Size()
	return netip.PrefixFrom(a, bits)
}

func ipNet(p netip.Prefix) net.IPNet {
	return net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
}
