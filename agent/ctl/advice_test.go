// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"cmp"
	"os"
	"testing"

	"github.com/allod/allod/agent/ctl/output"
)

func TestRenameAdvice(t *testing.T) {
	for text, want := range map[string]string{
		`run "allod-agent check", then 'allod-agent who-has 10.0.0.1'`: `run "kubectl allod check", then 'kubectl allod who-has 10.0.0.1'`,
		"allod-agent check\n  allod-agent check -o json":               "kubectl allod check\n  kubectl allod check -o json",
		"see (allod-agent\n      check)":                               "see (kubectl allod\n      check)",
		// The plugin does not have these commands.
		`run "allod-agent install" again`:          "",
		`run "allod-agent release --stopped"`:      "",
		"allod-agent check --datastore-path a.db":  "",
		"allod-agent checks the node's containers": "",
		// These are names of objects and files.
		"restart daemonset/allod-agent check":  "",
		"allod-agent-x7k2p check":              "",
		"allod-agent   check   in a table row": "",
		"exec POD -- /allod-agent check":       "",
	} {
		if got := renameAdvice(text, []string{"check", "release", "who-has"}); got != cmp.Or(want, text) {
			t.Errorf("%q became %q, want %q", text, got, cmp.Or(want, text))
		}
	}
}

func TestAdviceWriterKeepsTheTerminal(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	if !output.TerminalOf(adviceWriter{file: terminal}).Interactive {
		t.Error("the terminal behind the writer is not found")
	}
}
