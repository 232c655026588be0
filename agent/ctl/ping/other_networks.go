// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/internal/advice"
	"github.com/allod/allod/agent/internal/catalog"
	"github.com/allod/allod/agent/internal/nodecheck"
	"github.com/allod/allod/internal/podstatus"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// This file has the paths that Allod does not carry: those of second networks, and of another plugin's pod network.

// adviseOwnPing says how to test a path from inside a pod.
func adviseOwnPing(from End, to netip.Addr) string {
	namespace, name, isPod := strings.Cut(from.Pod, "/")
	if !isPod || !to.IsValid() {
		return "Test it with the system's ping."
	}
	return fmt.Sprintf(`If the pod's image has ping, test it with "%s".`, advice.Kubectl("exec -n %s %s -- ping -c 1 %s", namespace, name, to.String()))
}

// listNetworks returns what the node of a pod reports about the networks whose pools have one of these IPs.
func (f facts) listNetworks(e End, addrs []podstatus.Address) []v1alpha1.NetworkReport {
	hasAddress := func(name string) bool {
		return slices.ContainsFunc(addrs, func(a podstatus.Address) bool { return f.cidrOfPool[name].Contains(a.Addr) })
	}
	report := f.reports[e.Node]
	if len(e.second) == 0 || !f.agents[e.Node].Wrote(report) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(report.Status.Networks), func(n v1alpha1.NetworkReport) bool { return !slices.ContainsFunc(n.Pools, hasAddress) })
}

func (f facts) addLinkSteps(p *Path, addrs []podstatus.Address) {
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

// judgeSecondNetwork is for an end that was named by its IP on a second network. No probe of a node takes the pod's path there.
func (f facts) judgeSecondNetwork() Path {
	from, to := f.from, f.to
	if to.Network == "" {
		from, to = to, from
	}
	p := Path{Family: pool.FamilyOf(to.IPs[0]).String(), Result: v1alpha1.PathOK}
	f.addLinkSteps(&p, to.second)
	if plugin := f.findIsolatingPlugin(to); plugin != "" && from.Pod == "" && from.Node == to.Node {
		p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("A node cannot reach its own pods on %s, unless it has a %[1]s link of its own there.", plugin),
			"On that node, use the IP of the pod's eth0. Or change the network to the plugin bridge.")
	}
	p.addStep("pod", Unknown, "%s: %s was not tested", to.Pod, to.IPs[0])
	p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("Allod cannot send packets on the second network %s.", to.Network), adviseOwnPing(from, to.IPs[0])+" "+diagnose.Unseen)
	return p
}

// findIsolatingPlugin returns the main plugin for the IP of an end, if that keeps it from its own node.
func (f facts) findIsolatingPlugin(e End) string {
	for _, n := range f.listNetworks(e, e.second) {
		if n.Plugin == "macvlan" || n.Plugin == "ipvlan" {
			return n.Plugin
		}
	}
	return ""
}

// judgeOtherPlugin is for a pod network of another plugin, whose routes prove nothing. Only answers count.
func judgeOtherPlugin(family pool.Family, there, back *side) Path {
	echoes, p := Path{Result: v1alpha1.PathOK}, Path{Family: family.String(), Result: v1alpha1.PathOK}
	echoes.judgeEcho(there, back)
	echoes.judgeEcho(back, there)
	if echoes.Result == v1alpha1.PathOK && there.reply != nil && back.reply != nil {
		p.Steps = echoes.Steps
		return p
	}
	p.addStep("eth0", Unknown, "it belongs to another CNI plugin")
	remedy := "For eth0: " + adviseOwnPing(there.End, back.ip(family))
	if len(back.second) > 0 {
		remedy += fmt.Sprintf(" For network %s, use %s instead. %s", back.second[0].Network, back.second[0].Addr, diagnose.Unseen)
	}
	p.setResult(v1alpha1.PathUnknown, "Another CNI plugin provides the pod network, and Allod cannot test it.", remedy)
	return p
}
