// SPDX-License-Identifier: Apache-2.0

package network

import (
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

func TestNetwork(t *testing.T) { suite.Run(t, "network") }

var programs fixture.Programs

var _ = BeforeSuite(func(ctx SpecContext) {
	SetDefaultEventuallyTimeout(fixture.Patience)
	SetDefaultEventuallyPollingInterval(50 * time.Millisecond)
	EnforceDefaultTimeoutsWhenUsingContexts()

	found, remove, err := fixture.FindPrograms(ctx, "test-kube", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	programs = found
})

// must returns the value of a call that has to succeed.
func must[T any](value T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())
	return value
}
