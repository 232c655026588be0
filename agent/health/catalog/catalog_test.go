// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/reference"
	"github.com/allod/allod/tunnel"
)

// released are the codes of 04ad5e65.
const released = `ADDsRefused APIServerUnreachable AddressOutsideNetwork AgentMissing AgentNotReady AgentNotRunning AgentStarting
AnnotationIgnored AutomaticPoolWithoutTunnel BridgeIsolated BridgeMismatch BroadcastInUse CRDMissing ClockSkew CollectorDown ConntrackFull
ContainersUnseen CredentialRefused DELsGivenUp DELsQueued DiskFull FlannelLeftovers HostPortRulesLost JournalIncomplete JournalUnusable
KubeProxyMissing KubeProxyNotRunning KubeProxyOutdated MigrationBreaksService MultusBypassed MultusDisabledByCilium NetworkIgnoresPools
NetworkInvalid NetworkNotFound NetworkNotReady NetworkOutdated NoActivePool NoAnnouncer NoLeader NoNodes NoPoolForNetwork NoPoolForNode
NoPoolOfFamily NoPools NodeLeaving NodeNotReady NodeRenamed NodeStillOutOfService NodeUnreachable NotInstalled NotProbedYet NotReady
OwnersUnknown PermissionDenied PermissionMissing PluginNotFound PodLacksNetwork PodRouteLost PodsOutsidePools PodsStalled PodsWaiting
PoolEditPending PoolFull PoolHasNodeIP PoolNarrowerThanLink PoolNearlyFull PoolNotActive PoolOutsideLink PoolOverlapsNodes PoolReserved
PoolSelectsNoNode PoolSharedWithPlugin PoolWithoutGateway PoolWithoutNAT ProbesOff RangeFull RangeNearlyFull RangeNeedsLabels RangesLost
ReadFailed ReportMissing ReservationOutsideNetwork RolloutUnfinished RouterIPInUse RuntimeHasNoNetwork RuntimeNotFound SecondDefaultRoute
ServicesUnreachable SeveralInstallations StoreUnreadable VersionSkew`

// retired are the released codes whose cause can no longer occur, each with the reason.
var retired = map[string]string{
	"AutomaticPoolWithoutTunnel": "such a pool is a LAN pool, whose IPs ordinary pods do not get",
	"SecondDefaultRoute":         "a network implies no default route for a sandbox that has one",
}

// Scripts rely on a released code, so it keeps its row and its rule.
func TestReleasedCodesStay(t *testing.T) {
	rules, _ := filepath.Glob("../../ctl/diagnose/*.go")
	checks, _ := filepath.Glob("../../installation/preflight/*.go")
	var source []byte
	for _, file := range append(slices.Concat(rules, checks), "../../node/checks.go", "../../../gc/audit/kinds.go") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(file, "_test.go") {
			source = append(source, text...)
		}
	}
	for code := range strings.FieldsSeq(released) {
		exists := Find(code).Code != "" && strings.Contains(string(source), `"`+code+`"`)
		if !exists && retired[code] == "" {
			t.Errorf("the released code %s is gone: if its cause can no longer occur, add it to retired", code)
		}
		if exists && retired[code] != "" {
			t.Errorf("the retired code %s is in use", code)
		}
	}
	for _, m := range regexp.MustCompile(`(?:\bCode:|\.Code(?:, [\w.]+)* =) "(\w+)"[,\n]`).FindAllSubmatch(source, -1) {
		if Find(string(m[1])).Code == "" {
			t.Errorf("a rule has the code %s, which the table lacks", m[1])
		}
	}
}

// docs/findings.md has the codes of all commands in one table.
func TestReferenceOfFindings(t *testing.T) {
	var rows [][]string
	add := func(code, command, severity, meaning string) {
		rows = append(rows, []string{reference.Code(code), command, severity, meaning})
	}
	all := slices.Clone(causes)
	for _, c := range machineChecks {
		all = append(all, c.Cause)
	}
	for _, c := range all {
		command, state := "`status`", c.State
		if c.AppliesTo != All {
			command += " (" + string(c.AppliesTo) + ")"
		}
		if state == OK { // Such a cause is shown only if it affects pods.
			state = Warning
		}
		add(c.Code, command, string(state), c.Meaning)
	}
	meanings := readCodes(t, "gc/audit/kinds.go")
	for _, kind := range audit.Kinds() {
		add(string(kind.Code), "`check`", string(kind.Severity), meanings[string(kind.Code)])
	}
	severityOf := map[bool]string{true: string(audit.SeverityProblem), false: string(audit.SeverityNotice)}
	for code, meaning := range readCodes(t, "tunnel/problem.go") {
		add(code, "`show tunnels`", severityOf[tunnel.Problem{Reason: tunnel.Reason(code)}.IsFault()], meaning)
	}
	for code, meaning := range readCodes(t, "ipam/datastore/v1alpha1/types_report.go") {
		add(code, "`show tunnels` (probe)", severityOf[probe.IsFault(v1alpha1.PathResult(code))], meaning)
	}
	// The severity of these codes depends on the facts, so their comments begin with the usual one.
	for _, source := range []struct{ file, command, prefix string }{
		{"agent/ctl/tunnels/view.go", "`show tunnels`", ""},
		{"agent/health/enforcement/problem.go", "`status`", ""},
		{"agent/ctl/diagnose/services.go", "`status`", "Service"},
		{"agent/collector/loadbalancer/plan/condition.go", "`explain service`", ""},
		{"agent/installation/preflight/codes.go", "`preflight`", ""},
	} {
		for code, comment := range readCodes(t, source.file) {
			severity, meaning, ok := strings.Cut(comment, ": ")
			if !ok {
				t.Errorf(`%s: the comment of %s lacks the severity: begin it like "warning: "`, source.file, code)
			}
			add(source.prefix+code, source.command, severity, meaning)
		}
	}
	slices.SortFunc(rows, slices.Compare)
	rows = slices.Insert(rows, 0, []string{"Code", "Reported by", "Severity", "Meaning"})
	reference.Check(t, "../../../docs/findings.md", map[string]string{"codes": reference.Table(rows)})
}

// codeLine matches an indented line that defines a code, with its comment.
var codeLine = regexp.MustCompile(`(?m)^\t.*(?:Reason =|Code =|PathResult =|return) "([A-Z]\w+)"(?: +// (.*))?$`)

// readCodes returns the codes that a Go file defines, each with the comment on its line. It leaves out those for success.
func readCodes(t *testing.T, file string) map[string]string {
	t.Helper()
	meanings := map[string]string{}
	for _, m := range codeLine.FindAllStringSubmatch(reference.Read(t, "../../../"+file), -1) {
		if !strings.HasSuffix(m[2], ".") {
			t.Errorf("%s: the code %s needs a sentence for the manual as the comment on its line", file, m[1])
		}
		if m[1] != "OK" && m[1] != "Assigned" {
			meanings[m[1]] = m[2]
		}
	}
	if len(meanings) == 0 {
		t.Errorf("%s defines no code", file)
	}
	return meanings
}
