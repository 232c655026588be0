// SPDX-License-Identifier: Apache-2.0

// Package ctl lists and runs the commands for operators, for allod-agent and kubectl-allod. The packages below it are:
//
//   - the commands: pools, configure, show, explain, check, release, migrate and installation;
//   - what they read and change: store, owners and tunnels;
//   - how they talk to the operator: cli, view and output;
//   - host, with all that works only on the machine itself. Only allod-agent imports it.
//
// These packages have no rules of their own (INV-13). Package ipam assigns and releases addresses, package
// audit finds the faults that check reports, and gc.Classify says which addresses are leaked. show, check,
// who-has and explain never write to the store (INV-12); during a migration, check starts pods that look at the
// nodes. No package here may exit the process. Except for host, they read no files but the kubeconfig and
// those named on the command line.
package ctl

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/bugreport"
	"github.com/allod/allod/agent/ctl/check"
	"github.com/allod/allod/agent/ctl/configure"
	"github.com/allod/allod/agent/ctl/explain"
	"github.com/allod/allod/agent/ctl/installation"
	"github.com/allod/allod/agent/ctl/migrate"
	"github.com/allod/allod/agent/ctl/ping"
	"github.com/allod/allod/agent/ctl/poolmap"
	"github.com/allod/allod/agent/ctl/pools"
	"github.com/allod/allod/agent/ctl/release"
	"github.com/allod/allod/agent/ctl/show"
	"github.com/allod/allod/agent/ctl/status"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/problem"
)

// addOperatorCommands adds the commands that both programs have.
func addOperatorCommands(root *cobra.Command, program problem.Program, ds store.Opener, machine Machine) {
	AddGroup(root, "Inspect",
		show.Command(program, ds),
		poolmap.Command(program, ds),

		show.WhoHasCommand(program, ds),
	)
	AddGroup(root, "Troubleshoot",
		status.Command(program, ds, machine),

		explain.Command(program, ds),
		ping.Command(program, ds),

		check.Command(program, ds, machine),
		bugreport.Command(program, ds, machine, func() *cobra.Command {
			inner := &cobra.Command{Use: AgentProgram, Version: root.Version, SilenceUsage: true, SilenceErrors: true}
			addOperatorCommands(inner, problem.Agent, ds, machine)
			return inner
		}),
	)
	AddGroup(root, "Manage pools and IP addresses",
		pools.ApplyCommand(program, ds),
		pools.DeleteCommand(program, ds),
		pools.SplitCommand(program, ds),
		pools.ImportCommand(program),
		configure.Command(program, ds),
		release.Command(program, ds, machine),
	)
	AddGroup(root, "Install and migrate",
		installation.PreflightCommand(program),
		migrate.Command(program, ds, machine),
		installation.UninstallClusterCommand(program, ds),
	)
}

// The names of the two programs.
const (
	AgentProgram  = "allod-agent"
	PluginProgram = "kubectl-allod"
)

// Machine is what the commands need of the machine that they run on.
type Machine interface {
	bugreport.HostCollector
	check.HostChecker
	migrate.HostMigrator
	release.HostReleaser
}

// Program describes allod-agent or kubectl-allod.
type Program struct {
	Name    string // AgentProgram or PluginProgram
	Version string
	// IsPlugin is true if the program was called as kubectl-allod. It then calls itself "kubectl allod".
	IsPlugin bool
	// About is the first part of the help.
	About   string
	Machine Machine
	// OpenEmbedded returns the embedded store in the file path. It is nil if the program has no such store.
	OpenEmbedded func(path string) store.Store
}

// NewRoot returns the root command of p, with the commands for operators.
func NewRoot(p Program) *cobra.Command {
	program := problem.Agent
	if p.IsPlugin {
		program = problem.KubectlPlugin
	}
	root := &cobra.Command{
		Use: p.Name,
		Long: fmt.Sprintf(`%s
If something does not work, start with "%s status".

Exit codes: 0 success, 1 error, 2 wrong usage,
3 problems found (only status, check, ping and preflight).`, p.About, program),
		Annotations:       map[string]string{cobra.CommandDisplayNameAnnotation: string(program)},
		Version:           p.describeBuild(),
		SilenceUsage:      true,
		SilenceErrors:     true,
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: true},
		RunE: func(*cobra.Command, []string) error {
			return config.UsageError{Err: errors.New("a command is required")}
		},
	}
	root.SetVersionTemplate("{{.Version}}\n")
	addOperatorCommands(root, program, store.Opener{OpenEmbedded: p.OpenEmbedded}, p.Machine)
	root.AddCommand(&cobra.Command{
		Use:   "version",
		Short: "Print the version of this program",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), root.Version)
			return err
		},
	})
	if p.OpenEmbedded == nil {
		hideHostFlags(root)
	}
	return root
}

// hideHostFlags takes the flags for a single host out of the help of cmd and its subcommands. They are still
// accepted, so that the error can point to allod-agent.
func hideHostFlags(cmd *cobra.Command) {
	for _, name := range []string{config.FlagDatastore, config.FlagDatastorePath, "stopped", "whole-host", "cni-conf-dir", "cni-bin-dir", "lock-file"} {
		if flag := cmd.Flag(name); flag != nil {
			flag.Hidden = true
		}
	}
	for _, c := range cmd.Commands() {
		hideHostFlags(c)
	}
}

// AddGroup adds commands to root. The help lists them under title.
func AddGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

// describeBuild returns the name and version of p, with the platform and the commit of the build.
func (p Program) describeBuild() string {
	v := fmt.Sprintf("%s %s %s %s/%s", p.Name, p.Version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			v += " commit " + s.Value
		}
	}
	return v
}
