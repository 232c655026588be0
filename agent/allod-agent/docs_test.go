// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl"
	"github.com/allod/allod/agent/ctl/explain"
	"github.com/allod/allod/agent/ctl/history"
	"github.com/allod/allod/agent/ctl/poolmap"
	"github.com/allod/allod/agent/ctl/show"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/installation/preflight"
	"github.com/allod/allod/gc/audit"
)

const cliDoc = "../../docs/cli.md"

// generated matches the text between "<!-- generated: NAME -->" and "<!-- end -->".
var generated = regexp.MustCompile(`(?s)<!-- generated: ([^>]*) -->\n(.*?)<!-- end -->\n`)

// docs/cli.md describes the commands. -update rewrites its generated parts.
func TestCLIDocs(t *testing.T) {
	want := map[string]string{"problems": problemTable(), "commands": commandSections(newRoot("allod-agent"))}

	doc := string(readFile(t, cliDoc))
	fresh := doc
	for _, m := range generated.FindAllStringSubmatch(doc, -1) {
		text, ok := want[m[1]]
		if !ok {
			t.Errorf("%s has the unknown part %q", cliDoc, m[1])
			continue
		}
		delete(want, m[1])
		fresh = strings.Replace(fresh, m[0], fmt.Sprintf("<!-- generated: %s -->\n%s<!-- end -->\n", m[1], text), 1)
	}
	for name := range want {
		t.Errorf("%s lacks %q: add the lines\n<!-- generated: %s -->\n<!-- end -->\nand run the test with -update", cliDoc, name, name)
	}
	if *update {
		if err := os.WriteFile(cliDoc, []byte(fresh), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(fresh, doc); diff != "" {
		t.Errorf("%s is out of date, run the test with -update (-want +got):\n%s", cliDoc, diff)
	}
}

// commandSections has a section for each command below parent, sorted by name.
func commandSections(parent *cobra.Command) string {
	var b strings.Builder
	for _, cmd := range parent.Commands() {
		if cmd.Hidden {
			continue
		}
		name := strings.TrimPrefix(cmd.CommandPath(), "allod-agent ")
		fmt.Fprintf(&b, "## %s\n\n%s.\n\n", name, cmd.Short)
		if usage := strings.TrimSuffix(cmd.UseLine(), " [flags]"); usage != cmd.CommandPath() {
			fmt.Fprintf(&b, "```\n%s\n```\n\n", usage)
		}
		if flags := flagList(cmd); flags != "" {
			b.WriteString(flags + "\n")
		}
		b.WriteString(commandSections(cmd))
	}
	return b.String()
}

// flagList lists the flags of cmd that the manual does not describe elsewhere.
func flagList(cmd *cobra.Command) string {
	if cmd.Flags().Lookup("config") != nil {
		return "The flags are listed under [settings](configuration.md).\n"
	}
	common := []string{"help", "kubeconfig", "context", config.FlagDatastore, config.FlagDatastorePath}
	var b strings.Builder
	cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && !slices.Contains(common, f.Name) {
			b.WriteString(flagItem(f))
		}
	})
	return b.String()
}

func flagItem(f *pflag.Flag) string {
	name := "`--" + f.Name + "`"
	if f.Shorthand != "" {
		name = "`-" + f.Shorthand + "`, " + name
	}
	_, usage := pflag.UnquoteUsage(f)
	if !slices.Contains([]string{"", "[]", "false", "0", "0s"}, f.DefValue) { // help leaves these defaults out, too
		usage += "; default: `" + f.DefValue + "`"
	}
	return fmt.Sprintf("- %s: %s\n", name, usage)
}

func problemTable() string {
	var b strings.Builder
	b.WriteString("| Code | Severity | Why it matters |\n|---|---|---|\n")
	for _, p := range audit.Kinds() {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", p.Code, p.Severity, p.Why)
	}
	return b.String()
}

// docs/output.md describes every field of the JSON and YAML output.
func TestOutputDocsAreComplete(t *testing.T) {
	doc := string(readFile(t, "../../docs/output.md"))
	for section, types := range map[string][]any{
		"### Pools":            {show.PoolList{}, view.PoolRow{}, view.RangeRow{}, view.Usage{}},
		"### Blocks":           {show.BlockList{}, view.BlockRow{}},
		"### Addresses":        {show.AddressList{}, view.AddressRow{}, view.AlternateRow{}},
		"### Map":              {poolmap.List{}, poolmap.User{}, poolmap.Forecast{}, poolmap.Cell{}},
		"### VM":               {explain.VMExplanation{}, explain.VMAddressRow{}},
		"### Holders":          {view.HolderList{}, view.HolderRow{}, history.Answer{}},
		"### Explanation":      {explain.Explanation{}, explain.PoolChoice{}, explain.SandboxEvent{}, explain.CNIRow{}, view.PodRow{}},
		"### Node":             {explain.NodeExplanation{}, explain.AgentRow{}, tunnels.Path{}},
		"### Pool":             {explain.PoolExplanation{}, explain.PoolSettings{}, explain.NodeCount{}, explain.PoolUser{}},
		"### Preflight report": {preflight.Report{}, preflight.Finding{}},
		"### Report":           {view.Report{}, view.Summary{}, view.Problem{}, view.PodRow{}},
	} {
		_, text, ok := strings.Cut(doc, "\n"+section+"\n")
		if !ok {
			t.Errorf("no section %q", section)
			continue
		}
		text, _, _ = strings.Cut(text, "\n##")
		for _, v := range types {
			for _, name := range jsonNames(reflect.TypeOf(v)) {
				if !strings.Contains(text, "`"+name+"`") {
					t.Errorf("section %q does not describe %s", section, name)
				}
			}
		}
	}
}

// docs/cli.md describes every exit code and every environment variable.
func TestCLIDocsAreComplete(t *testing.T) {
	doc := string(readFile(t, cliDoc))
	for _, code := range []int{ctl.ExitOK, ctl.ExitError, ctl.ExitUsage, ctl.ExitProblems} {
		if !strings.Contains(doc, fmt.Sprintf("\n| %d | ", code)) {
			t.Errorf("exit code %d is not in the table", code)
		}
	}
	for _, env := range []string{config.EnvDatastore, config.EnvDatastorePath, config.EnvKubeconfig} {
		if !strings.Contains(doc, "`"+env+"`") {
			t.Errorf("%s is not described", env)
		}
	}
}

// jsonNames returns the names of a struct's JSON fields, without those of embedded structs.
func jsonNames(typ reflect.Type) []string {
	var names []string
	for i := range typ.NumField() {
		if f := typ.Field(i); !f.Anonymous && f.Tag.Get("json") != "-" {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			names = append(names, name)
		}
	}
	return names
}
