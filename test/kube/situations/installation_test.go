// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// otherNetwork is the configuration of another CNI plugin.
const otherNetwork = `{"cniVersion": "1.0.0", "name": "cbr0", "plugins": [{"type": "flannel"}]}`

// kubeletWithoutNetwork is the status of a Node whose containerd finds no CNI configuration.
const kubeletWithoutNetwork = `{"status": {"conditions": [{"type": "Ready", "status": "False", "reason": "KubeletNotReady", "message":
"container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:Network plugin returns error: cni plugin not initialized"}]}}`

var _ = Describe("The installation:", func() {
	It("27. a setting is misspelt", func(ctx SpecContext) {
		node2.Agent.Env = []string{"ALLOD_MUT=1300"}
		DeferCleanup(func(ctx SpecContext) {
			node2.Agent.Env = nil
			startAgent(ctx, node2)
		})
		startAgent(ctx, node2)
		awaitRootCause(ctx, answer{
			code: "UnknownSetting", state: "failed",
			cause: []string{"ALLOD_MUT", "did you mean ALLOD_MTU?", "ConfigMap allod", "On node node2"}, next: []string{"explain node node2"},
		})
		Expect(node2.Agent.Log()).To(containAll("ALLOD_MUT", "ALLOD_MTU?"))
	})

	It("28. the runtime prefers another plugin's network", func(ctx SpecContext) {
		file := filepath.Join(node2.Dir(), "05-flannel.conflist")
		Expect(os.WriteFile(file, []byte(otherNetwork), 0o600)).To(Succeed())
		DeferCleanup(func(ctx SpecContext) {
			Expect(os.Remove(file)).To(Succeed())
			startAgent(ctx, node2)
		})
		startAgent(ctx, node2)
		awaitRootCause(ctx, answer{
			code: "OtherPluginPreferred", state: "failed",
			cause: []string{"do not use Allod", file, "plugin flannel", "ALLOD_REPLACE=true", "On node node2"}, next: []string{"explain node node2"},
		})
	})

	// The lab has no container runtime that the agent could ask, so only the kubelet's word is left.
	It("28. the runtime reads other directories", func(ctx SpecContext) {
		kubectl(ctx, "patch", "node", "node2", "--subresource=status", "-p", kubeletWithoutNetwork)
		DeferCleanup(func(ctx SpecContext) error { return node2.SetReady(ctx, "True") })
		awaitRootCause(ctx, answer{
			code: "RuntimeHasNoNetwork", state: "failed",
			cause: []string{"runtime", "node2"}, evidence: []string{"cni plugin not initialized", filepath.Join(node2.Dir(), "10-allod.conflist")},
			next: []string{"agent.cniConfDir", "agent.cniBinDir", "preflight"},
		})
	})
})
