// SPDX-License-Identifier: Apache-2.0

//go:build integration

package sticky

import (
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

func TestSticky(t *testing.T) { suite.Run(t, "sticky") }

// c is the cluster of all specs. Each spec leaves it without sticky addresses, and with the first settings.
var c *cluster

var _ = BeforeSuite(func(ctx SpecContext) {
	suite.BePatient(50 * time.Millisecond)
	programs, remove, err := fixture.FindPrograms(ctx, "test-scenarios", "ptp", "bridge", "macvlan")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	c = newCluster(ctx, programs)
})

var _ = JustAfterEach(func(ctx SpecContext) {
	if c != nil && CurrentSpecReport().Failed() {
		GinkgoWriter.Println(c.Describe(ctx))
	}
})

// must is short for suite.Must.
func must[T any](value T, err error) T {
	GinkgoHelper()
	return suite.Must(value, err)
}
