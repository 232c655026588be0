// SPDX-License-Identifier: Apache-2.0

package cli

import "github.com/spf13/cobra"

// Program returns the program as the user has typed it: "kubectl allod" or "allod-agent". Advice uses this name.
func Program(cmd *cobra.Command) string { return cmd.Root().DisplayName() }
