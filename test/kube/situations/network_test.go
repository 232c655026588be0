// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

var _ = Describe("The network:", func() {
	It("19. the tunnel's port is blocked", func(ctx SpecContext) {
		must(node2.Run(ctx, "nft 'add table inet firewall; add chain inet firewall input { type filter hook input priority 0; }; add rule inet firewall input udp dport 4789 drop'"))
		DeferCleanup(func(ctx SpecContext) { must(node2.Run(ctx, "nft delete table inet firewall")) })
		r := awaitRootCause(ctx, answer{
			code: "PathTunnelBlocked", state: "failed",
			cause: []string{"blocked", "node2"}, evidence: []string{"answers at its node IP"}, next: []string{"UDP port 4789", "ping node/"},
		})
		Expect(r.Findings).To(HaveLen(1))
	})

	It("21. an agent is down, and its node lacks the route to a new block", func(ctx SpecContext) {
		removeAgent(ctx, node3)
		addPool(ctx, "tiny", tinySpec)
		startPod(ctx, node1, "new", fromPool("tiny"))
		awaitRootCause(ctx, answer{
			code: "AgentMissing", state: "failed",
			cause: []string{"node3"}, evidence: []string{"stopped at 20", "has no route", "10.80.0.0/29 of node1"}, next: []string{"daemonset"},
		})
		Expect(node3.Run(ctx, "ip route show table all")).NotTo(ContainSubstring("10.80.0.0/29 via"))
	})

	It("21. an agent is in a crash loop", func(ctx SpecContext) {
		Expect(node3.CrashAgentPod(ctx)).To(Succeed())
		DeferCleanup(func(ctx SpecContext) { startAgent(ctx, node3) })
		awaitRootCause(ctx, answer{
			code: "AgentNotRunning", state: "failed",
			cause: []string{"node3", "CrashLoopBackOff"}, evidence: []string{"since 20"}, next: []string{"logs " + node3.AgentPod.Name},
		})
	})
})
