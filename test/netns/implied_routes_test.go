// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"context"
	"errors"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

var _ = Describe("a network without routes and families", func() {
	pools := poolManifest("first-v4", `cidr: 10.64.0.0/24, gateway: 10.64.0.1`) + poolManifest("first-v6", `cidr: "fd00:64::/120", gateway: "fd00:64::1"`) +
		poolManifest("lan-v4", `cidr: 10.65.0.0/24, gateway: 10.65.0.1`) + poolManifest("lan-v6", `cidr: "fd00:65::/120", gateway: "fd00:65::1"`)
	firstV4, firstV6 := object{"ipv4Pools": []string{"first-v4"}}, object{"ipv6Pools": []string{"first-v6"}}
	dualStack, lan := fixture.Merge(firstV4, firstV6), object{"ipv4Pools": []string{"lan-v4"}, "ipv6Pools": []string{"lan-v6"}}

	// listDefaultRoutes returns the family and the link of each.
	listDefaultRoutes := func(in *fixture.Netns) (found []string) {
		GinkgoHelper()
		for _, link := range []string{"eth0", "net1"} {
			routes, err := in.Routes(link)
			Expect(err).NotTo(HaveOccurred())
			for _, r := range routes {
				if r.Dst.Bits() == 0 {
					found = append(found, string(fixture.FamilyOf(r.Dst.Addr()))+" "+link)
				}
			}
		}
		return found
	}

	DescribeTable("adds the default routes that the sandbox lacks", func(ctx context.Context, main string, first object, meanwhile string, want []string) {
		r, n := newRig(pools), newNodeWithBridge(ctx)
		Expect(fixture.Cable(n.net, "up0", newNetns(workspace, "switch"), "eth0")).To(Succeed())
		sandbox, in := pod("web"), newNetns(workspace, "web")
		sandbox.Netns = in.Path
		second := sandbox
		second.IfName = "net1"
		firstNetwork, secondNetwork := r.network("first", object{"type": "ptp"}, first), r.network("lan", object{"type": main, "master": "up0"}, lan)

		Expect(n.Add(ctx, firstNetwork, sandbox)).Error().NotTo(HaveOccurred())
		Expect(in.Run(ctx, meanwhile)).Error().NotTo(HaveOccurred())
		added, err := n.Add(ctx, secondNetwork, second)
		Expect(err).NotTo(HaveOccurred())
		Expect(added.IPs).To(HaveLen(2))
		Expect(listDefaultRoutes(in)).To(ConsistOf(want))

		By("repeating the ADD of the IPAM plugin")
		Expect(r.add(r.conf(lan, object{"name": "lan", "type": main, "master": "up0"}), second).Routes).To(HaveLen(len(added.Routes)))
		Expect(errors.Join(n.Del(ctx, secondNetwork, second), n.Del(ctx, firstNetwork, sandbox))).To(Succeed())
	},
		Entry("none with macvlan", "macvlan", dualStack, "true", []string{"IPv4 eth0", "IPv6 eth0"}),
		Entry("none with a bridge", "bridge", dualStack, "true", []string{"IPv4 eth0", "IPv6 eth0"}),
		Entry("none with ptp, which has no link yet", "ptp", dualStack, "true", []string{"IPv4 eth0", "IPv6 eth0"}),
		Entry("that of IPv6 beside IPv4", "macvlan", firstV4, "true", []string{"IPv4 eth0", "IPv6 net1"}),
		Entry("that of IPv4 beside IPv6", "macvlan", firstV6, "true", []string{"IPv6 eth0", "IPv4 net1"}),
		Entry("one that was deleted, as Multus does", "macvlan", dualStack, "ip route delete default", []string{"IPv6 eth0", "IPv4 net1"}),
		Entry("one that only another table has", "macvlan", dualStack, "ip route delete default; ip route add default dev eth0 table 100", []string{"IPv6 eth0", "IPv4 net1"}),
	)

	DescribeTable("gives a guest a default route beside that of its launcher", func(ctx context.Context, isNotFirst bool, want []string) {
		l := lans[0]
		r, n := newRig(l.manifest(l.narrow)), newNodeWithBridge(ctx)
		sandbox, in := pod("virt-launcher-db-x"), newNetns(workspace, "launcher")
		sandbox.Netns, sandbox.IfName = in.Path, "net1"
		Expect(in.Run(ctx, "ip link add eth0 up type veth; ip route add default dev eth0")).Error().NotTo(HaveOccurred())
		reply := l.reply(l.narrow, l.narrow)
		reply.FormerCIDRs, reply.IsNotFirst = nil, isNotFirst
		network := r.network("lan", object{"type": "bridge"}, fixture.Merge(r.serveReplies(l, reply), object{"probe": false}))

		Expect(n.Add(ctx, network, sandbox)).Error().NotTo(HaveOccurred())
		Expect(listDefaultRoutes(in)).To(ConsistOf(want))
		Expect(n.Del(ctx, network, sandbox)).To(Succeed())
	},
		Entry("on its first network, or under an older agent", false, []string{"IPv4 eth0", "IPv4 net1"}),
		Entry("but on no other network", true, []string{"IPv4 eth0"}),
	)
})
