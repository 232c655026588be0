// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

func TestUpgrade(t *testing.T) { suite.Run(t, "upgrade") }

// version has the manifests and the programs of one version of Allod.
type version struct {
	name string
	fixture.Programs
}

func (v *version) agent() string { return filepath.Join(v.Bin, "allod-agent") }

// BeforeSuite finds the programs.
var released, today = &version{name: "the released version"}, &version{name: "today's version"}

var _ = BeforeSuite(func(ctx SpecContext) {
	suite.BePatient(50 * time.Millisecond)

	found, remove, err := fixture.FindPrograms(ctx, "test-upgrade", "ptp", "portmap", "macvlan", "bridge")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	today.Programs = found

	root := os.Getenv("ALLOD_RELEASED")
	Expect(root).NotTo(BeEmpty(), "ALLOD_RELEASED is not set to the tree of the released version: run `make test-upgrade`")
	released.Programs = fixture.Programs{Root: root, Bin: filepath.Join(root, "bin"), Plugins: found.Plugins}
	Expect(fixture.NeedFiles(released.Bin, "make released", "allod", "allod-agent")).To(Succeed())
})

// must is short for suite.Must.
func must[T any](value T, err error) T {
	GinkgoHelper()
	return suite.Must(value, err)
}
