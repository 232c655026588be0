// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cluster

import (
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kernel/guest"
)

func TestCluster(t *testing.T) { suite.Run(t, "cluster") }

var programs fixture.Programs

var _ = BeforeSuite(func(ctx SpecContext) {
	Expect(guest.Check(ctx)).To(Succeed())
	suite.BePatient(500 * time.Millisecond) // polls take the agents' only processor

	found, remove, err := fixture.FindPrograms(ctx, "test-kernel", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	programs = found
})
