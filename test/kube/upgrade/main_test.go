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

// fromFirstRelease says that the released version is 791aff3. It has no ready file and no tunnel, and
// gives addresses only to pods, so other specs apply to it than to later releases.
var fromFirstRelease = filepath.Base(os.Getenv("ALLOD_RELEASED")) == "allod-791aff3"

// fromBeforeRanges says that the released version is 791aff3 or 186699b. These know no ranges, address spaces,
// strangers or devices, so the specs check that they do no harm to such records.
var fromBeforeRanges = fromFirstRelease || filepath.Base(os.Getenv("ALLOD_RELEASED")) == "allod-186699b"

// fromBeforeNodeSubnets says that the released version is 6287438 or older, and does not know nodeSubnets.
var fromBeforeNodeSubnets = fromBeforeRanges || filepath.Base(os.Getenv("ALLOD_RELEASED")) == "allod-6287438"

// fromBeforeLedger says that the released version is 2dff8c2 or older. Its nodes keep no ledger, and it does not know rangesOnly.
var fromBeforeLedger = fromBeforeNodeSubnets || filepath.Base(os.Getenv("ALLOD_RELEASED")) == "allod-2dff8c2"

// fromBeforeHosts says that the released version is f017f246 or older, and does not know the hosts of a reservation.
var fromBeforeHosts = fromBeforeLedger || filepath.Base(os.Getenv("ALLOD_RELEASED")) == "allod-f017f246"

func (v *version) isFirstRelease() bool { return v == released && fromFirstRelease }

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
