// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

var _ = Describe("A pod's request fails:", func() {
	It("4. an annotation has a wrong key or value", func(ctx SpecContext) {
		event := startStuckPod(ctx, node1, "key", map[string]string{"ipam.allod.io/ipv4Pools": `["default-v4"]`})
		Expect(causeOf(event)).To(containAll("ipam.allod.io/ipv4Pools", "unknown"))
		Expect(event).To(ContainSubstring("ipam.allod.io/ipv4pools"))

		event = startStuckPod(ctx, node1, "value", map[string]string{"ipam.allod.io/ipv4pools": "[default-v4]"})
		Expect(causeOf(event)).To(containAll("ipam.allod.io/ipv4pools", "JSON list"))
		Expect(event).To(containAll(`at "default-v4]"`, `["a", "b"]`))
	})

	It("4. an annotation has a wrong prefix", func(ctx SpecContext) {
		startPod(ctx, node1, "prefix", map[string]string{"allod.io/ipv4pools": `["tiny"]`})
		awaitText(ctx, "explain pod default/prefix", "ignores the annotation allod.io/ipv4pools", "not ipam.allod.io/", "change the prefix")
	})

	It("5. the pod asks for a pool of other nodes", func(ctx SpecContext) {
		addPool(ctx, "zoned", "cidr: 10.83.0.0/24, gateway: 10.83.0.1, assignmentMode: Manual, podNetwork: true, nodeSelector: zone=b")
		Expect(startStuckPod(ctx, node1, "elsewhere", fromPool("zoned"))).To(ContainSubstring("zoned"))
		awaitText(ctx, "explain pod default/elsewhere --verbose", "has no IP address", `nodeSelector "zone=b"`, "node1", "explain pool zoned", "1 time): no eligible")
	})

	It("5. the pod asks for another pod's IP", func(ctx SpecContext) {
		ip := startPod(ctx, node1, "owner", nil).IPs[0].String()
		event := startStuckPod(ctx, node2, "rival", map[string]string{"ipam.allod.io/ipAddrs": ip})
		Expect(causeOf(event)).To(containAll(ip, "in use", "default/owner"))
		Expect(event).To(containAll("node1", "ipam.allod.io/ipAddrs", "another"))
	})
})
