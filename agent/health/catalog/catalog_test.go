// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the table in docs/findings.md")

// released are the codes of f017f246.
const released = `ADDsRefused APIServerUnreachable AddressOutsideNetwork AgentMissing AgentNotReady AgentNotRunning AgentStarting
AnnotationIgnored AutomaticPoolWithoutTunnel BridgeIsolated BridgeMismatch BroadcastInUse CRDMissing ClockSkew CollectorDown ConntrackFull
ContainersUnseen CredentialRefused DELsGivenUp DELsQueued DiskFull FlannelLeftovers HostPortRulesLost JournalIncomplete JournalUnusable
KubeProxyMissing KubeProxyNotRunning KubeProxyOutdated MultusBypassed MultusDisabledByCilium NetworkIgnoresPools NetworkInvalid
NetworkNotFound NetworkNotReady NetworkOutdated NoActivePool NoAnnouncer NoLeader NoNodes NoPoolForNetwork NoPoolForNode NoPoolOfFamily
NoPools NodeLeaving NodeNotReady NodeRenamed NodeStillOutOfService NodeUnreachable NotInstalled NotProbedYet NotReady OwnersUnknown
PermissionDenied PermissionMissing PluginNotFound PodLacksNetwork PodRouteLost PodsOutsidePools PodsStalled PodsWaiting PoolEditPending
PoolFull PoolHasNodeIP PoolNarrowerThanLink PoolNearlyFull PoolNotActive PoolOverlapsNodes PoolReserved PoolSelectsNoNode PoolSharedWithPlugin
PoolWithoutGateway PoolWithoutNAT ProbesOff RangeFull RangeNearlyFull RangeNeedsLabels RangesLost ReadFailed ReportMissing RolloutUnfinished
RuntimeHasNoNetwork SecondDefaultRoute ServicesUnreachable SeveralInstallations StoreUnreadable VersionSkew`

// Scripts rely on a released code, so it keeps its row and its rule.
func TestReleasedCodesStay(t *testing.T) {
	rules, _ := filepath.Glob("../../ctl/diagnose/*.go")
	var source []byte
	for _, file := range append(rules, "../../node/checks.go", "../../../gc/audit/kinds.go") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(file, "_test.go") {
			source = append(source, text...)
		}
	}
	for code := range strings.FieldsSeq(released) {
		if Find(code).Code == "" || !strings.Contains(string(source), `"`+code+`"`) {
			t.Errorf("the released code %s is gone", code)
		}
	}
	for _, m := range regexp.MustCompile(`(?:\bCode:|\.Code(?:, [\w.]+)* =) "(\w+)"[,\n]`).FindAllSubmatch(source, -1) {
		if Find(string(m[1])).Code == "" {
			t.Errorf("a rule has the code %s, which the table lacks", m[1])
		}
	}
}

func TestManualHasTheTable(t *testing.T) {
	const page, head = "../../../docs/findings.md", "| Code | Applies to | Usual state | Meaning | Remedy |\n|---|---|---|---|---|\n"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	all := slices.Clone(causes)
	for _, c := range machineChecks {
		all = append(all, c.Cause)
	}
	slices.SortFunc(all, func(x, y Cause) int { return strings.Compare(x.Code, y.Code) })
	introduction, _, _ := strings.Cut(string(text), head)
	want := []byte(introduction + head)
	leadsToCommand := regexp.MustCompile(`(^| )((For|To) [^.]*|[A-Z][^.]*, run):$`)
	for _, c := range all {
		remedy := leadsToCommand.ReplaceAllString(c.Remedy, "")
		if sentence, hasColon := strings.CutSuffix(remedy, ":"); hasColon {
			remedy = sentence + "."
		}
		want = fmt.Appendf(want, "| `%s` | %s | %s | %s | %s |\n", c.Code, c.AppliesTo, c.State, c.Meaning, remedy)
	}
	if *update {
		err = os.WriteFile(page, want, 0o600)
	} else if string(text) != string(want) {
		err = errors.New("the page is outdated: run go test ./agent/health/catalog -update")
	}
	if err != nil {
		t.Error(err)
	}
}
