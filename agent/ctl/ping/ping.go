// SPDX-License-Identifier: Apache-2.0

// Package ping has the command ping, which tests the path between two pods or nodes step by step.
package ping

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// Command returns the command ping.
func Command(program problem.Program, ds store.Opener) *cobra.Command {
	var out output.Format
	var namespace string
	cmd := &cobra.Command{
		Use:   "ping FROM TO",
		Short: "Test the network between two pods or nodes, or to a Service, and say what is broken",
		Long: `Test the path from one pod or node to another, step by step: the agents, the routes in both
directions, the nodes' network, the tunnel, a full-size packet, and the pod itself. If a step
fails, ping says why and what to do.

Name a pod as pod/NAME, NAMESPACE/NAME or by its IP, and a node as node/NAME. A bare name works
if only a pod or only a node has it.

On a secondary network, and beside another CNI plugin, ping may only be able to check the nodes'
links. It then says that it has not tested the traffic.

TO can also be a Service, as svc/NAME, svc/NAMESPACE/NAME or by its ClusterIP. ping then starts a
connection to its first TCP port. It does not test a LoadBalancer IP.

The packets start on the node of FROM and not inside the pod, so ping does not test the pod's
own routes or its NetworkPolicies. It needs the permission to create pods/exec in the namespace
of the agents. The exit code is 3 if the path is broken, or if a test that should work
proves nothing.`,
		Example: fmt.Sprintf(`  %[1]s ping shop/web-0 shop/db-0
  %[1]s ping web-0 10.64.97.130 -n shop
  %[1]s ping web-0 svc/kube-system/kube-dns
  %[1]s ping node/node-a node/node-b -o json`, program),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) != 2 {
			return config.UsageError{Err: errors.New("ping needs two pods or nodes, for example: ping shop/web-0 node/node-b")}
		}
		st, err := ds.Open(cmd)
		if err != nil {
			return err
		}
		cluster, isCluster := st.Cluster()
		if !isCluster {
			return config.UsageError{Err: errors.New("ping needs a Kubernetes cluster; on a single host use the system's ping")}
		}
		facts, err := readFacts(cmd.Context(), cluster, args[0], args[1], namespace)
		if err != nil {
			return cluster.Diagnose(err)
		}
		facts.program = cli.ProgramOfOutput(cmd)
		report, err := facts.ping(cmd.Context(), func(ctx context.Context, a agents.Agent, args ...string) ([]byte, error) {
			return a.Ask(ctx, cluster, args...)
		})
		if err != nil {
			return err
		}
		width := output.TerminalOf(cmd.OutOrStdout()).Width
		if err := out.Write(cmd.OutOrStdout(), report, func(w io.Writer) { report.writeText(w, width) }); err != nil {
			return err
		}
		if slices.ContainsFunc(report.Paths, Path.isProblem) {
			return cli.ErrProblems
		}
		return nil
	}
	cmd.Flags().StringVarP(&namespace, "namespace", "n", "", "namespace of the pods that are named without one; default: that of the context")
	out.AddFlag(cmd)
	ds.Bind(cmd)
	return cmd
}

// Report is the output of ping in JSON and YAML.
type Report struct {
	From End `json:"from"`
	To   End `json:"to"`
	// Paths has one entry for each IP family that both ends have.
	Paths []Path `json:"paths"`
}

// askFunc runs "allod-agent query ARGS" in the container of an agent, and returns the output.
type askFunc func(ctx context.Context, agent agents.Agent, args ...string) ([]byte, error)

// ping asks the nodes of both ends about each family, and judges their replies.
func (f pathFacts) ping(ctx context.Context, ask askFunc) (Report, error) {
	report := Report{From: f.from, To: f.to}
	if f.to.Service != "" {
		report.Paths = f.pingService(ctx, ask)
		return report, context.Cause(ctx)
	}
	if f.from.Network != "" || f.to.Network != "" {
		report.Paths = []Path{f.judgeSecondaryNetwork()}
		return report, nil
	}
	isOfOtherPlugin := len(f.endpoints) == 0 && f.isBeside(f.from) && f.isBeside(f.to)
	for _, family := range tunnel.Families() {
		if !f.hasFamily(f.from, family) || !f.hasFamily(f.to, family) {
			continue
		}
		there, back := f.newSide(f.from, f.to, family), f.newSide(f.to, f.from, family)
		var asking sync.WaitGroup
		asking.Go(func() { there.ask(ctx, ask) })
		back.ask(ctx, ask)
		asking.Wait()
		var path Path
		if isOfOtherPlugin {
			path = judgeOtherPlugin(family, there, back)
		} else {
			there.lanRemedy, back.lanRemedy = f.adviseOnLANPool(there, back), f.adviseOnLANPool(back, there)
			path = judgePath(family, there, back)
		}
		f.addLinkSteps(&path, slices.Concat(f.from.second, f.to.second))
		report.Paths = append(report.Paths, path)
	}
	switch {
	case len(report.Paths) > 0:
		return report, context.Cause(ctx)
	case f.from.Pod == "" && f.to.Pod == "":
		return report, problem.Errorf(`%s has no tunnel of Allod to %s; name a pod instead of one of them, or, if there should be a tunnel, see "%s"`, f.from, f.to, problem.OwnCommand("show tunnels"))
	}
	return report, fmt.Errorf("%s and %s have no IP family in common; name two pods that have one", f.from, f.to)
}

// hasFamily reports whether e can be tested in a family. A node without a tunnel can still ping a pod.
func (f pathFacts) hasFamily(e End, family pool.Family) bool {
	switch {
	case e.Pod != "":
		return e.ip(family).IsValid()
	case f.from.Pod != "" || f.to.Pod != "":
		return true
	}
	return f.findTarget(e.Node, e.Node, family) != nil
}

// findTarget returns the path from one node to another, or nil if Allod has no routes for it.
func (f pathFacts) findTarget(from, to string, family pool.Family) *probe.Target {
	topology := f.topology
	topology.Self = f.endpoints[from]
	if topology.Self.Node == "" {
		return nil
	}
	for _, t := range topology.TargetsFor(f.endpoints[to]) {
		if t.Type.Family == family {
			return &t
		}
	}
	return nil
}

// side is one end of a path, with what its node says about the other end.
type side struct {
	End
	program  problem.Program
	agent    agents.Agent     // zero if the node has no agent pod
	problems []tunnel.Problem // the conditions of the node's TunnelEndpoint
	question probe.Question
	pools    []netip.Prefix // of the family, for advice
	// isRouted is true if Allod has to provide the route to the other end.
	isRouted bool
	// isForeign is true if the IP of this end's pod is in no pool.
	isForeign bool
	// lanRemedy replaces the advice of a tunnel for this end's pod, unless it is "".
	lanRemedy string
	reply     *probe.Reply // nil if the agent was not asked, or err is set
	err       error
}

func (f pathFacts) newSide(own, other End, family pool.Family) *side {
	s := &side{program: f.program, End: own, agent: f.agents[own.Node], problems: f.endpoints[own.Node].Problems, question: probe.Question{LocalPod: own.ip(family)}, isForeign: f.isForeign(own.ip(family))}
	s.pools = f.topology.ListRoutedCIDRs(family)
	if own.Node == other.Node {
		return s
	}
	remotePod := other.ip(family)
	s.question.RemotePod = remotePod
	if remotePod.IsValid() && !f.isInRoutedPool(remotePod) {
		return s
	}
	s.question.Target = f.findTarget(own.Node, other.Node, family)
	s.isRouted = remotePod.IsValid() || s.question.Target != nil
	if t := s.question.Target; t != nil && remotePod.IsValid() { // the other blocks do not matter to this pod
		t.Blocks = slices.DeleteFunc(t.Blocks, func(b netip.Prefix) bool { return !b.Contains(remotePod) })
	}
	return s
}

func (s *side) ask(ctx context.Context, ask askFunc) {
	if !s.agent.Running {
		return
	}
	question, err := json.Marshal(s.question)
	if err != nil {
		s.err = err
		return
	}
	answer, err := ask(ctx, s.agent, "ping", string(question))
	if err != nil {
		s.err = err
		return
	}
	var reply probe.Reply
	if err := json.Unmarshal(answer, &reply); err != nil {
		s.err = fmt.Errorf("the answer of the agent on node %s is malformed: %w", s.Node, err)
		return
	}
	s.reply = &reply
}

func (r Report) describeSuccess() string {
	if arePodsOfOneNode(r.From, r.To) {
		return "Both pods answer their node. Forwarding between them was not tested."
	}
	if len(r.From.second)+len(r.To.second) > 0 {
		return "The path of eth0 works. No packet was sent on a secondary network."
	}
	return "The path works."
}

func arePodsOfOneNode(a, b End) bool { return a.Node == b.Node && a.Pod != "" && b.Pod != "" }

func (r Report) writeText(w io.Writer, width int) {
	write := func(prefix, text string) {
		for _, line := range output.Wrap(plaintext.Line(text), width-len(prefix)) {
			fmt.Fprintln(w, prefix+line)
			prefix = strings.Repeat(" ", len(prefix))
		}
	}
	write("", fmt.Sprintf("From %s to %s", r.From, r.To))
	for _, p := range r.Paths {
		fmt.Fprintf(w, "\n%s\n", p.Family)
		for _, s := range p.Steps {
			write(fmt.Sprintf("  %-7s  %-11s  ", s.State, s.Name), s.Detail)
		}
		fmt.Fprintln(w)
		switch {
		case p.Result == v1alpha1.PathOK:
			write("", r.describeSuccess())
		case p.Tolerated:
			write("", "No fault was found. "+p.Cause)
		case p.Result == v1alpha1.PathUnknown:
			write("Unknown: ", p.Cause)
		default:
			write("Broken:  ", p.Cause)
		}
		if p.Remedy != "" {
			write("Next:    ", p.Remedy)
		}
	}
	if r.From.Pod != "" && r.From.Network+r.To.Network == "" && !slices.ContainsFunc(r.Paths, func(p Path) bool { return p.Tolerated }) {
		fmt.Fprintln(w)
		write("", "The probes start on the nodes, not inside the pod. The pod's own routes and NetworkPolicies were not tested.")
	}
}
