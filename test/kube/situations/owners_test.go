// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"fmt"
	"os"
	"regexp"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// misannotatedSet has the annotation for sticky IPs on itself, and not on its pod template.
const misannotatedSet = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: default, annotations: {ipam.allod.io/sticky: Retain}}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: echo, image: none}]}
`

var _ = Describe("The owners of addresses:", func() {
	It("11. who has this address?", func(ctx SpecContext) {
		ip := startPod(ctx, node1, "a", nil).IPs[0].String()
		awaitText(ctx, "who-has "+ip, "allocated to pod default/a on node node1", "Since 20", "default-v4")
		awaitText(ctx, "who-has 10.64.0.1", "gateway", "default-v4")
		awaitText(ctx, "who-has "+node2.IPs[0].String(), "node node2")

		Expect(cluster.Operator.Apply(ctx, apiserver.Manifest("IPReservation", "printer", "reservedCIDRs: [10.64.255.8/32]"))).To(Succeed())
		DeferCleanup(func(ctx SpecContext) { kubectl(ctx, "delete", "ipreservation", "printer") })
		awaitText(ctx, "who-has 10.64.255.8", "excluded", "printer")

		createService(ctx, "web", "")
		clusterIP := kubectl(ctx, "get", "service", "web", "-o", "jsonpath={.spec.clusterIP}")
		awaitText(ctx, "who-has "+clusterIP, "ClusterIP", "default/web")
	})

	It("13. an address has leaked", func(ctx SpecContext) {
		pod, err := node1.AddPod(ctx, "lost")
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(func(ctx SpecContext) error { return pod.Del(ctx) })
		ip := pod.IPs[0].String()
		kubectl(ctx, "delete", "pod", "lost", "--force") // No kubelet sends the DEL.
		awaitText(ctx, "who-has "+ip, "default/lost", "node1", "Leaked", "15m", "leakGracePeriod", "CNI DEL")
		r := awaitAnswer(ctx, answer{code: "LeakedAddress", state: "note", cause: []string{ip, "default/lost"}, next: []string{"The collector releases it"}})
		Expect(r.Exit).To(BeZero(), "the collector will release it")
	})

	It("15. a sticky address has not come back", func(ctx SpecContext) {
		Expect(cluster.Server.Apply(ctx, []byte(misannotatedSet))).To(Succeed())
		DeferCleanup(func(ctx SpecContext) { kubectl(ctx, "delete", "statefulset", "db") })
		set := must(cluster.Core.AppsV1().StatefulSets(lab.Namespace).Get(ctx, "db", metav1.GetOptions{}))
		// startReplica does the work of the StatefulSet controller, the scheduler and the kubelet.
		startReplica := func(annotations map[string]string) *lab.Pod {
			object := &corev1.Pod{ObjectMeta: set.Spec.Template.ObjectMeta, Spec: set.Spec.Template.Spec}
			object.Name, object.Annotations, object.Spec.NodeName = "db-0", annotations, node1.Name
			object.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db", UID: set.UID, Controller: new(true)}}
			pod := must(node1.Sandbox(ctx, must(cluster.Core.CoreV1().Pods(lab.Namespace).Create(ctx, object, metav1.CreateOptions{}))))
			Expect(pod.Add(ctx)).To(Succeed())
			return pod
		}
		pod := startReplica(nil)
		DeferCleanup(func(ctx SpecContext) {
			Expect(pod.Delete(ctx)).To(Succeed())
			Eventually(ctx, func() (string, error) { return cluster.Operator.Must(ctx, "", "release", pod.IPs[0].String()) }).Should(ContainSubstring("released"))
		})
		awaitText(ctx, "explain pod default/db-0", "not sticky", "ipam.allod.io/sticky", "StatefulSet default/db itself", "spec.template.metadata.annotations")

		By("keeping the IP once the pods have the annotation")
		Expect(pod.Delete(ctx)).To(Succeed())
		pod = startReplica(set.Annotations)
		first := pod.IPs[0]
		Expect(pod.Delete(ctx)).To(Succeed())
		pod = startReplica(set.Annotations)
		Expect(pod.IPs[0]).To(Equal(first))
	})

	It("17. when will the pool run out?", func(ctx SpecContext) {
		addPool(ctx, "growing", "cidr: 10.84.0.0/26, blockSize: 28, gateway: 10.84.0.1, assignmentMode: Manual, podNetwork: true")
		for i := range 8 {
			startPod(ctx, node1, fmt.Sprint("g", i), fromPool("growing"))
		}
		awaitText(ctx, "map growing", "8 of 61 IPs", "3 more nodes", "Forecast Unknown", "four days")

		By("dating the allocations back, to one a day")
		since := regexp.MustCompile(`since=\S+`)
		Eventually(ctx, func() error { // The collector may write the block meanwhile.
			at := time.Now().UTC().AddDate(0, 0, -8)
			backdated := since.ReplaceAllStringFunc(kubectl(ctx, "get", "ipamblock", "-l", "ipam.allod.io/pool=growing", "-o", "json"), func(string) string {
				at = at.AddDate(0, 0, 1)
				return "since=" + at.Add(-time.Hour).Format(time.RFC3339)
			})
			file := GinkgoT().TempDir() + "/blocks.json"
			Expect(os.WriteFile(file, []byte(backdated), 0o600)).To(Succeed())
			_, err := cluster.Server.Kubectl(ctx, "replace", "-f", file)
			return err
		}).Should(Succeed())
		Expect(awaitText(ctx, "map growing", "3 more nodes", "IPs a day", "Add a pool")).To(MatchRegexp(`Full in about (4|5)\d days \(20`))
	})
})
