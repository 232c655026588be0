// SPDX-License-Identifier: Apache-2.0

//go:build integration

package recovery

import (
	"flag"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

var exhaustive = flag.Bool("exhaustive", false, "run every case of the matrix")

func TestRecovery(t *testing.T) { suite.Run(t, "recovery") }

var (
	programs fixture.Programs
	servers  *apiserver.Pool
)

var _ = BeforeSuite(func(ctx SpecContext) {
	suite.BePatient(200 * time.Millisecond)
	found, remove, err := fixture.FindPrograms(ctx, "test-scenarios", "ptp")
	DeferCleanup(remove)
	programs = must(found, err)
	servers = lab.NewServers(programs)
	DeferCleanup(servers.Close)
	Expect(listCases()).To(ContainElements(shortForm))
})

// must is short for suite.Must.
func must[T any](value T, err error) T {
	GinkgoHelper()
	return suite.Must(value, err)
}
