// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"os/exec"
	"path/filepath"
	"regexp"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

// stays is a thing that an uninstallation leaves on purpose.
type stays struct {
	line  *regexp.Regexp // in an inventory
	words string         // in the section "What stays" of the manual
}

var staying = []stays{
	{regexp.MustCompile(`^cluster events[ .]`), "| Events "},
	{regexp.MustCompile(`^\S+ sysctl ipv[46]/conf/(all|default|lo|eth0)/(forwarding|rp_filter|accept_ra):`), "`forwarding`, `rp_filter` and `accept_ra`"},
	{regexp.MustCompile(`^\S+ sysctl ipv4/conf/all/accept_redirects:`), "`accept_redirects`"},
	{regexp.MustCompile(`^\S+ file /var/lib/cni/results d`), "`/var/lib/cni`"},
}

func manualSection(page, heading string) string {
	GinkgoHelper()
	return suite.ManualSection(programs.Root, page, heading)
}

// uninstallSteps returns the commands of the manual for a cluster that was installed with this tool.
func uninstallSteps(tool string) (commands []string) {
	GinkgoHelper()
	step := regexp.MustCompile("```sh\n +(.*)\n +```|\\| " + regexp.QuoteMeta(tool) + " \\| `(.*)` \\|")
	for _, m := range step.FindAllStringSubmatch(manualSection("upgrade.md", "Uninstall"), -1) {
		commands = append(commands, m[1]+m[2])
	}
	Expect(commands).To(HaveLen(4), "steps of the manual for %s", tool)
	for _, s := range staying {
		Expect(manualSection("upgrade.md", "What stays")).To(ContainSubstring(s.words))
	}
	return commands
}

// workstation is an administrator's shell. It has kubectl, kubectl-allod and helm, and runs in the
// directory of the release.
type workstation struct{ home apiserver.Workstation }

func (c *cluster) workstation() workstation {
	GinkgoHelper()
	tools := map[string]string{"kubectl-allod": filepath.Join(programs.Bin, "allod-agent"), "helm": release.helm}
	return workstation{suite.Must(c.server.Workstation(GinkgoT().TempDir(), tools))}
}

// command replaces the shell by the program, so that a kill reaches the program.
func (w workstation) command(ctx context.Context, line string) *exec.Cmd {
	cmd := w.home.Command(ctx, "exec "+line)
	cmd.Dir = release.dir
	return cmd
}

// killAt runs a command line, and kills it as soon as it has printed these words.
func (w workstation) killAt(ctx context.Context, line, words string) {
	GinkgoHelper()
	out := gbytes.NewBuffer()
	cmd := w.command(ctx, line)
	cmd.Stdout, cmd.Stderr = out, GinkgoWriter
	Expect(cmd.Start()).To(Succeed())
	defer func() {
		_ = cmd.Process.Kill() // the command may have just ended
		_ = cmd.Wait()
	}()
	Eventually(out, patience).Should(gbytes.Say(words))
}

// try runs a command line, and returns its output.
func (w workstation) try(ctx context.Context, line string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	out, err := w.command(ctx, line).CombinedOutput()
	GinkgoWriter.Printf("$ %s\n%s", line, out)
	return string(out), err
}

// run runs command lines that must succeed, and returns their output.
func (w workstation) run(ctx context.Context, lines ...string) (all string) {
	GinkgoHelper()
	for _, line := range lines {
		out, err := w.try(ctx, line)
		Expect(err).NotTo(HaveOccurred(), "%s\n%s", line, out)
		all += out
	}
	return all
}
