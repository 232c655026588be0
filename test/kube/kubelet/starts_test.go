// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture/suite"
)

const (
	startedPods = 100
	startRounds = 3
	startBudget = 1.05 // Allod's time, divided by Flannel's
)

// timePodStarts returns the time from the creation of the first pod until all are Running, and removes the pods.
func (m *member) timePodStarts(ctx context.Context, round int) time.Duration {
	GinkgoHelper()
	var names []string
	for i := range startedPods {
		names = append(names, fmt.Sprintf("pod-%d-%d", round, i))
	}
	running := suite.Must(m.core.CoreV1().Pods(metav1.NamespaceDefault).Watch(ctx, metav1.ListOptions{FieldSelector: "status.phase=Running"}))
	defer running.Stop()

	start, ips := time.Now(), map[string]bool{}
	m.run(names...)
	for len(ips) < startedPods { // Two pods with one IP would never get that far.
		select {
		case event := <-running.ResultChan():
			Expect(event.Object).To(BeAssignableToTypeOf(&corev1.Pod{}))
			ips[event.Object.(*corev1.Pod).Status.PodIP] = true
		case <-time.After(patience):
			Fail(fmt.Sprintf("only %d IPs are in use by running pods:\n%s", len(ips), m.events()))
		}
	}
	took := time.Since(start)

	m.remove(names...)
	m.awaitGone(names...)
	return took
}

// `make bench-starts` runs this. A missed budget is only printed.
var _ = Describe("The benchmark of pod starts", func() {
	It("compares Allod with Flannel and host-local", func(ctx SpecContext) {
		u := suite.Must(workspace.NewUnderlay(ctx, "race"))
		newNode := func(name string) *member {
			c := newControlPlane(newSpecTB())
			Expect(c.server.SyncWrites(ctx)).To(Succeed())
			return newMember(c, u, name)
		}
		withAllod, withFlannel := newNode(nodeName), newNode("node-b")

		bin := withFlannel.applyFlannel()
		withFlannel.startFlannel(ctx, bin, "10.244.0.0/24", "nft")
		Eventually(withFlannel.path(flannelRun, "subnet.env"), patience).Should(BeAnExistingFile())
		manifests := filepath.Join(programs.Root, "manifests")
		Expect(withAllod.server.ApplyFile(ctx, append(resources(withAllod.t), filepath.Join(manifests, "default-pool.yaml"))...)).To(Succeed())
		withAllod.install()

		var own, other []time.Duration
		for round := range startRounds {
			own = append(own, withAllod.timePodStarts(ctx, round).Round(10*time.Millisecond))
			other = append(other, withFlannel.timePodStarts(ctx, round).Round(10*time.Millisecond))
		}
		fmt.Printf("\n%d pods until all are Running: Allod %v, Flannel %v. The ratio of the medians is %.2f; its budget is %v.\n",
			startedPods, own, other, suite.Median(own).Seconds()/suite.Median(other).Seconds(), startBudget)
	})
})
