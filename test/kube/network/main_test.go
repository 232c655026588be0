// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

func TestNetwork(t *testing.T) { suite.Run(t, "network") }

var (
	programs fixture.Programs
	servers  *apiserver.Pool
)

var _ = BeforeSuite(func(ctx SpecContext) {
	suite.BePatient(50 * time.Millisecond)

	found, remove, err := fixture.FindPrograms(ctx, "test-kube", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	programs = found
	servers = lab.NewServers(programs)
	DeferCleanup(servers.Close)
})

// must is short for suite.Must.
func must[T any](value T, err error) T {
	GinkgoHelper()
	return suite.Must(value, err)
}
