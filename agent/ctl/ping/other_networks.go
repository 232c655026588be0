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
		return "Test it with the system's ping. A node cannot reach its own pods on macvlan or ipvlan."
	}
	return fmt.Sprintf(`If the pod's image has ping, test it with "%s".`, advice.Kubectl("exec -n %s %s -- ping -c 1 %s", namespace, name, to.String()))
}

// addLinkSteps adds what the nodes report about the links of the two pods, as far as their pools have one of these IPs.
func (f facts) addLinkSteps(p *Path, addrs []podstatus.Address) {
	hasAddress := func(name string) bool {
		return slices.ContainsFunc(addrs, func(a podstatus.Address) bool { return f.cidrOfPool[name].Contains(a.Addr) })
	}
	for _, end := range []End{f.from, f.to} {
		report := f.reports[end.Node]
		if len(end.second) == 0 || !f.agents[end.Node].Wrote(report) {
			continue
		}
		for _, n := range report.Status.Networks {
			switch {
			case !slices.ContainsFunc(n.Pools, hasAddress):
			case slices.Contains(n.CutOff, end.Pod):
				p.addStep("link", Failed, "on node %s: %s", end.Node, diagnose.DescribeLink(n))
				remedy := strings.TrimRight(catalog.Find(n.LinkState).Remedy, ":.") + "."
				p.setResult(v1alpha1.PathResult(n.LinkState), fmt.Sprintf("Pod %s is cut off: on node %s, %s.", end.Pod, end.Node, diagnose.DescribeLink(n)), remedy)
			case n.LinkState == nodecheck.LinkUp:
				p.addStep("link", OK, "on node %s: %s", end.Node, diagnose.DescribeLink(n))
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
	p.addStep("pod", Unknown, "%s: %s was not tested", to.Pod, to.IPs[0])
	p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("Allod cannot send packets on the second network %s.", to.Network), adviseOwnPing(from, to.IPs[0]))
	return p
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
	p.setResult(v1alpha1.PathUnknown, "Another CNI plugin provides the pod network, and Allod cannot test it.", adviseOwnPing(there.End, back.ip(family)))
	return p
}
