// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// NodeExplanation is the document of "explain node" in JSON and YAML.
type NodeExplanation struct {
	Summary string `json:"summary"`
	Node    string `json:"node"`
	// State is Ready, NotReady, Gone or Unknown.
	State string    `json:"state"`
	Agent *AgentRow `json:"agent,omitempty"`
	// Conditions are those of the node's report, if it is current.
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	CNI        *CNIRow            `json:"cni,omitempty"`
	// Pools say which pools are eligible for a pod without annotations.
	Pools    []PoolChoice             `json:"pools,omitempty"`
	Networks []v1alpha1.NetworkReport `json:"networks,omitempty"`
	Blocks   []view.BlockRow          `json:"blocks"`
	Tunnel   *tunnels.Row             `json:"tunnel,omitempty"`
	// Paths are the probes from the node, followed by those towards it.
	Paths       []tunnels.Path `json:"paths,omitempty"`
	WaitingPods []WaitingPod   `json:"waitingPods,omitempty"`
	Findings    findings       `json:"findings"`
}

// AgentRow is the agent pod of a node.
type AgentRow struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	State     string `json:"state"`
	Ready     bool   `json:"ready"`
	Image     string `json:"image"`
	// Version is empty without a current report.
	Version string `json:"version,omitempty"`
}

// nodeCase is the input of "explain node". Its methods do no I/O.
type nodeCase struct {
	nodeHealth
	s       snapshot.Snapshot
	waiting []WaitingPod
}

func explainNode(ctx context.Context, st store.Store, part *store.Part, name string, program problem.Program) (*NodeExplanation, error) {
	if err := part.AddNode(ctx, name); err != nil {
		return nil, err
	}
	s := part.Snapshot()
	c, isCluster := st.Cluster()
	if !isCluster {
		e := &NodeExplanation{Node: name, State: "Unknown", Blocks: blocksOfNode(s, name)}
		e.Summary = e.Findings.setResult("", Finding{
			What:   "only the blocks of node " + name + " are known, because the embedded store of a single host has no agents",
			Action: "For a cluster, add --datastore kubernetes. For this host:", Command: problem.OwnCommand("status"),
		})
		return e, nil
	}
	const withPeers = true
	facts, err := diagnose.ReadNode(ctx, c, s, name, withPeers)
	if err != nil {
		return nil, err
	}
	own := nodeHealth{NodeView: facts.OfNode(name)}
	network, err := readNetwork(ctx, part, own)
	if err != nil {
		return nil, err
	}
	if err := readFreeSpace(ctx, part, own.selectPools(s, network)); err != nil {
		return nil, err
	}
	if err := readAwaitedPools(ctx, part, facts.ListWaitingPods()); err != nil {
		return nil, err
	}
	facts = facts.WithRecords(part.Snapshot())
	waiting := slices.DeleteFunc(listWaitingPods(facts, s.At), func(p WaitingPod) bool { return p.Node != name })
	k := nodeCase{newNodeHealth(facts, name, program), part.Snapshot(), waiting}
	return k.buildExplanation(), nil
}

func blocksOfNode(s snapshot.Snapshot, name string) []view.BlockRow {
	return slices.DeleteFunc(view.BlockRows(s, view.Surroundings{}), func(b view.BlockRow) bool { return b.Affinity != block.Host(name).String() })
}

func (k nodeCase) buildExplanation() *NodeExplanation {
	e := &NodeExplanation{Node: k.Name, State: k.State, Blocks: blocksOfNode(k.s, k.Name), WaitingPods: k.waiting}
	own := problem.OwnCommand("explain node %s", k.Name)
	problems, others := fromDiagnosis(k.found, own, diagnose.Finding.IsProblem), fromDiagnosis(k.found, own, isNoProblem)
	if k.isMissing() {
		e.Summary = e.Findings.concludeWithCauses("", slices.Concat(k.startObstacles(), problems, others))
		return e
	}
	n := k.network(k.s)
	e.Agent, e.Conditions, e.CNI, e.Paths, e.Tunnel, e.Pools = k.agentRow(), k.conditions(), &n.CNIRow, k.Paths, k.Tunnel, k.listPoolChoices(n)
	if k.Report != nil {
		e.Networks = k.Report.Status.Networks
	}
	others = append(others, k.unknowns()...)
	if n.Assumed != "" {
		others = append(others, Finding{What: "the network configuration is unknown: " + n.Assumed})
	}
	switch {
	case len(problems) > 0:
		e.Findings.addAll(others...)
		problems[0].What = k.omitName(problems[0].What)
		e.Summary = e.Findings.concludeWithCauses(fmt.Sprintf("node %s has %s: ", k.Name, describeProblemCount(len(problems))), problems)
	case len(others) > 0:
		others[0].What = k.omitName(others[0].What)
		e.Summary = e.Findings.concludeWithCauses("nothing has failed on node "+k.Name+", but ", others)
	case n.usesOtherIPAM:
		e.Summary = e.Findings.setResult("node "+k.Name, Finding{What: " is healthy, and another CNI plugin (" + n.Plugin + ") provides its main pod network"})
	default:
		e.Summary = e.Findings.setResult("node "+k.Name, Finding{What: " is healthy: its agent is ready, and its pods can get IP addresses"})
	}
	return e
}

// omitName rewrites the start of a cause for a sentence that has named the node already.
func (k nodeCase) omitName(cause string) string {
	if rest, isSubject := strings.CutPrefix(cause, "Node "+k.Name+" "); isSubject {
		return "it " + rest
	}
	return strings.TrimPrefix(cause, "On node "+k.Name+": ")
}

func describeProblemCount(n int) string {
	if n == 1 {
		return "a problem"
	}
	return fmt.Sprintf("%d problems, and the first is", n)
}

func (k nodeCase) agentRow() *AgentRow {
	a := k.Agent
	if a.Pod == "" {
		return nil
	}
	row := &AgentRow{Namespace: a.Namespace, Pod: a.Pod, State: a.State, Ready: a.Ready, Image: a.Image}
	if k.Report != nil {
		row.Version = k.Report.Status.Version
	}
	return row
}

// selectPools selects the pools for a pod of the node without annotations, in a namespace that the pool selects.
func (h nodeHealth) selectPools(s snapshot.Snapshot, n podNetwork) (selections []pool.Selection) {
	if !n.isServed || h.Labels == nil {
		return nil
	}
	pools := slices.Clone(s.AllPools())
	for i, p := range pools {
		pools[i].Spec = p.Spec.WithoutOwnerSelectors()
	}
	for _, r := range poolRequests(s, serve.RequestOf(n.request), pool.Node{Name: h.Name, Labels: h.Labels}) {
		selections = append(selections, pool.Select(pools, r))
	}
	return selections
}

// listPoolChoices says which pools are eligible for a pod without annotations, in a namespace that the pool selects.
func (k nodeCase) listPoolChoices(n podNetwork) (choices []PoolChoice) {
	if !n.isServed || k.Labels == nil {
		return nil
	}
	for _, selection := range k.selectPools(k.s, n) {
		choices = append(choices, poolChoices(selection)...)
	}
	for _, p := range k.s.AllPools() {
		if slices.ContainsFunc(choices, func(c PoolChoice) bool { return c.Name == p.Name }) {
			continue
		}
		why := "the network configuration names other pools"
		if !slices.Contains(n.Families, p.Family().String()) {
			why = "the network configuration does not ask for " + p.Family().String()
		}
		if p.Spec.AddressSpace != n.AddressSpace {
			why = "it is in another address space than the network"
		}
		choices = append(choices, PoolChoice{Name: p.Name, Why: why})
	}
	return choices
}

func (e *NodeExplanation) writeTo(p page) {
	p.writeResult(e.Findings)
	fmt.Fprintln(p.w)
	p.writeField("Node", e.Node+", "+e.State)
	if a := e.Agent; a != nil {
		p.writeField("Agent", fmt.Sprintf("pod %s/%s, %s, ready: %s, version %s", a.Namespace, a.Pod, a.State, output.YesOrNo(a.Ready), cmp.Or(a.Version, "unknown")))
	}
	var conditions []string
	for _, c := range e.Conditions {
		conditions = append(conditions, fmt.Sprintf("%s=%s (%s)", c.Type, c.Status, c.Reason))
	}
	p.details().writeField("Conditions", conditions...)
	p.details().writeField("CNI config", e.CNI.describe()...)
	for _, n := range e.Networks {
		p.writeField("Network", diagnose.DescribeLink(n)+output.Prefixed(", plugin ", n.Plugin)+output.Prefixed(", pools ", strings.Join(n.Pools, ", ")))
	}
	p.details().writePoolChoices("Pools", e.Pools)
	p.writeField("Blocks", describeBlocks(e.Blocks)...)
	if t := e.Tunnel; t != nil {
		p.writeField("Tunnel", describeTunnel(*t))
	}
	p.writeField("Probes out", describePaths(e.Paths, func(r tunnels.Path) (string, bool) { return r.Peer, r.From == e.Node })...)
	p.writeField("Probes in", describePaths(e.Paths, func(r tunnels.Path) (string, bool) { return r.From, r.From != e.Node })...)
	if e.Agent != nil && len(e.Paths) == 0 {
		p.writeField("Probes", "no results")
	}
	p.writeFindings(e.Findings[1:])
}

// describeBlocks returns a line for each pool in which the node has blocks. It names no free IPs, because a node
// also gets those of other blocks.
func describeBlocks(blocks []view.BlockRow) (lines []string) {
	if len(blocks) == 0 {
		return []string{"none"}
	}
	byPool := map[string][]view.BlockRow{}
	for _, b := range blocks {
		byPool[b.Pool] = append(byPool[b.Pool], b)
	}
	for _, name := range slices.Sorted(maps.Keys(byPool)) {
		var cidrs []string
		used := 0
		for _, b := range byPool[name] {
			cidrs = append(cidrs, b.CIDR)
			allocated, _ := strconv.Atoi(b.Allocated) // package view has formatted it
			used += allocated
		}
		lines = append(lines, fmt.Sprintf("%s from pool %s: %d in use", plaintext.FirstFew(cidrs), name, used))
	}
	return lines
}

func describeTunnel(t tunnels.Row) string {
	text := t.State + output.Prefixed(", ", strings.Join(t.Tunnels, ", ")) + output.Prefixed(", endpoint ", t.Underlay) +
		output.Prefixed(", tunnel IPs ", strings.Join(t.Addresses, ", "))
	if t.MTU != 0 {
		text += fmt.Sprintf(", MTU %d", t.MTU)
	}
	return text
}

// describePaths returns a line for each result and tunnel. otherEnd returns the node to name, and whether to list
// the path at all.
func describePaths(paths []tunnels.Path, otherEnd func(tunnels.Path) (string, bool)) (lines []string) {
	nodes := map[string][]string{}
	for _, r := range paths {
		if name, isListed := otherEnd(r); isListed {
			outcome := fmt.Sprintf("%s via %s", r.Result, r.Via)
			nodes[outcome] = append(nodes[outcome], name)
		}
	}
	for _, outcome := range slices.Sorted(maps.Keys(nodes)) {
		lines = append(lines, outcome+": "+strings.Join(nodes[outcome], ", "))
	}
	return lines
}
