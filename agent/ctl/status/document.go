// SPDX-License-Identifier: Apache-2.0

package status

import (
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/internal/problem"
)

// Report is the document that status writes as JSON or YAML.
type Report struct {
	Store string `json:"store"`
	At    string `json:"at"`
	// Healthy is true if status exits with code 0.
	Healthy bool   `json:"healthy"`
	Parts   []Part `json:"parts"`
	// Findings has the worst findings first.
	Findings []Finding `json:"findings"`
}

// Part is the verdict on one part of Allod.
type Part struct {
	Name    diagnose.PartName `json:"name"`
	State   diagnose.State    `json:"state"`
	Summary string            `json:"summary"`
}

// Finding has the fields of a diagnose.Finding.
type Finding struct {
	Code      string            `json:"code"`
	Reason    string            `json:"reason,omitempty"`
	AppliesTo catalog.Scope     `json:"appliesTo"`
	Part      diagnose.PartName `json:"part"`
	State     diagnose.State    `json:"state"`
	Tolerated bool              `json:"tolerated,omitempty"`
	Cause     string            `json:"cause"`
	Evidence  []string          `json:"evidence,omitempty"`
	Next      string            `json:"next"`
	Command   string            `json:"command,omitempty"`
	Nodes     []string          `json:"nodes,omitempty"`
	Pools     []string          `json:"pools,omitempty"`
	Pods      []string          `json:"pods,omitempty"`

	isObstacle bool // it keeps the report from being healthy
}

// newReport returns the document of a diagnosis. With awaitsChanges it is not healthy while a change is under way.
func newReport(d diagnose.Report, program problem.Program, awaitsChanges bool) Report {
	r := Report{Store: d.Store, At: output.Time(d.At), Healthy: true, Findings: []Finding{}}
	for _, p := range d.Parts {
		r.Parts = append(r.Parts, Part{p.Name, p.State, p.Summary})
	}
	for _, f := range d.Findings {
		found := Finding{
			Code: f.Code, Reason: f.Reason, AppliesTo: f.AppliesTo, Part: f.Part, State: f.State, Tolerated: f.Tolerated, Nodes: f.Nodes, Pools: f.Pools, Pods: f.Pods,
			Cause: f.Cause, Evidence: f.Evidence, Next: f.Advice(), Command: f.Command.For(program),
			isObstacle: f.IsProblem() || (awaitsChanges && f.IsAwaited),
		}
		r.Findings, r.Healthy = append(r.Findings, found), r.Healthy && !found.isObstacle
	}
	return r
}
