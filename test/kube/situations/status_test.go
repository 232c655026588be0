// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"

	"github.com/allod/allod/test/fixture"
)

// report is the output of "status -o json", with the exit code.
type report struct {
	Exit     int
	Healthy  bool
	Parts    []part
	Findings []finding
}

type part struct{ Name, State, Summary string }

type finding struct {
	Code, State, Cause, Next, Command string
	Evidence                          []string
}

func status(ctx context.Context) report {
	GinkgoHelper()
	return statusAs(ctx, cluster.Operator)
}

func statusAs(ctx context.Context, operator fixture.Agent) (r report) {
	GinkgoHelper()
	out := must(operator.Run(ctx, "", "status", "-o", "json"))
	Expect(json.Unmarshal([]byte(out.Stdout), &r)).To(Succeed(), "%+v", out)
	r.Exit = out.Exit
	Expect(r.Exit).To(Equal(map[bool]int{true: 0, false: 3}[r.Healthy]))
	return r
}

// part returns the part with this name, or the zero part.
func (r report) part(name string) part {
	if i := slices.IndexFunc(r.Parts, func(p part) bool { return p.Name == name }); i >= 0 {
		return r.Parts[i]
	}
	return part{}
}

// answer has the words that a finding must contain.
type answer struct {
	code, state           string
	cause, evidence, next []string
}

func containAll(words ...string) types.GomegaMatcher {
	matchers := []types.GomegaMatcher{}
	for _, word := range words {
		matchers = append(matchers, ContainSubstring(word))
	}
	return And(matchers...)
}

// expectIn asserts that the report has a finding with the words of the answer.
func (a answer) expectIn(g Gomega, r report) {
	GinkgoHelper()
	i := slices.IndexFunc(r.Findings, func(f finding) bool { return f.Code == a.code })
	g.Expect(i).NotTo(Equal(-1), "no finding %s in %+v", a.code, r)
	f := r.Findings[i]
	g.Expect(f.State).To(Equal(a.state), "%+v", f)
	g.Expect(f.Cause).To(containAll(a.cause...))
	g.Expect(strings.Join(f.Evidence, " ")).To(containAll(a.evidence...))
	g.Expect(f.Next + " " + f.Command).To(containAll(a.next...))
}

// awaitAnswer waits until status gives the answer, and returns that report.
func awaitAnswer(ctx context.Context, a answer) (r report) {
	GinkgoHelper()
	Eventually(ctx, func(g Gomega) {
		r = status(ctx)
		a.expectIn(g, r)
	}).Should(Succeed())
	AddReportEntry("status", run(ctx, "status").Stdout, ReportEntryVisibilityFailureOrVerbose)
	return r
}

// awaitRootCause is awaitAnswer for the finding that must come first and make status exit with code 3.
func awaitRootCause(ctx context.Context, a answer) report {
	GinkgoHelper()
	r := awaitAnswer(ctx, a)
	Expect(r.Findings[0].Code).To(Equal(a.code), "%+v", r)
	Expect(r.Exit).To(Equal(3))
	return r
}

// awaitHealthy waits until status has no finding at all.
func awaitHealthy(ctx SpecContext) {
	GinkgoHelper()
	Eventually(ctx, status).Should(And(HaveField("Exit", 0), HaveField("Findings", BeEmpty())))
}
