// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

var _ = Describe("The demonstration on one host", Ordered, func() {
	var binary string

	BeforeAll(func(ctx SpecContext) {
		binary = filepath.Join(GinkgoT().TempDir(), "demo")
		Expect(fixture.BuildPackage(ctx, suite.Must(fixture.ModuleRoot(ctx)), "./test/demo", binary)).To(Succeed())
	})

	// The demonstration gets only the plugin and no API server, and it must leave no workspace.
	runDemo := func(ctx SpecContext, env ...string) (string, error) {
		GinkgoHelper()
		pluginOnly := GinkgoT().TempDir()
		Expect(os.WriteFile(filepath.Join(pluginOnly, "allod"), suite.Must(os.ReadFile(filepath.Join(binDir, "allod"))), 0o755)).To(Succeed())
		cmd := exec.CommandContext(ctx, binary)
		cmd.Env = append(append(os.Environ(), "ALLOD_BIN="+pluginOnly, "KUBE_APISERVER=", "ETCD="), env...)
		out, err := cmd.CombinedOutput()
		Expect(filepath.Glob(fmt.Sprintf("%s/%d-*", fixture.WorkspaceRoot, cmd.Process.Pid))).To(BeEmpty())
		return string(out), err
	}

	It("connects containers, and releases every address", func(ctx SpecContext) {
		out, err := runDemo(ctx)
		Expect(err).NotTo(HaveOccurred(), out)
		Expect(strings.Count(out, "answered")).To(Equal(6), "3 pairs of containers, in 2 families")
		Expect(out).To(And(MatchRegexp(`gold +is refused: .*in use`), HaveSuffix("\n0 allocated\n")))
	})

	It("fails if an address is left", func(ctx SpecContext) {
		out, err := runDemo(ctx, "PLANT=1")
		Expect(err).To(HaveOccurred(), out)
		Expect(out).To(And(ContainSubstring("\n2 allocated\n"), ContainSubstring("belongs to green")))
	})
})
