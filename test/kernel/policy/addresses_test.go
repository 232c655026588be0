// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	"net"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// test/kube/network tests the source filter itself. This spec needs a kernel on which policies are enforced.
func (c *cluster) itNamesForgers() {
	It("name a pod that forges its source address in the NodeReport", func(ctx SpecContext) {
		forged := netip.MustParsePrefix("172.20.0.9/32")
		Expect(c.strangerA.AddAddr("lo", forged)).To(Succeed())
		Expect(c.strangerA.Do(func() error {
			conn, err := net.DialUDP("udp", &net.UDPAddr{IP: forged.Addr().AsSlice()}, net.UDPAddrFromAddrPort(fixture.EchoAt(c.server.IP(fixture.IPv4))))
			if err != nil {
				return err
			}
			defer conn.Close()
			_, err = conn.Write([]byte("hello"))
			return err
		})).To(Succeed())
		Eventually(ctx, c.a.PolicyCondition).Should(And(HaveField("Status", metav1.ConditionTrue),
			HaveField("Reason", "ForgedSource"), HaveField("Message", ContainSubstring("from: default/stranger-a."))))
		// No other pod has been taken for a forger, whether it was new, moved or deleted.
		Expect(c.b.PolicyCondition(ctx)).To(HaveField("Reason", "OK"))
	})
}

func (c *cluster) itFollowsAddresses() {
	It("follow a sticky address to another node", func(ctx SpecContext) {
		metadata := withRole("db-0", "server")
		metadata.Annotations = map[string]string{"ipam.allod.io/sticky": "Retain"}
		set := must(c.Core.AppsV1().StatefulSets(lab.Namespace).Create(ctx, &appsv1.StatefulSet{
			ObjectMeta: metav1.ObjectMeta{Name: "db"},
			Spec: appsv1.StatefulSetSpec{
				Selector: &metav1.LabelSelector{MatchLabels: metadata.Labels},
				Template: corev1.PodTemplateSpec{
					ObjectMeta: metav1.ObjectMeta{Labels: metadata.Labels, Annotations: metadata.Annotations},
					Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "echo", Image: "none"}}},
				},
			},
		}, metav1.CreateOptions{}))
		metadata.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"))}

		c.createUsualPolicies(ctx)
		first := c.a.startPod(ctx, metadata)
		v := c.serverVerdicts(first)
		v.await(ctx)

		c.a.deletePod(ctx, first)
		second := c.b.startPod(ctx, metadata)
		Expect(second.IPs).To(Equal(first.IPs))
		v.await(ctx)

		c.createPolicy(ctx, lab.Namespace, servers+", ingress: [{}]")
		v.awaitAllOpen(ctx)
	})

	It("give an address that another namespace reuses neither the permissions nor the limits of its former pod", func(ctx SpecContext) {
		Expect(c.Server.Apply(ctx, []byte(lab.NamespaceManifest("other")))).To(Succeed())
		c.createUsualPolicies(ctx)
		toServers := func(p *lab.Pod) []traffic.Path { return []traffic.Path{to(p, c.server.IPs), to(p, c.borrower.IPs)} }
		toStrangers := func(p *lab.Pod) []traffic.Path {
			return []traffic.Path{to(p, c.strangerA.IPs), to(p, c.strangerB.IPs)}
		}
		metadata := withRole("tenant", "friend")
		former := c.b.startPod(ctx, metadata)
		verdicts{allowed: toServers(former), denied: toStrangers(former)}.await(ctx)

		c.b.deletePod(ctx, former)
		metadata.Namespace = "other"
		next := c.b.startPod(ctx, metadata, former.IPs...)
		Expect(next.IPs).To(Equal(former.IPs))
		v := verdicts{allowed: toStrangers(next), denied: toServers(next)}
		v.await(ctx)

		c.createPolicy(ctx, lab.Namespace, servers+", ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: other}}}]}]")
		v.awaitAllOpen(ctx)
	})
}
