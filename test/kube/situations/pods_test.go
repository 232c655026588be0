// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"fmt"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/kube/lab"
)

var _ = Describe("A pod stays in ContainerCreating:", func() {
	It("1. no pool yet", func() {
		Expect(beforeFirstPool.refusal).To(ContainSubstring("IPPool"))
		Expect(beforeFirstPool.status.Exit).To(Equal(3))
		answer{
			code: "NoPools", state: "failed",
			cause: []string{"No IPPool"}, evidence: []string{"default/first"}, next: []string{"podCIDR", "default-pool.yaml"},
		}.expectIn(Default, beforeFirstPool.status)
	})

	It("2. a reference plugin is missing", func(ctx SpecContext) {
		plugin := filepath.Join(node2.BinDir(), "loopback")
		Expect(os.Rename(plugin, plugin+".gone")).To(Succeed())
		DeferCleanup(os.Rename, plugin+".gone", plugin)
		awaitRootCause(ctx, answer{
			code: "PluginsMissing", state: "failed",
			cause: []string{"loopback", "reinstall", "On node node2"}, next: []string{"delete pod " + node2.AgentPod.Name},
		})
	})

	It("3. the pool is full", func(ctx SpecContext) {
		addPool(ctx, "tiny", tinySpec)
		var last *lab.Pod
		for i := 1; i <= 6; i++ {
			last = startPod(ctx, node1, fmt.Sprint("f", i), fromPool("tiny"))
		}
		By("being only a warning while no pod waits")
		Expect(awaitAnswer(ctx, answer{code: "PoolFull", state: "warning"}).Exit).To(BeZero())

		startStuckPod(ctx, node1, "f7", fromPool("tiny"))
		r := awaitRootCause(ctx, answer{
			code: "PoolFull", state: "failed",
			cause: []string{"tiny", "6/6"}, evidence: []string{"default/f7", "namespace default (6)"}, next: []string{"Add a pool", "show addresses --pool tiny"},
		})
		Expect(r.part("Pools").Summary).To(Equal("1 of 2 full"))
		Expect(r.Findings).NotTo(ContainElement(HaveField("Code", "PodsWaiting")), "the pod belongs to the pool's finding")

		By("naming the end of a cooldown")
		Expect(cluster.Operator.Apply(ctx, configuration("ipCooldownSeconds: 600"))).To(Succeed())
		DeferCleanup(func(ctx SpecContext) error { return cluster.Operator.Apply(ctx, configuration("")) })
		kubectl(ctx, "patch", "pod", last.Name, "--subresource=status", "--type=merge", "-p", `{"status": {"phase": "Succeeded"}}`)
		Expect(last.Del(ctx)).To(Succeed())
		awaitRootCause(ctx, answer{code: "PoolFull", state: "failed", cause: []string{"5/6", "1 in cooldown"}, evidence: []string{"cooldown ends at 20"}})
	})

	It("5. the pod asks for a pool that does not exist", func(ctx SpecContext) {
		startStuckPod(ctx, node1, "typo", fromPool("tiyn"))
		Eventually(ctx, status).Should(HaveField("Findings", ConsistOf(And(
			HaveField("Code", "PodsWaiting"), HaveField("Cause", And(ContainSubstring("tiyn"), Not(ContainSubstring("rpc error")))),
			HaveField("Command", HaveSuffix("explain pod default/typo")),
		))))
	})

	It("6. the pool has no gateway", func(ctx SpecContext) {
		addPool(ctx, "bare", "cidr: 10.82.0.0/24, assignmentMode: Manual, podNetwork: true")
		startStuckPod(ctx, node1, "routed", fromPool("bare"))
		awaitRootCause(ctx, answer{
			code: "PoolWithoutGateway", state: "failed",
			cause: []string{"bare", "gateway"}, evidence: []string{"default/routed"}, next: []string{"spec.gateway", "10.82.0.1"},
		})
	})

	It("7. dual stack without an IPv6 pool", func(ctx SpecContext) {
		install(ctx, node2, "ALLOD_FAMILIES=IPv4,IPv6")
		startAgent(ctx, node2)
		DeferCleanup(func(ctx SpecContext) {
			install(ctx, node2)
			startAgent(ctx, node2)
		})
		startStuckPod(ctx, node2, "dual", nil)
		awaitRootCause(ctx, answer{
			code: "NoPoolOfFamily", state: "failed",
			cause: []string{"no IPv6 pool", "every new pod", "node2"}, evidence: []string{"default/dual", "asks for an IPv6"}, next: []string{"IPPool", "ALLOD_FAMILIES"},
		})
	})

	It("8. no agent on the node after a boot", func(ctx SpecContext) {
		removeAgent(ctx, node3)
		Expect(os.Remove(node3.ReadyFile())).To(Succeed())
		startStuckPod(ctx, node3, "orphan", nil)
		r := awaitRootCause(ctx, answer{
			code: "AgentMissing", state: "failed",
			cause: []string{"No agent", "node3"}, evidence: []string{"default/orphan", "stopped at 20"}, next: []string{"kubectl describe daemonset"},
		})
		Expect(r.part("Agents").Summary).To(HavePrefix("2/3 ready"))
		Expect(r.part("Network").State).NotTo(Equal("ok"), "the report of node3 is outdated")
	})

	It("9. the collector is down", func(ctx SpecContext) {
		stopCollector()
		createPool(ctx, "late", "cidr: 10.81.0.0/24, gateway: 10.81.0.1, assignmentMode: Manual, podNetwork: true")
		startStuckPod(ctx, node1, "early", fromPool("late"))
		r := awaitRootCause(ctx, answer{
			code: "CollectorDown", state: "failed",
			cause: []string{"No collector"}, evidence: []string{"Pool late is not active", "no collector pod", "default/early"}, next: []string{"allod-gc"},
		})
		Expect(r.Findings).To(HaveLen(1))
		Expect(r.part("Pools").State).To(Equal("failed"))
	})

	It("10. the API server is unreachable", func(ctx SpecContext) {
		line := must(cluster.Server.Line(ctx))
		operator := cluster.Operator
		operator.Kubeconfig = GinkgoT().TempDir() + "/kubeconfig"
		Expect(line.Kubeconfig(operator.Kubeconfig, cluster.Server.AdminToken())).To(Succeed())
		line.Close()
		r := statusAs(ctx, operator)
		answer{
			code: "APIServerUnreachable", state: "failed",
			cause: []string{"API server", line.Addr}, evidence: []string{"Running pods keep"}, next: []string{"/readyz"},
		}.expectIn(Default, r)
		Expect(r.Parts).To(ConsistOf(HaveField("State", "failed")))
	})
})
