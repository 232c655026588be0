// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// complaint is what the log or an Event of an agent says, if the agent cannot write its report.
type complaint struct {
	kind complaintKind
	text string
}

type complaintKind uint8

const (
	noComplaint complaintKind = iota
	otherWarning
	reportRefused
	permissionsMissing
	tokenRefused
)

// errorInLine matches the error in a line of the log, in the format text or json.
var errorInLine = regexp.MustCompile(`\berr"?[=:]("(?:[^"\\]|\\.)*")`)

// findComplaint returns the most telling complaint in a log, and among equals the last.
func findComplaint(log string) (c complaint) {
	for line := range strings.Lines(log) {
		has := func(message string) bool { // Only the start of the message counts, because other fields can hold a user's text.
			return strings.Contains(line, ` msg="`+message) || strings.Contains(line, `,"msg":"`+message)
		}
		kind := otherWarning
		switch {
		case has(auth.LogTokenAccepted):
			c = complaint{}
			continue
		case has(auth.LogTokenRefused):
			kind = tokenRefused
		case has(auth.LogPermissionsMissing):
			kind = permissionsMissing
		case has(nodecheck.LogReportRefused):
			kind = reportRefused
		case !warningLevel.MatchString(line):
			continue
		}
		if match := errorInLine.FindStringSubmatch(line); match != nil && kind >= c.kind {
			text, _ := strconv.Unquote(match[1])
			c = complaint{kind, text}
		}
	}
	return c
}

var warningLevel = regexp.MustCompile(`\blevel"?[=:]"?(WARN|ERROR)\b`)

// withComplaint replaces the guess of a finding about agents that cannot tell what is wrong.
func (f HealthFacts) withComplaint(found Finding) Finding {
	name, nodes := found.Nodes[0], nameAll("node", found.Nodes)
	c := f.complaints[name]
	if c.kind == noComplaint {
		return found
	}
	found.Evidence = append(found.Evidence, fmt.Sprintf("Pod %s reports: %s", f.agents.value[name].Pod, withFullStop(plaintext.Shorten(c.text, maxEventLength))))
	found.State = catalog.Find(found.Code).State
	switch c.kind {
	case tokenRefused:
		found.Code, found.Cause = "CredentialRefused", fmt.Sprintf("The API server refuses the token of the agent on %s.", nodes)
		found.Command = problem.KubectlCommand("-n %s delete pod -l "+ofAllod, f.agents.value[name].Namespace)
	case permissionsMissing, reportRefused:
		found.Code, found.Cause = "PermissionDenied", fmt.Sprintf("The agent on %s lacks a permission or a CRD, so it cannot report its health.", nodes)
		found.Command = problem.Command{}
	case noComplaint, otherWarning:
	}
	return found
}
