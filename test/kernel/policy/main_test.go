// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	"flag"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kernel/guest"
)

var exhaustive = flag.Bool("exhaustive", false, "also measure how long a new pod escapes its policy on a node without NRI")

func TestPolicy(t *testing.T) { suite.Run(t, "policy") }

var programs fixture.Programs

var _ = BeforeSuite(func(ctx SpecContext) {
	Expect(guest.Check(ctx)).To(Succeed())
	suite.BePatient(500 * time.Millisecond) // polls take the agents' only processor

	found, remove, err := fixture.FindPrograms(ctx, "test-kernel", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	programs = found
})

// must is short for suite.Must.
func must[T any](value T, err error) T {
	GinkgoHelper()
	return suite.Must(value, err)
}
