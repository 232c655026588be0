// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/whereabouts"
	"github.com/allod/allod/internal/problem"
)

func whereaboutsCommand(program problem.Program, ds store.Opener) *cobra.Command {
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
		Example: fmt.Sprintf(`  %[1]s migrate whereabouts --dry-run
  %[1]s migrate whereabouts
  %[1]s migrate whereabouts --finish`, program),
		PreRunE: func(*cobra.Command, []string) error {
			if len(r.Nodes) > 0 {
				return config.UsageError{Err: whereabouts.ErrNodes}
			}
			return nil
		},
	}
	cmd.Flags().StringSliceVar(&r.Nodes, "node", nil, "refused: a range moves as a whole")
	cmd.Flags().Lookup("node").Hidden = true
	return completeCommand(cmd, &ds, &r, func(st store.Store, p *output.Progress) (migrations.Source, error) {
		return newWhereaboutsSource(st, p, program)
	})
}

// newWhereaboutsSource returns the source for a migration from whereabouts. It refuses an embedded store.
func newWhereaboutsSource(st store.Store, p *output.Progress, program problem.Program) (migrations.Source, error) {
	c, ok := st.Cluster()
	if !ok {
		return nil, config.UsageError{Err: errors.New("whereabouts keeps its addresses in a cluster, and this is an embedded store; set --kubeconfig")}
	}
	return whereabouts.New(c.Config, moveStore{c, p}, program, p.Count)
}
