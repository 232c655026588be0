// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/packages"
)

// agentTexts are the files that allod-agent writes itself, so that the release keeps no copy of them.
type agentTexts struct {
	bash, zsh, fish []byte
	unit            archive.File
}

const unitName = "allod-release.service"

// kubectlCompletion is the program that kubectl runs to complete `kubectl allod`.
var kubectlCompletion = archive.File{
	Path: "kubectl_complete-allod", Executable: true, Data: []byte("#!/bin/sh\nexec kubectl-allod __complete \"$@\"\n"),
}

// generateAgentTexts runs the agent binary to get its completion scripts and its systemd unit. The agent
// writes the unit only as part of an installation, so it installs into a temporary directory.
func generateAgentTexts(ctx context.Context, agent string) (t agentTexts, err error) {
	for shell, script := range map[string]*[]byte{"bash": &t.bash, "zsh": &t.zsh, "fish": &t.fish} {
		if *script, err = runAgent(ctx, agent, "completion", shell); err != nil {
			return t, err
		}
	}
	dir, err := os.MkdirTemp("", "allod-unit-")
	if err != nil {
		return t, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	binDir, err := filepath.Abs(filepath.Dir(agent))
	if err != nil {
		return t, err
	}
	if _, err := runAgent(ctx, agent, "install", "--boot-unit", "--cni-bin-dir", binDir, "--cni-conf-dir", dir, "--systemd-unit-dir", dir); err != nil {
		return t, err
	}
	unit, err := os.ReadFile(filepath.Join(dir, unitName))
	t.unit = archive.File{Path: unitName, Data: packagedUnit(unit)}
	return t, err
}

var (
	unitHeading = regexp.MustCompile(`\A(#.*\n)*`)
	unitProgram = regexp.MustCompile(`(?m)^ExecStart=\S+`)
)

// packagedUnit adapts the unit of `allod-agent install --boot-unit` to the packages.
func packagedUnit(unit []byte) []byte {
	unit = unitHeading.ReplaceAllLiteral(unit, []byte("# Part of the package allod, which enables it. To turn it off: systemctl mask allod-release\n"))
	return unitProgram.ReplaceAllLiteral(unit, []byte("ExecStart="+packages.CommandDir+"/allod-agent"))
}

func runAgent(ctx context.Context, agent string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, agent, args...)
	cmd.Env = []string{} // the caller's ALLOD_… variables must not shape the release
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("run %s %s: %w\n%s", agent, strings.Join(args, " "), err, &stderr)
	}
	return out, nil
}
