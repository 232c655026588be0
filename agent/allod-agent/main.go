// SPDX-License-Identifier: Apache-2.0

// Command allod-agent is the agent of Allod. It has the modes that serve a node or a cluster, and
// the commands for operators. Linked as kubectl-allod it is a kubectl plugin with the same
// commands.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/collector"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl"
	"github.com/allod/allod/agent/node"
	"github.com/allod/allod/agent/node/query"
	"github.com/allod/allod/agent/setup"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/ipam/plaintext"
)

// version is set by the linker (-X main.version=v1.2.3). Without that, plugin.ProgramVersion finds
// a version.
var version string

// stdio has the input and output of a run.
type stdio struct {
	in       io.Reader
	out, err io.Writer
}

func main() {
	os.Exit(mainCode())
}

func mainCode() int {
	version = plugin.ProgramVersion(version)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal kills the process
	return run(ctx, os.Args, stdio{in: os.Stdin, out: os.Stdout, err: os.Stderr})
}

// run executes one command line and returns the exit code. args includes the program's name.
func run(ctx context.Context, args []string, io stdio) int {
	root := newRoot(filepath.Base(args[0]))
	root.SetIn(io.in)
	root.SetOut(io.out)
	root.SetErr(io.err)
	root.SetArgs(args[1:])

	// If no command was reached, cobra has refused the command line: a usage error.
	reached := false
	beforeEachRun(root, func() { reached = true })

	cmd, err := root.ExecuteContextC(ctx)
	if err != nil && !reached {
		err = config.UsageError{Err: err}
	}
	return reportError(io.err, cmd, err)
}

// beforeEachRun makes every command below cmd call fn before it runs.
func beforeEachRun(cmd *cobra.Command, fn func()) {
	if run := cmd.RunE; run != nil {
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			fn()
			return run(cmd, args)
		}
	}
	for _, c := range cmd.Commands() {
		beforeEachRun(c, fn)
	}
}

// reportError prints err and returns its exit code.
func reportError(w io.Writer, cmd *cobra.Command, err error) int {
	code := ctl.ExitCode(err)
	if code == ctl.ExitOK || code == ctl.ExitProblems || errors.Is(err, node.ErrReported) {
		return code // the command has printed its result
	}
	fmt.Fprintf(w, "%s: %s\n", cmd.CommandPath(), plaintext.Lines(err.Error()))
	if errors.As(err, new(config.UsageError)) {
		fmt.Fprintf(w, "Run '%s --help' for usage.\n", cmd.CommandPath())
	}
	return code
}

// newRoot returns the root command. name is the name by which the program was called.
func newRoot(name string) *cobra.Command {
	root := &cobra.Command{
		Use:   "allod-agent",
		Short: "IP address management for one host or a Kubernetes cluster: commands for operators, and the modes of a node",
		Long: `allod-agent manages the IP addresses of containers: on one host, whose records are a file, or
on a Kubernetes cluster.

Linked as kubectl-allod on the PATH it answers to "kubectl allod" with the same commands.

Exit codes: 0 success, 1 error, 2 wrong usage, 3 check or preflight found problems.`,
		Version:           buildVersion(),
		SilenceUsage:      true,
		SilenceErrors:     true,
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: true},
		RunE: func(*cobra.Command, []string) error {
			return config.UsageError{Err: errors.New("a command is required")}
		},
	}
	if name == "kubectl-allod" {
		root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl allod"}
	}
	root.SetVersionTemplate("{{.Version}}\n")
	root.AddCommand(modeCommands()...)
	root.AddCommand(ctl.Commands()...)
	root.AddCommand(&cobra.Command{
		Use:   "version",
		Short: "Print the version of this binary",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), buildVersion())
			return err
		},
	})
	return root
}

// modeCommands returns the commands for the installation, the node agent, direct mode and the collector.
// They do not have the flags of the operator's commands.
func modeCommands() []*cobra.Command {
	return append(setup.Commands(version), node.Command(version), node.DirectCommand(version), query.Command(), collector.Command(version))
}

// buildVersion returns the version, with the platform and the commit of the build.
func buildVersion() string {
	v := fmt.Sprintf("allod-agent %s %s %s/%s", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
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
