// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/kube/apiserver"
)

func administratorShell() apiserver.Workstation {
	GinkgoHelper()
	return must(cluster.Server.Workstation(GinkgoT().TempDir(), map[string]string{"allod-agent": filepath.Join(cluster.Bin, "allod-agent")}))
}

// followAdvice waits for a finding, and runs its command in a shell.
func followAdvice(ctx context.Context, code string, flags ...string) {
	GinkgoHelper()
	var found finding
	Eventually(ctx, status).Should(HaveField("Findings", ContainElement(HaveField("Code", code), &found)))
	out, err := administratorShell().Command(ctx, found.Command+" "+strings.Join(flags, " ")).CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "%s\n%s", found.Command, out)
}

// addBareNode adds a Node without a machine.
func addBareNode(ctx context.Context) {
	GinkgoHelper()
	const node = "---\n{apiVersion: v1, kind: Node, metadata: {name: bare}}"
	Expect(cluster.Server.Apply(ctx, []byte(node))).To(Succeed())
	DeferCleanup(func(ctx SpecContext) { kubectl(ctx, "delete", "node", "bare", "--ignore-not-found") })
	const condition = `{"status": {"conditions": [{"type": "Ready", "status": "Unknown", "lastTransitionTime": %q}]}}`
	kubectl(ctx, "patch", "node", "bare", "--subresource=status", "-p", fmt.Sprintf(condition, time.Now().Format(time.RFC3339)))
}

var _ = DescribeTable("The command of a finding ends it, and brings no other:", func(ctx SpecContext, code string, cause func(context.Context), flags ...string) {
	cause(ctx)
	followAdvice(ctx, code, flags...)
	awaitHealthy(ctx)
},
	func(code string, _ func(context.Context), _ ...string) string { return code },
	Entry(nil, "PoolWithoutGateway", func(ctx context.Context) {
		addPool(ctx, "more", "cidr: 10.81.0.0/24, vxlanMode: Always, natOutgoing: true, allowedUses: [Workload]")
	}),
	Entry(nil, "PoolWithoutNAT", func(ctx context.Context) {
		addPool(ctx, "inner", "cidr: 10.83.0.0/24, gateway: 10.83.0.1, assignmentMode: Manual, vxlanMode: Always, allowedUses: [Workload]")
		startPod(ctx, node1, "inner", fromPool("inner"))
	}),
	Entry(nil, "PodsOutsidePools", func(ctx context.Context) {
		const pod = "---\n{apiVersion: v1, kind: Pod, metadata: {name: old, namespace: default}, spec: {nodeName: node1, containers: [{name: c, image: x}]}}"
		Expect(cluster.Server.Apply(ctx, []byte(pod))).To(Succeed())
		kubectl(ctx, "patch", "pod", "old", "--subresource=status", "-p", `{"status": {"phase": "Running", "podIP": "10.244.0.2"}}`)
	}, "--force"), // no kubelet confirms its end
	Entry(nil, "NodeLeaving", func(ctx context.Context) {
		addBareNode(ctx)
		followAdvice(ctx, "NodeUnreachable")
		Eventually(ctx, status).Should(HaveField("Exit", 0))
	}),
	Entry(nil, "NodeStillOutOfService", func(ctx context.Context) {
		kubectl(ctx, "taint", "node", "node3", "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute")
	}),
	Entry(nil, "RangesLost", func(ctx context.Context) {
		Expect(cluster.Server.Apply(ctx, []byte(apiserver.Manifest("IPReservation", "allod-ranges-default-v4", "reservedCIDRs: [10.64.255.0/24]")))).To(Succeed())
	}),
)

var _ = It("The commands of explain pool end its findings about tunnel and NAT", func(ctx SpecContext) {
	addPool(ctx, "bare", "cidr: 10.84.0.0/24, gateway: 10.84.0.1, podNetwork: true, allowedUses: [Workload]")
	advised := regexp.MustCompile(`kubectl patch .*(natOutgoing|vxlanMode).*`)
	commands := advised.FindAllString(run(ctx, "explain", "pool", "bare").Stdout, -1)
	Expect(commands).To(HaveLen(2))
	Expect(administratorShell().Command(ctx, strings.Join(commands, "\n")).Run()).To(Succeed())
	Expect(advised.FindString(run(ctx, "explain", "pool", "bare").Stdout)).To(BeEmpty())
	awaitHealthy(ctx)
})

var _ = It("The advice for a renamed node ends its finding", func(ctx SpecContext) {
	addBareNode(ctx)
	created := kubectl(ctx, "get", "node", "bare", "-o", "jsonpath={.metadata.creationTimestamp}")
	Eventually(ctx, func() string { return time.Now().UTC().Format(time.RFC3339) }).ShouldNot(Equal(created)) // the new name must be younger
	Expect(node3.DeleteAgentPod(ctx)).To(Succeed())
	Expect(node3.Unregister(ctx)).To(Succeed())
	Expect(node3.Register(ctx)).To(Succeed())
	install(ctx, node3)
	startAgent(ctx, node3)
	kubectl(ctx, "patch", "node", "bare", "--subresource=status", "-p", fmt.Sprintf(`{"status": {"addresses": [{"type": "InternalIP", "address": "%s"}]}}`, node3.IPs[0]))
	for _, name := range []string{"bare", node3.Name} {
		kubectl(ctx, "patch", "node", name, "--subresource=status", "-p", `{"status": {"nodeInfo": {"systemUUID": "3", "machineID": "3", "bootID": "3"}}}`)
	}
	followAdvice(ctx, "NodeRenamed")
	kubectl(ctx, "delete", "node", "bare")
	awaitHealthy(ctx)
})

var _ = It("The command of explain pool connects the nodes again", func(ctx SpecContext) {
	Expect(run(ctx, "configure", "--node-network", "Disabled").Exit).To(BeZero())
	advised := regexp.MustCompile(`allod-agent configure --node-network \w+`)
	command := advised.FindString(run(ctx, "explain", "pool", "default-v4").Stdout)
	Expect(command).NotTo(BeEmpty())
	Expect(administratorShell().Command(ctx, command).Run()).To(Succeed())
	awaitHealthy(ctx)
	Expect(advised.FindString(run(ctx, "explain", "pool", "default-v4").Stdout)).To(BeEmpty())
})
