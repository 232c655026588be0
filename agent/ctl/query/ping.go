// SPDX-License-Identifier: Apache-2.0

package query

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/agent/health/probe/sockets"
)

// pingCommand returns the node's side of ping. It reads a probe.Question and prints a probe.Reply, both as JSON.
func pingCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "ping QUESTION",
		Short: "Probe the path to another node and to pods",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var question probe.Question
			if err := json.Unmarshal([]byte(args[0]), &question); err != nil {
				return fmt.Errorf("the question is malformed; use the same version of Allod for the command and the agent: %w", err)
			}
			reply, err := question.Answer(cmd.Context(), sockets.Wire{})
			if err != nil {
				return err
			}
			return json.NewEncoder(cmd.OutOrStdout()).Encode(reply)
		},
	}
}
