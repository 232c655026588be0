// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/cni/plugin"
)

// Command returns "allod-agent node".
func Command(version string) *cobra.Command {
	var o config.NodeAgent
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Run the node agent (the DaemonSet does this)",
		Long: `Serve the plugin on this node, until stopped.

The plugin allod asks this process through a unix socket. The process caches pools, pods and
the node's blocks. So an ADD or DEL costs one write, and simultaneous requests share a write.
While the API server is unreachable, releases are kept on disk.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, callLog, err := monitoring.Begin(cmd, version, &o)
			if err != nil {
				return err
			}
			a, err := NewAgent(o, version, callLog, log)
			if err != nil {
				return err
			}
			return a.Run(cmd.Context())
		},
	}
	o.AddFlags(cmd)
	return cmd
}

// DirectCommand returns "allod-agent cni". The plugin allod executes it if no agent answers, with
// the environment and the standard input of the CNI call.
func DirectCommand(version string) *cobra.Command {
	return &cobra.Command{
		Use:   "cni",
		Short: "Serve one CNI call in this process, without a node agent (run by allod)",
		Long: `Serve one CNI call in this process, without a node agent.

The plugin allod runs this command if it cannot reach the agent's socket. The call is in
the environment (CNI_COMMAND and the other CNI_ variables) and on standard input. The
result is printed in the form of the CNI specification.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, err := config.CallLog()
			if err != nil {
				slog.Warn("calls are not logged", "err", err) // the request is served without the log
			}
			p := plugin.Plugin{Version: version, Backend: DirectMode{Version: version, CallLog: log}.Backend}
			if code := p.Main(cmd.Context()); code != 0 {
				return config.ErrReported
			}
			return nil
		},
	}
}
