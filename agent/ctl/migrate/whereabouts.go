// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/whereabouts"
)

func whereaboutsCommand(ds store.Opener) *cobra.Command {
	var r migrations.Request
	cmd := &cobra.Command{
		Use:   migration.Whereabouts,
		Short: "Migrate from whereabouts without restarting pods",
		Long: `Migrate every NetworkAttachmentDefinition that uses whereabouts to Allod. Each subnet becomes a pool,
and running pods keep their addresses. New pods of these networks wait for some seconds: whereabouts
is closed before Allod allocates an address.

--dry-run names all obstacles and changes nothing. The same command again continues after any
interruption. --rollback works until --finish. The command needs a cluster administrator's
account. More: docs/from-whereabouts.md.`,
		Example: `  allod-agent migrate whereabouts --dry-run
  allod-agent migrate whereabouts
  allod-agent migrate whereabouts --finish`,
		PreRunE: func(*cobra.Command, []string) error {
			if len(r.Nodes) > 0 {
				return config.UsageError{Err: whereabouts.ErrNodes}
			}
			return nil
		},
	}
	cmd.Flags().StringSliceVar(&r.Nodes, "node", nil, "refused: a range moves as a whole")
	cmd.Flags().Lookup("node").Hidden = true
	return completeCommand(cmd, &ds, &r, newWhereaboutsSource)
}

// newWhereaboutsSource is the sourceFactory for whereabouts. It refuses an embedded store.
func newWhereaboutsSource(st store.Store, p *output.Progress) (migrations.Source, error) {
	c, ok := st.Cluster()
	if !ok {
		return nil, config.UsageError{Err: errors.New("whereabouts keeps its addresses in a cluster, and this is an embedded store; set --kubeconfig")}
	}
	return whereabouts.New(c.Config, moveStore{c, p}, p.Count)
}
