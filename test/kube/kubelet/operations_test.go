// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// askStatusDuring runs status every two seconds, from before an operation until after it. Each run must exit with code 0.
func (w workstation) askStatusDuring(ctx context.Context, operation func()) {
	GinkgoHelper()
	var alarms []string
	var asking sync.WaitGroup
	var isOver atomic.Bool
	asking.Go(func() {
		ticks := time.Tick(2 * time.Second)
		for isLast := false; !isLast; <-ticks {
			isLast = isOver.Load()
			if out, err := w.command(ctx, "kubectl allod status").CombinedOutput(); err != nil {
				alarms = append(alarms, fmt.Sprintf("at %s: %v\n%s", time.Now().Format(time.TimeOnly), err, out))
			}
		}
	})
	func() {
		defer asking.Wait()
		defer isOver.Store(true)
		operation()
		w.run(ctx, "kubectl allod status --wait --timeout="+patience.String())
	}()
	if len(alarms) > 0 {
		Fail(strings.Join(alarms, "\n"))
	}
}

var _ = Describe("status raises no alarm on three nodes", Ordered, func() {
	var (
		c        *cluster
		underlay *fixture.Underlay
		third    *member
		admin    workstation
	)
	BeforeAll(func(ctx SpecContext) {
		c = newControlPlane(newSpecTB())
		admin, underlay = c.workstation(), suite.Must(workspace.NewUnderlay(ctx, "ordinary"))
		c.startRealControllers(admin, "--node-monitor-grace-period=50s")
		newMember(c, underlay, nodeName)
		newMember(c, underlay, "node-b")
		admin.run(ctx, "helm install allod "+release.chart+" -n kube-system --wait --set podCIDR=10.244.0.0/16", "kubectl allod status --wait")
	})

	It("while a node joins, pods come and go, the agents are rolled out, and the node is removed", func(ctx SpecContext) {
		By("adding a node")
		admin.askStatusDuring(ctx, func() {
			third = newMember(c, underlay, "node-c")
			admin.run(ctx, "kubectl wait --for=create node/node-c", "kubectl wait --for=condition=Ready node/node-c --timeout="+patience.String())
		})

		By("replacing pods")
		labels := map[string]string{"app": "web"}
		suite.Must(c.core.AppsV1().Deployments(metav1.NamespaceDefault).Create(ctx, &appsv1.Deployment{
			ObjectMeta: metav1.ObjectMeta{Name: "web"},
			Spec: appsv1.DeploymentSpec{
				Selector: &metav1.LabelSelector{MatchLabels: labels},
				Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: workload()},
			},
		}, metav1.CreateOptions{}))
		admin.askStatusDuring(ctx, func() {
			for _, change := range []string{"scale --replicas=9", "rollout restart", "scale --replicas=3"} {
				admin.run(ctx, "kubectl "+change+" deployment/web", "kubectl rollout status deployment/web")
			}
		})

		By("restarting agents and collectors")
		admin.askStatusDuring(ctx, func() {
			for _, workload := range []string{"daemonset/allod-agent", "deployment/allod-gc"} {
				admin.run(ctx, "kubectl -n kube-system rollout restart "+workload, "kubectl -n kube-system rollout status "+workload)
			}
		})

		By("removing a node")
		admin.askStatusDuring(ctx, func() {
			admin.run(ctx, "kubectl drain node-c --ignore-daemonsets --delete-emptydir-data")
			Expect(third.runtime.PowerCut(ctx)).To(Succeed())
			third.kubelet.Kill()
			admin.run(ctx, "kubectl wait --for=condition=Ready=Unknown node/node-c --timeout="+patience.String(), "kubectl delete node node-c")
			Eventually(ctx, admin.run, 5*time.Minute, 2*time.Second).WithArguments("kubectl get tunnelendpoints.ipam.allod.io").ShouldNot(ContainSubstring("node-c"))
		})
	})
})
