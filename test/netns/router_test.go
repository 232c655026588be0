// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/test/fixture"
)

var _ = Describe("a bridge whose node is the gateway", func() {
	pools := strings.NewReplacer("blockSize: 24", "blockSize: 24, gateway: 10.141.0.1", "blockSize: 120", `blockSize: 120, gateway: "fd00:141::1"`).Replace(lanPools)
	withGateway := fixture.Merge(onBridge, object{"isGateway": true})

	DescribeTable("does not take a router's IP:", func(main, ipam object, gateway netip.Addr, onNode string) {
		l := newLAN(pools, main)
		l.addMachine(1, gateway)
		l.sh(l.node.net, onNode)
		_, errs := l.startPods("web-", 3, l.probed(ipam))
		Expect(errs).To(HaveEach(MatchError(And(ContainSubstring("gateway "+gateway.String()), ContainSubstring(lanMAC(1))))))
		Expect(l.node.net.Addrs("br0")).To(BeEmpty())
		l.counts(0, 0)
	},
		Entry("IPv4", withGateway, nil, lanAddrs(1)[0], ""),
		Entry("IPv6", withGateway, nil, lanAddrs(1)[1], ""),
		Entry("with isDefaultGateway and without a probe", fixture.Merge(onBridge, object{"isDefaultGateway": true}), object{"probe": false}, lanAddrs(1)[0], ""),
		Entry("with a probe", withGateway, object{"probe": true}, lanAddrs(1)[0], ""),
		Entry("with the spanning tree protocol", withGateway, nil, lanAddrs(1)[0], "ip link set br0 type bridge forward_delay 200 stp_state 1"),
	)

	It("asks for a migration's target without showing the guest's MAC address", func() {
		l := newLAN(pools, withGateway)
		l.addMachine(1, lanAddrs(1)[0])
		subnet := netip.PrefixFrom(lanAddrs(0)[0], 24)
		reply := agentapi.AddReply{AwaitsGuest: true, Addresses: []agentapi.Address{{Addr: lanAddrs(10)[0], Block: subnet, Pool: subnet, Gateway: lanAddrs(1)[0]}}}
		main := fixture.Merge(withGateway, object{"args": object{"cni": object{"mac": lanMAC(10)}}})
		_, errs := l.startPods("target-", 1, l.network("lan", main, l.serveReplies(lans[0], reply)))
		Expect(errs).To(HaveEach(MatchError(ContainSubstring(lanMAC(1)))))
		Expect(l.sh(l.hub, "bridge fdb show")).NotTo(ContainSubstring(lanMAC(10)))
	})

	// The pods see each other's questions, and the later ones get the node's answer, or meet its duplicate address detection.
	It("takes a free gateway while pods start together", Label(withDAD), func() {
		l := newLAN(pools, withGateway)
		neighbour := l.addMachine(2, lanAddrs(2)...)
		_, errs := l.startPods("web-", 20, l.probed(nil))
		Expect(errs).To(HaveEach(Succeed()))
		for _, gateway := range lanAddrs(1) {
			ping(neighbour, gateway)
		}
	})
})
