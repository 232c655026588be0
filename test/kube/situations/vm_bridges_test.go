// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

var _ = Describe("A node without the bridge of a VM", func() {
	const (
		buildBridge = "ip link add br0 up type bridge || true; ip link add card up master br0 type veth peer name switch"
		definition  = `{apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: default, name: office},
			spec: {config: '{"cniVersion": "1.0.0", "type": "bridge", "bridge": "br0", "ipam": {"type": "allod", "ipv4Pools": ["office"]}}'}}`
	)
	network := lab.Network{Name: "office", Main: fixture.Object{"type": "bridge", "bridge": "br0"}, IPAM: fixture.Object{"families": []string{"IPv4"}, "ipv4Pools": []string{"office"}}}
	join := func(ctx context.Context, n *lab.Node, launcher *corev1.Pod) *lab.Pod {
		GinkgoHelper()
		sandbox := must(n.Sandbox(ctx, launcher))
		Expect(sandbox.Use(network, "net1")).To(Succeed())
		return sandbox
	}

	It("is named beforehand, refuses the migration, and fails status once a VM runs there", func(ctx SpecContext) {
		Expect(cluster.Server.Apply(ctx, []byte(apiserver.NetworksCRD))).To(Succeed())
		addPool(ctx, "office", "cidr: 192.168.40.0/24, gateway: 192.168.40.1, ranges: [{addresses: [192.168.40.21-192.168.40.21]}], assignmentMode: Manual")
		manifest := writeManifest(definition)
		kubectl(ctx, "create", "-f", manifest)
		DeferCleanup(func(ctx SpecContext) { kubectl(ctx, "delete", "-f", manifest) })
		for _, n := range []*lab.Node{node1, node2, node3} {
			DeferCleanup(func(ctx SpecContext) { must(n.Run(ctx, "ip link delete br0; ip link delete card")) })
		}
		must(node1.Run(ctx, buildBridge))
		must(node3.Run(ctx, buildBridge))

		k := must(virt.Install(ctx, cluster.Server))
		DeferCleanup(k.Remove)
		vm := must(k.CreateVM(ctx, lab.Namespace, "db"))
		vm.Annotations = map[string]string{"k8s.v1.cni.cncf.io/networks": "office"}
		source := join(ctx, node1, must(vm.Start(ctx, node1.Name)))
		DeferCleanup(func(ctx SpecContext) {
			Expect(source.Del(ctx)).To(Succeed())
			Expect(vm.Delete(ctx)).To(Succeed())
			Eventually(ctx, run).WithArguments("release", "192.168.40.21").Should(HaveField("Exit", 0))
		})
		Expect(vm.PatchInstance(ctx, fixture.Object{"spec": fixture.Object{
			"networks": []fixture.Object{{"name": "lan", "multus": fixture.Object{"networkName": "office"}}},
			"domain":   fixture.Object{"devices": fixture.Object{"interfaces": []fixture.Object{{"name": "lan", "bridge": fixture.Object{}}}}},
		}})).To(Succeed())
		Eventually(ctx, source.TryAdd).Should(Succeed(), "the agent may not know the pool yet")
		Expect(k.SetPhase(ctx, vm.Pod, corev1.PodRunning)).To(Succeed())
		awaitAnswer(ctx, answer{code: "NodeLacksBridge", state: "warning", cause: []string{"br0", "node node2"}, evidence: []string{"node1", "node3"}})

		By("migrating there, with and without the agent")
		migration := must(vm.Migrate(ctx, node2.Name))
		expectRefusal := func() {
			GinkgoHelper()
			target := join(ctx, node2, migration.Target)
			Expect(target.TryAdd(ctx)).To(MatchError(ContainSubstring("br0 has no uplink")))
			Expect(target.Del(ctx)).To(Succeed())
			Expect(source.Check(ctx)).To(Succeed())
			Expect(awaitText(ctx, "explain vm default/db", "192.168.40.21", "active pod "+vm.Pod.Name)).NotTo(ContainSubstring("alternate pod"))
		}
		expectRefusal()
		node2.Agent.Kill()
		expectRefusal()
		startAgent(ctx, node2)
		Expect(k.DeletePod(ctx, migration.Target)).To(Succeed())

		By("taking the uplink from the VM's own bridge")
		must(node1.Run(ctx, "ip link set card nomaster"))
		awaitRootCause(ctx, answer{code: "BridgeIsolated", state: "failed", cause: []string{"br0", "node1", "default/db"}, evidence: []string{"node3"}})
		awaitText(ctx, "explain vm default/db", "br0 has no uplink on node node1")

		By("following the advice")
		must(node1.Run(ctx, "ip link set card master br0"))
		must(node2.Run(ctx, buildBridge))
		Eventually(ctx, status).Should(HaveField("Findings", Not(ContainElement(HaveField("Code", ContainSubstring("Bridge"))))))
	})
})
