// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"context"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// addNode adds a node with Allod's own network configuration, the reference plugins, and an agent pod.
func addNode(ctx context.Context, name string) *lab.Node {
	GinkgoHelper()
	n := must(cluster.AddNode(ctx, name))
	install(ctx, n)
	startAgent(ctx, n)
	return n
}

// install runs the agent pod's init container with further settings, such as "ALLOD_MTU=1400".
func install(ctx context.Context, n *lab.Node, settings ...string) {
	GinkgoHelper()
	Expect(n.Install(ctx, cluster.Bin, append(settings, "ALLOD_READY_FILE="+n.ReadyFile())...)).To(Succeed())
}

// startAgent gives the node a new agent pod, with further flags.
func startAgent(ctx context.Context, n *lab.Node, flags ...string) {
	GinkgoHelper()
	Expect(n.StartAgentPod(ctx, append(flags, "--cni-bin-dir", n.BinDir(), "--probe-interval", "500ms")...)).To(Succeed())
}

// configuration returns the cluster's IPAMConfiguration. fields replaces the cooldown of 0 seconds.
func configuration(fields string) string {
	if fields == "" {
		fields = "ipCooldownSeconds: 0"
	}
	return lab.Configuration("nodeNetwork: Enabled, " + fields)
}

// run runs a command of allod-agent with the role allod-operator.
func run(ctx context.Context, args ...string) fixture.Output {
	GinkgoHelper()
	return must(cluster.Operator.Run(ctx, "", args...))
}

// kubectl runs kubectl as the administrator.
func kubectl(ctx context.Context, args ...string) string {
	GinkgoHelper()
	return must(cluster.Server.Kubectl(ctx, args...))
}

// createPool creates a pool as kubectl does, so the collector must activate it. The pool ends with the spec.
func createPool(ctx context.Context, name, spec string) {
	GinkgoHelper()
	Expect(cluster.Server.Apply(ctx, []byte(apiserver.Manifest("IPPool", name, spec)))).To(Succeed())
	DeferCleanup(func(ctx SpecContext) {
		Eventually(ctx, func() (string, error) { return cluster.Operator.Must(ctx, "", "delete", "ippool/"+name) }).Should(ContainSubstring(name))
	})
}

// addPool is createPool, and waits until the pool is active.
func addPool(ctx context.Context, name, spec string) {
	GinkgoHelper()
	createPool(ctx, name, spec)
	kubectl(ctx, "wait", "--for=condition=Allocatable", "ippool/"+name)
}

// tinySpec is a pool with 6 IPs for pods, beside the gateway and the broadcast address. It serves only the
// pods that name it.
const tinySpec = "cidr: 10.80.0.0/29, gateway: 10.80.0.1, assignmentMode: Manual, vxlanMode: Always, allowedUses: [Workload]"

// fromPool returns the annotations of a pod that asks for a pool.
func fromPool(name string) map[string]string {
	return map[string]string{"ipam.allod.io/ipv4pools": fmt.Sprintf("[%q]", name)}
}

// startPod starts a pod that must get an IP. Like a kubelet it tries again, because an agent learns of a new pool a
// moment later. The pod ends with the spec.
func startPod(ctx context.Context, n *lab.Node, name string, annotations map[string]string) (pod *lab.Pod) {
	GinkgoHelper()
	Eventually(ctx, func() (refusal string) {
		var err error
		pod, refusal, err = n.SchedulePod(ctx, name, annotations)
		Expect(err).NotTo(HaveOccurred())
		if refusal != "" {
			Expect(pod.Delete(ctx)).To(Succeed())
		}
		return refusal
	}).Should(BeEmpty())
	DeferCleanup(func(ctx SpecContext) error { return pod.Delete(ctx) })
	return pod
}

// startStuckPod starts a pod that must stay in ContainerCreating, and returns its Event. The pod ends with the spec.
func startStuckPod(ctx context.Context, n *lab.Node, name string, annotations map[string]string) (event string) {
	GinkgoHelper()
	pod, event, err := n.SchedulePod(ctx, name, annotations)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(func(ctx SpecContext) error { return pod.Delete(ctx) })
	Expect(event).NotTo(BeEmpty(), "pod %s has got an IP", name)
	AddReportEntry("Event", event, ReportEntryVisibilityFailureOrVerbose)
	return event
}

// createService creates a LoadBalancer Service with further fields. It ends with the spec.
func createService(ctx context.Context, name, fields string) {
	GinkgoHelper()
	const form = "{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: default}, spec: {type: LoadBalancer, ports: [{port: 80}], %s}}"
	Expect(cluster.Server.Apply(ctx, fmt.Appendf([]byte("---\n"), form, name, fields))).To(Succeed())
	DeferCleanup(func(ctx SpecContext) { kubectl(ctx, "delete", "service", name) })
}

// stopCollector ends the collector as a kubelet does. It starts again after the spec.
func stopCollector() {
	GinkgoHelper()
	Expect(cluster.Collector.Stop()).To(Succeed())
	DeferCleanup(func() error { return cluster.Collector.Start() })
}

// removeAgent keeps the DaemonSet off a node until the spec ends.
func removeAgent(ctx context.Context, n *lab.Node) {
	GinkgoHelper()
	Expect(n.DeleteAgentPod(ctx)).To(Succeed())
	DeferCleanup(func(ctx SpecContext) { startAgent(ctx, n) })
}
