// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/plaintext"
)

// sourceFactory returns the source of a migration. It makes no call.
type sourceFactory func(st store.Store, p *output.Progress) (migrations.Source, error)

// completeCommand adds to cmd the flags that every migration has, and a run function that plans the migration and
// carries it out. r holds the values of the command's own flags, if any.
func completeCommand(cmd *cobra.Command, ds *store.Opener, r *migrations.Request, source sourceFactory) *cobra.Command {
	var dryRun, rollback, finish bool
	fs := cmd.Flags()
	fs.BoolVar(&dryRun, "dry-run", false, "only print the obstacles and the steps")
	fs.BoolVar(&rollback, "rollback", false, "give the addresses back to "+cmd.Name()+"; possible until --finish")
	fs.BoolVar(&finish, "finish", false, "end the migration permanently, and remove the records of "+cmd.Name())
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case rollback && finish:
			return config.UsageError{Err: errors.New("--rollback and --finish go in opposite directions: choose one")}
		case rollback:
			r.Direction = migration.Rollback
		case finish:
			r.Direction = migration.Finish
		default:
			r.Direction = migration.Forward
		}
		st, err := ds.OpenToChange(cmd)
		if err != nil {
			return err
		}
		p := output.NewProgress(cmd.ErrOrStderr())
		s, err := source(st, p)
		if err != nil {
			return err
		}
		plan, err := s.Plan(cmd.Context(), *r)
		p.Clear()
		if err != nil {
			return cli.NothingChanged(st.Diagnose(err))
		}
		return st.Diagnose(runPlan(cmd.Context(), cmd.OutOrStdout(), plan, dryRun, p))
	}
	ds.Bind(cmd)
	return cmd
}

// runPlan prints a plan, and carries it out unless it has obstacles.
func runPlan(ctx context.Context, w io.Writer, plan migrations.Plan, dryRun bool, p *output.Progress) error {
	for _, note := range plan.Notes {
		fmt.Fprintf(w, "note: %s\n", plaintext.Line(note))
	}
	for _, o := range plan.Obstacles {
		fmt.Fprintf(w, "obstacle %s\n  what  %s\n  do    %s\n", plaintext.Line(o.Object), plaintext.Line(o.What), plaintext.Line(o.Action))
	}
	if n := len(plan.Obstacles); n > 0 {
		return cli.NothingChanged(fmt.Errorf("%s %s in the way", output.Count(n, "obstacle"), output.IsOrAre(n)))
	}
	for i, step := range plan.Steps {
		fmt.Fprintf(w, "[%d/%d] %s\n", i+1, len(plan.Steps), plaintext.Line(step.Text))
		if dryRun {
			continue
		}
		err := step.Do(ctx)
		p.Clear()
		if err != nil {
			return fmt.Errorf("%s: %w; run the same command again to continue the migration", plaintext.Line(step.Text), err)
		}
	}
	if dryRun && len(plan.Steps) > 0 {
		plan.Done = "no obstacle; this was a dry run, and nothing was changed"
	}
	_, err := fmt.Fprintln(w, plaintext.Line(plan.Done))
	return err
}
