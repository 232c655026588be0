// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

var _ = DescribeTable("a neighbour that knows an older MAC address learns the pod's:", func(main, ipam object) {
	l := newLAN(lanPools, main)
	neighbour := l.addMachine(1, lanAddrs(1)...)
	for _, a := range lanAddrs(10) {
		l.sh(neighbour, fmt.Sprintf("ip neighbour add %s dev eth0 nud stale lladdr %s", a, lanMAC(99)))
	}
	expectKnown := func(mac string) {
		GinkgoHelper()
		for _, a := range lanAddrs(10) {
			Eventually(func() string { return l.sh(neighbour, fmt.Sprint("ip neighbour show ", a)) }).WithTimeout(fixture.Patience).Should(ContainSubstring(mac))
		}
	}
	s, own := l.newPod("web-0")
	suite.Must(l.node.Add(l.ctx, l.probed(ipam), s))
	expectKnown(strings.Fields(l.sh(own, "ip -brief link show eth0"))[2])

	By("changing the MAC address, as the plugin tuning does")
	ping(own, lanAddrs(1)[0]) // waits until the port forwards
	l.sh(own, "ip link set eth0 address "+lanMAC(98))
	expectKnown(lanMAC(98))
},
	Entry("macvlan", onMacvlan, nil),
	Entry("bridge", onBridge, nil),
	Entry("bridge without a probe", onBridge, object{"probe": false}),
)
