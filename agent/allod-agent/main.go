// SPDX-License-Identifier: Apache-2.0

// Command allod-agent is the agent of Allod. It has the modes that serve a node or a cluster, and
// the commands for operators. Linked as kubectl-allod it is a kubectl plugin with the same
// commands.
package main

import (
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/collector"
	"github.com/allod/allod/agent/ctl"
	"github.com/allod/allod/agent/ctl/host"
	"github.com/allod/allod/agent/ctl/query"
	"github.com/allod/allod/agent/installation"
	"github.com/allod/allod/agent/node"
	"github.com/allod/allod/agent/node/networkpolicy"
	"github.com/allod/allod/cni/plugin"
)

// version is set by the linker (-X main.version=v1.2.3). Without that, plugin.ProgramVersion finds
// a version.
var version string

func main() {
	os.Exit(ctl.Run(context.Background(), newRoot(filepath.Base(os.Args[0])), os.Args[1:]))
}

// newRoot returns the root command. name is the name by which the program was called.
func newRoot(name string) *cobra.Command {
	version := plugin.ProgramVersion(version)
	root := ctl.NewRoot(ctl.Program{
		Name:         ctl.AgentProgram,
		Version:      version,
		IsPlugin:     name == ctl.PluginProgram,
		About:        "Allod manages the IP addresses of containers, on a single host or in a Kubernetes cluster.",
		Machine:      host.Machine{},
		OpenEmbedded: host.OpenStore,
	})
	// These commands do not have the flags of the operator's commands.
	modes := append(installation.Commands(version), node.Command(version), node.DirectCommand(version), query.Command(), collector.Command(version), networkpolicy.Command(version))
	ctl.AddGroup(root, "Run on a host or node", modes...)
	return root
}
