// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"text/template"
	"time"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/testbed"
)

//go:embed welcome.sh
var welcome string

// openShell returns when the visitor leaves the shell. Without a terminal, the shell reads commands from standard input.
func openShell(ctx context.Context, bed *testbed.Bed, o options) error {
	root, err := fixture.ModuleRoot(ctx)
	if err != nil {
		return err
	}
	var profile strings.Builder
	err = template.Must(template.New("welcome").Parse(welcome)).Execute(&profile, struct {
		NodeA, NodeB, Root string
		VMs, PodNetwork    bool
	}{testbed.DescribeLogin(ctx, bed.Nodes[0]), testbed.DescribeLogin(ctx, bed.Nodes[1]), root, o.hasVMs, o.hasPodNetwork})
	if err = errors.Join(err, bed.Save(".bashrc", profile.String())); err != nil {
		return err
	}
	shell := bed.Command(ctx, "bash", "-i")
	shell.Stdin, shell.Stdout, shell.Stderr = os.Stdin, os.Stdout, os.Stderr
	// After SIGHUP the shell gives the terminal back.
	shell.Cancel, shell.WaitDelay = func() error { return shell.Process.Signal(syscall.SIGHUP) }, 5*time.Second
	shell.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGHUP}
	err = shell.Run()
	if _, hasRun := errors.AsType[*exec.ExitError](err); hasRun {
		return nil // The status is that of the visitor's last command.
	}
	return ignoreIfStopped(ctx, err)
}
