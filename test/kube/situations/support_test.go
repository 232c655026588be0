// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"bufio"
	"io"
	"os/exec"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// kubeProxySettings is kubeadm's ConfigMap, with a clusterCIDR that does not cover the default pool.
const kubeProxySettings = `
apiVersion: v1
kind: ConfigMap
metadata: {name: kube-proxy, namespace: kube-system}
data: {config.conf: "clusterCIDR: 10.244.0.0/16"}
`

const roleWithoutPermissions = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: nothing}
`

var _ = Describe("Services, installation and support:", func() {
	It("26. a Service is pending", func(ctx SpecContext) {
		createService(ctx, "classless", "")
		r := awaitAnswer(ctx, answer{
			code: "ServiceWithoutClass", state: "warning",
			cause: []string{"default/classless", "loadBalancerClass"}, next: []string{"spec.loadBalancerClass", "explain service default/classless"},
		})
		Expect(r.Exit).To(BeZero(), "another controller may serve it")

		createService(ctx, "ours", "loadBalancerClass: ipam.allod.io/loadbalancer")
		awaitRootCause(ctx, answer{
			code: "ServiceNoPool", state: "failed",
			cause: []string{"default/ours", "pool"}, next: []string{"LoadBalancer", "explain service default/ours"},
		})
	})

	It("29. is everything healthy?", func(ctx SpecContext) {
		viewer := must(cluster.OperatorWith(ctx, "allod-viewer"))
		out := must(viewer.Run(ctx, "", "status"))
		AddReportEntry("status", out.Stdout, ReportEntryVisibilityFailureOrVerbose)
		Expect(out.Exit).To(BeZero(), out.Stdout)
		Expect(out.Stdout).To(containAll("3/3 ready", "leader", "1 active", "VXLAN, 6/6 paths work"))
		Expect(strings.Count(out.Stdout, "\n")).To(Equal(4))
		Expect(run(ctx, "check").Stdout).To(HaveSuffix("allod-agent status\n"))
	})

	It("29. status --wait says what it waits for, and ends with the repair", func(ctx SpecContext) {
		Expect(node2.DeleteAgentPod(ctx)).To(Succeed())
		cmd := exec.CommandContext(ctx, cluster.Operator.Binary, "status", "--wait", "--timeout=2m", "--kubeconfig", cluster.Operator.Kubeconfig)
		var screen strings.Builder
		cmd.Stdout = &screen
		progress := bufio.NewReader(must(cmd.StderrPipe()))
		Expect(cmd.Start()).To(Succeed())
		firstLine, _ := progress.ReadString('\n')
		startAgent(ctx, node2)
		must(io.ReadAll(progress))
		Expect(cmd.Wait()).To(Succeed(), screen.String())
		Expect(firstLine).To(containAll("Waiting for Agents (2/3 ready", "node2"))
		Expect(screen.String()).To(containAll("3/3 ready", "6/6 paths work"))
	})

	It("kube-proxy's clusterCIDR does not cover the pool", func(ctx SpecContext) {
		Expect(cluster.Server.Apply(ctx, []byte(kubeProxySettings))).To(Succeed())
		DeferCleanup(func(ctx SpecContext) { kubectl(ctx, "-n", "kube-system", "delete", "configmap", "kube-proxy") })
		awaitRootCause(ctx, answer{
			code: "KubeProxyClusterCIDR", state: "failed",
			cause: []string{"10.244.0.0/16", "10.64.0.0/16", "source IP"}, next: []string{"restart kube-proxy"},
		})
	})

	It("a missing permission makes a part unknown, never ok", func(ctx SpecContext) {
		Expect(cluster.Server.Apply(ctx, []byte(roleWithoutPermissions))).To(Succeed())
		r := statusAs(ctx, must(cluster.OperatorWith(ctx, "nothing")))
		Expect(r.Exit).To(Equal(3))
		Expect(r.Parts).To(And(HaveLen(9), HaveEach(HaveField("State", "unknown"))))
		answer{
			code: "PermissionMissing", state: "unknown",
			cause: []string{"permission", "nodes"}, evidence: []string{"forbidden"}, next: []string{"allod-viewer"},
		}.expectIn(Default, r)
	})
})
