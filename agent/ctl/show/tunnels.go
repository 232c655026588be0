// SPDX-License-Identifier: Apache-2.0

package show

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/tunnel"
)

func (o *showOptions) listTunnels(cmd *cobra.Command, st store.Store, s snapshot.Snapshot) (listing, error) {
	c, ok := st.Cluster()
	if !ok {
		return listing{}, fmt.Errorf("%s is the store of one host, and only the nodes of a cluster have tunnels; name a cluster with --%s", st, config.FlagKubeconfig)
	}
	p := output.NewProgress(cmd.ErrOrStderr())
	facts, err := diagnose.ReadNetwork(cmd.Context(), c, s, p)
	p.Clear()
	if err != nil {
		return listing{}, err
	}
	program := cli.ProgramOfOutput(cmd)
	list, found := facts.ListTunnels(program)
	if o.node != "" {
		var known []string
		for _, r := range list.Tunnels {
			known = append(known, r.Node)
		}
		if err := view.CheckKnown("node", known, o.node); err != nil && list.Unknown == "" { // Otherwise the footer says that it may exist.
			return listing{}, err
		}
		list = list.OfNode(o.node)
	}
	var more []tunnels.Problem
	for _, f := range found {
		if o.node == "" || slices.Contains(f.Nodes, o.node) {
			more = append(more, describeFinding(f, program))
		}
	}
	footer := list.Footer(program, more...) + fmt.Sprintf("\nTo check the whole cluster, run: %s status\n", cli.Program(cmd))
	return listing{document: list, grid: list.Grid(o.format != formatTable), footer: footer}, nil
}

// describeFinding returns a finding in the form of the problems of tunnels.
func describeFinding(f diagnose.Finding, program problem.Program) tunnels.Problem {
	text := strings.Join(slices.Concat([]string{f.Cause}, f.Evidence, []string{f.Advice(), f.Command.For(program)}), " ")
	p := tunnels.Problem{Code: tunnel.Reason(strings.TrimPrefix(f.Code, "Path")), Severity: audit.SeverityNotice, Nodes: f.Nodes, Message: problem.Plain(strings.TrimSpace(text))}
	if f.IsProblem() {
		p.Severity = audit.SeverityProblem
	}
	return p
}
