// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

func TestKubeVirt(t *testing.T) { suite.Run(t, "kubevirt") }

var exhaustive = flag.Bool("exhaustive", false, "move each DEL to every possible place, and replay every timeline in direct mode")

// A lost file, or a fault in otherOrders, must not just shorten the list of specs.
const (
	leastTimelines = 23
	leastOrders    = 49
)

var _ = Describe("KubeVirt", func() {
	timelines, err := readTimelines()
	orders := otherOrders(timelines, *exhaustive)
	inDirectMode := slices.DeleteFunc(slices.Clone(timelines), func(t timeline) bool { return !t.Direct && !*exhaustive })

	It("has all its timelines", func() {
		Expect(err).NotTo(HaveOccurred())
		Expect(len(timelines)).To(BeNumerically(">=", leastTimelines), "files in testdata/timelines")
		Expect(len(orders)).To(BeNumerically(">=", leastOrders), "other orders of their steps")
		Expect(inDirectMode).NotTo(BeEmpty())
	})

	Describe("timeline", Ordered, ContinueOnFailure, func() {
		var c *cluster
		// specs makes a replay of each timeline, and a spec that reports its result.
		specs := func(prefix, suffix string, timelines []timeline) (replays []*replay) {
			for i, t := range timelines {
				r := newReplay(t, fmt.Sprintf("%s-%03d", prefix, i))
				replays = append(replays, r)
				It(t.title()+suffix, func() {
					if r.err != nil {
						Fail(r.err.Error() + "\n" + c.logsOf(r.namespace))
					}
					Expect(r.done).To(Equal(len(r.Steps)), "steps taken")
				})
			}
			return replays
		}
		calm := slices.Concat(specs("plain", "", timelines), specs("order", "", orders))
		killed := specs("killed", ", agents killed after each step", timelines)
		direct := specs("direct", ", in direct mode", inDirectMode)

		BeforeAll(func(ctx SpecContext) {
			c = newCluster(ctx)
			start := time.Now()
			c.replayWithKills(ctx, killed, direct) // first, because an agent with few pods starts faster
			middle := time.Now()
			c.replayCalmly(ctx, calm)
			c.verifyCollected(ctx, slices.Concat(calm, killed, direct))
			AddReportEntry("figures", fmt.Sprintf("%d timelines and %d other orders in %.0f s; with kills and in direct mode in %.0f s",
				len(timelines), len(orders), time.Since(middle).Seconds(), middle.Sub(start).Seconds()))
		})
	})
})

// logsOf returns the lines of the agents' logs that name a namespace.
func (c *cluster) logsOf(namespace string) string {
	var text strings.Builder
	for _, n := range c.Nodes {
		for line := range strings.Lines(n.Agent.Log()) {
			if strings.Contains(line, namespace) {
				text.WriteString(n.Name + ": " + line)
			}
		}
	}
	return text.String()
}
