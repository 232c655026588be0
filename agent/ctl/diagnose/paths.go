// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// listPaths returns the paths of all current reports, without those to nodes that no longer exist.
func (f HealthFacts) listPaths() (paths []tunnels.Path) {
	for _, name := range slices.Sorted(maps.Keys(f.reports.value)) {
		n, _ := f.findNode(name)
		if report := f.currentReport(n); report != nil && !f.isGone(name) {
			for _, probed := range report.Status.Paths {
				if !f.isGone(probed.Peer) {
					paths = append(paths, tunnels.Path{From: name, PathProbe: probed})
				}
			}
		}
	}
	return paths
}

// isStale reports whether the agent that has probed a path is not ready. If it hangs, its last results stay in the report.
func (f HealthFacts) isStale(p tunnels.Path) bool { return !f.agents.value[p.From].Ready }

// addPaths adds the findings of the probes, and returns their summary.
func (f HealthFacts) addPaths(p *Part, earlier causes, paths []tunnels.Path) string {
	if f.nodes.err != nil { // the part Agents says why
		p.worsen(Unknown)
	}
	if len(f.nodes.value) == 1 && f.scope != oneNode {
		return "one node"
	}
	var doubtful []tunnels.Path
	working, unproven := 0, 0
	for _, each := range paths {
		if f.isStale(each) || each.Result == v1alpha1.PathUnknown {
			unproven++
		}
		switch {
		case f.isStale(each): // the part Agents says why
		case each.Result == v1alpha1.PathOK:
			working++
		default:
			doubtful = append(doubtful, each)
		}
	}
	f.addDrainedPeers(p, earlier, doubtful)
	// A node without a route cannot answer, which looks like a firewall to its peers. So missing routes come first.
	isUnrouted := func(each tunnels.Path) bool { return each.Result == v1alpha1.PathNoRoute }
	addFaultyPaths(p, earlier, slices.DeleteFunc(slices.Clone(doubtful), func(each tunnels.Path) bool { return !isUnrouted(each) }))
	addFaultyPaths(p, earlier, slices.DeleteFunc(doubtful, isUnrouted))
	f.addUnprobedNodes(p)
	switch {
	case len(paths) == 0:
		return "not probed"
	case unproven == len(paths):
		return output.Count(unproven, "path") + " unproven"
	case unproven > 0:
		return fmt.Sprintf("%d/%d paths work, %d unproven", working, len(paths), unproven)
	}
	return fmt.Sprintf("%d/%d paths work", working, len(paths))
}

// addDrainedPeers notes the drained nodes that have just stopped answering. Kubernetes notices that a minute later.
func (f HealthFacts) addDrainedPeers(p *Part, earlier causes, paths []tunnels.Path) {
	var names []string
	for _, each := range paths {
		peer, _ := f.findNode(each.Peer)
		isRecent := f.isWithin(arrivalPatience, f.reports.value[each.From].LastWrite())
		if peer.isDrained && each.Result == v1alpha1.PathUnreachable && isRecent && earlier.ofNode(peer.name, Traffic) == nil {
			names = append(names, peer.name)
		}
	}
	if len(names) > 0 {
		p.add(leavingNodeFinding(slices.Compact(slices.Sorted(slices.Values(names)))))
	}
}

// addFaultyPaths lists each path under the cause on one of its nodes. The others get a finding for each remedy.
func addFaultyPaths(p *Part, earlier causes, paths []tunnels.Path) {
	type fault struct {
		result v1alpha1.PathResult
		remedy string
	}
	var byFault groups[fault, tunnels.Path]
	var explained groups[*Finding, tunnels.Path]
	for _, each := range paths {
		cause := earlier.find(func(c *Finding) bool {
			isPeerAtFault := c.Stops(each.Peer, Traffic) && (each.Result != v1alpha1.PathNoRoute || c.State == Note)
			return isPeerAtFault || c.Stops(each.From, Traffic)
		})
		if cause == nil || each.Result == v1alpha1.PathMTUTooSmall { // Small packets pass, so the tunnel works.
			byFault.add(fault{each.Result, each.Remedy}, each)
		} else if probe.IsFault(each.Result) {
			explained.add(cause, each)
		}
	}
	for cause, group := range explained.all {
		p.explain(cause, fmt.Sprintf("So pod traffic fails on %s, such as from %s to %s.", output.Count(len(group), "path"), group[0].From, group[0].Peer))
	}
	for key, group := range byFault.all {
		found := p.add(pathFinding(group))
		if key.result == v1alpha1.PathNoRoute {
			for _, each := range group {
				found.stop(each.From, Traffic)
			}
		}
	}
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
func pathFinding(paths []tunnels.Path) Finding {
	first := paths[0]
	cause, isKnown := pathCauses[first.Result]
	if !isKnown {
		cause = "The probes report " + string(first.Result)
	}
	pathsOf := map[string]int{}
	for _, each := range paths {
		pathsOf[each.From]++
		pathsOf[each.Peer]++
	}
	found := Finding{
		Code: "Path" + string(first.Result), State: Failed,
		Evidence: []string{fmt.Sprintf("From %s to %s: %s", first.From, first.Peer, withFullStop(strings.TrimPrefix(first.Cause, cause+": ")))},
		Next:     strings.TrimSpace(sentence(first.Remedy) + " Then test it:"),
		Command:  problem.OwnCommand("ping node/%s node/%s", first.From, first.Peer),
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
	switch {
	case first.Pending: // It gets its result within a minute, and may be broken.
		found.State, found.IsAwaited = Note, true
	case first.Result == v1alpha1.PathUnknown:
		found.State, found.Tolerated = Unknown, true
	}
	return found
}

// addUnprobedNodes makes the part unknown if a node has no results.
func (f HealthFacts) addUnprobedNodes(p *Part) {
	hasTunnel := map[string]bool{}
	for _, row := range f.tunnels.value.Tunnels {
		if len(row.Tunnels) > 0 && !f.isGone(row.Node) {
			hasTunnel[row.Node] = true
		}
	}
	var off, awaited []string
	for _, n := range f.nodes.value {
		report := f.currentReport(n)
		switch {
		case f.isInOperation(n):
		case report == nil || !f.agents.value[n.name].Ready: // the part Agents says why
			p.worsen(Unknown)
		case !slices.Contains(report.Status.Features, v1alpha1.FeatureProbes):
			off = append(off, n.name)
		case len(report.Status.Paths) == 0 && hasTunnel[n.name] && len(hasTunnel) > 1:
			awaited = append(awaited, n.name)
		}
	}
	if len(awaited) > 0 {
		found := awaitedNote("NotProbedYet", fmt.Sprintf("The first probes from %s have no result yet.", nameAll("node", awaited)), awaited)
		// The first peer of a node may have come long after its agent.
		if !slices.ContainsFunc(f.nodes.value, func(n nodeFacts) bool { return f.hasJustStarted(n.name) }) {
			found.State = Unknown
		}
		p.add(found)
	}
	if len(off) > 0 {
		p.add(Finding{
			Code: "ProbesOff", Tolerated: true, Nodes: off,
			Cause: fmt.Sprintf("Probes are switched off on %s, so a broken path would go unnoticed.", nameAll("node", off)),
		})
	}
}
