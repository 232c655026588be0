// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// The results that ping has beside those of a probe.
const (
	AgentDown         v1alpha1.PathResult = "AgentDown"         // a node has no running agent
	TunnelMissing     v1alpha1.PathResult = "TunnelMissing"     // no link of a node has its tunnel IP
	ForwardingBlocked v1alpha1.PathResult = "ForwardingBlocked" // a node's TunnelEndpoint has this condition
	IPOutsidePools    v1alpha1.PathResult = "IPOutsidePools"    // a pod has another CNI plugin's IP, and does not answer
)

// Path is the result for one IP family.
type Path struct {
	Family string `json:"family"`
	Steps  []Step `json:"steps"`
	// Result, Cause and Remedy are those of the first step that has failed, or else of the first that proves nothing.
	Result v1alpha1.PathResult `json:"result"`
	Cause  string              `json:"cause,omitempty"`
	Remedy string              `json:"remedy,omitempty"`
	// Tolerated marks the result Unknown of a path that has no fault, but on which Allod never sends packets.
	Tolerated bool `json:"tolerated,omitempty"`
	// MTU is the largest pod MTU that works, if full-size packets are lost.
	MTU int `json:"mtu,omitempty"`
}

// Step is one line of the output.
type Step struct {
	Name   string `json:"name"`
	State  State  `json:"state"`
	Detail string `json:"detail"`
}

// State is the outcome of a Step.
type State string

// The states.
const (
	OK      State = "ok"
	Failed  State = "FAIL"
	Unknown State = "unknown"
)

func (p *Path) addStep(name string, state State, format string, args ...any) {
	p.Steps = append(p.Steps, Step{name, state, fmt.Sprintf(format, args...)})
}

// setResult sets the result, unless an earlier step has given one that is at least as bad.
func (p *Path) setResult(result v1alpha1.PathResult, cause, remedy string) {
	isFirstFault := probe.IsFault(result) && !probe.IsFault(p.Result)
	if p.Result == v1alpha1.PathOK || isFirstFault {
		p.Result, p.Cause, p.Remedy, p.Tolerated = result, cause, remedy, false
	}
}

// leaveUntested says that Allod has nothing more to test on a path. That is no problem, unless another step has one.
func (p *Path) leaveUntested(cause, remedy string) {
	if p.Result == v1alpha1.PathOK {
		p.Result, p.Cause, p.Remedy, p.Tolerated = v1alpha1.PathUnknown, cause, remedy, true
	}
}

// isProblem reports whether the path is broken, or lacks evidence that a healthy one would give.
func (p Path) isProblem() bool { return p.Result != v1alpha1.PathOK && !p.Tolerated }

// judgePath turns the replies of the two nodes into steps and a result. Causes come before their effects: a node
// without an agent lacks routes, and a missing route back looks like a blocked tunnel.
func judgePath(family pool.Family, there, back *side) Path {
	p := Path{Family: family.String(), Result: v1alpha1.PathOK}
	p.judgeAgent(there, back)
	if there.Node != back.Node {
		p.judgeAgent(back, there)
		p.judgeForeignIP(there, back)
		p.judgeForeignIP(back, there)
		p.judgeRoute("route there", there, back)
		p.judgeRoute("route back", back, there)
	}
	p.judgeLocalPod(there)
	p.judgeLocalPod(back)
	p.judgeForwarding(there, back)
	// An echo crosses the path in both directions, so the other node can stand in for one that cannot be asked.
	switch {
	case there.hasProbedTunnel():
		p.judgeTunnel(there, back)
	case back.hasProbedTunnel():
		p.judgeTunnel(back, there)
	case there.isRouted || back.isRouted:
		p.setResult(v1alpha1.PathUnknown, "The tunnel cannot be tested, because a node has no TunnelEndpoint or no tunnel IP.", fmt.Sprintf(`Run "%s show tunnels" to see why.`, there.program))
	}
	// A node's own packets skip its FORWARD chain, so only an echo from the other node tests that chain.
	p.judgeEcho(there, back)
	p.judgeEcho(back, there)
	p.judgeDefaultRoute(there, back)
	p.judgeDefaultRoute(back, there)
	return p
}

// reachesRemotePod reports whether the pod on the other node has answered the node of s.
func (s *side) reachesRemotePod() bool {
	return s.reply != nil && s.reply.RemotePod.Answer == probe.Echoed
}

func isDefault(r probe.Route) bool { return r.Link != "" && r.Prefix.Bits() <= 0 }

// judgeForeignIP adds a step if the IP of the pod of s is in no pool. The other plugin may still carry its traffic.
func (p *Path) judgeForeignIP(s, other *side) {
	if !s.isForeign {
		return
	}
	state, result := Unknown, v1alpha1.PathUnknown
	// Other answers mean that the pod is reachable, or that no ping has left the node.
	if other.reply != nil && slices.Contains([]probe.Answer{probe.Silent, probe.Unreachable}, other.reply.RemotePod.Answer) {
		state, result = Failed, IPOutsidePools
	}
	p.addStep("pod's IP", state, "%s: %s is in no pool, so it comes from another CNI plugin", s.Pod, s.question.LocalPod)
	if other.reply != nil && !other.reachesRemotePod() {
		p.setResult(result, fmt.Sprintf("%s The pod does not answer ping from node %s.", s.describeForeignIP(), other.Node), s.adviseUnrouted())
	}
}

func (s *side) describeForeignIP() string {
	return fmt.Sprintf("The IP %s of pod %s is in no pool: it comes from another CNI plugin, so Allod does not route it.", s.question.LocalPod, s.Pod)
}

const unroutedIP = "Allod writes no routes for this IP, so your own network must carry it."

// adviseUnrouted returns the remedy if other nodes do not reach the pod of s, and Allod writes no routes to it.
func (s *side) adviseUnrouted() string {
	if s.isForeign {
		return fmt.Sprintf(`If that plugin is your pod network, check it, and whether the network between the nodes drops its packets. `+
			`Otherwise run "%s explain pod %s" to see why the pod does not use Allod.`, s.program, s.Pod)
	}
	if s.lanRemedy != "" {
		return s.lanRemedy
	}
	return unroutedIP + " If its pool is meant for another network, such as a LAN, " +
		"set the pool's assignmentMode to Manual, and delete the pod. To use a tunnel, set nodeNetwork to Enabled and the pool's vxlanMode to Always."
}

// judgeDefaultRoute makes the result unknown if the node of s has only its default route to the other pod, and no
// answer proves that a router carries the packets.
func (p *Path) judgeDefaultRoute(s, other *side) {
	if s.reply == nil || !isDefault(s.reply.RemotePod.Route) || s.reachesRemotePod() {
		return
	}
	cause := fmt.Sprintf("Node %s has only its default route to pod %s, which does not answer ping from there.", s.Node, other.Pod)
	p.setResult(v1alpha1.PathUnknown, cause, other.adviseUnrouted())
}

func (s *side) hasProbedTunnel() bool { return s.reply != nil && s.question.Target != nil }

// destination returns the range or IP to which the node of s needs a route.
func (s *side) destination() string {
	t := s.question.Target
	switch {
	case s.question.RemotePod.IsValid() && t != nil && len(t.Blocks) == 1:
		return fmt.Sprintf("%s (block %s)", s.question.RemotePod, t.Blocks[0])
	case s.question.RemotePod.IsValid():
		return s.question.RemotePod.String()
	case t != nil:
		return "the pods of node " + t.Peer
	}
	return "the other node"
}

func (p *Path) judgeAgent(s, other *side) {
	const name = "agent"
	// The probes run in a process of their own, so they also answer for an agent that hangs.
	if a := s.agent; s.reply != nil && !a.Ready {
		p.addStep(name, Unknown, "running on node %s, but not ready since %s", s.Node, output.Time(a.Since))
		p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("The agent on node %s is not ready, so the node's routes may be outdated.", s.Node),
			fmt.Sprintf(`Run "%s explain node %s" to see why.`, s.program, s.Node))
		return
	}
	if s.reply != nil {
		p.addStep(name, OK, "running on node %s", s.Node)
		return
	}
	if s.agent.Running {
		p.addStep(name, Unknown, "could not be asked on node %s", s.Node)
		p.setResult(v1alpha1.PathUnknown, "The path could not be tested: "+output.OneLine(s.err)+".", fmt.Sprintf(`Run "%s status" for the results of the agents' own probes.`, s.program))
		return
	}
	detail := fmt.Sprintf("Node %s has no agent pod.", s.Node)
	remedy := fmt.Sprintf(`Find out why the DaemonSet allod-agent does not run there: check its nodeSelector and tolerations against "kubectl describe node %s".`, s.Node)
	if a := s.agent; a.Pod != "" {
		detail = fmt.Sprintf("The agent on node %s is not running (%s, since %s).", s.Node, a.State, output.Time(a.Since))
		remedy = fmt.Sprintf(`Find out why with "kubectl describe pod -n %s %s" and "kubectl logs -n %[1]s %[2]s --all-containers".`, a.Namespace, a.Pod)
	}
	p.addStep(name, Failed, "%s", detail)
	if s.Node != other.Node && s.isRouted {
		detail += fmt.Sprintf(" Without an agent a node gets no routes to new blocks, so it may lack the route to %s.", s.destination())
	}
	p.setResult(AgentDown, detail, remedy)
}

// judgeRoute adds the step for the route from the node of s to the other end.
func (p *Path) judgeRoute(name string, s, other *side) {
	if s.reply == nil {
		p.addStep(name, Unknown, "the routes of node %s cannot be read without its agent", s.Node)
		return
	}
	route, failure, missing := s.reply.RemotePod.Route, s.reply.RemotePod.Failure, s.destination()
	if !s.question.RemotePod.IsValid() {
		if s.question.Target == nil {
			return // the other end is a node without a tunnel, which the host's own routes lead to
		}
		route, failure = s.reply.Path.Route, s.reply.Path.Failure
		if unrouted := s.reply.Path.Unrouted; unrouted.IsValid() {
			missing = unrouted.String()
		}
	}
	switch {
	case s.reply.Path.LacksTunnelIP:
		p.addStep(name, Failed, "on node %s: %s", s.Node, s.reply.Path.Failure)
		p.setResult(TunnelMissing, fmt.Sprintf("The tunnel link of node %s is missing or has lost its address: %s.", s.Node, s.reply.Path.Failure),
			fmt.Sprintf(`A working agent repairs the link within seconds. Run "%s explain node %s". If the agent hangs, restart it with "kubectl delete pod -n %s %s".`, s.program,
				s.Node, s.agent.Namespace, s.agent.Pod))
	case route.IsOverruling() && s.isRouted:
		p.addOverruledStep(name, s, route)
	case route.IsAllods:
		p.addStep(name, OK, "on node %s: %s", s.Node, route)
	case route.Link == "" && failure != "":
		p.addStep(name, Unknown, "on node %s: %s", s.Node, failure)
		p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("Node %s cannot look up its route: %s.", s.Node, failure), fmt.Sprintf(`Run "%s show tunnels".`, s.program))
	case isDefault(route) && !s.isRouted:
		p.addStep(name, Unknown, "on node %s: only the default route (%s)", s.Node, route)
	case route.Link != "" && !s.isRouted:
		p.addStep(name, OK, "on node %s: %s (not written by Allod)", s.Node, route)
	default:
		p.addStep(name, Failed, "on node %s: %s", s.Node, route)
		cause, remedy := fmt.Sprintf("Node %s lacks the route to %s on node %s.", s.Node, missing, other.Node), probe.AdviseNoRoute(s.program)
		if route.Link != "" {
			cause += fmt.Sprintf(` The packets take the route "%s", which is not Allod's.`, route)
		}
		if !s.isRouted {
			remedy = other.adviseUnrouted()
		}
		if other.isForeign {
			cause = other.describeForeignIP() + " " + cause
		}
		p.setResult(v1alpha1.PathNoRoute, cause, remedy)
	}
}

// addOverruledStep adds the step for a route of another program that wins by a routing rule.
func (p *Path) addOverruledStep(name string, s *side, route probe.Route) {
	cause, remedy := probe.DescribeOverruling(route, s.pools)
	p.addStep(name, Failed, "on node %s: %s, by rule %d", s.Node, route, route.Rule)
	p.setResult(v1alpha1.PathNoRoute, fmt.Sprintf("On node %s: %s", s.Node, cause), remedy)
}

// judgeLocalPod adds the step for the route from a node to its own pod.
func (p *Path) judgeLocalPod(s *side) {
	if s.Pod == "" || s.reply == nil || s.isForeign { // another plugin may need no such route
		return
	}
	const name = "pod's route"
	seen := s.reply.LocalPod
	isOnLink := seen.Route.Link != "" && !seen.Route.Gateway.IsValid() && !seen.Route.IsAllods
	switch {
	case seen.Route.IsOverruling() && seen.Answer != probe.Echoed:
		p.addOverruledStep(name, s, seen.Route)
	case isOnLink:
		p.addStep(name, OK, "on node %s: %s", s.Node, seen.Route)
	case seen.Route.Link == "" && seen.Failure != "":
		p.addStep(name, Unknown, "on node %s: %s", s.Node, seen.Failure)
		p.setResult(v1alpha1.PathUnknown, fmt.Sprintf("Node %s cannot look up its route: %s.", s.Node, seen.Failure), "Try again.")
	default:
		p.addStep(name, Failed, "on node %s: %s for %s", s.Node, seen.Route, s.question.LocalPod)
		p.setResult(v1alpha1.PathNoRoute, fmt.Sprintf("Node %s lacks the route to its own pod %s (%s).", s.Node, s.Pod, s.question.LocalPod),
			"Delete the pod, so that it gets a new network. If that happens again, stop NetworkManager or systemd-networkd from managing the veth interfaces.")
	}
}

// judgeForwarding adds a step for each node that reports a firewall against forwarded packets. No probe crosses the
// FORWARD chain between two pods of one node, so there the step says that it is not tested.
func (p *Path) judgeForwarding(there, back *side) {
	const name = "forwarding"
	sides, before := []*side{there}, len(p.Steps)
	if back.Node != there.Node {
		sides = append(sides, back)
	}
	for _, s := range sides {
		for _, reported := range s.problems {
			if reported.Reason != tunnel.ForwardingBlocked {
				continue
			}
			finding, _ := problem.CutAdvice(reported.Message)
			p.addStep(name, Failed, "on node %s: %s", s.Node, finding)
			p.setResult(ForwardingBlocked, fmt.Sprintf("The firewall of node %s drops forwarded packets (ForwardingBlocked): %s.", s.Node, finding),
				fmt.Sprintf(`Run "%s show tunnels" for the commands that let the pods' packets pass.`, s.program))
		}
	}
	if len(p.Steps) == before && arePodsOfOneNode(there.End, back.End) {
		p.addStep(name, Unknown, "not tested, because the packets of node %s skip its own FORWARD chain", there.Node)
	}
}

// judgeTunnel adds the steps for the probes that the node of s has sent to the other node.
func (p *Path) judgeTunnel(s, other *side) {
	o := s.reply.Path
	verdict := probe.Classify(o, s.program)
	if verdict.Result != v1alpha1.PathOK {
		p.setResult(verdict.Result, fmt.Sprintf("%s This was measured from node %s to node %s.", verdict.Cause, s.Node, other.Node), verdict.Remedy)
	}
	p.MTU = verdict.MTU
	if o.Tunnel.Small == "" {
		return
	}
	stateOf := func(works bool, fault v1alpha1.PathResult) State {
		switch {
		case works:
			return OK
		case verdict.Result == fault:
			return Failed
		}
		return Unknown
	}
	_, remote := o.UnderlayAddrs()
	isUnderlayProven := o.Underlay.Small == probe.Echoed || o.Underlay.Small == probe.Filtered || o.Tunnel.Small == probe.Echoed
	underlay := describeAnswer(remote, o.Underlay.Small)
	if isUnderlayProven && o.Underlay.Small != probe.Echoed {
		underlay = describeAnswer(remote, probe.Filtered)
	}
	p.addStep("underlay", stateOf(isUnderlayProven, v1alpha1.PathUnreachable), "node %s: %s", other.Node, underlay)
	p.addStep("tunnel", stateOf(o.Tunnel.Small == probe.Echoed, v1alpha1.PathTunnelBlocked), "%s: %s", verdict.Via, describeAnswer(o.Target.Address, o.Tunnel.Small))
	switch {
	case o.Tunnel.Small != probe.Echoed:
	case o.Tunnel.Full == probe.Echoed && o.Underlay.Small == probe.Echoed && o.Underlay.Full != probe.Echoed:
		p.addStep("full size", OK, "%d bytes pass, but probably in fragments: the underlay refuses a whole packet of this size", o.FullSize())
	case o.Tunnel.Full == probe.Echoed:
		p.addStep("full size", OK, "%d bytes pass", o.FullSize())
	case verdict.Result == v1alpha1.PathOK:
		p.addStep("full size", OK, "the kernel has learnt a path MTU of %d, and tells the pods to send smaller packets", o.PathMTU)
	default:
		p.addStep("full size", stateOf(false, v1alpha1.PathMTUTooSmall), "only %d of %d bytes pass", o.Largest, o.FullSize())
	}
}

// judgeEcho adds the step for the echo from the node of s to the pod at the other end, if that is a pod.
func (p *Path) judgeEcho(s, pod *side) {
	if s.Node == pod.Node {
		s = pod
	}
	if pod.Pod == "" || s.reply == nil {
		return
	}
	ip, seen := pod.question.LocalPod, s.reply.RemotePod
	if s == pod {
		seen = s.reply.LocalPod
	}
	if seen.Answer == probe.Echoed {
		p.addStep("pod", OK, "%s: %s", pod.Pod, describeAnswer(ip, seen.Answer))
		return
	}
	p.addStep("pod", Unknown, "%s: %s", pod.Pod, describeAnswer(ip, seen.Answer))
	cause := fmt.Sprintf("Pod %s does not answer ping from node %s.", pod.Pod, s.Node)
	remedy := fmt.Sprintf(`Check that the pod is running and that no NetworkPolicy or firewall in it drops ICMP. Then run "%s explain pod %s".`, s.program, pod.Pod)
	answersAtHome := pod.reply != nil && pod.reply.LocalPod.Answer == probe.Echoed
	switch {
	case seen.Failure != "":
		cause, remedy = fmt.Sprintf("Node %s cannot send probes: %s.", s.Node, seen.Failure), probe.AdviseFailure(seen.Failure, s.program)
	case answersAtHome && !s.isRouted:
		cause, remedy = cause+" It answers its own node.", pod.adviseUnrouted()
	case answersAtHome:
		cause += " It answers its own node, so a NetworkPolicy or a firewall on that node drops the forwarded packets."
		remedy = fmt.Sprintf(`Check the pod's NetworkPolicies, and the FORWARD chain of node %s with "nft list ruleset". "%s show tunnels" names the firewalls that the agent has found.`, pod.Node, s.program)
	}
	p.setResult(v1alpha1.PathUnknown, cause, remedy)
}

func describeAnswer(ip netip.Addr, a probe.Answer) string {
	switch a {
	case probe.Echoed:
		return ip.String() + " answers"
	case probe.Filtered:
		return ip.String() + " is reachable, but does not answer ping"
	case probe.Forbidden:
		return "the sender's firewall drops pings to " + ip.String()
	case probe.Unreachable:
		return ip.String() + " is unreachable"
	case "":
		return "no ping could be sent to " + ip.String()
	}
	return ip.String() + " does not answer"
}
