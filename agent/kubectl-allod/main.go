// SPDX-License-Identifier: Apache-2.0

// Command kubectl-allod is Allod's plugin for kubectl. It has the operator's commands for a cluster, and must
// compile for Linux, macOS and Windows.
package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/ctl"
	"github.com/allod/allod/cni/plugin"
)

// version is set by the linker (-X main.version=v1.2.3). Without that, plugin.ProgramVersion finds
// a version.
var version string

// completerName is the program that kubectl runs to complete "kubectl allod". A link or a copy with this name
// does that, also on Windows, which cannot run the shell script of a release.
const completerName = "kubectl_complete-allod"

func main() {
	args := os.Args[1:]
	if strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe") == completerName {
		args = append([]string{cobra.ShellCompRequestCmd}, args...)
	}
	root := ctl.NewRoot(ctl.Program{
		Name:     ctl.PluginProgram,
		Version:  plugin.ProgramVersion(version),
		IsPlugin: true,
		About:    "Allod manages the IP addresses of the pods, VMs and Services in a Kubernetes cluster.",
		Machine:  ctl.Workstation{},
	})
	os.Exit(ctl.Run(context.Background(), root, args))
}
