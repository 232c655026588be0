// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"context"
	"fmt"
	"net"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// addWebhook intercepts the writes of Allod's objects until the spec ends.
func addWebhook(ctx context.Context, fields string) {
	GinkgoHelper()
	const form = `---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: engine}, webhooks: [{name: check.example.com, %s,
  admissionReviewVersions: [v1], sideEffects: None, rules: [{apiGroups: [ipam.allod.io], apiVersions: ["*"], resources: ["*"], operations: ["*"]}]}]}`
	Expect(cluster.Server.Apply(ctx, fmt.Appendf(nil, form, fields))).To(Succeed())
	DeferCleanup(func(ctx SpecContext) { kubectl(ctx, "delete", "mutatingwebhookconfiguration", "engine") })
	Eventually(ctx, func() error {
		_, err := cluster.Server.Kubectl(ctx, "label", "--dry-run=server", "--request-timeout=2s", "ippool/default-v4", "a=b")
		return err
	}).ShouldNot(Succeed())
}

var _ = Describe("A dead webhook", func() {
	It("that fails closed is named with the command that lets pods start", func(ctx SpecContext) {
		addWebhook(ctx, "clientConfig: {service: {namespace: default, name: engine}}")
		awaitAnswer(ctx, answer{code: "WebhookCanDeadlock", state: "warning", cause: []string{"check.example.com"}})
		pod, event, err := node1.SchedulePod(ctx, "engine", nil)
		Expect(err).NotTo(HaveOccurred())
		Expect(event).To(containAll("check.example.com", "kubectl allod status"))
		awaitRootCause(ctx, answer{code: "WebhookCanDeadlock", state: "failed", evidence: []string{"default/engine"}})
		followAdvice(ctx, "WebhookCanDeadlock")
		Expect(pod.Delete(ctx)).To(Succeed())
		startPod(ctx, node1, "engine", nil)
		awaitHealthy(ctx)
	})

	DescribeTable("that fails open delays a pod, and fails no ADD", func(ctx SpecContext, seconds int, isDirect bool) {
		startPod(ctx, node1, "first", nil)
		if isDirect {
			removeAgent(ctx, node1)
		}
		silent := must(new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0"))
		DeferCleanup(silent.Close)
		addWebhook(ctx, fmt.Sprintf(`failurePolicy: Ignore, timeoutSeconds: %d, clientConfig: {url: "https://%s"}`, seconds, silent.Addr()))
		pod, event, err := node1.SchedulePod(ctx, "second", nil)
		Expect(err).NotTo(HaveOccurred())
		Expect(pod.Delete(ctx)).To(Succeed())
		Expect(event).To(BeEmpty())
	}, Entry("after 3 seconds", 3, false), Entry("after 10 seconds", 10, false), Entry("after 10 seconds, in direct mode", 10, true))
})
