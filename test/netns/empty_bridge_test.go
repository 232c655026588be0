// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"net/netip"

	"github.com/containernetworking/cni/libcni"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/test/fixture"
)

var _ = Describe("a migration's target on a node that has lost its bridge", func() {
	var (
		l     *switchedLAN
		reply agentapi.AddReply
	)
	BeforeEach(func() {
		l = newLAN(lanPools, onBridge)
		l.sh(l.node.net, "ip link delete br0")
		subnet := netip.PrefixFrom(lanAddrs(0)[0], 24)
		reply = agentapi.AddReply{AwaitsGuest: true, Addresses: []agentapi.Address{{Addr: lanAddrs(10)[0], Block: subnet, Pool: subnet, Gateway: lanAddrs(1)[0]}}}
	})
	serve := func(main object) *libcni.NetworkConfigList {
		return l.network("lan", fixture.Merge(onBridge, main), l.serveReplies(lans[0], reply))
	}
	beRefused := MatchError(ContainSubstring("br0 has no uplink"))

	// No DEL follows, so each attempt meets the veths of all earlier ones.
	It("is refused, also beside other targets and its earlier sandboxes, until the bridge has an uplink", func() {
		network := serve(nil)
		for _, prefix := range []string{"first-", "again-"} {
			_, errs := l.startPods(prefix, 3, network)
			Expect(errs).To(HaveEach(beRefused))
		}
		l.sh(l.node.net, "ip link set up0 master br0")
		_, errs := l.startPods("mended-", 3, network)
		Expect(errs).To(HaveEach(Succeed()))
	})

	It("is refused on its second interface, if the first has no router", func() {
		sandbox, netns := l.newPod("target")
		l.sh(l.node.net, "ip link add br0 up type bridge")
		Expect(fixture.Cable(l.node.net, "first", netns, "net1")).To(Succeed())
		l.sh(l.node.net, "ip link set first master br0")
		Expect(l.node.Add(l.ctx, serve(nil), sandbox)).Error().To(beRefused)
	})

	DescribeTable("starts", func(main object, onNode string, change func()) {
		l.sh(l.node.net, onNode)
		change()
		_, errs := l.startPods("target-", 1, serve(main))
		Expect(errs).To(HaveEach(Succeed()))
	},
		Entry("if the bridge has an address", nil, "ip link add br0 up type bridge; ip address add 10.141.0.1/24 dev br0", func() {}),
		Entry("if the node is to be the gateway", object{"isGateway": true}, "", func() {}),
		Entry("if the network has no router", nil, "", func() { reply.Addresses[0].Gateway = netip.Addr{} }),
	)
})
