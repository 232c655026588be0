// SPDX-License-Identifier: Apache-2.0

//go:build integration

package demo

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	"github.com/onsi/gomega/gexec"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

func TestDemo(t *testing.T) { suite.Run(t, "demo") }

// demoPatience is the limit for a whole run, which waits for many events.
const demoPatience = 3 * fixture.Patience

var _ = Describe("the demonstration", Ordered, ContinueOnFailure, func() {
	var (
		programs fixture.Programs
		binary   string
	)

	BeforeAll(func(ctx SpecContext) {
		suite.BePatient(50 * time.Millisecond)
		found, remove, err := fixture.FindPrograms(ctx, "test-scenarios", "ptp")
		DeferCleanup(remove)
		programs = suite.Must(found, err)
		dir := GinkgoT().TempDir()
		Expect(os.Chmod(dir, 0o755)).To(Succeed()) // for the user without root
		binary = filepath.Join(dir, "demo")
		Expect(fixture.BuildPackage(ctx, programs.Root, "./test/demo/cluster", binary)).To(Succeed())
	})

	startAs := func(user *syscall.Credential, env ...string) *gexec.Session {
		cmd := exec.Command(binary)
		cmd.Env = append(append(os.Environ(), "ALLOD_BIN="+programs.Bin), env...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: user}
		run := suite.Must(gexec.Start(cmd, GinkgoWriter, GinkgoWriter))
		DeferCleanup(func() { run.Kill().Wait() })
		return run
	}
	start := func(env ...string) *gexec.Session { return startAs(nil, env...) }

	// ends also checks that the run left no workspace, which would have its namespaces and files.
	ends := func(run *gexec.Session, code int) (stdout, stderr string) {
		GinkgoHelper()
		Eventually(run, demoPatience).Should(gexec.Exit(code))
		Expect(filepath.Glob(fmt.Sprintf("%s/%d-*", fixture.WorkspaceRoot, run.Command.Process.Pid))).To(BeEmpty())
		return string(run.Out.Contents()), string(run.Err.Contents())
	}

	It("reaches pods and the outside, and gives everything back", func() {
		out, _ := ends(start(), 0)
		Expect(strings.Count(out, "answered")).To(Equal(20), "6 pairs of pods and 4 ways out, in 2 families")
		Expect(strings.Count(out, "borrowed from node-a")).To(Equal(2))
		Expect(out).To(MatchRegexp(`node-b +allod-vxlan sent [1-9]`))
		Expect(out).To(HaveSuffix("\n0 allocated\n"))
	})

	It("finds a planted leftover", func() {
		out, complaint := ends(start("PLANT=1"), 1)
		Expect(out).To(HaveSuffix("\n2 allocated\n"))
		for _, words := range []string{"2 addresses are left", "10.64.", "fd00:64::", "green"} {
			Expect(complaint).To(ContainSubstring(words))
		}
	})

	It("fails without the agent of one node", func() {
		_, complaint := ends(start("NO_AGENT=1"), 1)
		Expect(complaint).To(ContainSubstring("node-b has no pod network"))
	})

	DescribeTable("leaves nothing when it is interrupted",
		func(output string) {
			run := start()
			Eventually(run, demoPatience).Should(gbytes.Say(output))
			ends(run.Terminate(), 130)
		},
		Entry("while the cluster starts", `\[1/`),
		Entry("while pods start", `\n  red `),
	)

	It("says what to do without root", func() {
		_, complaint := ends(startAs(&syscall.Credential{Uid: 65534, Gid: 65534}), 1)
		Expect(complaint).To(ContainSubstring("run `make demo-cluster` as root"))
	})
})
