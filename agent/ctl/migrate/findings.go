// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/bynode"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

var errNotCompared = errors.New("only check and migrate status do that")

// AddFindings returns the findings of check, adjusted for the migrations that are under way. For each migration it
// tells package audit which ranges the other allocator may still serve, and where the two sides conflict. Reading
// the other side starts pods, except for whereabouts, so it is done only with compares.
func AddFindings(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, found []audit.Finding, compares bool, p *output.Progress, program problem.Program) ([]audit.Finding, error) {
	o := nodeOptions{Options: bynode.Options{Program: program}}
	names, err := listRunningMigrations(ctx, c)
	if err != nil {
		return nil, c.Diagnose(err)
	}
	for _, name := range names {
		m := audit.Move{Source: name}
		status, err := migrations.Status{}, errNotCompared
		if compares || name == migration.Whereabouts {
			status, err = o.readStatus(ctx, name, c, p)
		}
		if err != nil {
			m.Unknown = output.OneLine(c.Diagnose(err))
			// The other allocator may still serve any range for which the migration has created a pool.
			for _, candidate := range s.AllPools() {
				if migration.SourceOf(candidate) == name {
					m.Foreign = append(m.Foreign, candidate.Spec.CIDR)
				}
			}
		}
		var waiting, closed []string
		for _, part := range status.Parts {
			switch part.State {
			case migrations.Closed:
				closed = append(closed, describeClosed(part))
			case migrations.Waiting, migrations.Unknown:
				waiting = append(waiting, part.Name)
			default:
				continue
			}
			m.Foreign = append(m.Foreign, part.Ranges...)
		}
		m.Waiting, m.Closed = plaintext.FirstFew(waiting), plaintext.FirstFew(closed)
		for _, d := range status.Differences {
			if d.Conflict {
				m.Conflicts = append(m.Conflicts, audit.Conflict{Addr: d.Addr, What: d.Part + ": " + d.What})
			}
		}
		found = audit.WithMove(found, m)
	}
	isFromWhereabouts := func(p pool.Pool) bool { return migration.SourceOf(p) == migration.Whereabouts }
	if !slices.Contains(names, migration.Whereabouts) && slices.ContainsFunc(s.AllPools(), isFromWhereabouts) {
		found = append(found, o.findStranded(ctx, c, p)...)
	}
	return found, nil
}

func describeClosed(part migrations.Part) string {
	if len(part.Stranded) == 0 {
		return part.Name
	}
	return part.Name + " (" + part.Detail + ")"
}

// findStranded reports the networks that call whereabouts again after a finished migration. Only an account that could
// migrate sees them.
func (o *nodeOptions) findStranded(ctx context.Context, c *store.Cluster, p *output.Progress) (found []audit.Finding) {
	status, _ := o.readStatus(ctx, migration.Whereabouts, c, p)
	for _, part := range status.Parts {
		if len(part.Stranded) > 0 {
			found = audit.WithMove(found, audit.Move{Source: migration.Whereabouts, Closed: describeClosed(part)})
		}
	}
	return slices.DeleteFunc(found, func(f audit.Finding) bool { return f.Code == audit.MoveUnderWay })
}
