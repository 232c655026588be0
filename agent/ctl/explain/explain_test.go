// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"strings"
	"testing"
	"unicode"

	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// hostileName has an escape sequence, a line end, a C1 control, a change of direction and an invisible tag.
const hostileName = "a\x1b[2J\nforged\u009b\u202e\U000e0041"

func hasUnprintable(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) })
}

func TestTablesShowNamesAsText(t *testing.T) {
	e := &Explanation{
		Pod:         view.PodRow{Namespace: "shop", Pod: hostileName},
		Annotations: map[string]string{"key": hostileName + strings.Repeat("x", 100_000)},
		Networks:    []NetworkRow{{Interface: hostileName, Network: strings.Repeat("x", 100_000)}},
		Findings:    []Finding{{What: hostileName, Action: hostileName}},
	}
	if got := render(e, 120); hasUnprintable(got) || strings.Contains(got, "\nforged") || len(got) > 10_000 {
		t.Errorf("%d bytes: %.300q", len(got), got)
	}
}

func render(d document, width int) string {
	var out strings.Builder
	d.writeTo(page{w: &out, width: width, program: "kubectl allod", isVerbose: true})
	return out.String()
}

func TestTextFitsAndCommandsStayWhole(t *testing.T) {
	const command = "explain pod shop/a-pod-with-a-rather-long-name"
	e := &Explanation{
		Annotations: map[string]string{"key": strings.Repeat("x", 300)},
		Findings:    findings{{What: strings.Repeat(`see "allod-agent show" `, 30), Action: strings.Repeat("word ", 20) + "then:", Command: problem.OwnCommand(command)}},
	}
	for _, width := range []int{80, 120} {
		text := render(e, width)
		for line := range strings.Lines(text) {
			if len(line) > width+1 {
				t.Errorf("wider than %d: %q", width, line)
			}
		}
		if !strings.Contains(text, " kubectl allod "+command+"\n") || strings.Count(text, `"allod-agent`) != 30 { // Text stays text.
			t.Error(text)
		}
	}
}

func TestDetailsNeedVerbose(t *testing.T) {
	e := &Explanation{
		Event: &SandboxEvent{Message: "detail of an Event"}, Annotations: map[string]string{"key": "detail of an annotation"},
		Addresses: []view.HolderRow{{}, {}},
		Findings:  findings{{What: "result"}, {What: "detail of a finding", isDetail: true}, {What: "warning"}},
	}
	e.Addresses[0].Reason, e.Addresses[0].Why = string(owner.OwnerExists), "detail of a record"
	e.Addresses[1].Reason, e.Addresses[1].Why = string(owner.OwnerGone), "leak"
	var short strings.Builder
	e.writeTo(page{w: &short, width: 120})
	if text := short.String(); strings.Contains(text, "detail") || !strings.HasPrefix(text, "result") || !strings.Contains(text, "warning") || !strings.Contains(text, "leak") {
		t.Error(text)
	}
	if text := render(e, 120); strings.Count(text, "detail") != 4 {
		t.Error(text)
	}
}

func TestArgs(t *testing.T) {
	for args, want := range map[string]kind{
		"vm shop/db": kindVM, "VMI db": kindVM, "VirtualMachine/db": kindVM, "vms/shop/db": kindVM,
		"virtualmachineinstance.kubevirt.io/db": kindVM, "Pod db": kindPod, "po/db": kindPod, "svc db": kindService,
		"no db": kindNode, "nodes/db": kindNode, "pool db": kindPool, "ippools.ipam.allod.io/db": kindPool, "ipp db": kindPool,
		"": "", "vm": "", "vm shop/": "", "vm till/db": "", "vm shop/db/x": "", "vm db web": "", "vmim db": "", "node shop/db": "",
	} {
		got, err := parseArgs(strings.Fields(args), "shop")
		if want == "" && err == nil {
			t.Errorf("%q is accepted as %v", args, got)
		}
		if want != "" && got != (target{want, "shop", "db"}) {
			t.Errorf("%q: %v, %v; want a %s", args, got, err, want)
		}
	}
}

// The errors of commands have a line for each address, so the name of an owner must not begin a line.
func TestOwnerNamesAreOneLine(t *testing.T) {
	o := block.Owner{Namespace: "shop", Pod: hostileName, Keeper: block.NewKeeper(block.StatefulSetKind, hostileName)}
	for _, name := range []string{o.PodName(), o.KeeperName()} {
		if hasUnprintable(name) || strings.Contains(name, "\n") {
			t.Errorf("%q", name)
		}
	}
}

// The author of a pod chooses its owner reference, and with it the name of the VM.
func TestAdvisedCommandQuotesTheOwner(t *testing.T) {
	for vm, want := range map[string]string{"db": "shop/db", "db; reboot": "'shop/db; reboot'", hostileName: "NAME"} {
		e := &Explanation{Pod: view.PodRow{Namespace: "shop"}}
		e.addLauncherFinding(vm)
		if got := e.Findings[0].Command.String(); got != "allod-agent explain vm "+want {
			t.Errorf("%q", got)
		}
	}
}

func TestTunnelsAreNamedOnlyIfARangeHasNoOtherUse(t *testing.T) {
	for _, uses := range [][]pool.Use{{pool.UseWorkload, pool.UseTunnel}, {pool.UseLoadBalancer}, {pool.UseTunnel}} {
		if got := describeUsers(uses, pool.Automatic); strings.Contains(got, "tunnel") != (uses[0] == pool.UseTunnel) {
			t.Errorf("%v: %s", uses, got)
		}
	}
}
