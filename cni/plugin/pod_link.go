// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/internal/probe"
)

// The limits of an ADD's one wait for its link.
const (
	// shortLinkWait is enough for a virtual link, whose carrier the kernel may report a second late.
	shortLinkWait = 1500 * time.Millisecond
	// longLinkWait is enough for a bridge with the spanning tree protocol, which forwards after 30 seconds.
	longLinkWait = 40 * time.Second
)

// podLink is the pod's interface; see [probe.Link].
type podLink interface {
	CheckConnected() error
	Await(ctx context.Context, limit time.Duration) error
	Probe(ctx context.Context, addrs []netip.Addr, haveMoved bool) (map[netip.Addr]probe.MAC, error)
	FindRouters(ctx context.Context, gateways []netip.Addr, hidesMAC bool) (map[netip.Addr]probe.MAC, error)
	FindEmptyBridge() (string, error)
	Announce(addrs []netip.Addr) error
	EnableIPv6Announcements() error
	DisableDAD() error
}

// checkGatewaysAreFree returns an error if the bridge plugin is about to give the node a gateway that another machine
// has. listHost returns the node's addresses.
func (c Conf) checkGatewaysAreFree(ctx context.Context, ifName string, link podLink, reply agentapi.AddReply, listHost func() ([]netip.Addr, error)) error {
	if c.gatewayLink == "" {
		return nil
	}
	onHost, err := listHost()
	if err != nil {
		return gatewayError(ifName, err)
	}
	var gateways []netip.Addr
	for _, a := range reply.Addresses {
		if a.Gateway.IsValid() && !slices.Contains(onHost, a.Gateway) && !slices.Contains(gateways, a.Gateway) {
			gateways = append(gateways, a.Gateway)
		}
	}
	if len(gateways) == 0 {
		return nil
	}
	// Only a node's first pods wait, and a mistake would cut the whole LAN off.
	if err := link.Await(ctx, longLinkWait); err != nil {
		warnOfSkip("the node may take the gateway of another machine", ifName, err)
		return context.Cause(ctx)
	}
	routers, err := link.FindRouters(ctx, gateways, reply.AwaitsGuest)
	if err != nil {
		return gatewayError(ifName, err)
	}
	// Another ADD may have given the node a gateway meanwhile. The answer is then the node's own.
	if onHost, err = listHost(); err != nil {
		return gatewayError(ifName, err)
	}
	for _, gateway := range gateways {
		if mac, isTaken := routers[gateway]; isTaken && !slices.Contains(onHost, gateway) {
			return tryAgainError(
				fmt.Sprintf("gateway %s belongs to another machine, and isGateway would give it to this node; that machine has MAC address %s", gateway, mac),
				fmt.Sprintf("remove isGateway and isDefaultGateway from network %s, because its bridge leads to a LAN that has this gateway", c.Name))
		}
	}
	return nil
}

func gatewayError(ifName string, err error) error {
	return tryAgainError(fmt.Sprintf("check that no other machine has the gateway: interface %s: %v", ifName, err), "check the interface and its network")
}

// announce tells the neighbours that the addresses are now on this link. The other main plugins leave that to the kernel,
// but under the bridge plugin the kernel sends its frame before the port forwards. The target of a migration must stay
// silent. A failure only delays the neighbours, so it does not fail the ADD.
func (c Conf) announce(ctx context.Context, ifName string, link podLink, reply agentapi.AddReply) {
	if c.Type != "bridge" || reply.AwaitsGuest {
		return
	}
	var addrs []netip.Addr
	for _, a := range reply.Addresses {
		addrs = append(addrs, a.Addr)
	}
	// A chained plugin, such as tuning, may change the MAC address afterwards. The bridge plugin covers that only for IPv4.
	if slices.ContainsFunc(addrs, netip.Addr.Is6) {
		warnOfSkip("a later change of the MAC address will not be announced", ifName, link.EnableIPv6Announcements())
	}
	err := link.Await(ctx, shortLinkWait)
	if err == nil {
		err = link.Announce(addrs)
	}
	warnOfSkip("the IPs are not announced", ifName, err)
}

// warnOfSkip logs err, unless it is nil or says that there is no link. That is normal, for example with DPDK.
func warnOfSkip(consequence, ifName string, err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENODEV) {
		slog.Warn(consequence, "interface", ifName, "err", err)
	}
}
