// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"os"
	"path/filepath"
	"regexp"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// serverRefusal finds the expected message in the head of an invalid sample.
var serverRefusal = regexp.MustCompile(`(?m)^# API server: (.*)$`)

// These specs use only today's version. They are meant for any API server:
//
//	make test-upgrade RUN=Kubernetes KUBE_APISERVER=/path/to/kube-apiserver
var _ = Describe("This version of Kubernetes", Ordered, func() {
	var c *cluster
	BeforeAll(func(ctx SpecContext) {
		c = newCluster(ctx, today)
		AddReportEntry("figures", "Kubernetes "+must(c.Core.Discovery().ServerVersion()).GitVersion)
	})

	It("accepts all manifests without a warning", func(ctx SpecContext) {
		c.run(ctx, `kubectl apply --dry-run=server --warnings-as-errors -f install.yaml -f "$MANIFESTS/default-pool.yaml" --server-side --force-conflicts`,
			"MANIFESTS="+filepath.Join(today.Root, "manifests"))
	})

	It("serves ADD and DEL through the agent and in direct mode, the tunnel, and the collector", func(ctx SpecContext) {
		c.startLoad(ctx)
		streams := c.streams(ctx)
		c.turnNetworkOn(ctx)
		c.replacePod(ctx, c.Nodes[0], today)
		c.judge(ctx)
		streams.LostNothing(ctx)
	})

	It("upholds the rules of the CRDs", func(ctx SpecContext) {
		tried := 0
		for _, file := range must(filepath.Glob(filepath.Join(today.Root, "manifests", "samples", "invalid", "*.yaml"))) {
			text := must(os.ReadFile(file))
			if objects := must(apiserver.Decode(text)); len(objects) == 1 { // the others need a stored object
				_, err := c.Kinds.Resource(v1alpha1.Resource(objects[0].GetKind())).Create(ctx, objects[0],
					metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}, FieldValidation: metav1.FieldValidationStrict})
				Expect(err).To(MatchError(ContainSubstring(string(serverRefusal.FindSubmatch(text)[1]))), file)
				tried++
			}
		}
		Expect(tried).To(BeNumerically(">", 50), "invalid samples")
		Expect(c.Server.Apply(ctx, []byte(lab.Pool("spare", "10.98.0.0/24", "")))).To(MatchError(ContainSubstring("cannot change from")))
	})

	It("fences both accounts of a node", func(ctx SpecContext) {
		for _, account := range []string{"allod-agent", "allod-node"} {
			before := c.policyRefusals(ctx)
			Expect(c.Server.AwaitFence(ctx, must(c.Server.NodeToken(ctx, metav1.NamespaceSystem, account, c.Nodes[0].Name)))).To(Succeed())
			Expect(c.policyRefusals(ctx)).To(BeNumerically(">", before), "the judge's count of refusals")
		}
	})
})
