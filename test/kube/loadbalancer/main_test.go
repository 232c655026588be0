// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"flag"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

func TestLoadBalancer(t *testing.T) { suite.Run(t, "loadbalancer") }

var exhaustive = flag.Bool("exhaustive", false, "use 1,000 Services, and kill the leader both before and after each write")

// byForm returns the value for the form of this run.
func byForm[T any](short, full T) T {
	if *exhaustive {
		return full
	}
	return short
}

var (
	programs fixture.Programs
	small    *cluster // for the specs with few Services; each starts its own replica
)

var _ = BeforeSuite(func(ctx SpecContext) {
	found, remove, err := fixture.FindPrograms(ctx, "test-scenarios")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	programs = found
	small = newCluster()
})

// The crowd has a cluster of its own and runs during the cooldown. So the minute is not lost, and no
// change of a Service wakes the replica that waits for the end of the cooldown.
var _ = Describe("LoadBalancer", Ordered, func() {
	fullPoolSpecs(func() { Describe("crowd", crowdSpecs) })
})
