// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

var _ = Describe("LoadBalancer fixture", func() {
	It("finds planted moves, duplicates, leaks and addresses without a slot", func() {
		n := withReplica()
		a, b := n.create("a", shares("one", 80)), n.create("b", shares("two", 443))
		ofA, ofB := a.awaitAddrs(anyV4)[0], b.awaitAddrs(anyV4)[0]
		small.settle()
		small.stop()

		b.otherWrites(ingress(ofA, "10.201.2.1"))
		small.catchUp()
		Expect(small.ledger.takeFaults()).To(MatchError(And(
			ContainSubstring("b moved from [%s]", ofB), ContainSubstring("%s was given to b while a had it", ofA))))
		Expect(small.ledger.judgeUse(small.slots())).To(MatchError(ContainSubstring("10.201.2.1, which is not allocated")))

		b.remove()
		small.catchUp()
		Expect(small.ledger.judgeRest(small.slots(), small.intents())).To(MatchError(And(
			ContainSubstring("%s is allocated to", ofB), ContainSubstring("for [%s] stays behind", ofB))))
		Expect(small.ledger.judgeRest(small.slots(), nil)).To(MatchError(ContainSubstring("lacks %s", ofA)))
	})

	It("finds one call above the rate limit", func() {
		start := time.Now()
		calls := slices.Concat(slices.Repeat([]call{{at: start}}, apiBurst), slices.Repeat([]call{{at: start.Add(time.Second)}}, apiRate+1))
		Expect(judgeRate(calls[1:])).Error().NotTo(HaveOccurred())
		Expect(judgeRate(calls)).Error().To(HaveOccurred())
	})
})
