// SPDX-License-Identifier: Apache-2.0

//go:build integration

package sticky

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// ptp4 is ptp with IPv4 alone.
var ptp4 = lab.Network{Name: ptp.Name, Main: ptp.Main, IPAM: fixture.Object{"families": []string{"IPv4"}}}

// ownSet returns a set that ends with the spec.
func ownSet(ctx context.Context, name string, network lab.Network, retention string) *set {
	GinkgoHelper()
	s := newSet(ctx, name, network, retention)
	DeferCleanup(func(ctx SpecContext) {
		s.end(ctx)
		c.awaitEmpty(ctx)
	})
	return s
}

// explain returns the output of that command on one line.
func explain(ctx context.Context, pod string) string {
	GinkgoHelper()
	return strings.Join(strings.Fields(c.run(ctx, "explain", "pod", "default/"+pod, "--verbose")), " ")
}

var _ = Describe("A sticky pod", func() {
	It("costs one write on the node of its block, and elsewhere a list and a route too (case K16)", func(ctx SpecContext) {
		s, home, abroad := ownSet(ctx, "cost", ptp4, "Retain"), c.Nodes[0], c.Nodes[1]
		addr := s.start(ctx, 0, home).IPs[0].String()
		// The agent reads a pod that its watch has not delivered yet. A kubelet is slower than this test.
		cost := func(n *lab.Node) []string {
			s.stop(ctx, 0)
			p := sandbox(ctx, n, s.schedule(ctx, 0, n), s.network, "eth0")
			made := calls(n.Agent, func() { Expect(p.Add(ctx)).To(Succeed()) })
			published := hostRoutes(ctx, n)
			s.started(ctx, 0, p)
			Expect(slices.Contains(published, addr)).To(Equal(n == abroad), "host routes when the ADD has answered: %v", published)
			AddReportEntry("figures", fmt.Sprintf("ADD on %s: %v", n.Name, made))
			return slices.DeleteFunc(made, func(call string) bool {
				return slices.Contains([]string{"GET pods", "GET namespaces", "LIST servicecidrs"}, call) // the last is timed
			})
		}
		Expect(cost(home)).To(Equal([]string{"PUT ipamblocks"}))
		cost(abroad) // an agent reads its endpoint before its first write
		s.stop(ctx, 0)
		Eventually(ctx, func() []string { return hostRoutes(ctx, abroad) }).Should(BeEmpty())
		s.start(ctx, 0, home)
		Expect(cost(abroad)).To(Equal([]string{"LIST ipamblocks", "PUT ipamblocks", "PUT tunnelendpoints"}))
	})

	It("gives its address back at a scale-down with Release, and by the operator's word", func(ctx SpecContext) {
		s := ownSet(ctx, "shrink", ptp, "Release")
		each(ten[:3], func(i int) { s.start(ctx, i, c.Nodes[i]) })
		s.scale(ctx, 2)
		inUse, retained, leaked := s.first[0][0].String(), s.first[1][0].String(), s.first[2][0].String()
		each(ten[1:3], func(i int) { s.stop(ctx, i) })
		s.judge(ctx)
		Expect(c.run(ctx, "who-has", retained)).To(containing("retained", "StatefulSet default/shrink keeps the IP", "allod-agent release "+retained))
		Expect(c.run(ctx, "who-has", leaked)).To(containing("leaked", "is scaled down or deleted"))
		Expect(c.run(ctx, "show", "--addresses")).To(containing(" retained ", " leaked ", "used, StatefulSet default/shrink"))
		Expect(c.run(ctx, "check")).To(containing("LeakedAddress: address "+leaked, "RetainedAddresses", "0 problems"))
		Expect(c.run(ctx, "release", inUse)).To(ContainSubstring("the pod exists"))

		c.configure(ctx, hasty)
		delete(s.first, 2)
		c.passesUntil(ctx, func(g Gomega) { s.judgeOnce(ctx, g) })

		c.configure(ctx, patient)
		deletePod(ctx, s.podName(0))
		Expect(c.run(ctx, "who-has", inUse)).To(containing("allocated", "may still run"))
		Expect(c.run(ctx, "release", inUse)).To(containing("may still run", "--force"))
		next := s.schedule(ctx, 0, c.Nodes[0])
		Expect(explain(ctx, next.Name)).To(containing("no CNI DEL", "leakGracePeriod", "out-of-service"))
		dels(ctx, s.lose(0))
		s.run(ctx, 0, sandbox(ctx, c.Nodes[0], next, s.network, "eth0"))

		waiting := s.schedule(ctx, 1, c.Nodes[0])
		Expect(c.run(ctx, "release", retained)).To(ContainSubstring("a new pod with this name waits for it"))
		deletePod(ctx, waiting.Name)
		Expect(c.run(ctx, "release", retained)).To(containing(retained + " (pod default/shrink-1) released"))
		delete(s.first, 1)
		s.judge(ctx)
	})

	It("gets another address if it asks for one, and explain says why (cases K3, K4, K14, K15)", func(ctx SpecContext) {
		s := ownSet(ctx, "change", ptp4, "Retain")
		again := func(annotations map[string]string) (old string) {
			old = s.first[0][0].String()
			s.stop(ctx, 0)
			clear(s.first)
			s.annotations = annotations
			Expect(s.start(ctx, 0, c.Nodes[1]).IPs[0].String()).NotTo(Equal(old))
			return old
		}
		s.start(ctx, 0, c.Nodes[0])
		Expect(explain(ctx, "change-0")).To(containing("StatefulSet default/change keeps", "the first to have", "With Retain"))

		old := again(map[string]string{stickyKey: " retain\r\n", "ipam.allod.io/ipv4pools": `["blue"]`})
		Expect(explain(ctx, "change-0")).To(containing("did not get its previous IP "+old, "IP pool v4"))
		again(map[string]string{stickyKey: "Retain", "ipam.allod.io/ipAddrs": `["10.82.0.200"]`})
		s.judge(ctx)

		old = again(map[string]string{stickyKey: "None"})
		Expect(explain(ctx, "change-0")).To(containing("does not get "+old, "is None", "a later pod with this name runs without this IP"))
		c.configure(ctx, hasty)
		c.passesUntil(ctx, func(g Gomega) { s.judgeOnce(ctx, g) })

		s.patch(ctx, `{"metadata": {"annotations": {"ipam.allod.io/sticky": "Retain"}}, "spec": {"template": {"metadata": {"annotations": null}}}}`)
		s.stop(ctx, 0)
		clear(s.first)
		s.annotations = nil
		s.start(ctx, 0, c.Nodes[0])
		Expect(explain(ctx, "change-0")).To(containing("is on StatefulSet default/change itself", "spec.template.metadata.annotations"))
	})

	It("keeps the address that it had when its namespace was annotated", func(ctx SpecContext) {
		s := ownSet(ctx, "late", ptp, "Retain")
		s.annotations = nil
		s.start(ctx, 0, c.Nodes[0])
		bare := must(c.Nodes[0].AddPod(ctx, "bare"))
		annotate := func(ctx context.Context, value string) {
			must(c.Core.CoreV1().Namespaces().Patch(ctx, lab.Namespace, "application/merge-patch+json",
				fmt.Appendf(nil, `{"metadata": {"annotations": {%q: %s}}}`, stickyKey, value), metav1.PatchOptions{}))
		}
		annotate(ctx, `"Retain"`)
		DeferCleanup(func(ctx SpecContext) {
			annotate(ctx, "null")
			each(c.Nodes, func(n *lab.Node) { c.startAgent(ctx, n) }) // nothing shows that a watch has delivered a change
		})
		Eventually(ctx, c.stored).Should(HaveEach(Or(HaveField("Sticky", "used"), And(HaveField("Pod", "bare"), HaveField("Type", "workload")))))
		annotate(ctx, `"Release"`)
		Eventually(ctx, func() string { return c.run(ctx, "show", "--addresses", "-o", "json") }).Should(ContainSubstring(`"retention": "Release"`))
		Expect(explain(ctx, "bare")).To(containing("has no effect", "no controller"))
		Expect(bare.Delete(ctx)).To(Succeed())
		s.stop(ctx, 0)
		s.start(ctx, 0, c.Nodes[0])
		s.judge(ctx)
	})

	It("is served in direct mode, also for two interfaces on one network (case K6)", func(ctx SpecContext) {
		s := ownSet(ctx, "direct", macvlan, "Retain")
		var got [2][][]netip.Prefix
		for round, n := range c.Nodes[:2] {
			Expect(n.Agent.Stop()).To(Succeed())
			pod := s.schedule(ctx, 0, n)
			p, ifNames := must(n.Sandbox(ctx, pod)), [][]string{{"net1", "net2"}, {"net2", "net1"}}[round]
			for _, ifName := range ifNames {
				Expect(p.Use(macvlan, ifName)).To(Succeed())
				Expect(p.TryAdd(ctx)).To(Succeed())
				got[round] = append(got[round], must(p.Addrs(ifName)))
			}
			for _, ifName := range ifNames {
				Expect(p.Use(macvlan, ifName)).To(Succeed())
				dels(ctx, p)
			}
			deletePod(ctx, pod.Name)
			c.startAgent(ctx, n)
		}
		Expect(got[0][0]).NotTo(Equal(got[0][1]), "breaks INV-1")
		Expect(got[1]).To(Equal([][]netip.Prefix{got[0][1], got[0][0]}))
	})

	It("is refused at its first ADD where its address could not follow it", func(ctx SpecContext) {
		s, a, b := ownSet(ctx, "tied", ptp4, "Retain"), c.Nodes[0], c.Nodes[1]
		refuses := func(n *lab.Node, network lab.Network, words ...string) {
			GinkgoHelper()
			before := c.stored(ctx)
			refused(ctx, sandbox(ctx, n, s.schedule(ctx, 0, n), network, "eth0"), badConfig, words...)
			deletePod(ctx, s.podName(0))
			Expect(c.stored(ctx)).To(HaveLen(len(before)))
		}
		masked := lab.Network{Name: bridge.Name, Main: bridge.Main, IPAM: maps.Clone(bridge.IPAM)}
		masked.IPAM["mask"] = "block"
		refuses(a, masked, `set mask "pool"`)

		c.configure(ctx, patient+", strictAffinity: true")
		c.startAgent(ctx, a) // nothing shows that a watch has delivered a change
		refuses(a, ptp4, "set strictAffinity to false", "ipam.allod.io/pinned")
		c.configure(ctx, patient)
		each(c.Nodes, func(n *lab.Node) { c.startAgent(ctx, n) })

		s.annotations["ipam.allod.io/ipv4pools"] = `["rack"]`
		refuses(a, ptp4, `spec.nodeSelector "rack=1" of IP pool rack excludes node node-b`, "give the pod the same node selector")
		s.nodeSelector = map[string]string{"rack": "1"}
		s.start(ctx, 0, a)
		s.stop(ctx, 0)
		s.nodeSelector, s.annotations["ipam.allod.io/pinned"] = nil, "true"
		s.start(ctx, 1, a)
		refuses(b, ptp4, "does not work on node node-b", "change the selector", "release --force "+s.first[0][0].String())
		s.judge(ctx)
	})

	It("is refused if its name will not come back, or it does not exist (case K27)", func(ctx SpecContext) {
		pod := plainPod(ctx, "web-5d8f7-x2k4q", c.Nodes[0], map[string]string{stickyKey: "Retain"},
			metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web-5d8f7", UID: "1", Controller: new(true)})
		refused(ctx, sandbox(ctx, c.Nodes[0], pod, ptp, "eth0"), badConfig, "ReplicaSet.apps/web-5d8f7 gives each pod a new name")
		deletePod(ctx, pod.Name)
		refused(ctx, sandbox(ctx, c.Nodes[0], &metav1.ObjectMeta{Namespace: lab.Namespace, Name: "invented-0", UID: "1"}, ptp, "eth0"), tryAgain, "has no pod")
		Expect(c.stored(ctx)).To(BeEmpty())
	})

	It("may belong to a cluster-scoped controller, which keeps its address until it is deleted", func(ctx SpecContext) {
		asFleet := strings.NewReplacer("clusters", "fleets", "{kind: Cluster,", "{kind: Fleet,", "Namespaced", "Cluster", "allod-keepers", "allod-fleets")
		Expect(c.Server.Apply(ctx, []byte(asFleet.Replace(otherKind+"---"+otherRights)))).To(Succeed())
		fleets := c.Kinds.Resource(schema.GroupVersionResource{Group: "db.example.com", Version: "v1", Resource: "fleets"})
		owners := map[string]*unstructured.Unstructured{}
		for _, name := range []string{"stays", "goes"} {
			owners[name] = must(fleets.Create(ctx, &unstructured.Unstructured{Object: fixture.Object{
				"apiVersion": "db.example.com/v1", "kind": "Fleet", "metadata": fixture.Object{"name": name},
			}}, metav1.CreateOptions{}))
			controller := *metav1.NewControllerRef(owners[name], owners[name].GroupVersionKind())
			p := sandbox(ctx, c.Nodes[0], plainPod(ctx, name, c.Nodes[0], map[string]string{stickyKey: "Retain"}, controller), ptp4, "eth0")
			Expect(p.Add(ctx)).To(Succeed())
			Expect(p.Delete(ctx)).To(Succeed())
		}

		Expect(fleets.Delete(ctx, "goes", metav1.DeleteOptions{})).To(Succeed())
		c.configure(ctx, hasty)
		c.passesUntil(ctx, func(g Gomega) {
			g.Expect(c.stored(ctx)).To(ConsistOf(HaveField("Pod", "stays")), "breaks INV-2 or INV-3")
			g.Expect(c.metric(ctx, "ipam_allocations_gc_candidates")).To(BeZero())
		})
		Expect(fleets.Delete(ctx, "stays", metav1.DeleteOptions{})).To(Succeed())
		c.awaitEmpty(ctx)
	})

	It("may belong to another controller, whose addresses stay while it cannot be read (case K13)", func(ctx SpecContext) {
		Expect(c.Server.Apply(ctx, []byte(otherKind))).To(Succeed())
		clusters := c.Kinds.Resource(schema.GroupVersionResource{Group: "db.example.com", Version: "v1", Resource: "clusters"}).Namespace(lab.Namespace)
		owner := must(clusters.Create(ctx, &unstructured.Unstructured{Object: fixture.Object{
			"apiVersion": "db.example.com/v1", "kind": "Cluster", "metadata": fixture.Object{"name": "pg"},
		}}, metav1.CreateOptions{}))
		var got []fixture.IPs
		for _, n := range c.Nodes[:2] {
			p := sandbox(ctx, n, plainPod(ctx, "pg-1", n, map[string]string{stickyKey: "Retain"}, *metav1.NewControllerRef(owner, owner.GroupVersionKind())), ptp4, "eth0")
			Expect(p.Add(ctx)).To(Succeed())
			got = append(got, p.IPs)
			Expect(p.Delete(ctx)).To(Succeed())
		}
		Expect(got[1]).To(Equal(got[0]))

		Expect(clusters.Delete(ctx, "pg", metav1.DeleteOptions{})).To(Succeed())
		c.configure(ctx, hasty)
		c.passesUntil(ctx, func(g Gomega) { g.Expect(c.Collector.Log()).To(ContainSubstring("clusters are not watched")) })
		c.pass(ctx)
		Expect(c.stored(ctx)).To(ConsistOf(HaveField("Sticky", "unknown")), "breaks INV-2")
		Expect(c.run(ctx, "check")).To(containing("problem UnknownKeepers", "clusters.db.example.com"))
		Expect(c.Server.Apply(ctx, []byte(otherRights))).To(Succeed())
		c.awaitEmpty(ctx)
	})
})

func plainPod(ctx context.Context, name string, n *lab.Node, annotations map[string]string, owners ...metav1.OwnerReference) *corev1.Pod {
	GinkgoHelper()
	return must(c.Server.CreatePod(ctx, apiserver.Pod(n.Name, metav1.ObjectMeta{Name: name, Annotations: annotations, OwnerReferences: owners})))
}

const otherKind = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: clusters.db.example.com}
spec:
  group: db.example.com
  scope: Namespaced
  names: {kind: Cluster, plural: clusters}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`

const otherRights = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: allod-keepers}
rules: [{apiGroups: [db.example.com], resources: [clusters], verbs: [get, list, watch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: allod-keepers}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: allod-keepers}
subjects: [{kind: ServiceAccount, name: allod-gc, namespace: kube-system}]
`
