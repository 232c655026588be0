// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/internal/problem"
)

// sources are the allocators from which Allod can take over.
var sources = []string{migration.Flannel, migration.HostLocal, migration.Whereabouts}

// MoveList is the document that "migrate status" writes as JSON or YAML.
type MoveList struct {
	Moves []migrations.Status `json:"moves"`
}

func moveStatusCommand(program problem.Program, ds store.Opener, host HostMigrator) *cobra.Command {
	var out output.Format
	o := nodeOptions{ds: ds, host: host}
	cmd := &cobra.Command{
		Use:   "status [SOURCE]",
		Short: "Show which allocator serves each node or range, and where the two disagree",
		Long: `Show the migrations in progress: which allocator serves each node or range, how many
addresses are in use and how many of them Allod has recorded, and the addresses on which the
two sides disagree. With a SOURCE the command also looks before a migration, and after it.

It changes neither side. For Flannel and host-local it starts a short-lived pod on each node.`,
		Example: fmt.Sprintf(`  %[1]s migrate status
  %[1]s migrate status flannel -o json`, program),
		ValidArgs: sources,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 || (len(args) == 1 && !slices.Contains(sources, args[0])) {
				return fmt.Errorf("%q is not a source: name one of %s", strings.Join(args, " "), strings.Join(sources, ", "))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, names []string) error {
			st, err := o.ds.Open(cmd)
			if err != nil {
				return err
			}
			if len(names) == 0 {
				if names, err = listRunningMigrations(cmd.Context(), st); err != nil {
					return st.Diagnose(err)
				}
			}
			o.Program = cli.ProgramOfOutput(cmd)
			list := MoveList{Moves: []migrations.Status{}}
			p := output.NewProgress(cmd.ErrOrStderr())
			for _, name := range names {
				status, err := o.readStatus(cmd.Context(), name, st, p)
				p.Clear()
				if err != nil {
					return st.Diagnose(err)
				}
				list.Moves = append(list.Moves, status)
			}
			return out.Write(cmd.OutOrStdout(), list, func(w io.Writer) { writeMoves(w, list.Moves) })
		},
	}
	out.AddFlag(cmd)
	o.addFlags(cmd.Flags())
	o.ds.Bind(cmd)
	return cmd
}

// listRunningMigrations returns the allocators from which a migration is under way. An embedded store keeps no
// record of that, so for it the result is always host-local.
func listRunningMigrations(ctx context.Context, st store.Store) ([]string, error) {
	c, isCluster := st.Cluster()
	if !isCluster {
		return []string{migration.HostLocal}, nil
	}
	records, err := migration.ReadRecords(ctx, c.Config)
	return slices.Sorted(maps.Keys(records)), err
}

// readStatus compares both sides of the migration from a source.
func (o *nodeOptions) readStatus(ctx context.Context, name string, st store.Store, p *output.Progress) (status migrations.Status, err error) {
	var source migrations.Source
	switch name {
	case migration.Flannel, migration.HostLocal:
		source, err = o.newSource(name, st, p, io.Discard)
	case migration.Whereabouts:
		source, err = newWhereaboutsSource(st, p, o.Program)
	default:
		err = fmt.Errorf("this version knows no migration from %q", name)
	}
	if err != nil {
		return migrations.Status{}, err
	}
	status, err = source.Status(ctx)
	// JSON must have empty lists, not null.
	status.Parts = append([]migrations.Part{}, status.Parts...)
	status.Differences = append([]migrations.Difference{}, status.Differences...)
	return status, err
}

func writeMoves(w io.Writer, moves []migrations.Status) {
	if len(moves) == 0 {
		fmt.Fprintf(w, "no migration is in progress; to look before a migration, name its source: %s\n", strings.Join(sources, ", "))
	}
	for i, m := range moves {
		if i > 0 {
			fmt.Fprintln(w)
		}
		if m.Direction == "" {
			fmt.Fprintf(w, "no migration from %s is in progress\n\n", m.Source)
		} else {
			fmt.Fprintf(w, "the migration from %s is in progress; its direction is %s\n\n", m.Source, m.Direction)
		}
		var parts, differences [][]string
		for _, p := range m.Parts {
			ranges := make([]string, len(p.Ranges))
			for i, r := range p.Ranges {
				ranges[i] = r.String()
			}
			parts = append(parts, []string{p.Name, string(p.State), strings.Join(ranges, ","), strconv.Itoa(p.InUse), strconv.Itoa(p.Booked), p.Detail})
		}
		output.WriteColumns(w, "NAME STATE RANGES IN_USE RECORDED DETAIL", parts)
		for _, d := range m.Differences {
			differences = append(differences, []string{d.Addr.String(), d.Part, output.YesOrNo(d.Conflict), d.What})
		}
		if differences != nil {
			fmt.Fprintln(w)
			output.WriteColumns(w, "ADDRESS OF CONFLICT DIFFERENCE", differences)
		}
	}
}
