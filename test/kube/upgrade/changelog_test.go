// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

// step is the heading of an upgrade step in the changelog.
type step string

const (
	stepMark       step = "1. Mark the pools of the pod network"
	stepRanges     step = "2. Add ranges for static IPs"
	stepNetworks   step = "3. Check the networks"
	stepNAT        step = "4. Keep the pods' own IPs towards a LAN"
	stepValues     step = "5. Complete the pools in your Helm values"
	stepArgoCD     step = "6. Ask for the pod network under Argo CD"
	stepPolicies   step = "7. Check the NetworkPolicies"
	stepBetaPolicy step = "8. Keep the beta policy for VMs"
	stepBack       step = "Roll back to 04ad5e65"
)

func (s step) read() string {
	GinkgoHelper()
	return suite.ManualSection(today.Root, "../CHANGELOG.md", string(s))
}

// findCommand returns the step's only command that has these words. An indented line continues a command.
func (s step) findCommand(words string) string {
	GinkgoHelper()
	var found []string
	for _, block := range shellBlock.FindAllStringSubmatch(s.read(), -1) {
		for _, command := range regexp.MustCompile(`(?m)^\S.*(\n .*)*`).FindAllString(block[1], -1) {
			if strings.Contains(command, words) {
				found = append(found, command)
			}
		}
	}
	Expect(found).To(HaveLen(1), "commands with %q in the step %q", words, s)
	return found[0]
}

// findQuotation returns the first text in backticks that begins with these words.
func (s step) findQuotation(words string) string {
	GinkgoHelper()
	found := regexp.MustCompile("`(" + regexp.QuoteMeta(words) + "[^`]*)`").FindStringSubmatch(s.read())
	Expect(found).NotTo(BeNil(), "no quotation of %q in the step %q", words, s)
	return found[1]
}

// take runs the step's command that has these words, and returns the lines that it prints.
func (w workstation) take(ctx context.Context, s step, words string, env ...string) []string {
	GinkgoHelper()
	return strings.Split(strings.TrimSpace(w.run(ctx, s.findCommand(words), env...)), "\n")
}

// mark gives a pool the field podNetwork. The API server drops that field until it serves the new CRD.
func (w workstation) mark(ctx context.Context, pool string) {
	GinkgoHelper()
	Eventually(ctx, func() string {
		w.take(ctx, stepMark, "patch", "POOL="+pool)
		return w.run(ctx, "kubectl get ippools.ipam.allod.io "+pool+" -o jsonpath={.spec.podNetwork}")
	}).Should(Equal("true"))
}

// markPodNetwork marks the pools from which the pods of a cluster get their eth0.
func (w workstation) markPodNetwork(ctx context.Context) {
	GinkgoHelper()
	for _, pool := range []string{"default-v4", "default-v6", "scarce"} {
		w.mark(ctx, pool)
	}
}
