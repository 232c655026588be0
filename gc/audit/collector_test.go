// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
)

// A fault that the collector corrects is a notice while a collector runs. Every other fault stays
// a problem.
func TestWithCollector(t *testing.T) {
	const grace = 15 * time.Minute
	for _, tc := range []struct {
		name   string
		code   Code
		reason owner.Reason
		is     owner.Presence
		grace  time.Duration
		want   Severity
		action string
	}{
		{"a leak, and one runs", LeakedAddress, owner.OwnerGone, owner.Present, grace, SeverityNotice, "nothing: "},
		{"a leak, and none runs", LeakedAddress, owner.OwnerGone, owner.Absent, grace, SeverityProblem, `"allod-agent release 10.64.0.9"`},
		{"a leak, and nobody knows", LeakedAddress, owner.OwnerGone, owner.Unknown, grace, SeverityProblem, "start the collector"},
		{"a leak, and the collection is off", LeakedAddress, owner.OwnerGone, owner.Present, 0, SeverityProblem, `"allod-agent release 10.64.0.9": leaked IPs are not released automatically`},
		{"of a gone node that is collected all the same", LeakedAddress, owner.NodeGone, owner.Present, 0, SeverityNotice, "nothing: "},
		{"a gone node", NodeMissing, "", owner.Present, 0, SeverityNotice, "nothing: "},
		{"a deleted pool", PoolTerminating, "", owner.Present, grace, SeverityNotice, "nothing: "},
		{"used by two", UsedByAnother, "", owner.Present, grace, SeverityProblem, "delete the pod"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a := &audit{}
			a.add(tc.code, problem.About(problem.KindAddress, "10.64.0.9"), "").Reason = tc.reason
			got := WithCollector(a.findings, tc.is, tc.grace)[0]
			if got.Severity != tc.want || !strings.Contains(got.Action.String(), tc.action) {
				t.Errorf("a %s: %s; want a %s: %s", got.Severity, got.Action.String(), tc.want, tc.action)
			}
		})
	}
}
