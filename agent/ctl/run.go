// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/internal/plaintext"
)

// The exit codes of both programs.
const (
	ExitOK       = 0
	ExitError    = 1
	ExitUsage    = 2
	ExitProblems = 3
)

// ExitCode returns the exit code for err.
func ExitCode(err error) int {
	switch {
	case err == nil:
		return ExitOK
	case errors.Is(err, cli.ErrProblems):
		return ExitProblems
	case errors.As(err, new(config.UsageError)):
		return ExitUsage
	}
	return ExitError
}

// Run executes the command line args, prints the error if there is one, and returns the exit code. The first
// interrupt cancels the command, and the second one kills the process.
func Run(ctx context.Context, root *cobra.Command, args []string) int {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)

	// If no command was reached, cobra has refused the command line: a usage error.
	reached := false
	beforeEachRun(root, func(*cobra.Command) { reached = true })

	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil && !reached {
		err = config.UsageError{Err: err}
	}
	return reportError(cmd, err)
}

// beforeEachRun makes every command below cmd call fn before it runs.
func beforeEachRun(cmd *cobra.Command, fn func(*cobra.Command)) {
	if run := cmd.RunE; run != nil {
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			fn(cmd)
			return run(cmd, args)
		}
	}
	for _, c := range cmd.Commands() {
		beforeEachRun(c, fn)
	}
}

// reportError prints err and returns its exit code.
func reportError(cmd *cobra.Command, err error) int {
	code := ExitCode(err)
	if code == ExitOK || code == ExitProblems || errors.Is(err, config.ErrReported) {
		return code // the command has printed its result
	}
	w := cmd.ErrOrStderr()
	fmt.Fprintf(w, "%s: %s\n", cmd.CommandPath(), plaintext.Lines(cli.Program(cmd).Word(err)))
	fmt.Fprint(w, adviseRole(cmd, err))
	if code == ExitUsage {
		fmt.Fprintf(w, "Run '%s --help' for usage.\n", cmd.CommandPath())
	}
	return code
}
