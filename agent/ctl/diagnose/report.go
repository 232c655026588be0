// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/internal/problem"
)

// State is the verdict on a part, or the severity of a finding.
type State = catalog.State

// The states.
const (
	Unused  = catalog.Unused
	OK      = catalog.OK
	Note    = catalog.Note
	Warning = catalog.Warning
	Unknown = catalog.Unknown
	Failed  = catalog.Failed
)

// PartName names a part of the report.
type PartName string

// The parts. A cluster has those from Agents to Webhooks. One host has Pools, Records and those from Store on.
const (
	Agents       PartName = "Agents"
	Collector    PartName = "Collector"
	Pools        PartName = "Pools"
	Network      PartName = "Network"
	Pods         PartName = "Pods"
	Services     PartName = "Services"
	Records      PartName = "Records"
	KubeProxy    PartName = "kube-proxy"
	Policies     PartName = "Policies"     // only if the cluster has NetworkPolicies, or Allod's enforcer is not idle
	Webhooks     PartName = "Webhooks"     // only with a finding
	Installation PartName = "Installation" // the only part if Allod is not installed
	APIServer    PartName = "API server"   // the only part if the API server is unreachable
	Store        PartName = "Store"
	DELQueue     PartName = "DEL queue"
	ADDs         PartName = "CNI ADDs"
	Journal      PartName = "Journal"
)

// Report is the diagnosis.
type Report struct {
	Store string
	At    time.Time
	Parts []Part
	// Findings has the worst findings first.
	Findings []Finding
}

// IsHealthy reports whether no finding is a problem.
func (r Report) IsHealthy() bool { return !slices.ContainsFunc(r.Findings, Finding.IsProblem) }

// AboutNode returns the findings that affect a node.
func (r Report) AboutNode(name string) []Finding {
	return r.filter(func(f Finding) bool { return f.affectsAllNodes || slices.Contains(f.Nodes, name) })
}

// AboutPool returns the findings that affect a pool.
func (r Report) AboutPool(name string) []Finding {
	return r.filter(func(f Finding) bool { return slices.Contains(f.Pools, name) })
}

// AboutPod returns the findings that name a running pod, given as NAMESPACE/NAME.
func (r Report) AboutPod(name string) []Finding {
	found := r.filter(func(f Finding) bool { return slices.Contains(f.Pods, name) })
	for i, f := range found {
		found[i] = f.forPod(name)
	}
	return found
}

// AboutPart returns the findings of a part.
func (r Report) AboutPart(name PartName) []Finding {
	return r.filter(func(f Finding) bool { return f.Part == name })
}

// Unread returns the findings about the sources that could not be read.
func (r Report) Unread() []Finding { return r.filter(func(f Finding) bool { return f.isUnread }) }

func (r Report) filter(matches func(Finding) bool) []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return !matches(f) })
}

// Part is the verdict on one part of Allod.
type Part struct {
	Name    PartName
	State   State
	Summary string

	findings []*Finding
}

// Finding is one cause, with everything that it affects.
type Finding struct {
	Code      string // stable, so scripts may rely on it
	Reason    string // why pods wait, if that is known; a code too
	AppliesTo catalog.Scope
	Part      PartName
	State     State
	// Tolerated marks an unknown that a healthy cluster can have forever.
	Tolerated bool
	// IsAwaited marks a finding that is no problem, but says that a change is still under way.
	IsAwaited bool
	Cause     string
	Evidence  []string
	Next      string // what to do
	Lead      string // the sentence that introduces Command, unless Next does
	Command   problem.Command
	Nodes     []string // all affected nodes
	Pools     []string // all affected pools
	Networks  []string // the affected secondary networks, by the names in their CNI configurations
	Pods      []string // the running pods that it names, as NAMESPACE/NAME

	// effects says what the cause stops on its Nodes, and with NewPods also that its Pools serve no pod. A finding
	// with the state OK is reported only if a pod waits because of it.
	effects                              Effect
	definition                           string            // the network on which the cause fails every ADD
	webhook                              string            // the admission webhook that is the cause
	bridge                               string            // the bridge that cuts VMs off on its node
	stopped                              map[string]Effect // by node; it also has the effects of consequences
	affectsAllNodes, isUnread, isOfAudit bool
}

// Advice returns the sentences before the command.
func (f Finding) Advice() string { return strings.TrimSpace(f.Next + " " + f.Lead) }

// WithoutCommand returns f without its command, and without the text that introduces it.
func (f Finding) WithoutCommand() Finding {
	if f.Lead == "" {
		f.Next = ""
	}
	f.Lead, f.Command = "", problem.Command{}
	return f
}

// forDetails introduces a command that only explains.
const forDetails = "For details:"

// complete returns f with the table's values for all that its rule has left open.
func (f Finding) complete() Finding {
	row := catalog.Find(cmp.Or(f.Reason, f.Code))
	if f.State != Unknown && f.Reason == "" { // An unproven cause explains nothing, and nor does a waiting pod.
		f.effects = cmp.Or(f.effects, row.Stops)
	}
	f.AppliesTo, f.State, f.Next = cmp.Or(f.AppliesTo, row.AppliesTo), cmp.Or(f.State, row.State), cmp.Or(f.Next, row.Remedy)
	return f
}

// scopeOfParts is for the codes of other tables.
var scopeOfParts = map[PartName]catalog.Scope{Network: catalog.PodNetwork, KubeProxy: catalog.PodNetwork, Policies: catalog.PodNetwork, Services: catalog.Services}

func (p *Part) add(f Finding) *Finding {
	f = f.complete()
	f.AppliesTo = cmp.Or(f.AppliesTo, scopeOfParts[p.Name], catalog.All)
	for _, node := range f.Nodes {
		f.stop(node, f.effects)
	}
	p.findings = append(p.findings, &f)
	return &f
}

// worsen sets the state of the part, unless it is worse already.
func (p *Part) worsen(s State) {
	if s != Note && s.Severity() > p.State.Severity() {
		p.State = s
	}
}

// IsProblem reports whether something has failed, or lacks evidence that a healthy cluster would give.
func (f Finding) IsProblem() bool { return !f.Tolerated && f.State.Severity() >= Unknown.Severity() }

// newReport returns the report with these parts and their findings.
func newReport(store string, at time.Time, parts []Part) Report {
	r := Report{Store: store, At: at}
	for _, p := range parts {
		for _, f := range p.findings {
			if f.State == OK {
				continue
			}
			f.Part = p.Name
			p.worsen(f.State)
			// Several parts can be unknown for one reason, such as a missing permission.
			isRepeated := slices.ContainsFunc(r.Findings, func(o Finding) bool { return o.Code == f.Code && o.Cause == f.Cause })
			if !isRepeated {
				r.Findings = append(r.Findings, *f)
			}
		}
		r.Parts = append(r.Parts, p)
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(b.State.Severity(), a.State.Severity()) })
	return r
}
