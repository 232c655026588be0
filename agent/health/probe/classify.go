// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/tunnel"
)

// AdviseNoRoute returns the remedy for a missing route to another node's pods.
func AdviseNoRoute(program problem.Program) string {
	return fmt.Sprintf(`Run "%s show tunnels" to see why the agent has not written the route. `+
		`If it shows no problem, look for a route or rule of another program on the node with "ip rule" and "ip route show table all".`, program)
}

const (
	allowICMP = "Pod traffic may work. To get a result, allow ICMP echo between the nodes, also from the pod CIDRs."
	// maxFailureLength keeps a cause within the limit of the CRD.
	maxFailureLength = 400
)

// IsFault reports whether a result proves that a path is broken.
func IsFault(r v1alpha1.PathResult) bool { return r != v1alpha1.PathOK && r != v1alpha1.PathUnknown }

// Classify says whether a path works, or else why not and what to do. It reports a fault only on evidence that a
// firewall against ICMP cannot explain. The texts have no times or counts, so a report changes only with the path.
func Classify(o Observation, program problem.Program) v1alpha1.PathProbe {
	p := v1alpha1.PathProbe{Peer: o.Target.Peer, Via: o.Via().String(), Result: v1alpha1.PathUnknown}
	_, remote := o.UnderlayAddrs()
	switch {
	case o.Failure != "":
		p.Cause = "The probes cannot be sent: " + plaintext.Shorten(o.Failure, maxFailureLength) + "."
		p.Remedy = AdviseFailure(o.Failure, program)
	case o.Unrouted.IsValid() && o.Route.IsOverruling():
		p.Result = v1alpha1.PathNoRoute
		p.Cause, p.Remedy = DescribeOverruling(o.Route, o.Target.Pools)
	case o.Unrouted.IsValid():
		p.Result, p.Cause, p.Remedy = v1alpha1.PathNoRoute, fmt.Sprintf("The route to %s is missing.", o.Unrouted), AdviseNoRoute(program)
		if o.Route.Link != "" {
			p.Cause += fmt.Sprintf(` The packets take the route "%s", which is not Allod's.`, o.Route)
		}
	case !o.Target.Source.IsValid() || !o.Target.Address.IsValid():
		p.Cause = "The path cannot be probed, because one of the two nodes has no tunnel IP."
		p.Remedy = fmt.Sprintf(`Run "%s show tunnels" to see why.`, program)
	case o.Tunnel.Small == Echoed:
		classifyFullSize(o, &p)
	case o.Tunnel.Small == Filtered:
		p.Cause, p.Remedy = "A firewall seems to drop ICMP from the pod CIDR: the other node answers only other protocols on this path.", allowICMP
	case o.Tunnel.Small == Forbidden:
		p.Cause, p.Remedy = "The node's own firewall drops outgoing ICMP.", allowICMP
	case o.Underlay.Small == Echoed || o.Underlay.Small == Filtered:
		p.Result = v1alpha1.PathTunnelBlocked
		p.Cause, p.Remedy = describeBlockedTunnel(o)
	case o.Underlay.Small == Unreachable:
		p.Result = v1alpha1.PathUnreachable
		p.Cause = fmt.Sprintf("The node IP %s is unreachable: the machine does not answer ARP or neighbour discovery, or no route leads to it.", remote)
		p.Remedy = "Check that the machine is running and connected. If it no longer exists, delete its Node."
	default:
		p.Cause = fmt.Sprintf("The node IP %s answers neither outside nor inside the tunnel. The machine is down, or a firewall drops the probes.", remote)
		p.Remedy = `Check the node with "kubectl get nodes". If it is Ready, allow ICMP echo between the nodes to get a result.`
	}
	return p
}

// AdviseFailure returns the remedy if probes cannot be sent.
func AdviseFailure(failure string, program problem.Program) string {
	if strings.Contains(failure, "NET_RAW") {
		return "Give the agent's container the capability NET_RAW."
	}
	return fmt.Sprintf(`Run "%s show tunnels" to see whether the node's tunnel is set up.`, program)
}

// DescribeOverruling returns cause and remedy for a route that takes the packets for these pools from Allod's routes.
func DescribeOverruling(r Route, pools []netip.Prefix) (cause, remedy string) {
	cause = fmt.Sprintf(`The routing rule %d sends pod traffic to table %d, whose route "%s" wins over Allod's. A VPN adds such rules.`, r.Rule, r.Table, r)
	var commands []string
	for _, cidr := range pools[:min(len(pools), 3)] { // the CRD has room for no more
		ip := "ip"
		if cidr.Addr().Is6() {
			ip = "ip -6"
		}
		commands = append(commands, fmt.Sprintf(`"%s rule add to %s lookup main priority %d"`, ip, cidr, max(r.Rule-1, 1)))
	}
	remedy = "Leave the pools out of that program's routes."
	if len(commands) > 0 {
		remedy += " Or put a rule before it on the node, after each boot: " + strings.Join(commands, ", ") + "."
	}
	return cause, remedy
}

// classifyFullSize completes p for a path that small packets pass.
func classifyFullSize(o Observation, p *v1alpha1.PathProbe) {
	// The kernel remembers a path MTU for ten minutes after the network was repaired and routers have stopped
	// complaining. Meanwhile full-size probes can fail, but the kernel tells the pods a size that passes.
	arePodsTold := o.PathMTU != 0 && o.PathMTU <= o.Largest
	isOnlyRemembered := arePodsTold && o.Underlay.Full != TooBig
	switch {
	case o.Tunnel.Full == Echoed || isOnlyRemembered:
		p.Result = v1alpha1.PathOK
	case o.Largest < tunnel.MinMTU: // no real link is that narrow
		p.Cause, p.Remedy = "Only very small probes pass. A firewall seems to limit the size or the rate of ICMP.", allowICMP
	default:
		p.Result, p.MTU = v1alpha1.PathMTUTooSmall, o.Largest
		p.Cause = fmt.Sprintf("The path MTU is too small: pod packets of up to %d bytes pass, but the MTU is %d. Larger packets are lost.", o.Largest, o.FullSize())
		p.Remedy = adviseMTU(o)
	}
}

// adviseMTU names the value that the agent would have chosen for this path by itself, which fits every tunnel.
func adviseMTU(o Observation) string {
	overhead := o.overhead(o.Via().Encap)
	if o.Largest < o.Target.MinMTU {
		return fmt.Sprintf("Raise the MTU of the network between the nodes to %d. A lower ALLOD_MTU cannot help, because IPv6 pods need at least %d.", o.FullSize()+overhead, o.Target.MinMTU)
	}
	// Switches often let a few bytes more pass than their MTU, in one direction or in both. Rounding down gives all
	// paths through such a switch one value.
	mtu := o.Largest + overhead - o.overhead(tunnel.WireGuard)
	mtu = max(mtu-mtu%10, o.Target.MinMTU)
	return fmt.Sprintf(`Raise the MTU of the network between the nodes to %d. `+
		`If you cannot, set ALLOD_MTU=%d, which fits every tunnel mode, in the ConfigMap allod (with Helm: --set agent.settings.ALLOD_MTU=%[2]d). `+
		`Then restart the DaemonSet allod-agent, and after it the pods.`, o.FullSize()+overhead, mtu)
}

func describeBlockedTunnel(o Observation) (cause, remedy string) {
	_, remote := o.UnderlayAddrs()
	var name, packets string
	switch o.Via().Encap {
	case tunnel.Direct:
		return fmt.Sprintf("The network drops packets with pod IPs: the other node answers at its node IP %s, but not at %s.", remote, o.Target.Address),
			"Turn off the cloud's source/destination check or port security, or change the pool from CrossSubnet to Always."
	case tunnel.VXLAN:
		name, packets = "VXLAN", fmt.Sprintf("UDP port %d", o.Target.VXLANPort)
	case tunnel.IPIP:
		name, packets = "IPIP", "IP protocol 4"
	case tunnel.WireGuard:
		name, packets = "WireGuard", fmt.Sprintf("UDP port %d", o.Target.WireGuardPort)
	}
	return fmt.Sprintf("The %s tunnel (%s) is blocked: the other node answers at its node IP %s, but not through the tunnel.", name, packets, remote),
		fmt.Sprintf("Open %s between the nodes, in both directions, in host firewalls and security groups. "+
			"If it is open, check that the agents of both nodes run, and that their hosts accept ICMP from the pod CIDRs.", packets)
}

// DescribeConnection returns the predicate for a result of Wire.Connect.
func DescribeConnection(a Answer) string {
	switch a {
	case Echoed:
		return "works"
	case Refused:
		return "is refused"
	case Unreachable:
		return "finds no route"
	}
	return "gets no answer"
}
