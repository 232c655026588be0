// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"slices"
)

// State is the verdict on a part, or the severity of a finding.
type State string

// The states. Scripts may rely on these values.
const (
	Unused  State = "unused" // the cluster does not use this part
	OK      State = "ok"
	Note    State = "note" // only for findings: worth knowing, and the part stays ok
	Warning State = "warning"
	Unknown State = "unknown"
	Failed  State = "failed"
)

// severity orders the states. A higher number is worse.
func (s State) severity() int {
	return slices.Index([]State{Unused, OK, Note, Warning, Unknown, Failed}, s)
}

// PartName names a part of the report.
type PartName string

// The parts. A cluster has those from Agents to Policies. One host has Pools, Records and those from Store on.
const (
	Agents    PartName = "Agents"
	Collector PartName = "Collector"
	Pools     PartName = "Pools"
	Network   PartName = "Network"
	Pods      PartName = "Pods"
	Services  PartName = "Services"
	Records   PartName = "Records"
	KubeProxy PartName = "kube-proxy"
	Policies  PartName = "Policies"   // only if the cluster has NetworkPolicies or Allod's enforcer
	APIServer PartName = "API server" // the only part if the API server is unreachable
	Store     PartName = "Store"
	DELQueue  PartName = "DEL queue"
	ADDs      PartName = "CNI ADDs"
	Journal   PartName = "Journal"
)

// Report is the document that status writes as JSON or YAML.
type Report struct {
	Store string `json:"store"`
	At    string `json:"at"`
	// Healthy is true if status exits with code 0.
	Healthy bool   `json:"healthy"`
	Parts   []Part `json:"parts"`
	// Findings has the worst findings first. Among equals, a cause comes before its effects.
	Findings []Finding `json:"findings"`
}

// Part is the verdict on one part of Allod.
type Part struct {
	Name    PartName `json:"name"`
	State   State    `json:"state"`
	Summary string   `json:"summary"`

	findings []*Finding
}

// Finding is one cause, with everything that it affects.
type Finding struct {
	Code  string   `json:"code"` // stable, so scripts may rely on it
	Part  PartName `json:"part"`
	State State    `json:"state"`
	// Tolerated marks an unknown that a healthy cluster can have forever. It does not change the exit code.
	Tolerated bool     `json:"tolerated,omitempty"`
	Cause     string   `json:"cause"`
	Evidence  []string `json:"evidence,omitempty"`
	Next      string   `json:"next"`              // what to do
	Command   string   `json:"command,omitempty"` // the command that Next introduces
	Nodes     []string `json:"nodes,omitempty"`   // all affected nodes
	Pools     []string `json:"pools,omitempty"`   // all affected pools

	// stopsPods is true if no pod gets an IP on Nodes, or from Pools. Pods that wait there become evidence of this
	// finding, and make it a failure. A finding with the state OK is reported only then.
	stopsPods bool
}

func (p *Part) add(f Finding) { p.findings = append(p.findings, &f) }

// worsen sets the state of the part, unless it is worse already.
func (p *Part) worsen(s State) {
	if s != Note && s.severity() > p.State.severity() {
		p.State = s
	}
}

// isAcceptable reports whether status may exit with code 0 despite the finding.
func (f Finding) isAcceptable() bool {
	return f.Tolerated || f.State.severity() < Unknown.severity()
}

// newReport returns the report with these parts and their findings.
func newReport(store, at string, parts []Part) Report {
	r := Report{Store: store, At: at, Healthy: true, Findings: []Finding{}}
	for _, p := range parts {
		for _, f := range p.findings {
			if f.State == OK {
				continue
			}
			f.Part = p.Name
			p.worsen(f.State)
			r.Healthy = r.Healthy && f.isAcceptable()
			// Several parts can be unknown for one reason, such as a missing permission.
			isRepeated := slices.ContainsFunc(r.Findings, func(o Finding) bool { return o.Code == f.Code && o.Cause == f.Cause })
			if !isRepeated {
				r.Findings = append(r.Findings, *f)
			}
		}
		r.Parts = append(r.Parts, p)
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(b.State.severity(), a.State.severity()) })
	return r
}
