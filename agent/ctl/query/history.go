// SPDX-License-Identifier: Apache-2.0

package query

import (
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/cni/journal"
)

// historyCommand returns the command that prints a journal.Extract as JSON. It takes the settings of the node agent,
// so in the agent's container it finds the same state directory.
func historyCommand() *cobra.Command {
	var settings config.NodeAgent
	cmd := &cobra.Command{
		Use:   "history ADDRESS...",
		Short: "Print what this node's journal knows about IP addresses",
		Args:  cli.SomeArgs("name the IP addresses to look up, for example 10.64.0.70"),
		RunE: func(cmd *cobra.Command, args []string) error {
			addrs, err := cli.ParseIPs(args)
			if err != nil {
				return config.UsageError{Err: err}
			}
			if err := settings.Load(cmd); err != nil {
				return config.UsageError{Err: err}
			}
			extract, err := journal.OfNode(settings.StateDir, settings.LockFile).Read(addrs)
			if err != nil {
				return err
			}
			return json.NewEncoder(cmd.OutOrStdout()).Encode(extract)
		},
	}
	settings.AddFlags(cmd)
	return cmd
}
