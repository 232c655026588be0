// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"os"
	"slices"
	"testing"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/problem"
)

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

func TestAdviceKnowsAllCommands(t *testing.T) {
	var verbs []string
	for _, cmd := range NewRoot(Program{Name: PluginProgram, Machine: Workstation{}}).Commands() {
		verbs = append(verbs, cmd.Name())
	}
	if !slices.Equal(verbs, problem.Verbs()) {
		t.Errorf("the commands are %v, and package problem knows %v", verbs, problem.Verbs())
	}
}
