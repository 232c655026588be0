// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

func TestNetns(t *testing.T) { suite.Run(t, "netns") }

// BeforeSuite prepares these once for all specs.
var (
	workspace *fixture.Workspace
	binDir    string // allod and allod-agent
	cniDir    string // the reference plugins
)

var _ = BeforeSuite(func(ctx SpecContext) {
	programs, remove, err := fixture.FindPrograms(ctx, "test-netns", "ptp", "bridge", "macvlan", "host-device", "host-local")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	binDir, cniDir = programs.Bin, programs.Plugins
	workspace, err = fixture.OpenWorkspace()
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(workspace.Close)
})
