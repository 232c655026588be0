// SPDX-License-Identifier: Apache-2.0

// Package query has the hidden commands that answer an operator's questions about one node. The operator's
// commands run them in the agent's container, through the API server's exec.
package query

import (
	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/ctl/agents"
)

// Command returns the command "query".
func Command() *cobra.Command {
	cmd := &cobra.Command{Use: agents.QueryCommand, Short: "Answer a question about this node (run by other commands)", Hidden: true}
	cmd.AddCommand(pingCommand())

	cmd.AddCommand(historyCommand())

	cmd.AddCommand(networkCommand(), journalCommand())

	return cmd
}
