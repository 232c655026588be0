// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cluster

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// tunnelType is a tunnel for the pods of one family. Each type has its own address.
type tunnelType struct {
	form   fixture.Encapsulation
	family fixture.Family
}

// String returns the name of the type in a TunnelEndpoint.
func (t tunnelType) String() string {
	return string(t.form) + map[fixture.Family]string{fixture.IPv6: "-v6"}[t.family]
}

// allocation returns the type of the allocation with the tunnel's address.
func (t tunnelType) allocation() string {
	return strings.Replace(t.String(), "-v6", "V6", 1) + "TunnelAddress"
}

// addresses are the tunnel addresses of a node.
type addresses map[tunnelType]string

func addressesOf(s v1alpha1.TunnelEndpointSpec) addresses {
	all := addresses{
		{fixture.IPIP, fixture.IPv4}:      s.IPIPTunnelAddress,
		{fixture.VXLAN, fixture.IPv4}:     s.VXLANTunnelAddress,
		{fixture.VXLAN, fixture.IPv6}:     s.VXLANV6TunnelAddress,
		{fixture.WireGuard, fixture.IPv4}: s.WireGuardTunnelAddress,
		{fixture.WireGuard, fixture.IPv6}: s.WireGuardV6TunnelAddress,
	}
	maps.DeleteFunc(all, func(_ tunnelType, a string) bool { return a == "" })
	return all
}

// has reports whether the nodes must have a tunnel, for any family.
func (c *cluster) has(form fixture.Encapsulation) bool {
	return slices.ContainsFunc(c.pools, func(f fixture.Family) bool { return slices.Contains(c.mode.tunnels(f), form) })
}

// settle waits until endpoints, kernels and allocations have exactly the objects of the mode.
func (c *cluster) settle(ctx context.Context) {
	GinkgoHelper()
	var allocations []string
	for m, own := range c.awaitEndpoints(ctx) {
		Eventually(ctx, func(g Gomega) { c.checkKernel(ctx, g, m, own) }).Should(Succeed(), "kernel of %s", m.Name)
		for t, a := range own {
			allocations = append(allocations, fmt.Sprintln(m.Name, t.allocation(), a))
		}
	}
	Eventually(ctx, c.tunnelAllocations).Should(ConsistOf(allocations), "a missing allocation breaks INV-2, an extra one breaks INV-3")
}

func (c *cluster) tunnelAllocations(ctx context.Context) (all []string, err error) {
	allocations, err := c.Operator.Allocations(ctx)
	for _, h := range allocations {
		if h.State == fixture.Allocated && h.Pod == "" {
			all = append(all, fmt.Sprintln(h.Node, h.Type, h.Address))
		}
	}
	return all, err
}

func (c *cluster) awaitEndpoints(ctx context.Context) map[member]addresses {
	GinkgoHelper()
	all := map[member]addresses{}
	for _, m := range c.members {
		all[m] = c.awaitEndpoint(ctx, m)
	}
	return all
}

// awaitEndpoint waits until the node publishes only the tunnels of the mode, and no problem.
func (c *cluster) awaitEndpoint(ctx context.Context, m member) (own addresses) {
	GinkgoHelper()
	var types []tunnelType
	var names []string
	for _, f := range c.pools {
		for _, form := range c.mode.tunnels(f) {
			types, names = append(types, tunnelType{form, f}), append(names, tunnelType{form, f}.String())
		}
	}
	Eventually(ctx, func(g Gomega) {
		e, err := m.Endpoint(ctx)
		g.Expect(err).NotTo(HaveOccurred())
		own = addressesOf(e.Spec)
		g.Expect(e.Spec.Tunnels).To(ConsistOf(names))
		g.Expect(e.Spec.StandbyTunnels).To(BeEmpty())
		g.Expect(e.Spec.HostRoutes).To(BeEmpty())
		g.Expect(slices.Collect(maps.Keys(own))).To(ConsistOf(types), "addresses")
		g.Expect(e.Spec.VTEPMAC+e.Spec.VTEPV6MAC != "").To(Equal(c.has(fixture.VXLAN)), "has a MAC address")
		g.Expect(e.Spec.WireGuardPublicKey+e.Spec.WireGuardV6PublicKey != "").To(Equal(c.has(fixture.WireGuard)), "has a key")
		g.Expect(e.Status.Conditions).To(ConsistOf(And(HaveField("Type", "Ready"), HaveField("Status", BeEquivalentTo("True")))))
	}).Should(Succeed(), "endpoint of %s", m.Name)
	return own
}

// inventory prints the links, addresses, routes, neighbours, FDB entries and rules of a node.
const inventory = `ip -brief -batch - <<END
address show
route show table all
neighbour show nud permanent
rule show
END
bridge fdb show
nft --stateless list ruleset`

var (
	// ofOthers matches the routes of routeByHand, and objects for multicast and link-local addresses.
	ofOthers   = regexp.MustCompile(`(?m)^(.* proto static|33:33:|01:00:5e:|multicast |(local |anycast )?fe80:.* proto kernel).*\n|fe80:\S+/64`)
	tunnelMTU  = regexp.MustCompile(`dev allod-.* mtu (\d+)`)
	allodRoute = regexp.MustCompile(`(?m)^((?:blackhole )?\S+) (?:via \S+ )?(?:dev lo |(dev \S+) )?proto 108 `)
)

func (c *cluster) checkKernel(ctx context.Context, g Gomega, m member, own addresses) {
	text, err := m.Run(ctx, inventory)
	g.Expect(err).NotTo(HaveOccurred())
	text = ofOthers.ReplaceAllString(text, "")

	for form, traces := range map[fixture.Encapsulation]string{fixture.VXLAN: `vxlan|port 4789`, fixture.IPIP: `ipip`, fixture.WireGuard: `wireguard|port 51820`} {
		if !c.has(form) {
			g.Expect(text).NotTo(MatchRegexp(traces))
			continue
		}
		var want []netip.Prefix
		for t, address := range own {
			if a := netip.MustParseAddr(address); t.form == form {
				want = append(want, netip.PrefixFrom(a, a.BitLen()))
			}
		}
		g.Expect(m.Addrs(m.link(form))).To(ConsistOf(want))
	}

	var routes []string
	for _, found := range allodRoute.FindAllStringSubmatch(text, -1) {
		routes = append(routes, strings.TrimSpace(found[1]+" "+found[2]))
	}
	g.Expect(routes).To(ConsistOf(c.routes(m)), text)
	for _, found := range tunnelMTU.FindAllStringSubmatch(text, -1) {
		g.Expect(found[1]).To(Equal(fmt.Sprint(c.smallestMTU(m))), found[0])
	}

	key, lines := fmt.Sprint(m.Name, c.mode), own.mask(text)
	if first, ok := c.inventories[key]; ok {
		g.Expect(lines).To(BeComparableTo(first), "objects, against the first time in this mode")
	}
	c.inventories[key] = lines
}

// smallestMTU returns the MTU of a member's smallest tunnel link.
func (c *cluster) smallestMTU(m member) int {
	mtu := fixture.UnderlayMTU - map[fixture.Family]int{fixture.IPv4: 20, fixture.IPv6: 40}[fixture.FamilyOf(m.IPs[0])]
	switch {
	case c.has(fixture.WireGuard):
		return mtu - 40
	case c.has(fixture.VXLAN):
		return mtu - 30
	}
	return mtu
}

// routes returns destination and link of each route that the agent of a member must write.
func (c *cluster) routes(m member) (all []string) {
	if c.mode == never {
		return nil
	}
	for _, f := range c.pools {
		all = append(all, fmt.Sprint("blackhole ", m.block(f)))
		if c.mode.wireGuard == "Required" {
			all = append(all, "blackhole "+podRanges[f])
		}
		for _, peer := range c.members {
			if peer != m {
				all = append(all, fmt.Sprint(peer.block(f), " dev ", m.link(c.mode.between(m, peer, f))))
			}
		}
	}
	return all
}

// mask returns the sorted lines of an inventory, with each address replaced by its type. A tunnel
// can come back with another address.
func (own addresses) mask(text string) (lines []string) {
	for t, a := range own {
		text = regexp.MustCompile(regexp.QuoteMeta(a)+`(/32|/128| )`).ReplaceAllString(text, t.allocation()+"$1")
	}
	for line := range strings.Lines(text) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	slices.Sort(lines)
	return lines
}
