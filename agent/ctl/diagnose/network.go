// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// completeNetwork checks the tunnels that the nodes have published, the paths that the agents have probed, and the
// links of the pods.
func (f HealthFacts) completeNetwork(p *Part, earlier causes) {
	if f.snapshot.err != nil {
		p.Summary = p.addUnread(theRecords, f.snapshot.err)
		return
	}
	if f.tunnels.err != nil {
		p.Summary = p.addUnread("TunnelEndpoints", f.tunnels.err)
		return
	}
	if !f.IsBeside() || f.hasNetwork {
		f.addTunnelProblems(p, earlier)
	}
	links := f.addSecondaryNetworks(p, earlier)
	failure := summarizeFailures(p.findings)
	kinds := f.listTunnelKinds()
	paths := f.listPaths()
	if len(kinds) == 0 && len(paths) == 0 {
		p.Summary = "no tunnels" + output.Prefixed(", ", failure)
		if f.IsBeside() {
			p.Summary = cmp.Or(failure, links)
		}
		return
	}
	p.worsen(OK)
	if len(kinds) == 0 {
		kinds = []string{"direct"}
	}
	probed := f.addPaths(p, earlier, paths)
	p.Summary = strings.Join(kinds, "+") + ", " + cmp.Or(failure, probed)
	f.addPoolsWithoutNAT(p)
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
func (f HealthFacts) listTunnelKinds() (kinds []string) {
	for _, kind := range []string{"VXLAN", "IPIP", "WireGuard"} {
		isOfKind := func(name string) bool { return strings.HasPrefix(strings.ToLower(name), strings.ToLower(kind)) }
		if slices.ContainsFunc(f.tunnels.value.Tunnels, func(r tunnels.Row) bool { return slices.ContainsFunc(r.Tunnels, isOfKind) }) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// addTunnelProblems adds the problems of the TunnelEndpoints, one finding for each code.
func (f HealthFacts) addTunnelProblems(p *Part, earlier causes) {
	type key struct {
		code  tunnel.Reason
		state State
	}
	var byCode groups[key, nodeMessage]
	var removed []string
	for _, listed := range f.tunnels.value.Problems {
		if listed.Code == tunnels.NodeMissing {
			removed = append(removed, listed.Nodes...)
			continue
		}
		if len(listed.Nodes) == 0 {
			f.addClusterProblem(p, listed)
		}
		for _, name := range listed.Nodes {
			if state := f.judgeTunnelProblem(listed, name, earlier); state != OK {
				byCode.add(key{listed.Code, state}, nodeMessage{name, listed.Message.For(f.program)})
			}
		}
	}
	f.addRemovedNodes(p, earlier, removed)
	for k, messages := range byCode.all {
		found := findingOfMessages(messages)
		found.Code, found.State, found.IsAwaited = string(k.code), k.state, k.state == Note
		found.Next, found.Command = "For details:", problem.OwnCommand("show tunnels")
		if k.state != Warning && k.code != tunnel.ForwardingBlocked { // The probes are not forwarded.
			found.effects = Traffic
		}
		p.add(found)
	}
}

// judgeTunnelProblem returns the state of a node's problem, or OK if another finding has the cause. What a node without
// a running agent has published is outdated.
func (f HealthFacts) judgeTunnelProblem(listed tunnels.Problem, name string, earlier causes) State {
	n, isLinux := f.findNode(name)
	hasNoAgent := n.isDown || f.isInOperation(n) || (f.agents.err == nil && !f.agents.value[name].Running)
	isNew := func(p pool.Pool) bool {
		return listed.Code == tunnels.EndpointOutdated && f.isWithin(startPatience, p.Created)
	}
	isLate := listed.Code == tunnels.NoEndpoint || listed.Code == tunnels.EndpointOutdated
	switch {
	case f.nodes.err == nil && (!isLinux || hasNoAgent), listed.Code == tunnels.NodeNotReady:
		return OK
	case (isLate || listed.Code == tunnel.EndpointRefused) && earlier.ofNode(name, Traffic) != nil:
		return OK
	case isLate && (f.hasJustStarted(name) || slices.ContainsFunc(f.snapshot.value.Pools, isNew)):
		return Note
	case listed.Severity == audit.SeverityProblem:
		return Failed
	}
	return Warning
}

// addClusterProblem adds a problem of "show tunnels" that concerns no single node. A cluster without tunnels is
// fine, unless a pool asks for one.
func (f HealthFacts) addClusterProblem(p *Part, listed tunnels.Problem) {
	found := Finding{Code: string(listed.Code), State: Failed, Cause: sentence(listed.Message.For(f.program)), affectsAllNodes: true}
	found.Next, found.Command = "For details:", problem.OwnCommand("show tunnels")
	if listed.Severity == audit.SeverityProblem {
		p.add(found)
		return
	}
	i := slices.IndexFunc(f.snapshot.value.Pools, isTunnelledPodPool)
	if listed.Code == tunnels.NetworkOff && i >= 0 {
		found.State, found.affectsAllNodes = Warning, false
		found.Evidence = []string{fmt.Sprintf("Pool %s asks for a tunnel.", f.snapshot.value.Pools[i].Name)}
		p.add(found)
	}
}

// addPoolsWithoutNAT points out the private pools behind a tunnel whose pods have no way to the outside, unless the
// operator's routers provide one.
func (f HealthFacts) addPoolsWithoutNAT(p *Part) {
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
		Code: "PoolWithoutNAT", Pools: names,
		Cause:   fmt.Sprintf("Pods in %s have no NAT, so they reach the outside only if your routers have a route back.", nameAll("pool", names)),
		Command: problem.PatchPool(names[0], `"natOutgoing":true`),
	})
}
