// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"fmt"
	"net/netip"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
)

var _ = Describe("Addresses:", func() {
	It("14. a node is dead", func(ctx SpecContext) {
		node3.Agent.Kill()
		Expect(node3.SetReady(ctx, corev1.ConditionUnknown)).To(Succeed())
		DeferCleanup(func(ctx SpecContext) {
			Expect(node3.SetReady(ctx, corev1.ConditionTrue)).To(Succeed())
			startAgent(ctx, node3)
		})
		r := awaitRootCause(ctx, answer{
			code: "NodeUnreachable", state: "unknown",
			cause: []string{"node3", "NotReady"}, evidence: []string{"since 20", "stay allocated"}, next: []string{"switched off", "kubectl taint node node3", "out-of-service"},
		})
		Expect(r.part("Agents").State).To(Equal("unknown"), "the agent's pod still looks ready")
		Expect(r.part("Network").State).To(Equal("unknown"))
	})

	It("16. a block was deleted by hand", func(ctx SpecContext) {
		addPool(ctx, "tiny", tinySpec)
		pod := startPod(ctx, node1, "b", fromPool("tiny"))
		// The agents and the collector would repair the records before status could see the damage.
		stopCollector()
		for _, n := range cluster.Nodes {
			DeferCleanup(n.Agent.Signal, syscall.SIGCONT)
			n.Agent.Signal(syscall.SIGSTOP)
		}
		kubectl(ctx, "delete", "ipamblock", "10-80-0-0-29", "--wait=false")
		r := awaitAnswer(ctx, answer{
			code: "UsedNotAllocated", state: "failed",
			cause: []string{pod.IPs[0].String(), "default/b"}, evidence: []string{"same"}, next: []string{"agent"},
		})
		Expect(r.part("Records").State).To(Equal("failed"))
	})

	It("18. a pool overlaps another pool", func(ctx SpecContext) {
		createPool(ctx, "over", "cidr: 10.64.8.0/24, gateway: 10.64.8.1")
		awaitRootCause(ctx, answer{
			code: "PoolNotAllocatable", state: "failed",
			cause: []string{"over (10.64.8.0/24)", "default-v4", "10.64.0.0/16"}, evidence: []string{"pool"}, next: []string{"spec.ranges"},
		})
	})

	It("18. a pool overlaps the nodes' subnet", func(ctx SpecContext) {
		subnet := netip.PrefixFrom(node1.IPs[0], 24).Masked()
		addPool(ctx, "wide", fmt.Sprintf("cidr: %s, gateway: %s, podNetwork: true", subnet, subnet.Addr().Next()))
		awaitAnswer(ctx, answer{
			code: "PoolOverlapsNodes", state: "warning",
			cause: []string{"wide", subnet.String()}, evidence: []string{node1.IPs[0].String() + " of node1"}, next: []string{"another CIDR", "IPReservation"},
		})
	})
})
