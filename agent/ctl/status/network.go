// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/plaintext"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// judgeNetwork checks the tunnels that the nodes have published, and the paths that the agents have probed.
func judgeNetwork(f facts) Part {
	if f.snapshot.err != nil {
		return unreadPart(Network, theRecords, f.snapshot.err)
	}
	if f.tunnels.err != nil {
		return unreadPart(Network, "TunnelEndpoints", f.tunnels.err)
	}
	p := Part{Name: Network, State: Unused, Summary: "no tunnels"}
	f.addTunnelProblems(&p)
	failure := summarizeFailures(p.findings)
	kinds := f.listTunnelKinds()
	paths := f.listPaths()
	if len(kinds) == 0 && len(paths) == 0 {
		p.Summary += output.Prefixed(", ", failure)
		return p
	}
	p.worsen(OK)
	if len(kinds) == 0 {
		kinds = []string{"direct"}
	}
	probed := f.addPaths(&p, paths)
	p.Summary = strings.Join(kinds, "+") + ", " + cmp.Or(failure, probed)
	f.addPoolsWithoutNAT(&p)
	return p
}

// summarizeFailures counts the nodes of the failed findings. It returns "" if none has failed.
func summarizeFailures(findings []*Finding) (summary string) {
	nodes := map[string]bool{}
	for _, found := range findings {
		if found.State != Failed {
			continue
		}
		summary = "the cluster has a problem"
		for _, name := range found.Nodes {
			nodes[name] = true
		}
	}
	if len(nodes) == 0 {
		return summary
	}
	return output.Count(len(nodes), "node") + verbFor(len(nodes), " has", " have") + " a problem"
}

// listTunnelKinds returns the kinds of tunnels through which any node sends.
func (f facts) listTunnelKinds() (kinds []string) {
	for _, kind := range []string{"VXLAN", "IPIP", "WireGuard"} {
		isOfKind := func(name string) bool { return strings.HasPrefix(strings.ToLower(name), strings.ToLower(kind)) }
		if slices.ContainsFunc(f.tunnels.value.Tunnels, func(r tunnels.Row) bool { return slices.ContainsFunc(r.Tunnels, isOfKind) }) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// addTunnelProblems adds the problems of "show tunnels", one finding for each code. It leaves out the nodes that are
// down or have no running agent: the part Agents has the cause, and what they have published is outdated.
func (f facts) addTunnelProblems(p *Part) {
	hasNoAgent := map[string]bool{}
	for _, n := range f.nodes.value {
		hasNoAgent[n.name] = n.isDown || f.isStarting(n) || (f.agents.err == nil && !f.agents.value[n.name].Running)
	}
	type key struct {
		code  tunnel.Reason
		state State
	}
	var byCode groups[key, nodeMessage]
	for _, problem := range f.tunnels.value.Problems {
		k := key{problem.Code, Warning}
		if problem.Severity == audit.SeverityProblem {
			k.state = Failed
		}
		if len(problem.Nodes) == 0 {
			f.addClusterProblem(p, problem)
		}
		for _, name := range problem.Nodes {
			_, isLinux := hasNoAgent[name]
			isOfOtherSystem := f.nodes.err == nil && !isLinux && problem.Code != "NodeMissing"
			if !hasNoAgent[name] && !isOfOtherSystem && problem.Code != "NodeNotReady" {
				byCode.add(k, nodeMessage{name, problem.Message})
			}
		}
	}
	for k, messages := range byCode.all {
		found := findingOfMessages(messages)
		found.Code, found.State = string(k.code), k.state
		found.Next, found.Command = "For details:", f.program+" show tunnels"
		p.add(found)
	}
}

// addClusterProblem adds a problem of "show tunnels" that concerns no single node. A cluster without tunnels is
// fine, unless a pool asks for one.
func (f facts) addClusterProblem(p *Part, problem tunnels.Problem) {
	found := Finding{Code: string(problem.Code), State: Failed, Cause: sentence(problem.Message), Next: "For details:", Command: f.program + " show tunnels"}
	if problem.Severity == audit.SeverityProblem {
		p.add(found)
		return
	}
	i := slices.IndexFunc(f.snapshot.value.Pools, isTunnelledPodPool)
	if problem.Code == "NetworkOff" && i >= 0 {
		found.State = Warning
		found.Evidence = []string{fmt.Sprintf("Pool %s asks for a tunnel.", f.snapshot.value.Pools[i].Name)}
		p.add(found)
	}
}

// path is a probed path with the node that has probed it.
type path struct {
	from    string
	isStale bool // The agent is not ready. If it hangs, its last results stay in the report.
	v1alpha1.PathProbe
}

// listPaths returns the paths of all current reports.
func (f facts) listPaths() (paths []path) {
	for _, n := range f.nodes.value {
		if report := f.currentReport(n); report != nil {
			for _, probe := range report.Status.Paths {
				paths = append(paths, path{n.name, !f.agents.value[n.name].Ready, probe})
			}
		}
	}
	return paths
}

// addPaths adds the findings of the probes, and returns their summary.
func (f facts) addPaths(p *Part, paths []path) string {
	if f.nodes.err != nil { // the part Agents says why
		p.worsen(Unknown)
	}
	if len(f.nodes.value) == 1 {
		return "one node"
	}
	type cause struct {
		result v1alpha1.PathResult
		remedy string
	}
	isDown := map[string]bool{}
	for _, n := range f.nodes.value {
		isDown[n.name] = n.isDown
	}
	var byCause groups[cause, path]
	working, unproven := 0, 0
	for _, each := range paths {
		if each.isStale || each.Result == v1alpha1.PathUnknown {
			unproven++
		}
		switch {
		case each.isStale: // the part Agents says why
		case each.Result == v1alpha1.PathOK:
			working++
		case !isDown[each.Peer]: // the part Agents reports a node that is down
			byCause.add(cause{each.Result, each.Remedy}, each)
		}
	}
	for _, group := range byCause.all {
		p.add(f.pathFinding(group))
	}
	f.addUnprobedNodes(p)
	if len(paths) == 0 {
		p.worsen(Unknown)
		return "not probed"
	}
	if unproven == len(paths) {
		return output.Count(unproven, "path") + " unproven"
	}
	summary := fmt.Sprintf("%d/%d paths work", working, len(paths))
	if unproven > 0 {
		summary += fmt.Sprintf(", %d unproven", unproven)
	}
	return summary
}

// pathCauses has the start of the finding for each result of a probe.
var pathCauses = map[v1alpha1.PathResult]string{
	v1alpha1.PathUnknown:       "The probes prove nothing",
	v1alpha1.PathTunnelBlocked: "The tunnel is blocked",
	v1alpha1.PathMTUTooSmall:   "The path MTU is too small",
	v1alpha1.PathNoRoute:       "A route to other pods is missing",
	v1alpha1.PathUnreachable:   "A node is unreachable",
}

// pathFinding returns the finding for paths that have the same result and remedy.
func (f facts) pathFinding(paths []path) Finding {
	first := paths[0]
	cause, isKnown := pathCauses[first.Result]
	if !isKnown {
		cause = "The probes report " + string(first.Result)
	}
	pathsOf := map[string]int{}
	for _, each := range paths {
		pathsOf[each.from]++
		pathsOf[each.Peer]++
	}
	found := Finding{
		Code: "Path" + string(first.Result), State: Failed,
		Evidence: []string{fmt.Sprintf("From %s to %s: %s", first.from, first.Peer, withFullStop(strings.TrimPrefix(first.Cause, cause+": ")))},
		Next:     strings.TrimSpace(sentence(first.Remedy) + " Then test it:"),
		Command:  fmt.Sprintf("%s ping node/%s node/%s", f.program, plaintext.Argument(first.from), plaintext.Argument(first.Peer)),
	}
	var onEveryPath []string
	for name, n := range pathsOf {
		found.Nodes = append(found.Nodes, name)
		if n == len(paths) {
			onEveryPath = append(onEveryPath, name)
		}
	}
	slices.Sort(found.Nodes)
	where := "between " + nameAll("node", found.Nodes)
	if len(onEveryPath) == 1 {
		where = "to or from node " + onEveryPath[0]
	}
	found.Cause = fmt.Sprintf("%s on %s %s.", cause, output.Count(len(paths), "path"), where)
	if first.Result == v1alpha1.PathUnknown {
		// A new path gets its result within a minute. It may be broken, so --wait must not end before.
		found.State, found.Tolerated = Unknown, !strings.HasPrefix(first.Cause, newPathCause)
	}
	return found
}

// newPathCause starts the cause that an agent reports until the first probes of a path agree.
const newPathCause = "The path is new"

// addUnprobedNodes makes the part unknown if a node has no results.
func (f facts) addUnprobedNodes(p *Part) {
	hasTunnel := map[string]bool{}
	for _, row := range f.tunnels.value.Tunnels {
		if len(row.Tunnels) > 0 {
			hasTunnel[row.Node] = true
		}
	}
	var off, awaited []string
	for _, n := range f.nodes.value {
		report := f.currentReport(n)
		switch {
		case report == nil || !f.agents.value[n.name].Ready: // the part Agents says why
			p.worsen(Unknown)
		case !slices.Contains(report.Status.Features, v1alpha1.FeatureProbes):
			off = append(off, n.name)
		case len(report.Status.Paths) == 0 && hasTunnel[n.name] && len(hasTunnel) > 1:
			awaited = append(awaited, n.name)
		}
	}
	if len(awaited) > 0 {
		p.add(Finding{
			Code: "NotProbedYet", State: Unknown, Nodes: awaited,
			Cause: fmt.Sprintf("The first probes from %s have no result yet.", nameAll("node", awaited)),
			Next:  "Wait for them:", Command: f.program + " status --wait",
		})
	}
	if len(off) > 0 {
		p.add(Finding{
			Code: "ProbesOff", State: Unknown, Tolerated: true, Nodes: off,
			Cause: fmt.Sprintf("Probes are switched off on %s, so a broken path would go unnoticed.", nameAll("node", off)),
			Next:  "To switch them on, remove the agents' setting ALLOD_PROBE_INTERVAL.",
		})
	}
}

// addPoolsWithoutNAT points out the private pools behind a tunnel whose pods have no way to the outside, unless the
// operator's routers provide one.
func (f facts) addPoolsWithoutNAT(p *Part) {
	s := f.snapshot.value
	hasBlocks := map[string]bool{}
	for _, b := range s.Blocks {
		hasBlocks[b.Pool] = true
	}
	var names []string
	for _, candidate := range s.Pools {
		isPrivateIPv4 := candidate.Family() == pool.V4 && candidate.Spec.CIDR.Addr().IsPrivate()
		if isPrivateIPv4 && isTunnelledPodPool(candidate) && !candidate.Spec.NATOutgoing && hasBlocks[candidate.Name] {
			names = append(names, candidate.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	p.add(Finding{
		Code: "PoolWithoutNAT", State: Note, Pools: names,
		Cause:   fmt.Sprintf("Pods in %s have no NAT, so they reach the outside only if your routers have a route back.", nameAll("pool", names)),
		Next:    "If they need it, set natOutgoing:",
		Command: fmt.Sprintf(`kubectl patch ippool.ipam.allod.io %s --type merge -p '{"spec":{"natOutgoing":true}}'`, plaintext.Argument(names[0])),
	})
}
