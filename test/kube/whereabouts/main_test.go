// SPDX-License-Identifier: Apache-2.0

//go:build integration

package whereabouts

import (
	"flag"
	"testing"

	. "github.com/onsi/ginkgo/v2"

	"github.com/allod/allod/test/fixture/suite"
)

func TestWhereabouts(t *testing.T) { suite.Run(t, "whereabouts") }

var exhaustive = flag.Bool("exhaustive", false, "use 50 nodes of 30 pods")

// byForm returns the value for the form of this run.
func byForm[T any](short, full T) T {
	if *exhaustive {
		return full
	}
	return short
}

// Each spec begins where the one before has ended.
var _ = Describe("Moving from whereabouts", Ordered, func() {
	c := &cluster{}
	BeforeAll(c.start)
	Describe("a dry run", func() { obstacleSpecs(c) })
	moveSpecs(c)
	Describe("networks of one subnet", func() { sharedSubnetSpecs(c) })
})
