// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"net/netip"
	"strconv"

	"github.com/containernetworking/cni/pkg/types"
	"github.com/containernetworking/plugins/pkg/netlinksafe"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/vishvananda/netlink"

	"github.com/allod/allod/test/fixture"
)

var _ = Describe("a pod", func() {
	for _, v := range append([]string{""}, supported...) {
		It("is attached through ptp at version "+strconv.Quote(v), func(ctx SpecContext) {
			r, n := newRig(poolMaskManifest), newNode()
			ipam := r.ipam(object{"families": []string{"IPv4", "IPv6"}})
			list, err := fixture.Network(mustJSON(object{"cniVersion": v, "name": "net", "plugins": []object{{"type": "ptp", "ipam": ipam}}}))
			Expect(err).NotTo(HaveOccurred())
			ns := newNetns(workspace, "web")
			s := pod("web-0")
			s.Netns = ns.Path
			res, err := n.Add(ctx, list, s)
			Expect(err).NotTo(HaveOccurred())
			Expect(res.IPs).To(HaveLen(2), "one address of each family")
			for _, ip := range res.IPs {
				ping(ns, prefixOf(ip).gateway)
			}
			Expect(n.Del(ctx, list, s)).To(Succeed())
			r.counts(0, 0)
		})
	}

	DescribeTable("is deleted at an unknown version:",
		func(version any) {
			r := newRig(gatewayPool)
			r.add(r.conf(nil, nil), pod("web-0"))
			r.ok("DEL", r.conf(nil, object{"cniVersion": version}), pod("web-0"))
			r.counts(0, 0)
		},
		Entry("too new", "9.0.0"),
		Entry("too short", "1"),
		Entry("a number", 7),
		Entry("absent", nil),
	)

	// The bridge plugin adds a default route by itself. A pod has one default route of each
	// family, with any routes in the configuration.
	DescribeTable("has its default routes under bridge isDefaultGateway, with routes",
		func(ctx SpecContext, routes any) {
			c := mainCase{
				rig: newRig(poolMaskManifest), node: newNode(), mask: masks[0], families: []string{"IPv4", "IPv6"},
				main: mainPlugin{conf: object{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true}},
			}
			c.list = c.network("net", c.main.conf, object{"families": c.families, "routes": routes})
			m := c.attach("web-0") // looks at the kernel's default routes
			Expect(c.node.Check(ctx, c.list, m.sandbox)).To(Succeed())
			Expect(c.node.Del(ctx, c.list, m.sandbox)).To(Succeed())
			c.counts(0, 0)
		},
		Entry("unset", nil),
		Entry("none", []object{}),
		Entry("default", []object{{"dst": "0.0.0.0/0"}, {"dst": "::/0"}}),
	)

	// Multus and podman name a static address both in CNI_ARGS and in runtimeConfig.
	It("may ask for the same address twice", func(ctx SpecContext) {
		r, n := newRig(poolMaskManifest), newNode()
		list := r.network("net", object{"type": "ptp", "capabilities": object{"ips": true, "ipRanges": true}}, nil)
		s := pod("web-0")
		s.Netns = newNetns(workspace, "web").Path
		s.IP, s.Caps = "10.64.0.50/16", map[string]any{"ips": []string{"10.64.0.50"}}
		res, err := n.Add(ctx, list, s)
		Expect(err).NotTo(HaveOccurred())
		Expect(resultAddrs(res)).To(ConsistOf(netip.MustParseAddr("10.64.0.50")))
		other := pod("web-1")
		other.Netns = newNetns(workspace, "other").Path
		other.IP, other.Caps = "10.64.0.51/16", map[string]any{"ips": []string{"10.64.0.52"}}
		_, err = n.Add(ctx, list, other)
		Expect(err).To(HaveOccurred(), "a request with two different addresses")
		r.counts(1, 0)
		other.IP, other.Caps = "", map[string]any{"ipRanges": [][]object{{{"subnet": "fd00:64::/112"}}}}
		res, err = n.Add(ctx, list, other)
		Expect(err).NotTo(HaveOccurred())
		Expect(resultAddrs(res)).To(ConsistOf(Satisfy(netip.Addr.Is6)), "one address of the range's pool")
	})

	It("gets no address in the host's own network namespace", func() {
		r := newRig(gatewayPool)
		s := pod("web-0")
		s.Netns, s.IfName = "/proc/self/ns/net", "absent0" // with eth0, a faulty plugin could cut this machine off
		r.refused("ADD", r.conf(nil, nil), s, types.ErrInvalidNetNS, "CNI_NETNS", "host's own")
		r.counts(0, 0)
		r.ok("DEL", r.conf(nil, nil), s)
	})

	It("has priority, table and scope of a route in the kernel", func(ctx SpecContext) {
		r, n := newRig(gatewayPool), newNode()
		list := r.network("net", object{"type": "ptp"}, object{"routes": []object{
			{"dst": "0.0.0.0/0"},
			{"dst": "192.0.2.0/24", "gw": "10.64.0.1", "priority": 77, "table": 100, "scope": 0},
		}})
		ns := newNetns(workspace, "web")
		s := pod("web-0")
		s.Netns = ns.Path
		Expect(n.Add(ctx, list, s)).Error().NotTo(HaveOccurred())
		var got []string
		err := ns.Do(func() error {
			routes, err := netlinksafe.RouteListFiltered(netlink.FAMILY_V4, &netlink.Route{Table: 100}, netlink.RT_FILTER_TABLE)
			for _, r := range routes {
				if r.Priority == 77 && r.Scope == netlink.SCOPE_UNIVERSE {
					got = append(got, r.Dst.String()+" via "+r.Gw.String())
				}
			}
			return err
		})
		Expect(err).NotTo(HaveOccurred())
		Expect(got).To(ConsistOf("192.0.2.0/24 via 10.64.0.1"), "routes of table 100")
	})
})
