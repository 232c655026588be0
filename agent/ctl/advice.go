// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
)

// advice matches an advised command, and captures what precedes it, the blank or wrapped line after the
// program, and the verb. It does not match a name such as daemonset/allod-agent.
var advice = regexp.MustCompile("(^|[\\s\"'`(])" + AgentProgram + `( |\n +)([a-z][a-z-]*)`)

// hostOnlyFlag matches the rest of an advised command that works only with allod-agent on a single host.
var hostOnlyFlag = regexp.MustCompile(`^[^"\n;]*--(stopped|datastore)`)

// renameAdvice turns "allod-agent VERB" into "kubectl allod VERB" for each of verbs.
func renameAdvice(text string, verbs []string) string {
	var out strings.Builder
	copied := 0
	for _, m := range advice.FindAllStringSubmatchIndex(text, -1) {
		programStart, programEnd, verb := m[3], m[4], text[m[6]:m[7]]
		if !slices.Contains(verbs, verb) || hostOnlyFlag.MatchString(text[m[7]:]) {
			continue
		}
		out.WriteString(text[copied:programStart] + config.PluginName)
		copied = programEnd
	}
	return out.String() + text[copied:]
}

// adviceWriter applies renameAdvice to each write. The commands write whole messages, so it keeps nothing back.
type adviceWriter struct {
	file  *os.File
	verbs []string
}

func (w adviceWriter) Write(p []byte) (int, error) {
	if _, err := w.file.WriteString(renameAdvice(string(p), w.verbs)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Fd lets package output find the terminal.
func (w adviceWriter) Fd() uintptr { return w.file.Fd() }

// advisePlugin makes the help, the errors and the human-readable output of root's present commands name the plugin.
// Libraries cannot know how the program was called, so they advise "allod-agent VERB". Output for programs stays as
// it is.
func advisePlugin(root *cobra.Command) {
	var verbs []string
	for _, cmd := range root.Commands() {
		verbs = append(verbs, cmd.Name())
	}
	root.SetOut(adviceWriter{os.Stdout, verbs})
	root.SetErr(adviceWriter{os.Stderr, verbs})
	beforeEachRun(root, func(cmd *cobra.Command) {
		format := cmd.Flags().Lookup("output")
		if format != nil && !slices.Contains([]string{"table", "wide"}, format.Value.String()) {
			cmd.SetOut(os.Stdout)
		}
	})
}
