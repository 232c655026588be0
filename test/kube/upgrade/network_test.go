// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/fixture"
)

// route changes the operator's own routes: on each node, one to the block of each steady pod of
// another node. verb is "replace" or "delete".
func (c *cluster) route(ctx context.Context, verb string, pods ...*pod) {
	GinkgoHelper()
	for _, n := range c.Nodes {
		var batch strings.Builder
		for _, p := range pods {
			for _, a := range p.IPs {
				if f := fixture.FamilyOf(a); p.Node != n {
					fmt.Fprintln(&batch, "route", verb, netip.PrefixFrom(a, blockBits[f]).Masked(), "via", p.Node.IP(f))
				}
			}
		}
		must(n.Run(ctx, `echo "$1" | ip -batch -`, batch.String()))
	}
}

var tunnelTypes = map[fixture.Family]block.Type{fixture.IPv4: block.VXLANTunnel, fixture.IPv6: block.VXLANV6Tunnel}

// turnNetworkOn replaces the operator's routes with the tunnel.
func (c *cluster) turnNetworkOn(ctx context.Context) {
	GinkgoHelper()
	c.run(ctx, `kubectl patch ippools.ipam.allod.io default-v4 default-v6 --type merge -p '{"spec":{"vxlanMode":"Always","natOutgoing":true}}'`)
	c.run(ctx, `kubectl patch ipamconfigurations.ipam.allod.io default --type merge -p '{"spec":{"nodeNetwork":"Enabled"}}'`)
	for _, n := range c.Nodes {
		Eventually(ctx, n.TunnelIPs).Should(HaveLen(len(fixture.DualStack)), "tunnel addresses of %s", n.Name)
		for _, a := range must(n.TunnelIPs()) {
			c.keep(tunnelTypes[fixture.FamilyOf(a)], a)
		}
		for _, p := range c.steady {
			for _, a := range p.IPs {
				if p.Node != n {
					Eventually(ctx, n.Run).WithArguments(`ip "-$1" route show proto 108 match "$2"`, string(fixture.FamilyOf(a)[len("IPv"):]), a.String()).
						Should(ContainSubstring(n.Tunnel), "route from %s to %s", n.Name, a)
				}
			}
		}
	}
	c.route(ctx, "delete", c.steady...)
	c.load.awaitRound(ctx, c.Nodes...)
}
