// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"github.com/spf13/cobra"

	"github.com/allod/allod/internal/problem"
)

// Program returns the program as the user has typed it. Advice uses this name.
func Program(cmd *cobra.Command) problem.Program { return problem.Program(cmd.Root().DisplayName()) }

// ProgramOfOutput is [Program] for advice that can be part of a document, such as JSON. A document is the same from
// both programs.
func ProgramOfOutput(cmd *cobra.Command) problem.Program {
	if format := cmd.Flags().Lookup("output"); format != nil && format.Value.String() != "table" && format.Value.String() != "wide" {
		return problem.Agent
	}
	return Program(cmd)
}
