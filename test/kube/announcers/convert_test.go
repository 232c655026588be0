// SPDX-License-Identifier: Apache-2.0

//go:build integration

package announcers

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture/suite"
)

// adjacentPools are pools of MetalLB that no set of CIDRs with separate blocks could replace.
var adjacentPools = []struct {
	name, addresses string
	autoAssign      bool
	want            []string
}{
	{"dns", "192.0.2.161/32", false, []string{"192.0.2.161"}},
	{"apps", "192.0.2.162-192.0.2.164", true, []string{"192.0.2.162", "192.0.2.163", "192.0.2.164"}},
	{"ingress", "192.0.2.165-192.0.2.165", false, []string{"192.0.2.165"}},
	{"shop", "192.0.2.166-192.0.2.168", false, []string{"192.0.2.166", "192.0.2.167", "192.0.2.168"}},
}

// adjacentPool has verbs for the name, the addresses and autoAssign.
const adjacentPool = `
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: %[1]s, namespace: metallb-system}
spec: {addresses: [%[2]s], autoAssign: %[3]t}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: %[1]s, namespace: metallb-system}
spec: {ipAddressPools: [%[1]s]}
`

// serveAdjacentPools converts adjacentPools as the page says, and fills them with Services.
func (s *site) serveAdjacentPools(ctx context.Context, speaker corev1.PodTemplateSpec) {
	By("MetalLB has only the adjacent pools")
	const deleteAll = "kubectl -n metallb-system delete l2advertisements,ipaddresspools.metallb.io --all"
	s.shell(ctx, deleteAll)
	DeferCleanup(func(ctx SpecContext) {
		s.shell(ctx, deleteAll)
		s.apply(ctx, example("kind: L2Advertisement"))
	})
	for _, p := range adjacentPools {
		s.apply(ctx, fmt.Sprintf(adjacentPool, p.name, p.addresses, p.autoAssign))
	}
	speaker = *speaker.DeepCopy()
	speaker.Spec.Containers[0].Args = append(speaker.Spec.Containers[0].Args, "--lb-class="+allodClass)
	awaitLog(ctx, s.startSpeaker(ctx, speaker), "config reloaded")

	By("each address of each pool is assigned, and leads to the pod")
	s.shell(ctx, example("--convert"))
	for _, p := range adjacentPools {
		var got []netip.Addr
		for i := range p.want {
			v := s.exposeFromPool(ctx, fmt.Sprint(p.name, "-", i), p.name)
			v.awaitReason(ctx, "Assigned")
			got = append(got, v.addresses(ctx)...)
		}
		Expect(strings.Split(commas(got), ",")).To(ConsistOf(p.want), "addresses of %s", p.name)
		s.reach(ctx, got...)
	}

	By("the other addresses of the IPPool are not assigned")
	s.exposeFromPool(ctx, "late", "lb-192-0-2-0").awaitReason(ctx, "PoolExhausted")
}

const allodClass = "ipam.allod.io/loadbalancer"

// exposeFromPool creates an IPv4 Service of type LoadBalancer for the pod, until the spec ends.
func (s *site) exposeFromPool(ctx context.Context, name, pool string) service {
	GinkgoHelper()
	suite.Must(s.web.ExposeAs(ctx, name))
	v := s.service(name)
	DeferCleanup(func(ctx SpecContext) { v.delete(ctx) })
	v.annotate(ctx, "ipam.allod.io/ipv4pools", pool)
	patch := fmt.Appendf(nil, `{"spec": {"type": "LoadBalancer", "loadBalancerClass": %q, "ipFamilyPolicy": "SingleStack"}}`, allodClass)
	suite.Must(v.api.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{}))
	return v
}
