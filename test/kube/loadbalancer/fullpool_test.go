// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

const cooldown = time.Minute

// fullPoolSpecs adds two specs to an ordered container. The specs of meanwhile run between them.
func fullPoolSpecs(meanwhile func()) {
	var (
		n               namespace
		oldest, younger service
		freed           string
		freedAt         time.Time
	)
	BeforeAll(func() {
		small.apply(pool("tiny", "10.202.0.4/30", "blockSize: 30", manual))
		n = withReplica()
	})

	It("says on the Service that its pool is full (case L17)", func() {
		var holders []service
		for i := range 4 {
			holders = append(holders, n.create(fmt.Sprint("holder-", i), fromPool("tiny")))
		}
		for _, s := range holders {
			s.awaitReason(assigned)
		}
		start := time.Now()
		oldest = n.create("z-oldest", fromPool("tiny"))
		Expect(oldest.awaitReason("PoolExhausted")).To(ContainSubstring("tiny"))
		AddReportEntry("figures", fmt.Sprintf("a new Service says after %.2f s that its pool is full", time.Since(start).Seconds()))

		// Age counts in whole seconds. In the same second, the name would put the younger Service first.
		<-time.After(time.Until(oldest.get().CreationTimestamp.Add(time.Second)))
		younger = n.create("a-younger", fromPool("tiny"))
		younger.awaitReason("PoolExhausted")

		freed, freedAt = shown(holders[1].get())[0], time.Now()
		holders[1].remove()
	})

	meanwhile()

	It("gives a freed address to the oldest waiting Service, after the cooldown (case L16)", func() {
		oldest.awaitAddrs(freed)
		waited := small.ledger.servedAt(oldest.uid).Sub(freedAt)
		Expect(waited).To(BeNumerically(">=", cooldown), "the address was handed out during its cooldown")
		AddReportEntry("figures", fmt.Sprintf("the oldest waiting Service has the address %v + %.2f s after the holder's deletion", cooldown, (waited-cooldown).Seconds()))
		younger.awaitReason("PoolExhausted")
		Expect(shown(younger.get())).To(BeEmpty())
	})
}
