// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestPolicies(t *testing.T) {
	const works, broken = "True/OK", "False/KernelUnsupported"
	noPolicies := func(f *HealthFacts) { f.hasPolicies.value = false }
	noPermission := func(f *HealthFacts) { f.hasPolicies = sourceOf(false, forbidden) }
	for name, tt := range map[string]struct {
		conditions []string // of n1 and n2, each ten seconds old
		change     func(*HealthFacts)
		part       string // its state and summary; "" if there is no such part
		findings   string // of all parts
		unhealthy  bool
	}{
		"neither policies nor an enforcer": {change: noPolicies},
		"no enforcer is only a warning":    {part: "warning: not enforced", findings: "PoliciesNotEnforced[n1 n2]"},
		"idle enforcers":                   {conditions: []string{"True/Idle", "True/Idle"}, change: noPolicies},
		"the first policy":                 {conditions: []string{works, "True/Idle"}, part: "ok: enforced on 1/2 nodes", findings: "EnforcerStarting[n2]"},
		"all nodes enforce":                {conditions: []string{works, works}, part: "ok: enforced on 2/2 nodes"},
		"a kernel lacks a module": {
			conditions: []string{works, broken}, part: "failed: enforced on 1/2 nodes", findings: "KernelUnsupported[n2]", unhealthy: true,
		},
		"no policy needs the broken enforcer": {
			conditions: []string{works, broken}, change: noPolicies, part: "warning: enforced on 1/2 nodes", findings: "KernelUnsupported[n2]",
		},
		"a node is left out": {conditions: []string{works}, part: "failed: enforced on 1/2 nodes", findings: "EnforcerMissing[n2]", unhealthy: true},
		"a rolling restart": {
			conditions: []string{"Unknown/Starting", "Unknown/Starting"}, part: "ok: enforced on 0/2 nodes", findings: "EnforcerStarting[n1 n2]",
		},
		"a dead enforcer": {
			conditions: []string{works, "False/EnforcerDown"}, part: "failed: enforced on 1/2 nodes", findings: "EnforcerDown[n2]", unhealthy: true,
		},
		"a pod that is not reported yet": {
			conditions: []string{works}, part: "ok: enforced on 1/2 nodes", findings: "EnforcerStarting[n2]",
			change: func(f *HealthFacts) {
				f.enforcerSince = map[string]time.Time{"n2": now}
			},
		},
		"warnings": {
			conditions: []string{"True/NoNRI", "True/ForgedSource"}, part: "warning: enforced on 2/2 nodes", findings: "ForgedSource[n2] NoNRI[n1]",
		},
		"another enforcer": {
			change: func(f *HealthFacts) {
				f.snapshot.value.Config = &datastore.Config{NetworkPolicyEnforcer: "kube-router"}
			},
			part: "unused: left to kube-router",
		},
		"an outdated report proves nothing": {
			conditions: []string{works, works}, change: func(f *HealthFacts) { f.report("n2").PodUID = "earlier" },
			part: "unknown: enforced on 1/2 nodes", findings: "ReportMissing[n2]", unhealthy: true,
		},
		"no permission":                         {change: noPermission, part: "unknown: cannot be read", findings: "PermissionMissing[]", unhealthy: true},
		"no permission where all nodes enforce": {conditions: []string{works, works}, change: noPermission, part: "ok: enforced on 2/2 nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthyFacts(2)
			f.hasPolicies.value = true
			for i, condition := range tt.conditions {
				status, reason, _ := strings.Cut(condition, "/")
				f.report(f.nodes.value[i].name).Conditions = []metav1.Condition{{
					Type: v1alpha1.ConditionNetworkPolicyEnforced, Status: metav1.ConditionStatus(status), Reason: reason,
					LastTransitionTime: metav1.NewTime(now.Add(-10 * time.Second)),
				}}
			}
			if tt.change != nil {
				tt.change(&f)
			}
			r, part := Judge(f, problem.Agent), ""
			if last := r.Parts[len(r.Parts)-1]; last.Name == Policies {
				part = fmt.Sprintf("%s: %s", last.State, last.Summary)
			}
			var findings []string
			for _, found := range r.Findings {
				findings = append(findings, fmt.Sprint(found.Code, found.Nodes))
			}
			got := strings.Join(findings, " ")
			if part != tt.part || got != tt.findings || r.IsHealthy() == tt.unhealthy {
				t.Errorf("got %q, %q, healthy %t; want %q, %q, %t", part, got, r.IsHealthy(), tt.part, tt.findings, !tt.unhealthy)
			}
		})
	}
}
