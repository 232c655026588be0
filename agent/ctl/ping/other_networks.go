// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// This file has the paths that Allod does not carry: those of secondary networks, and of another plugin's pod network.

// adviseOwnPing says how to test a path from inside a pod.
func adviseOwnPing(from End, to netip.Addr) string {
	namespace, name, isPod := strings.Cut(from.Pod, "/")
	if !isPod || !to.IsValid() {
		return "Test it with the system's ping."
	}
	return fmt.Sprintf(`If the pod's image has ping, test it with "%s".`, problem.KubectlCommand("exec -n %s %s -- ping -c 1 %s", namespace, name, to.String()))
}

// listNetworks returns what the node of a pod reports about the networks whose pools have one of these IPs.
func (f pathFacts) listNetworks(e End, addrs []kubeobjects.AnnotatedAddress) []v1alpha1.NetworkReport {
	hasAddress := func(name string) bool {
		return slices.ContainsFunc(addrs, func(a kubeobjects.AnnotatedAddress) bool { return f.cidrOfPool[name].Contains(a.Addr) })
	}
	report := f.reports[e.Node]
	if len(e.second) == 0 || !f.agents[e.Node].Wrote(report) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(report.Status.Networks), func(n v1alpha1.NetworkReport) bool { return !slices.ContainsFunc(n.Pools, hasAddress) })
}

func (f pathFacts) addLinkSteps(p *Path, addrs []kubeobjects.AnnotatedAddress) {
	for _, end := range []End{f.from, f.to} {
		for _, n := range f.listNetworks(end, addrs) {
			detail := fmt.Sprintf("on node %s, %s", end.Node, diagnose.DescribeLink(n))
			if slices.Contains(n.CutOff, end.Pod) {
				p.addStep("link", Failed, "%s", detail)
				remedy := strings.TrimRight(catalog.Find(n.LinkState).Remedy, ":.") + "."
				p.setResult(v1alpha1.PathResult(n.LinkState), fmt.Sprintf("Pod %s is cut off: %s.", end.Pod, detail), remedy)
			} else if n.LinkState == nodecheck.LinkUp {
				p.addStep("link", OK, "%s", detail)
			}
		}
	}
}

// judgeSecondaryNetwork is for an end that was named by its IP on a secondary network. No probe of a node takes the pod's path there.
func (f pathFacts) judgeSecondaryNetwork() Path {
	from, to := f.from, f.to
	if to.Network == "" {
		from, to = to, from
	}
	p := Path{Family: pool.FamilyOf(to.IPs[0]).String(), Steps: []Step{}, Result: v1alpha1.PathOK}
	f.addLinkSteps(&p, to.second)
	if plugin := f.findIsolatingPlugin(to); plugin != "" && from.Pod == "" && from.Node == to.Node {
		p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("A node cannot reach its own pods on %s, unless it has a %[1]s link of its own there.", plugin),
			"On that node, use the IP of the pod's eth0. Or change the network to the plugin bridge.")
	}
	if len(f.listNetworks(to, to.second)) == 0 {
		p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("No agent reports on network %s of node %s.", to.Network, to.Node), adviseOwnPing(from, to.IPs[0]))
	}
	p.leaveUntested(fmt.Sprintf("The traffic was not tested, because Allod sends no packets on the secondary network %s.", to.Network), adviseOwnPing(from, to.IPs[0]))
	return p
}

// adviseOnLANPool returns the remedy if the other node does not reach the pod of s, whose IP may be of a LAN pool. Otherwise
// it returns "".
func (f pathFacts) adviseOnLANPool(s, other *side) string {
	ip := s.question.LocalPod
	isUnreached := other.reply != nil && other.question.RemotePod.IsValid() && !other.reachesRemotePod()
	if !isUnreached {
		return ""
	}
	p, exists := f.findPool(ip)
	lans := pool.FindLANs(f.pools)
	if !exists || !lans.Has(p) {
		return ""
	}
	var ofNode podnetwork.Network
	if report := f.reports[s.Node]; report != nil {
		ofNode = podnetwork.Parse(report.Status.CNI.Config)
	}
	if cause, remedy := diagnose.ExplainLANIP(s.object, ip, p, lans, ofNode.Request, f.program); cause != "" {
		return fmt.Sprintf("In pod %s, %s. %s", s.Pod, cause, remedy)
	}
	return unroutedIP
}

// findIsolatingPlugin returns the main plugin for the IP of an end, if that keeps it from its own node.
func (f pathFacts) findIsolatingPlugin(e End) string {
	for _, n := range f.listNetworks(e, e.second) {
		if n.Plugin == "macvlan" || n.Plugin == "ipvlan" {
			return n.Plugin
		}
	}
	return ""
}

// isBeside reports whether another CNI plugin is the pod network at an end. On a node that the DaemonSet leaves out,
// only the pod's IPs tell that.
func (f pathFacts) isBeside(e End) bool {
	if report := f.reports[e.Node]; report != nil {
		return nodecheck.IsBeside(report)
	}
	return f.agents[e.Node].Pod == "" && !slices.ContainsFunc(e.IPs, func(ip netip.Addr) bool { return !f.isForeign(ip) })
}

// hasLostEcho reports whether the node of s has sent a ping to a pod, and got no sign of life.
func (s *side) hasLostEcho() bool {
	isLost := func(a probe.Answer) bool { return a != "" && a != probe.Echoed && a != probe.Filtered }
	return s.reply != nil && (isLost(s.reply.LocalPod.Answer) || isLost(s.reply.RemotePod.Answer))
}

// judgeOtherPlugin is for a pod network of another plugin, whose routes prove nothing. Only answers count. An agent
// without a pod network has no permission to send pings, so a healthy path may have none.
func judgeOtherPlugin(family pool.Family, there, back *side) Path {
	echoes, p := Path{Result: v1alpha1.PathOK}, Path{Family: family.String(), Steps: []Step{}, Result: v1alpha1.PathOK}
	echoes.judgeEcho(there, back)
	echoes.judgeEcho(back, there)
	if echoes.Result == v1alpha1.PathOK && there.reply != nil && back.reply != nil {
		p.Steps = echoes.Steps
		return p
	}
	remedy := adviseOwnPing(there.End, back.ip(family))
	for _, s := range []*side{there, back} {
		switch {
		case s.hasLostEcho():
			p.Steps = echoes.Steps
			p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("A pod does not answer ping from node %s. Another CNI plugin provides the pod network.", s.Node), remedy)
		case s.reply == nil && s.agent.Pod != "":
			p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("The agent on node %s could not be asked%s.", s.Node, describeWhyUnasked(s)), remedy)
		}
	}
	p.leaveUntested("The traffic was not tested, because another CNI plugin provides the pod network.", remedy)
	return p
}

func describeWhyUnasked(s *side) string {
	if s.err != nil {
		return ": " + output.OneLine(s.err)
	}
	return ", because it is not running"
}
