// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

var _ = Describe("after records were lost under running pods (INV-1)", Ordered, func() {
	var (
		p    pair
		pods []*lab.Pod
	)
	report := func(ctx context.Context, pod *lab.Pod) {
		GinkgoHelper()
		pods = append(pods, pod)
		status := fmt.Appendf(nil, `{"status":{"phase":"Running","podIP":%q,"podIPs":[{"ip":%[1]q}]}}`, pod.IPs[0])
		must(p.Core.CoreV1().Pods(lab.Namespace).Patch(ctx, pod.Name, "application/merge-patch+json", status, metav1.PatchOptions{}, "status"))
	}
	deleteAll := func(ctx context.Context, kinds ...string) {
		GinkgoHelper()
		for _, kind := range kinds {
			Expect(p.Kinds.Resource(v1alpha1.Resource(kind)).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{})).To(Succeed())
		}
	}
	// startPods starts a pod on each node, which must get an unused address and reach the first pods.
	startPods := func(ctx context.Context, nodes ...*lab.Node) {
		GinkgoHelper()
		for _, n := range nodes {
			young := must(n.AddPod(ctx, fmt.Sprint("young-", len(pods))))
			taken := append(must(p.a.TunnelIPs()), must(p.b.TunnelIPs())...)
			for _, pod := range pods {
				taken = append(taken, pod.IPs...)
			}
			Expect(taken).NotTo(ContainElement(young.IPs[0]), "breaks INV-1")
			report(ctx, young)
			traffic.Between(young.Netns, p.podA.IPs).Works(ctx)
			traffic.Between(young.Netns, p.podB.IPs).Works(ctx)
		}
	}
	// causeFailedPass calls lose, and waits until both agents have reacted to the loss.
	causeFailedPass := func(ctx context.Context, lose func()) {
		GinkgoHelper()
		count := func(n *lab.Node) int { return strings.Count(n.Agent.Log(), "network is not up to date") }
		a, b := count(p.a), count(p.b)
		lose()
		Eventually(ctx, count).WithArguments(p.a).Should(BeNumerically(">", a))
		Eventually(ctx, count).WithArguments(p.b).Should(BeNumerically(">", b))
	}
	removeFinalizer := func(ctx context.Context) {
		GinkgoHelper()
		p.kubectl(ctx, "patch", "--type=merge", "-p", `{"metadata":{"finalizers":null}}`, "ippool.ipam.allod.io/v4")
	}
	recorded := func(ctx context.Context) (addrs []netip.Addr, err error) {
		held, err := p.Operator.Allocations(ctx)
		for _, h := range held {
			addrs = append(addrs, h.Address)
		}
		return addrs, err
	}
	reservations := func(ctx context.Context) (string, error) {
		return p.Operator.Must(ctx, "", "show", "reservations", "-o", "json")
	}

	BeforeAll(func(ctx SpecContext) {
		p = newCluster(ctx, fixture.IPv4).pair(ctx)
		p.across().Works(ctx)
		for _, pod := range []*lab.Pod{p.podA, p.podB} {
			conflist := `{"cniVersion":"1.0.0","name":"pods","plugins":[{"type":"ptp","ipam":{"type":"allod"}}]}`
			Expect(os.WriteFile(filepath.Join(pod.Node.Dir(), "10-allod.conflist"), []byte(conflist), 0o600)).To(Succeed())
			report(ctx, pod)
		}
	})

	It("pods keep their routes while their pool is missing", func(ctx SpecContext) {
		p.apply(ctx, lab.Pool("unused", "10.99.0.0/24", "assignmentMode: Manual"))
		Expect(p.a.StartAgent(ctx, eager)).To(Succeed())
		Expect(p.b.StartAgent(ctx, eager)).To(Succeed())
		p.kubectl(ctx, "delete", "ippool.ipam.allod.io/v4", "--wait=false")
		Eventually(ctx, func() (string, error) { return p.Operator.Must(ctx, "", "check") }).Should(ContainSubstring("PoolTerminating"))
		removeFinalizer(ctx)
		awaitPasses(ctx, p.a)
		awaitPasses(ctx, p.b)
		p.across().Works(ctx)
		p.run(ctx, "delete", "ippool/unused")
		p.apply(ctx, p.pools(tunnelled))
		startPods(ctx, p.a, p.b)
	})

	It("the collector restores the block, the affinity and the tunnel address of a node whose agent is down, and withholds its pods' addresses", func(ctx SpecContext) {
		p.a.Agent.Kill()
		tunnelIP := must(p.a.TunnelIPs())[0]
		p.Collector.Signal(syscall.SIGSTOP) // or it might restore the affinity between the deletions, as in the next spec
		deleteAll(ctx, v1alpha1.KindAffinity, v1alpha1.KindBlock)
		p.Collector.Signal(syscall.SIGCONT)
		Eventually(ctx, recorded).Should(ContainElements(p.podB.IPs[0], tunnelIP))
		Eventually(ctx, reservations).Should(ContainSubstring(p.podA.IPs[0].String() + "/32"))
		Expect(recorded(ctx)).NotTo(ContainElement(p.podA.IPs[0]), "only its agent may record it")
		startPods(ctx, p.a, p.b)
		Expect(p.a.StartAgent(ctx)).To(Succeed())
		Eventually(ctx, recorded).Should(ContainElement(p.podA.IPs[0]))
		Expect(p.a.TunnelIPs()).To(ConsistOf(tunnelIP))
	})

	It("the collector leaves that block closed, and withholds the tunnel address too, if it has restored the affinity before the block is lost", func(ctx SpecContext) {
		p.a.Agent.Kill()
		tunnelIP := must(p.a.TunnelIPs())[0]
		deleteAll(ctx, v1alpha1.KindAffinity)
		Eventually(ctx, func(ctx context.Context) []string {
			return strings.Fields(p.kubectl(ctx, "get", "blockaffinities.ipam.allod.io", "-o", "jsonpath={.items[*].spec.state}"))
		}).Should(ConsistOf("confirmed", "confirmed"))
		deleteAll(ctx, v1alpha1.KindBlock)
		Eventually(ctx, reservations).Should(And(ContainSubstring(tunnelIP.String()+"/32"), ContainSubstring(p.podA.IPs[0].String()+"/32")))
		Eventually(ctx, recorded).Should(ContainElement(p.podB.IPs[0]))
		Expect(recorded(ctx)).NotTo(ContainElement(tunnelIP), "its record would open the block")
		startPods(ctx, p.b)
		Expect(p.a.StartAgent(ctx)).To(Succeed())
		Eventually(ctx, recorded).Should(ContainElements(p.podA.IPs[0], tunnelIP))
		Expect(p.a.TunnelIPs()).To(ConsistOf(tunnelIP))
	})

	It("direct mode spares the addresses of its node's pods while no collector runs", func(ctx SpecContext) {
		p.Collector.Kill()
		p.a.Agent.Kill()
		deleteAll(ctx, v1alpha1.KindAffinity, v1alpha1.KindBlock)
		young := must(p.a.AddPod(ctx, "direct"))
		for _, pod := range pods {
			Expect(young.IPs).NotTo(ContainElement(pod.IPs[0]), "breaks INV-1")
		}
		report(ctx, young)
	})

	It("a pool that is restored with its old status is not active until apply has recorded the pods", func(ctx SpecContext) {
		pools := p.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindPool))
		backup := must(pools.Get(ctx, "v4", metav1.GetOptions{}))
		p.Collector.Kill()
		p.a.Agent.Kill()
		p.b.Agent.Kill()
		removeFinalizer(ctx)
		deleteAll(ctx, v1alpha1.KindPool, v1alpha1.KindAffinity, v1alpha1.KindBlock)
		backup.SetUID("")
		backup.SetResourceVersion("")
		restored := must(pools.Create(ctx, backup, metav1.CreateOptions{}))
		restored.Object["status"] = backup.Object["status"]
		restored = must(pools.UpdateStatus(ctx, restored, metav1.UpdateOptions{}))
		conditions, _, _ := unstructured.NestedSlice(restored.Object, "status", "conditions")
		Expect(conditions).To(ContainElement(And(HaveKeyWithValue("type", "Allocatable"), HaveKeyWithValue("status", "True"))))
		Expect(p.a.AddPod(ctx, "early")).Error().To(MatchError(ContainSubstring("not active yet")))

		p.apply(ctx, p.pools(tunnelled))
		startPods(ctx, p.a, p.b)
	})

	It("a new installation records them, although the agents start before the pool exists", func(ctx SpecContext) {
		Expect(p.Server.ApplyFile(ctx, filepath.Join(p.Root, "manifests", "protect-blocks.yaml"))).To(Succeed())
		Eventually(ctx, func() error {
			return p.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindBlock)).DeleteCollection(ctx, metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}, metav1.ListOptions{})
		}).Should(MatchError(ContainSubstring("allow-deletion")))

		Expect(p.a.StartAgent(ctx)).To(Succeed())
		Expect(p.b.StartAgent(ctx)).To(Succeed())
		startPods(ctx, p.a, p.b)

		By("deleting the CRDs against the policy")
		crds := filepath.Join(p.Root, "manifests", "crds")
		p.kubectl(ctx, "annotate", "-f", crds, "ipam.allod.io/allow-deletion=true")
		causeFailedPass(ctx, func() { p.kubectl(ctx, "delete", "-f", crds, "--wait=false") })
		removeFinalizer(ctx)
		p.kubectl(ctx, "wait", "--for=delete", "-f", crds, "--timeout=2m")
		p.a.Agent.Kill()
		p.b.Agent.Kill()
		p.across().Works(ctx)
		Expect(p.Server.ApplyFile(ctx, must(filepath.Glob(crds+"/*.yaml"))...)).To(Succeed())
		Expect(p.a.StartAgent(ctx)).To(Succeed())
		Expect(p.b.StartAgent(ctx)).To(Succeed())
		p.apply(ctx, lab.Configuration("nodeNetwork: Enabled")+p.pools(tunnelled))
		startPods(ctx, p.a, p.b)
		p.run(ctx, "check")

		for _, pod := range pods {
			Expect(pod.Delete(ctx)).To(Succeed())
		}
		Eventually(ctx, recorded).Should(ConsistOf(must(p.a.TunnelIPs())[0], must(p.b.TunnelIPs())[0]), "breaks INV-3")
	})
})
