// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fence

import (
	"fmt"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/lab"
)

var _ = It("Behind the fence two nodes share one block: ADD and DEL go on, and an attack changes nothing", func(ctx SpecContext) {
	const cidr = "10.64.0.0/29"
	Expect(c.Operator.Apply(ctx, lab.Pool("tiny", cidr, "blockSize: 29"))).To(Succeed())
	mine, theirs := c.Nodes[0], c.Nodes[1]
	// Other specs create the reports of these nodes. This cleanup runs after the agents have ended.
	DeferCleanup(func(ctx SpecContext) error {
		return c.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindNodeReport)).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{})
	})
	for _, n := range c.Nodes {
		Expect(n.StartAgent(ctx)).To(Succeed())
		DeferCleanup(n.Agent.Kill)
	}
	blocks := c.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindBlock))
	read := func() *unstructured.Unstructured { return must(blocks.Get(ctx, dashed(cidr), metav1.GetOptions{})) }
	victim := must(theirs.AddPod(ctx, "victim"))

	By("an attack with the node's token")
	emptied := read()
	unstructured.RemoveNestedField(emptied.Object, "spec", "slots")
	_, err := kindOf(asMyNode, emptied).Update(ctx, emptied, metav1.UpdateOptions{})
	Expect(err).To(beRefused(notItsOwn))
	Expect(asMyNode.Resource(v1alpha1.Resource(v1alpha1.KindAffinity)).Delete(ctx, other+"."+dashed(cidr), metav1.DeleteOptions{})).
		To(beRefused("write an affinity"))

	By("a line in another spelling, and a damaged one, which both nodes must write back as they are")
	odd := read()
	slots, _, _ := unstructured.NestedStringSlice(odd.Object, "spec", "slots")
	slots[0] += " vm="
	Expect(unstructured.SetNestedStringSlice(odd.Object, append(slots, "3allocated"), "spec", "slots")).To(Succeed())
	must(blocks.Update(ctx, odd, metav1.UpdateOptions{}))

	// There are more pods than addresses, so each node collects slots that the other has released.
	given := map[netip.Addr]bool{}
	for i := range 12 {
		if i == 8 {
			By("direct mode")
			mine.Agent.Kill()
		}
		p := must(c.Nodes[i%2].AddPod(ctx, fmt.Sprint("pod-", i)))
		Expect(p.IPs).NotTo(Equal(victim.IPs), "breaks INV-1")
		given[p.IPs[0]] = true
		Expect(p.Delete(ctx)).To(Succeed())
	}
	Expect(len(given)).To(BeNumerically("<", 8))
	Expect(victim.Check(ctx)).To(Succeed())
	Expect(victim.Delete(ctx)).To(Succeed())
	Eventually(func() any { return read().Object["spec"] }).ShouldNot(HaveKeyWithValue("slots", ContainElement(ContainSubstring(" allocated "))))
})
