// SPDX-License-Identifier: Apache-2.0

//go:build integration

package moves

import (
	"flag"
	"fmt"
	"testing"

	. "github.com/onsi/ginkgo/v2"

	"github.com/allod/allod/test/fixture/suite"
)

var moves = flag.Int("moves", 10, "how often a pod or VM is replaced in each way")

func TestMoves(t *testing.T) { suite.Run(t, "moves") }

var _ = Describe("Beside whereabouts", Ordered, ContinueOnFailure, func() {
	var b bed
	BeforeAll(func(ctx SpecContext) { b = startBed(ctx) })
	JustBeforeEach(func() { fmt.Println() })
	AfterEach(func(ctx SpecContext) { b.run(ctx, "kubectl allod check") })

	for _, n := range networks {
		It("a pod moves on "+n.String(), func(ctx SpecContext) { b.measurePods(ctx, n) })
	}
	It("many pods start", func(ctx SpecContext) { b.measureBursts(ctx, networks[0]) })
	// This is last, because KubeVirt keeps the cores busy.
	It("a VM restarts", func(ctx SpecContext) { b.measureRestarts(ctx, network{"bridge", ipv4}) })
})
