// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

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
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/test/reference"
)

const cliDoc = "../../docs/cli.md"

// docs/cli.md describes the commands.
func TestReferenceOfCommands(t *testing.T) {
	plugin := ctl.NewRoot(ctl.Program{Name: ctl.PluginProgram, IsPlugin: true, Machine: ctl.Workstation{}})
	reference.Check(t, cliDoc, map[string]string{"commands": commandSections(newRoot("allod-agent"), plugin)})
	for _, name := range commonFlags {
		if !strings.Contains(reference.Read(t, cliDoc), "`--"+name+"`") {
			t.Errorf("docs/cli.md lacks the common flag --%s", name)
		}
	}
}

// commonFlags are described once, at the top of the page.
var commonFlags = []string{"kubeconfig", "context", config.FlagDatastore, config.FlagDatastorePath}

// commandSections has a section for each command below parent, sorted by name. plugin is the root of kubectl-allod.
func commandSections(parent, plugin *cobra.Command) string {
	var b strings.Builder
	for _, cmd := range parent.Commands() {
		if cmd.Hidden {
			continue
		}
		name := strings.TrimPrefix(cmd.CommandPath(), "allod-agent ")
		fmt.Fprintf(&b, "## %s\n\n%s.", name, cmd.Short)
		inPlugin, _, err := plugin.Find(strings.Fields(name))
		if err != nil || inPlugin.Name() != cmd.Name() {
			inPlugin = nil
			b.WriteString(" **Only `allod-agent` has this command.**")
		}
		b.WriteString("\n\n")
		if usage := strings.TrimSuffix(cmd.UseLine(), " [flags]"); usage != cmd.CommandPath() {
			if inPlugin != nil {
				usage = strings.Replace(usage, "allod-agent", string(problem.KubectlPlugin), 1)
			}
			fmt.Fprintf(&b, "```text\n%s\n```\n\n", usage)
		}
		if flags := flagList(cmd, inPlugin); flags != "" {
			b.WriteString(flags + "\n")
		}
		b.WriteString(commandSections(cmd, plugin))
	}
	return b.String()
}

// flagList lists the flags of cmd that the manual does not describe elsewhere. inPlugin is the same command of
// kubectl-allod, or nil.
func flagList(cmd, inPlugin *cobra.Command) string {
	if cmd.Flags().Lookup("config") != nil {
		return "The flags are listed under [settings](configuration.md).\n"
	}
	var b strings.Builder
	var aliases, onlyAgent []string
	cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" || slices.Contains(commonFlags, f.Name) {
			return
		}
		if strings.HasPrefix(f.Usage, "alias of ") {
			aliases = append(aliases, "--"+f.Name)
			return
		}
		b.WriteString(flagItem(f))
		if inPlugin != nil && inPlugin.Flag(f.Name).Hidden {
			onlyAgent = append(onlyAgent, "--"+f.Name)
		}
	})
	if aliases != nil {
		fmt.Fprintf(&b, "\nThese flags are aliases of the arguments: %s.\n", reference.Code(aliases...))
	}
	if onlyAgent != nil {
		fmt.Fprintf(&b, "\nOnly `allod-agent` has %s.\n", reference.Code(onlyAgent...))
	}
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

// docs/output.md describes every field of the JSON and YAML output.
func TestReferenceHasAllOutputFields(t *testing.T) {
	doc := string(readFile(t, "../../docs/output.md"))
	for section, types := range map[string][]any{
		"### Pools":            {show.PoolList{}, view.PoolRow{}, view.RangeRow{}, view.Usage{}},
		"### Blocks":           {show.BlockList{}, view.BlockRow{}},
		"### Addresses":        {show.AddressList{}, view.AddressRow{}, view.AlternateRow{}},
		"### Reservations":     {view.MACReservationRow{}},
		"### Map":              {poolmap.List{}, poolmap.User{}, poolmap.Forecast{}, poolmap.Cell{}},
		"### VM":               {explain.VMExplanation{}, explain.VMAddressRow{}},
		"### Holders":          {view.HolderList{}, view.HolderRow{}, view.MACRow{}, view.InterfaceRow{}, view.InterfaceAddress{}, history.Answer{}},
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
func TestReferenceHasAllExitCodes(t *testing.T) {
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
		if f := typ.Field(i); f.IsExported() && !f.Anonymous && f.Tag.Get("json") != "-" {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			names = append(names, name)
		}
	}
	return names
}
