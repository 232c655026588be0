// SPDX-License-Identifier: Apache-2.0

// Package bynode moves the addresses of Flannel and host-local to Allod, one node after the other. It
// plans the pools and the order of the steps. Package onnode does the work on a node.
package bynode

import (
	"cmp"
	"context"
	"fmt"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/onnode"
	"github.com/allod/allod/internal/problem"
)

// Options are the operator's settings.
type Options struct {
	Network string // only on one host; "": its only network
	NoProbe bool
	Program problem.Program // which plans and differences advise
	// Count shows the progress within a step.
	Count func(format string, args ...any)
}

// Migrator implements migrations.Source, for a cluster or for one host.
type Migrator struct {
	Options
	source  string
	store   migrations.Store
	cluster *clusterClient // nil on one host
	// host and hostName are empty on a cluster.
	host     hostRunner
	hostName string
}

// hostRunner runs tasks on this machine. onnode.Runner implements it, and exists only on Linux.
type hostRunner interface {
	Run(ctx context.Context, t onnode.Task) (onnode.Report, error)
	Networks() []string
}

// moveName names the move in messages.
func (m *Migrator) moveName() string {
	if m.Network == "" {
		return "migration from " + m.source
	}
	return fmt.Sprintf("migration of network %s from %s", m.Network, m.source)
}

// commandLine returns the command that continues the move in direction d, with the operator's --network.
func (m *Migrator) commandLine(d migration.Direction) string {
	if m.Network == "" {
		return d.Command(m.source).For(m.Program)
	}
	return d.Command(m.source).WithFlag("--network", m.Network).For(m.Program)
}

// The values for the parameter rehearse of migrations.Store.Apply.
const (
	dryRun  = true
	forReal = false
)

// planner makes the plan of one command.
type planner struct {
	*Migrator
	*survey
	migrations.Plan
	direction     migration.Direction
	isForAllNodes bool // the command is for all nodes
}

// Plan implements migrations.Source.
func (m *Migrator) Plan(ctx context.Context, r migrations.Request) (migrations.Plan, error) {
	s, err := m.takeSurvey(ctx, r)
	if err != nil {
		return migrations.Plan{}, err
	}
	p := &planner{Migrator: m, survey: s, direction: r.Direction, isForAllNodes: r.Nodes == nil}
	switch {
	case s.isOver(r.Direction) && r.Direction == migration.Rollback:
		p.Refuse(m.moveName(), "it is finished, and cannot be rolled back", "end the pods or containers, and set "+m.source+" up again")
	case s.isOver(r.Direction):
		p.Done = "the " + m.moveName() + " is finished; nothing to do"
	case s.obstacles != nil:
		p.Obstacles = s.obstacles
	case s.hasFinishBegun() && r.Direction != migration.Finish:
		p.Refuse(m.moveName(), "its finish has begun, so only --finish can continue it", fmt.Sprintf("complete it with %q", m.commandLine(migration.Finish)))
	case r.Direction == migration.Forward:
		err = p.planForward(ctx)
	case r.Direction == migration.Rollback:
		p.planRollback()
	default:
		err = p.planFinish(ctx)
	}
	if s.leftoverPods != nil {
		p.Add(fmt.Sprintf("delete the pods that interrupted commands have left: %d", len(s.leftoverPods)), func(ctx context.Context) error {
			return nodepod.Delete(ctx, m.cluster.core, s.leftoverPods...)
		})
	}
	return p.Plan, err
}

// addStep adds a step. On a cluster the step fails without calling do if another command has changed the
// direction of the move.
func (p *planner) addStep(text string, do func(context.Context) error) {
	p.Add(text, func(ctx context.Context) error {
		if p.cluster != nil {
			if err := p.cluster.records.Expect(ctx, p.source, p.direction); err != nil {
				return err
			}
		}
		return do(ctx)
	})
}

// addDirectionStep adds the step that records the direction and sets fields of the IPAMConfiguration.
func (p *planner) addDirectionStep(text string, settings map[string]any) {
	if p.cluster != nil {
		p.Add(text, func(ctx context.Context) error { return p.cluster.records.Turn(ctx, p.source, p.direction, settings) })
	}
}

// addEndStep adds the step that removes the record.
func (p *planner) addEndStep(text string, settings map[string]any) {
	if p.cluster != nil {
		p.Add(text, func(ctx context.Context) error { return p.cluster.records.End(ctx, p.source, p.direction, settings) })
	}
}

// addNodeStep adds a step for an action on a node.
func (p *planner) addNodeStep(n *inspectedNode, action onnode.Action, text string) {
	p.addStep(p.describeNodes([]*inspectedNode{n})+": "+text, func(ctx context.Context) error { return p.runAction(ctx, n, action) })
}

func (p *planner) runAction(ctx context.Context, n *inspectedNode, action onnode.Action) error {
	t := p.lookTask(n, p.Network)
	t.Action, t.Direction, t.References = action, p.direction, p.listReferences(n)
	_, err := p.runTask(ctx, n, t)
	return err
}

// runTask carries out a task on a node.
func (m *Migrator) runTask(ctx context.Context, n *inspectedNode, t onnode.Task) (onnode.Report, error) {
	if m.cluster == nil {
		return m.host.Run(ctx, t)
	}
	return m.cluster.runTask(ctx, n, t)
}

// Status implements migrations.Source. On one host its parts are the networks.
func (m *Migrator) Status(ctx context.Context) (migrations.Status, error) {
	status := migrations.Status{Source: m.source}
	networks := []string{m.Network}
	if m.cluster == nil && m.Network == "" {
		if all := m.host.Networks(); all != nil {
			networks = all
		}
	}
	for _, network := range networks {
		one := *m
		one.Network = network
		if err := one.addStatus(ctx, &status); err != nil {
			return migrations.Status{}, err
		}
	}
	return status, nil
}

// addStatus surveys the nodes, and appends a part for each, with its differences, to status.
func (m *Migrator) addStatus(ctx context.Context, status *migrations.Status) error {
	s, err := m.takeSurvey(ctx, migrations.Request{})
	switch {
	case err != nil:
		return err
	case s.obstacles != nil && s.isOver(migration.Finish): // Flannel's DaemonSet was deleted after the finish
		for _, n := range s.nodes {
			status.Parts = append(status.Parts, migrations.Part{Name: n.name, State: migrations.Finished, Detail: "not looked at, because Flannel is gone"})
		}
		return nil
	case s.obstacles != nil:
		return fmt.Errorf("%s: %s; %s", s.obstacles[0].Object, s.obstacles[0].What, s.obstacles[0].Action)
	}
	status.Direction = cmp.Or(status.Direction, s.record.Direction)
	for _, n := range s.nodes {
		part := n.statusPart()
		if m.cluster == nil {
			part.Name = cmp.Or(m.Network, part.Name)
			// A host without a cluster has no record of the move, so its state tells the direction.
			if n.State == migrations.Closed || n.State == migrations.Moved {
				status.Direction = migration.Forward
			}
		}
		status.Parts = append(status.Parts, part)
		for _, d := range n.Differences {
			d.Part = part.Name
			status.Differences = append(status.Differences, d)
		}
	}
	return nil
}
