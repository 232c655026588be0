// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os/exec"
	"strings"
	"testing"
)

func TestExitCode(t *testing.T) {
	for console, want := range map[string]int{"vm: exit code 0.\r\n": 0, "[4.2] a warning\r\nvm: exit code 137.\r\n": 137} {
		if got, err := exitCode(console); got != want || err != nil {
			t.Errorf("%q: got %d and %v, want %d", console, got, err, want)
		}
	}
	for _, console := range []string{"", "Kernel panic", "vm: exit code 1"} {
		if _, err := exitCode(console); err == nil || !strings.Contains(err.Error(), console) {
			t.Errorf("%q: got %v, want an error with the console's text", console, err)
		}
	}
}

func TestScriptKeepsArguments(t *testing.T) {
	const pattern = `^the operator's  "routes" \(case\) $HOME *$`
	script := machine{command: []string{"echo", pattern}}.script("/", t.TempDir())
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output(); err != nil || string(out) != pattern+"\n" {
		t.Errorf("%s prints %q (%v), want %q", script, out, err, pattern)
	}
}
