// SPDX-License-Identifier: Apache-2.0

// Package enforcement decides whether the NetworkPolicies of a cluster are enforced, and words the warnings. The
// collector and "allod-agent status" both use it, so that they agree. The package does no I/O.
package enforcement

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore"
)

// StartPatience is how long the enforcer of a node may take to start or to be replaced.
const StartPatience = 2 * time.Minute

// Reasons of the condition NetworkPolicyEnforced.
const (
	reasonOK        = "OK"        // the enforcer is active, and has no warning
	ReasonIdle      = "Idle"      // the enforcer has found that the node does not need it
	ReasonTurnedOff = "TurnedOff" // a setting keeps the enforcer idle
)

// PolicyFacts are the input of Judge.
type PolicyFacts struct {
	HasPolicies bool
	Config      datastore.Config
	// Nodes are the Ready nodes that have a NodeReport, in any order.
	Nodes []NodeFacts
	Now   time.Time
}

// Verdict is the result of Judge.
type Verdict struct {
	// Nodes counts the nodes on which Allod is the pods' network. Enforcing counts those of them whose current
	// report says that policies are enforced.
	Nodes, Enforcing int
	Problems         []Problem
}

// Gaps returns the problems that leave existing policies unenforced.
func (v Verdict) Gaps() []Problem {
	return slices.DeleteFunc(slices.Clone(v.Problems), func(p Problem) bool { return !p.IsGap })
}

// CountUnenforced returns the number of nodes on which existing policies are not enforced.
func (v Verdict) CountUnenforced() (nodes int) {
	for _, p := range v.Gaps() {
		nodes += len(p.Nodes)
	}
	return nodes
}

// Has reports whether the verdict has a problem of this kind.
func (v Verdict) Has(kind Kind) bool {
	return slices.ContainsFunc(v.Problems, func(p Problem) bool { return p.Kind == kind })
}

// Judge finds the nodes on which policies are not enforced, and the problems that enforcers report. A node is in at
// most one Problem. The order of the problems does not depend on that of the nodes.
func Judge(f PolicyFacts) Verdict {
	var v Verdict
	hasAnyEnforcer := slices.ContainsFunc(f.Nodes, NodeFacts.hasEnforcer)
	byName := slices.SortedFunc(slices.Values(f.Nodes), func(a, b NodeFacts) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range byName {
		isOwn := n.isOnAllodNetwork(f.Config)
		if isOwn {
			v.Nodes++
		}
		if isOwn && n.IsEnforced() && !n.isBypassed() && !n.IsOutdated {
			v.Enforcing++
		}
		isAtRisk := n.NeedsEnforcer(f.HasPolicies, f.Config)
		// The time may come from the node's clock. One that is far ahead must not hide a fault.
		isRecent := f.Now.Sub(n.Since).Abs() < StartPatience

		switch {
		case isAtRisk && n.isBypassed():
			v.add(n, Problem{Kind: Bypassed, Reason: n.Plugin, IsGap: true})
		case n.Reason == ReasonIdle:
			if isAtRisk && !n.IsOutdated { // An enforcer that cannot see the policies reports that itself.
				v.add(n, Problem{Kind: Starting})
			}
		case n.Reason == ReasonTurnedOff:
			if isAtRisk {
				v.add(n, Problem{Kind: NotInstalled, IsGap: true})
			}
		case n.IsEnforced():
			if n.Reason != reasonOK {
				v.add(n, Problem{Kind: Caution, Reason: n.Reason})
			}
		case n.Status == metav1.ConditionUnknown && isRecent:
			v.add(n, Problem{Kind: Starting})
		case n.hasEnforcer():
			v.add(n, Problem{Kind: Broken, Reason: n.Reason, IsGap: isAtRisk})
		case !isAtRisk:
		case isRecent && (hasAnyEnforcer || n.HadEnforcer): // The node is new, or its enforcer's pod is being replaced.
			v.add(n, Problem{Kind: Starting})
		case hasAnyEnforcer:
			v.add(n, Problem{Kind: Missing, IsGap: true})
		default:
			v.add(n, Problem{Kind: NotInstalled, IsGap: true})
		}
	}
	slices.SortStableFunc(v.Problems, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), strings.Compare(a.Reason, b.Reason))
	})
	return v
}

// add adds the node to the problem that is like p, or adds p with that node.
func (v *Verdict) add(n NodeFacts, p Problem) {
	i := slices.IndexFunc(v.Problems, func(o Problem) bool { return o.Kind == p.Kind && o.Reason == p.Reason && o.IsGap == p.IsGap })
	if i < 0 {
		i, p.message = len(v.Problems), n.Message
		v.Problems = append(v.Problems, p)
	}
	known := &v.Problems[i]
	known.Nodes = append(known.Nodes, n.Name)
	known.haveOtherMessages = known.haveOtherMessages || n.Message != known.message
}
