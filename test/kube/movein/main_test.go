// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"flag"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

func TestMovingIn(t *testing.T) { suite.Run(t, "movein") }

var exhaustive = flag.Bool("exhaustive", false, "use 5 nodes of 20 pods, interrupt the writes of every node, and give each obstacle a cluster")

// byForm returns the value for the form of this run.
func byForm[T any](short, full T) T {
	if *exhaustive {
		return full
	}
	return short
}

var (
	programs   fixture.Programs
	flannelBin string
)

var _ = BeforeSuite(func(ctx SpecContext) {
	suite.BePatient(50 * time.Millisecond)
	found, remove, err := fixture.FindPrograms(ctx, "test-migrations", "bridge", "ptp", "host-local", "portmap")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	programs, flannelBin = found, must(apiserver.Program("FLANNEL_BIN", "flannel"))
})

// must is short for suite.Must.
func must[T any](value T, err error) T {
	GinkgoHelper()
	return suite.Must(value, err)
}
