// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/tunnel/kernel"
)

// settleTime is how long kube-network-policies gets to put a pod into its own rules, after the pod's status has
// its address. It needs about a second.
const settleTime = 15 * time.Second

// owner is the pod at the other end of a link.
type owner struct {
	namespace, name, uid string
	since                time.Time
}

// owners has the pods that are known, by link.
type owners map[string]owner

// findOwners matches links with pods by address. before is the previous result, or nil in the first pass.
//
// The status of a pod that has ended, or is being deleted, can show an address that a new pod already has. So a
// link is never given to such a pod, and only stays with one that is being deleted.
func findOwners(before owners, links []kernel.PodVeth, pods []kube.PodState, now time.Time) owners {
	podsWith := map[netip.Addr][]kube.PodState{}
	for _, p := range pods {
		if !p.HostNetwork && !p.Terminal {
			for _, a := range p.IPs {
				podsWith[a] = append(podsWith[a], p)
			}
		}
	}
	found := owners{}
	for _, link := range links {
		var live, deleting []owner
		for _, a := range link.Addrs {
			for _, p := range podsWith[a] {
				o := owner{p.Namespace, p.Name, p.UID, now}
				switch previous := before[link.Name]; {
				case previous.uid == p.UID && p.Deleting:
					deleting = append(deleting, previous)
				case previous.uid == p.UID:
					live = append(live, previous)
				case !p.Deleting:
					live = append(live, o)
				case before == nil:
					deleting = append(deleting, o)
				}
			}
		}
		if len(live) == 0 {
			live = deleting
		}
		if len(live) > 0 && !slices.ContainsFunc(live, func(o owner) bool { return o != live[0] }) {
			found[link.Name] = live[0]
		}
	}
	return found
}

// addressesWithoutLink returns the addresses of live pods that no link leads to. ptp has not connected these pods.
func addressesWithoutLink(links []kernel.PodVeth, pods []kube.PodState) (addrs []netip.Addr) {
	hasLink := map[netip.Addr]bool{}
	for _, link := range links {
		for _, a := range link.Addrs {
			hasLink[a] = true
		}
	}
	for _, p := range pods {
		if !p.HostNetwork && !p.Terminal && !p.Deleting {
			addrs = append(addrs, p.IPs...)
		}
	}
	return slices.DeleteFunc(addrs, func(a netip.Addr) bool { return hasLink[a] })
}

// settling decides which links are left to the rules of kube-network-policies.
type settling struct {
	// already are the links that stay settled.
	already []string
	// knownBefore is the time before which a pod must have been found to be in those rules. It is zero
	// while the program does not enforce.
	knownBefore time.Time
}

// planLinks returns the part of the PolicyTable that is about single links.
func planLinks(links []kernel.PodVeth, known owners, grants config.SourceGrants, s settling) []kernel.PolicyLink {
	planned := make([]kernel.PolicyLink, len(links))
	for i, link := range links {
		pod, isKnown := known[link.Name]
		l := kernel.PolicyLink{Name: link.Name, IsSettled: isKnown && (slices.Contains(s.already, link.Name) || pod.since.Before(s.knownBefore))}
		// While a VM migrates, the route to its address can lead to another node.
		for _, a := range link.Addrs {
			l.Sources = append(l.Sources, netip.PrefixFrom(a, a.BitLen()))
		}
		for _, g := range grants {
			if g.Namespace == pod.namespace {
				l.Sources = append(l.Sources, g.Range)
				l.MayTunnel = l.MayTunnel || g.Range == netip.PrefixFrom(netip.IPv4Unspecified(), 0)
			}
		}
		planned[i] = l
	}
	return planned
}
