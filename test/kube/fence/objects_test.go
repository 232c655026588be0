// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fence

import (
	"context"
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

func affinityOf(node string) string {
	const cidr = "10.200.1.0/26"
	return apiserver.Manifest(v1alpha1.KindAffinity, node+"."+dashed(cidr), fmt.Sprintf("name: %s, cidr: %s, state: confirmed", node, cidr))
}

var emptyBlock = apiserver.Manifest(v1alpha1.KindBlock, dashed(largest.String()), "format: 1, cidr: "+largest.String())

func endpointOf(node string) string {
	return apiserver.Manifest(v1alpha1.KindTunnelEndpoint, node, "nodeUID: n1")
}

func reportOf(node string) string {
	return "{apiVersion: ipam.allod.io/v1alpha1, kind: NodeReport, metadata: {name: " + node + "}}"
}

func handle(id block.HandleID) string {
	return apiserver.Manifest(v1alpha1.KindHandle, string(id), "handle: "+string(id))
}

func tokenOf(ctx context.Context, as kubernetes.Interface, bound *authenticationv1.BoundObjectReference) (*authenticationv1.TokenRequest, error) {
	return as.CoreV1().ServiceAccounts(metav1.NamespaceSystem).CreateToken(ctx, "allod-node",
		&authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{BoundObjectRef: bound}}, metav1.CreateOptions{})
}

func toNode(name string) *authenticationv1.BoundObjectReference {
	return &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Node", Name: name}
}

var _ = Describe("A node's token", func() {
	DescribeTable("creates, changes and deletes",
		func(ctx SpecContext, manifest, refusal string) {
			outcome := Succeed()
			if refusal != "" {
				outcome = beRefused(refusal)
			}
			o := object(manifest)
			Expect(tryCreate(ctx, asMyNode, o)).To(outcome)
			stored := store(ctx, o)
			o.SetLabels(map[string]string{"changed": "yes"})
			Expect(tryUpdate(ctx, asMyNode, stored, o)).To(outcome)
			if o.GetKind() != v1alpha1.KindHandle && o.GetKind() != v1alpha1.KindNodeReport { // RBAC lets no node delete these
				Expect(tryDelete(ctx, asMyNode, o)).To(outcome)
			}
		},
		Entry("its own affinity", affinityOf(me), ""),
		Entry("no affinity of another node", affinityOf(other), "write an affinity"),
		Entry("no affinity of a virtual owner with its name",
			apiserver.Manifest(v1alpha1.KindAffinity, strings.Repeat("a", 52), "type: virtual, cidr: 10.200.1.0/26, name: "+me), "write an affinity"),
		Entry("its own endpoint", endpointOf(me), ""),
		Entry("no endpoint of another node", endpointOf(other), "write the TunnelEndpoint"),
		Entry("its own report", reportOf(me), ""),
		Entry("no report of another node", reportOf(other), "write the NodeReport"),
		Entry("the handle of a VM", handle("pods.shop-db"), ""),
		Entry("no handle of a Service", handle(ipam.ServiceHandle(block.Owner{Namespace: "shop", SharingKey: "web"})), "write the IPAMHandle of a Service"),
	)

	DescribeTable("cannot have Kubernetes delete",
		func(ctx SpecContext, manifest string) {
			orphan := object(manifest)
			orphan.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: "gone", UID: "gone"}})
			Expect(tryCreate(ctx, asMyNode, orphan)).To(beRefused("change the owner references"))
			Expect(tryUpdate(ctx, asMyNode, store(ctx, object(manifest)), orphan)).To(beRefused("change the owner references"))
		},
		Entry("a block", emptyBlock),
		Entry("a handle", handle("pods.shop-db")),
	)

	DescribeTable("cannot keep from deletion",
		func(ctx SpecContext, manifest string) {
			held := object(manifest)
			held.SetFinalizers([]string{"example.com/for-ever"})
			Expect(tryCreate(ctx, asMyNode, held)).To(beRefused("change finalizers"))
			Expect(tryUpdate(ctx, asMyNode, store(ctx, object(manifest)), held)).To(beRefused("change finalizers"))
		},
		Entry("a block", emptyBlock),
		Entry("its affinity", affinityOf(me)),
		Entry("its endpoint", endpointOf(me)),
		Entry("its report", reportOf(me)),
	)

	It("is fenced in direct mode too", func(ctx SpecContext) {
		direct := client(must(c.Server.NodeToken(ctx, metav1.NamespaceSystem, "allod-node", me)))
		Expect(tryCreate(ctx, direct, object(affinityOf(me)))).To(Succeed())
		Expect(tryCreate(ctx, direct, object(affinityOf(other)))).To(beRefused("write an affinity"))
	})

	It("is fenced if it is bound to a pod, as the kubelet's tokens are", func(ctx SpecContext) {
		Expect(c.Server.Apply(ctx, []byte(`{apiVersion: v1, kind: Pod, metadata: {name: agent, namespace: kube-system},
  spec: {nodeName: `+me+`, serviceAccountName: allod-node, containers: [{name: agent, image: none}]}}`))).To(Succeed())
		token := must(tokenOf(ctx, c.Core, &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: "agent"})).Status.Token
		Expect(c.Server.AwaitToken(ctx, token, true)).To(Succeed())
		Expect(tryCreate(ctx, client(token), object(affinityOf(other)))).To(beRefused("write an affinity"))
	})

	It("gets tokens for its own node only", func(ctx SpecContext) {
		agent := must(kubernetes.NewForConfig(c.Server.ConfigFor(myToken)))
		must(tokenOf(ctx, agent, toNode(me)))
		for _, bound := range []*authenticationv1.BoundObjectReference{nil, toNode(other), {APIVersion: "v1", Kind: "Secret", Name: me}} {
			_, err := tokenOf(ctx, agent, bound)
			Expect(err).To(beRefused("make a token"), "bound to %v", bound)
		}
	})
})

var _ = Describe("The fence leaves alone", func() {
	It("a token that an administrator has bound to no node, as configurations with ipam.nodeName have", func(ctx SpecContext) {
		unbound := client(must(tokenOf(ctx, c.Core, nil)).Status.Token)
		Expect(tryCreate(ctx, unbound, object(affinityOf(other)))).To(Succeed())
	})

	It("the collector, whose token names the node of its pod", func(ctx SpecContext) {
		collector := client(must(c.Server.NodeToken(ctx, metav1.NamespaceSystem, "allod-gc", me)))
		Expect(tryCreate(ctx, collector, object(affinityOf(other)))).To(Succeed())
	})
})
