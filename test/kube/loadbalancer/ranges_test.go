// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/test/kube/apiserver"
)

// sharedLAN returns a pool with a range for pods, and a range for the Services with a label.
func sharedLAN(cidr, forServices string) string {
	return apiserver.Manifest("IPPool", "lan", fmt.Sprintf(`cidr: %s, %s, ranges: [{addresses: [10.205.0.10-10.205.0.20]},
  {name: storefront, addresses: [%s], allowedUses: [LoadBalancer], serviceSelector: tier=public}]`, cidr, manual, forServices))
}

var _ = Describe("LoadBalancer Service", func() {
	It("gets an address of a range once it has the label, and keeps it through an edit of the pool", func() {
		n := withReplica()
		small.apply(sharedLAN("10.205.0.0/24", "10.205.0.21"))
		public := func(s *corev1.Service) { s.Labels = map[string]string{"tier": "public"} }
		web := n.create("web", fromPool("lan/storefront"))
		Expect(web.awaitReason("NoPool")).To(ContainSubstring(`serviceSelector "tier=public"`))
		small.awaitSilence() // otherwise a pass for an earlier change could find the label
		web.change(public)
		web.awaitAddrs("10.205.0.21")

		late := n.create("late", fromPool("storefront"), public)
		Expect(late.awaitReason("PoolExhausted")).To(ContainSubstring("range storefront"))
		small.apply(sharedLAN("10.205.0.0/23", "10.205.1.7"))
		late.awaitAddrs("10.205.1.7")
		small.awaitPass()
		web.awaitAddrs("10.205.0.21")
		Expect(web.awaitReason(assigned)).To(ContainSubstring("outside the ranges"))
	})
})
