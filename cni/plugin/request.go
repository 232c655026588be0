// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/cni/agentapi"
)

// buildAddRequest returns the request of an ADD: one address of each configured family, or
// the static addresses. If there are static addresses, the families do not count.
func buildAddRequest(call call, c Conf, args cniArgs) (agentapi.AddRequest, error) {
	if c.NeedGateway && c.Mask == MaskHost {
		return agentapi.AddRequest{}, &agentapi.Error{
			Code:    agentapi.CodeBadConfig,
			Msg:     fmt.Sprintf("ipam.mask: %q leaves no room for a gateway, and main plugin %s needs one", MaskHost, c.Type),
			Details: fmt.Sprintf("use %q, or %q with pools whose gateway is \"first\" or \"second\"", MaskPool, MaskBlock),
		}
	}
	asked := args.addTo(c.podRequest)
	static, err := asked.mergeStaticAddresses()
	if err != nil {
		return agentapi.AddRequest{}, err
	}
	var num4, num6 int
	if slices.Contains(c.Families, IPv4) {
		num4 = 1
	}
	if slices.Contains(c.Families, IPv6) {
		num6 = 1
	}
	if len(static) > 0 {
		num4, num6 = countFamily(static, IPv4), countFamily(static, IPv6)
	}
	if err := c.checkCount(num4, num6); err != nil {
		return agentapi.AddRequest{}, err
	}
	return agentapi.AddRequest{
		Attachment: attachmentOf(call, c), Pod: args.pod, Addrs: static,
		Num4: num4, Num6: num6, Pools4: c.IPv4Pools, Pools6: c.IPv6Pools,
		NeedGateway: c.NeedGateway, BlockMask: c.Mask == MaskBlock, HostMask: c.Mask == MaskHost,
		Segment:  c.Segment && c.Mask != MaskHost, // a prefix of one address has no broadcast address
		Gateways: asked.gateways, Routers: c.listRouters(), AddressSpace: c.AddressSpace,
		MainPlugin: c.Type, HostLink: c.hostLink, UsesDefaultLink: c.usesDefaultLink,
		ImpliesRoutes: c.impliesRoutes(),
	}, nil
}

// listRouters returns the gateways that ipam.routes names, once each.
func (c Conf) listRouters() (routers []netip.Addr) {
	for _, r := range c.Routes {
		if r.Gateway.IsValid() && !slices.Contains(routers, r.Gateway) {
			routers = append(routers, r.Gateway)
		}
	}
	return routers
}

// checkCount returns an error if a result of the configuration's version has no room for
// so many addresses.
func (c Conf) checkCount(num4, num6 int) error {
	if !c.hasOldResultFormat() || max(num4, num6) <= 1 {
		return nil
	}
	return &agentapi.Error{
		Code:    agentapi.CodeBadConfig,
		Msg:     fmt.Sprintf("%d IPv4 and %d IPv6 addresses: cniVersion %s has room for one of each", num4, num6, c.CNIVersion),
		Details: "use cniVersion 0.3.0 or later",
	}
}

// checkReply returns an error if the reply does not have the addresses that r asks for. If annotations
// have changed the request, reply.Asked replaces the addresses of r. No interface may get an address from a reply
// that fails this check.
func checkReply(r agentapi.AddRequest, reply agentapi.AddReply) error {
	if a := reply.Asked; a != nil {
		r.Num4, r.Num6, r.Addrs = a.Num4, a.Num6, a.Addrs
	}
	var addrs []netip.Addr
	for _, a := range reply.Addresses {
		if slices.Contains(addrs, a.Addr) {
			return fmt.Errorf("the backend's reply has %s twice", a.Addr)
		}
		addrs = append(addrs, a.Addr)
	}
	if n4, n6 := countFamily(addrs, IPv4), countFamily(addrs, IPv6); n4 != r.Num4 || n6 != r.Num6 {
		return fmt.Errorf("the backend answered %d IPv4 and %d IPv6 addresses to a request for %d and %d", n4, n6, r.Num4, r.Num6)
	}
	for _, a := range r.Addrs {
		if !slices.Contains(addrs, a) {
			return fmt.Errorf("the backend's reply lacks %s, a requested address", a)
		}
	}
	return nil
}

// releaseTimeout limits the release after a failed ADD, whose own time may be over.
const releaseTimeout = 10 * time.Second

// releaseRefused releases the addresses of an ADD that the backend has served and the plugin refuses. answeredBy is
// as in the DelRequest.
func releaseRefused(ctx context.Context, b agentapi.Backend, r agentapi.AddRequest, answeredBy string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	if err := b.Del(ctx, agentapi.DelRequest{Attachment: r.Attachment, Pod: r.Pod, AnsweredBy: answeredBy}); err != nil {
		slog.Warn("the addresses of a refused ADD stay allocated until the runtime's DEL", "err", err)
	}
}

// buildCheckRequest returns the request of a CHECK, with the addresses of prevResult.
func buildCheckRequest(call call, c Conf, a cniArgs) (agentapi.CheckRequest, error) {
	// ips[].address is the same in all versions with CHECK.
	var conf struct {
		PrevResult *struct {
			IPs []struct {
				Address string `json:"address"`
			} `json:"ips"`
		} `json:"prevResult"`
	}
	bad := func(details string) error {
		return &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: "network configuration", Details: details}
	}
	if err := json.Unmarshal(c.Raw, &conf); err != nil {
		return agentapi.CheckRequest{}, bad("prevResult: " + describeJSONError(err))
	}
	if conf.PrevResult == nil {
		return agentapi.CheckRequest{}, bad("prevResult: missing; CHECK needs the result of the ADD")
	}
	r := agentapi.CheckRequest{Attachment: attachmentOf(call, c), Pod: a.pod, AddressSpace: c.AddressSpace}
	for i, ip := range conf.PrevResult.IPs {
		p, err := netip.ParsePrefix(ip.Address)
		if err != nil {
			return agentapi.CheckRequest{}, bad(fmt.Sprintf("prevResult.ips[%d].address: %s is not an address with a prefix length", i, quoteShort(ip.Address)))
		}
		addr := p.Addr().Unmap()
		if slices.Contains(r.Addrs, addr) {
			return agentapi.CheckRequest{}, bad(fmt.Sprintf("prevResult.ips[%d].address: %s twice", i, addr))
		}
		r.Addrs = append(r.Addrs, addr)
	}
	if len(r.Addrs) == 0 {
		return agentapi.CheckRequest{}, bad("prevResult.ips: empty")
	}
	return r, nil
}

func attachmentOf(call call, c Conf) agentapi.Attachment {
	return agentapi.Attachment{Network: c.Name, ContainerID: call.containerID, IfName: call.ifName}
}

func countFamily(as []netip.Addr, f Family) int {
	n := 0
	for _, a := range as {
		if familyOf(a) == f {
			n++
		}
	}
	return n
}
