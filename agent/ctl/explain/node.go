// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/internal/listing"
	"github.com/allod/allod/agent/internal/poolstate"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/plaintext"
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
	Pools  []PoolChoice    `json:"pools,omitempty"`
	Blocks []view.BlockRow `json:"blocks"`
	Tunnel *tunnels.Row    `json:"tunnel,omitempty"`
	// Paths are the probes from the node, followed by those towards it.
	Paths       []PathRow    `json:"paths,omitempty"`
	WaitingPods []WaitingPod `json:"waitingPods,omitempty"`
	Findings    findings     `json:"findings"`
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
	s        snapshot.Snapshot
	incoming []PathRow
	waiting  []WaitingPod
	unread   []Finding // why incoming or waiting is unknown
}

func explainNode(ctx context.Context, st store.Store, part *store.Part, name string) (*NodeExplanation, error) {
	if err := part.AddNode(ctx, name); err != nil {
		return nil, err
	}
	s := part.Snapshot()
	c, isCluster := st.Cluster()
	if !isCluster {
		e := &NodeExplanation{Node: name, State: "Unknown", Blocks: blocksOfNode(s, name)}
		e.Summary = e.Findings.setResult("only the blocks of node "+name+" are known, because the embedded store of a single host has no agents",
			"For a cluster, add --datastore kubernetes. For this host: allod-agent status")
		return e, nil
	}
	k := nodeCase{nodeHealth: readNodeHealth(ctx, c, s, name)}
	network, err := readNetwork(ctx, part, k.nodeHealth)
	if err != nil {
		return nil, err
	}
	if err := readFreeSpace(ctx, part, k.selectPools(s, network)); err != nil {
		return nil, err
	}
	k.s = part.Snapshot()
	if k.incoming, err = readIncomingPaths(ctx, c, name); err != nil {
		k.unread = append(k.unread, cannotTell("whether other nodes reach this node", err))
	}
	if k.waiting, err = listWaitingPods(ctx, c, part, name); err != nil {
		k.unread = append(k.unread, cannotTell("whether pods are waiting for an IP address", err))
	}
	return k.buildExplanation(), nil
}

// readIncomingPaths returns the results of the running agents that probe a node.
func readIncomingPaths(ctx context.Context, c *store.Cluster, name string) (paths []PathRow, err error) {
	reports, err := agents.ReportsAbout(ctx, c, name)
	if err != nil {
		return nil, err
	}
	if len(reports) == 0 { // Without the permission to list the agents, the result is unknown all the same.
		_, _, err := agents.OnNode(ctx, c.Config, name)
		return nil, err
	}
	for _, from := range slices.Sorted(maps.Keys(reports)) {
		agent, _, err := agents.OnNode(ctx, c.Config, from)
		if err != nil {
			return nil, err
		}
		if agent.Wrote(reports[from]) {
			rows := pathRows(from, reports[from].Status.Paths)
			paths = append(paths, slices.DeleteFunc(rows, func(r PathRow) bool { return r.Peer != name })...)
		}
	}
	return paths, nil
}

func blocksOfNode(s snapshot.Snapshot, name string) []view.BlockRow {
	return slices.DeleteFunc(view.BlockRows(s), func(b view.BlockRow) bool { return b.Affinity != block.Host(name).String() })
}

func (k nodeCase) buildExplanation() *NodeExplanation {
	e := &NodeExplanation{Node: k.name, State: k.state(), Blocks: blocksOfNode(k.s, k.name), WaitingPods: k.waiting}
	if k.isMissing() {
		if len(e.Blocks) > 0 {
			e.Findings.add("the node still has blocks, which the collector will release", "See whether their IPs are in use: allod-agent check")
		}
		e.Summary = e.Findings.concludeWithCauses("", k.startObstacles(podNetwork{}))
		return e
	}
	n := k.network(k.s)
	e.Agent, e.Conditions, e.CNI = k.agentRow(), k.conditions(), &n.CNIRow
	e.Paths = append(pathRows(k.name, k.paths()), k.incoming...)
	if len(k.tunnels.Tunnels) > 0 {
		e.Tunnel = &k.tunnels.Tunnels[0]
	}
	var poolObstacles []Finding
	e.Pools, poolObstacles = k.judgePools(n)
	if n.Assumed != "" { // A guess proves no fault.
		poolObstacles = nil
	}
	problems := slices.Concat(k.startObstacles(n), poolObstacles, k.networkProblems(), explainBrokenPaths(k.incoming))
	if c := meta.FindStatusCondition(e.Conditions, v1alpha1.ConditionSettingsValid); c != nil && c.Status == metav1.ConditionFalse {
		problems = append(problems, Finding{What: "the agent ignores a setting: " + c.Message})
	}
	if c := meta.FindStatusCondition(e.Conditions, v1alpha1.ConditionNetworkPolicyEnforced); c != nil && c.Status == metav1.ConditionFalse {
		problems = append(problems, Finding{What: "NetworkPolicies are not enforced: " + c.Message})
	}
	unknowns := slices.Concat(k.unknowns(), k.unread)
	if n.Assumed != "" {
		unknowns = slices.Insert(unknowns, 0, Finding{What: "the network configuration is unknown: " + n.Assumed})
	}

	switch {
	case len(problems) > 0:
		e.Findings.addAll(slices.Concat(explainWaiting(k.waiting), unknowns)...)
		count := len(problems)
		if k.isNotReadyAnEffect(n) {
			count--
		}
		problems[0].What = k.omitName(problems[0].What)
		e.Summary = e.Findings.concludeWithCauses(fmt.Sprintf("node %s has %s: ", k.name, describeProblemCount(count)), problems)
	case len(k.waiting) > 0:
		e.Summary = e.Findings.concludeWithCauses("no fault of node "+k.name+" was found, but ", append(explainWaiting(k.waiting), unknowns...))
	case len(unknowns) > 0:
		e.Summary = e.Findings.concludeWithCauses("no fault of node "+k.name+" was found, but ", unknowns)
	case n.usesOtherIPAM():
		e.Summary = e.Findings.setResult("node "+k.name+" is healthy, and another CNI plugin ("+n.Plugin+") provides its main pod network", "")
	default:
		e.Summary = e.Findings.setResult("node "+k.name+" is healthy: its agent is ready, and its pods can get IP addresses", "")
	}
	return e
}

// isNotReadyAnEffect reports whether the kubelet misses the pod network, and another obstacle explains why.
func (k nodeCase) isNotReadyAnEffect(n podNetwork) bool {
	return strings.Contains(k.whyNotReady(), "NetworkPluginNotReady") && len(k.agentObstacles())+len(k.cniObstacles(n)) > 0
}

// omitName rewrites the start of a clause for a sentence that has named the node already.
func (k nodeCase) omitName(clause string) string {
	if rest, isSubject := strings.CutPrefix(clause, "node "+k.name+" "); isSubject {
		return "it " + rest
	}
	return strings.TrimPrefix(clause, "on node "+k.name+", ")
}

func describeProblemCount(n int) string {
	if n == 1 {
		return "a problem"
	}
	return fmt.Sprintf("%d problems, and the first is", n)
}

func (k nodeCase) state() string {
	switch {
	case k.isMissing():
		return "Gone"
	case k.node == nil:
		return "Unknown"
	case k.whyNotReady() != "":
		return "NotReady"
	}
	return "Ready"
}

func (k nodeCase) agentRow() *AgentRow {
	a := k.agent
	if a.Pod == "" {
		return nil
	}
	row := &AgentRow{Namespace: a.Namespace, Pod: a.Pod, State: a.State, Ready: a.Ready, Image: a.Image}
	if report, _ := k.currentReport(); report != nil {
		row.Version = report.Status.Version
	}
	return row
}

// familySelection has the pools that are eligible for one address family.
type familySelection struct {
	pool.Selection
	family pool.Family
}

// selectPools selects the pools for a pod of the node without annotations, in a namespace that the pool selects.
func (h nodeHealth) selectPools(s snapshot.Snapshot, n podNetwork) (selections []familySelection) {
	if n.err != nil || h.node == nil {
		return nil
	}
	pools := slices.Clone(s.AllPools())
	for i, p := range pools {
		pools[i].Spec = p.Spec.WithoutOwnerSelectors()
	}
	for _, r := range poolRequests(s, direct.Informed{AddRequest: n.request}, labelledNode(h.node.ObjectMeta)) {
		selections = append(selections, familySelection{pool.Select(pools, r), r.Family})
	}
	return selections
}

// judgePools says which pools are eligible for a pod without annotations, in a namespace that the pool selects.
// It returns an obstacle for each family in which such a pod would get no IP.
func (k nodeCase) judgePools(n podNetwork) (choices []PoolChoice, obstacles []Finding) {
	if n.err != nil || k.node == nil {
		return nil, nil
	}
	rows := map[string]view.PoolRow{}
	for _, row := range view.PoolRows(k.s) {
		rows[row.Name] = row
	}
	for _, selection := range k.selectPools(k.s, n) {
		choices = append(choices, poolChoices(selection.Selection)...)
		var full []string
		for _, p := range selection.Pools {
			if isFullFor(p, rows[p.Name]) {
				full = append(full, p.Name)
			}
		}
		switch {
		case len(selection.Pools) == 0:
			obstacles = append(obstacles, Finding{
				fmt.Sprintf("its pods need an %s address, and no %[1]s pool is eligible, so only pods that name a pool can start", selection.family),
				fmt.Sprintf("Create an %s pool that selects the node, or correct one of the pools: allod-agent show", selection.family),
			})
		case len(full) == len(selection.Pools):
			obstacles = append(obstacles, Finding{
				fmt.Sprintf("all of its %s pools are full (%s)", selection.family, listing.FirstFew(full)),
				"Add a pool, or see who uses the IPs: allod-agent explain pool " + plaintext.Argument(full[0]),
			})
		}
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
	return choices, obstacles
}

// isFullFor reports whether a pool that pool.Select has returned, with only the ranges for a request, has no free IP.
func isFullFor(selected pool.Pool, row view.PoolRow) bool {
	if len(selected.Spec.Ranges) == 0 {
		return row.State == poolstate.Full
	}
	return !slices.ContainsFunc(row.Ranges, func(have view.RangeRow) bool {
		isSelected := slices.ContainsFunc(selected.Spec.Ranges, func(r pool.AddressRange) bool { return string(r.Addresses[0]) == have.Addresses[0] })
		return isSelected && have.State != poolstate.Full
	})
}

// labelledNode returns a node whose labels are never nil, which would mean that they are unknown.
func labelledNode(m metav1.ObjectMeta) pool.Node {
	n := pool.Node{Name: m.Name, Labels: map[string]string{}}
	maps.Copy(n.Labels, m.Labels)
	return n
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
	p.writeField("Conditions", conditions...)
	p.writeField("CNI config", e.CNI.describe()...)
	p.writePoolChoices(e.Pools)
	p.writeField("Blocks", describeBlocks(e.Blocks)...)
	if t := e.Tunnel; t != nil {
		p.writeField("Tunnel", describeTunnel(*t))
	}
	p.writeField("Probes out", describePaths(e.Paths, func(r PathRow) (string, bool) { return r.Peer, r.From == e.Node })...)
	p.writeField("Probes in", describePaths(e.Paths, func(r PathRow) (string, bool) { return r.From, r.From != e.Node })...)
	if e.Agent != nil && len(e.Paths) == 0 {
		p.writeField("Probes", "no results")
	}
	p.writeFindings(e.Findings[1:])
}

// describeBlocks returns a line for each pool in which the node has blocks.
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
		used, free := new(big.Int), new(big.Int)
		for _, b := range byPool[name] {
			cidrs = append(cidrs, b.CIDR)
			used.Add(used, parseCount(b.Allocated))
			free.Add(free, parseCount(b.Available))
		}
		lines = append(lines, fmt.Sprintf("%s from pool %s: %s in use, %s free", listing.FirstFew(cidrs), name, used, free))
	}
	return lines
}

// parseCount reads a number of view.Usage.
func parseCount(decimal string) *big.Int {
	n := new(big.Int)
	n.SetString(decimal, 10)
	return n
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
func describePaths(paths []PathRow, otherEnd func(PathRow) (string, bool)) (lines []string) {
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
