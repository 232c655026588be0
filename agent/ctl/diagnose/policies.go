// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/health/enforcement"
)

// judgePolicies checks that NetworkPolicies are enforced. It returns no part for a cluster that has neither policies
// nor an enforcer that is active or has a problem.
func judgePolicies(f HealthFacts) []Part {
	for _, needed := range []struct {
		what string
		err  error
	}{{"nodes", f.nodes.err}, {"NodeReports", f.reports.err}, {theRecords, f.snapshot.err}} {
		switch {
		case needed.err != nil && f.hasPolicies.value:
			return []Part{unreadPart(Policies, needed.what, needed.err)}
		case needed.err != nil: // Other parts report the error.
			return nil
		}
	}
	known := enforcement.PolicyFacts{HasPolicies: f.hasPolicies.value, Config: f.snapshot.value.Settings(), Now: f.now}
	isEachGapOrdinary := true
	for _, n := range f.nodes.value {
		if report := f.reports.value[n.name]; report != nil && n.isReady {
			reported := enforcement.NodeOf(report)
			reported.Name, reported.IsOutdated = n.name, f.currentReport(n) == nil
			if since, hasPod := f.enforcerSince[n.name]; hasPod && reported.Status == "" { // The report lags behind.
				reported.Status, reported.Reason, reported.Since = metav1.ConditionUnknown, "EnforcerDown", since
				reported.Message = "The node agent has not reported on the enforcer's pod."
			}
			isEachGapOrdinary = isEachGapOrdinary && (!reported.IsOutdated || f.isInOperation(n))
			known.Nodes = append(known.Nodes, reported)
		}
	}
	v := enforcement.Judge(known)
	other := known.Config.NetworkPolicyEnforcer
	mayHaveGaps := f.hasPolicies.err != nil && other == "" && v.Enforcing < v.Nodes
	if !known.HasPolicies && v.Enforcing == 0 && len(v.Problems) == 0 && !mayHaveGaps {
		return nil
	}

	p := Part{Name: Policies, State: OK, Summary: fmt.Sprintf("enforced on %d/%d nodes", v.Enforcing, v.Nodes)}
	switch {
	case other != "":
		p.State, p.Summary = Unused, "left to "+other
	case len(known.Nodes) == 0:
		p.State, p.Summary = Unknown, "no node has reported"
	case v.Nodes == 0:
		p.State, p.Summary = Unused, "left to another network"
	case v.Has(enforcement.NotInstalled):
		p.Summary = "not enforced"
	case v.Enforcing < v.Nodes && len(v.Problems) == 0 && known.HasPolicies && !isEachGapOrdinary: // The part Agents reports the outdated reports.
		p.State = Unknown
	}
	if mayHaveGaps {
		p.Summary = "cannot be read"
		p.add(unreadFinding("NetworkPolicies", f.hasPolicies.err))
	}
	for _, problem := range v.Problems {
		found := Finding{Code: problem.Code(), State: stateOfPolicyProblem(problem), Cause: problem.Cause(), Nodes: problem.Nodes}
		found.IsAwaited = found.State == Note
		found.Next, found.Command = problem.Advice()
		p.add(found)
	}
	return []Part{p}
}

// stateOfPolicyProblem returns Failed only if policies depend on Allod's enforcer. An operator who has turned it off
// gets a warning.
func stateOfPolicyProblem(p enforcement.Problem) State {
	isEnforcerAtFault := p.Kind == enforcement.Broken || p.Kind == enforcement.Missing
	switch {
	case p.Kind == enforcement.Starting: // It may still fail, so --wait must not end before.
		return Note
	case p.IsGap && isEnforcerAtFault:
		return Failed
	}
	return Warning
}
