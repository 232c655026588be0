// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/monitoring"
)

// heapGrowthPercent is the default of GOGC. Nearly all of the heap is the lasting copy of blocks and pods, and
// Go's own default would reserve as much again for garbage.
const heapGrowthPercent = 50

// Command returns "allod-agent gc".
func Command(version string) *cobra.Command {
	var o config.GC
	cmd := &cobra.Command{
		Use:   "gc",
		Short: "Run the collector, which releases leaked IP addresses and activates pools",
		Long: `Release leaked addresses, and activate pools, until stopped.

One replica works for the whole cluster: the one that holds the Lease. The others stand by.
The collector releases the addresses of deleted pods and nodes, releases empty blocks,
decides which IP pools are active, and maintains their status and metrics. More:
docs/how-it-works.md.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, callLog, err := monitoring.Begin(cmd, version, &o)
			if err != nil {
				return err
			}
			config.LimitHeapGrowth(heapGrowthPercent)
			c, err := New(o, version, callLog, log)
			if err != nil {
				return err
			}
			return c.Run(cmd.Context())
		},
	}
	o.AddFlags(cmd)
	return cmd
}
