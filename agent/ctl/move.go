// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/move"
)

// opener returns the source of a move. It makes no call.
type opener func(st store, p *progress) (move.Source, error)

// moveCommand completes the command of one source with the flags that all sources have. r has the
// source's own flags, if any.
func moveCommand(cmd *cobra.Command, r *move.Request, source opener) *cobra.Command {
	var ds config.Datastore
	var dryRun, rollback, finish bool
	fs := cmd.Flags()
	fs.BoolVar(&dryRun, "dry-run", false, "only print the obstacles and the steps")
	fs.BoolVar(&rollback, "rollback", false, "give the addresses back to "+cmd.Name()+"; possible until --finish")
	fs.BoolVar(&finish, "finish", false, "end the move for good, and remove the records of "+cmd.Name())
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch r.Direction = move.Forward; {
		case rollback && finish:
			return UsageError{Err: errors.New("--rollback and --finish go in opposite directions: choose one")}
		case rollback:
			r.Direction = move.Rollback
		case finish:
			r.Direction = move.Finish
		}
		st, err := open(ds, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		announce(cmd.ErrOrStderr(), st)
		p := progressOf(cmd)
		s, err := source(st, p)
		if err != nil {
			return err
		}
		plan, err := s.Plan(cmd.Context(), *r)
		if p.done(); err != nil {
			return nothingChanged(diagnosed(st, err))
		}
		return diagnosed(st, runPlan(cmd.Context(), cmd.OutOrStdout(), plan, dryRun, p))
	}
	withDatastore(cmd, &ds)
	return cmd
}

// diagnosed says what an error of the connection means for a cluster.
func diagnosed(st store, err error) error {
	if c, ok := st.(*cluster); ok {
		return c.failed(err)
	}
	return err
}

// runPlan prints a plan, and carries it out unless it has obstacles.
func runPlan(ctx context.Context, w io.Writer, plan move.Plan, dryRun bool, p *progress) error {
	for _, note := range plan.Notes {
		fmt.Fprintf(w, "note: %s\n", printable(note))
	}
	for _, o := range plan.Obstacles {
		fmt.Fprintf(w, "obstacle %s\n  what  %s\n  do    %s\n", printable(o.Object), printable(o.What), printable(o.Action))
	}
	if n := len(plan.Obstacles); n > 0 {
		return nothingChanged(fmt.Errorf("%s %s in the way", count(n, "obstacle"), are(n)))
	}
	for i, step := range plan.Steps {
		fmt.Fprintf(w, "[%d/%d] %s\n", i+1, len(plan.Steps), printable(step.Text))
		if dryRun {
			continue
		}
		err := step.Do(ctx)
		if p.done(); err != nil {
			return fmt.Errorf("%s: %w; the same command again continues the move", printable(step.Text), err)
		}
	}
	if dryRun && len(plan.Steps) > 0 {
		plan.Done = "no obstacle; this was a dry run, and nothing was changed"
	}
	_, err := fmt.Fprintln(w, printable(plan.Done))
	return err
}
