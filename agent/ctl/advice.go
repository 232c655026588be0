// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/allod/allod/internal/problem"
)

// adviceWriter applies problem.Program.Quote to each write. The commands write whole messages, so it keeps nothing back.
type adviceWriter struct {
	file *os.File
}

func (w adviceWriter) Write(p []byte) (int, error) {
	if _, err := w.file.WriteString(problem.KubectlPlugin.Quote(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Fd lets package output find the terminal.
func (w adviceWriter) Fd() uintptr { return w.file.Fd() }

// advisePlugin makes the help, the errors and the human-readable output of root's commands name the plugin.
// Libraries cannot know how the program was called, so they advise "allod-agent VERB". Output for programs stays as
// it is.
func advisePlugin(root *cobra.Command) {
	root.SetOut(adviceWriter{os.Stdout})
	root.SetErr(adviceWriter{os.Stderr})
	beforeEachRun(root, func(cmd *cobra.Command) {
		format := cmd.Flags().Lookup("output")
		if format != nil && !slices.Contains([]string{"table", "wide"}, format.Value.String()) {
			cmd.SetOut(os.Stdout)
		}
	})
}
