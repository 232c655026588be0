// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Needs says which tunnels a node must have.
type Needs struct {
	Pools     Pools
	WireGuard datastore.WireGuardMode // in force; "" if it is off
	// Wanted are the types that the pools and the setting wireguard ask for.
	Wanted Set
	// Kept are other types through which some node still sends. They exist while the mode changes.
	Kept Set
	// Machines are the addresses of nodes and of the API server that lie in Pools, sorted. Usually there are none.
	Machines []netip.Addr
}

// Needs returns the tunnels of n. The problems name the requests that are not served.
func (c ClusterFacts) Needs(n NodeFacts) (needs Needs, problems []Problem) {
	needs.Pools = c.podPools()
	needs.Machines = c.machinesIn(needs.Pools, n)
	needs.WireGuard = c.wireGuardOf(n.Name)
	problems = needs.Pools.nodeInPoolProblems(n)
	if needs.WireGuard.On() && c.Config.WireGuard == "" {
		problems = append(problems, Problemf(NotEnabled, "the field wireguard was removed from the IPAMConfiguration, so the node keeps using %s; set the field again, to Disabled if you want no encryption", needs.WireGuard))
	}
	possible := allTypes
	switch {
	case needs.isEncryptionRequired():
		possible = WireGuard.Types()
	case n.Host.Addrs.First().Is6():
		possible &^= IPIP.Types()
	}
	for _, p := range needs.Pools {
		switch {
		case isRouted(p) && needs.WireGuard.On():
			needs.Wanted |= SetOf(typeOf(&p), Type{WireGuard, p.Family()})
		case isRouted(p):
			needs.Wanted |= SetOf(typeOf(&p))
		case needs.WireGuard.On():
			problems = append(problems, Problemf(PoolNotEncrypted, "pool %s has neither vxlanMode nor ipipMode, so packets to its pods are not encrypted; if it is a pool of the pod network, set vxlanMode; a LAN pool must have no tunnel", p.Name))
		}
		if isOn(p.Spec.IPIPMode) && n.Host.Addrs.First().Is6() && !needs.isEncryptionRequired() {
			problems = append(problems, Problemf(PoolRefused, "pool %s asks for IPIP, which needs an IPv4 underlay address, and the node has none; set ipipMode to Never, and use vxlanMode", p.Name))
		}
	}
	needs.Wanted &= possible
	needs.Kept = c.typesInUse(n, needs.Pools) & possible &^ needs.Wanted
	return needs, problems
}

// typesInUse returns the types through which packets may arrive at n: those that are active on any node, or that n
// has used a moment ago. A type counts only if there is a pool of its family. If no such pool has a tunnel mode,
// the type counts only if n has published it, so n keeps that tunnel but builds no new one.
func (c ClusterFacts) typesInUse(n NodeFacts, pools Pools) Set {
	active, published := n.Recent, c.publishedEndpoint(n.Name).Tunnels()
	for i := range c.Endpoints {
		active |= c.Endpoints[i].Active
	}
	return active.filter(func(t Type) bool {
		return slices.ContainsFunc(pools, func(p pool.Pool) bool {
			isUsable := isRouted(p) || published.Has(t)
			return p.Family() == t.Family && isUsable
		})
	})
}

// Types returns the wanted and the kept types.
func (needs Needs) Types() Set { return needs.Wanted | needs.Kept }

func (needs Needs) isEncryptionRequired() bool { return needs.WireGuard == datastore.WireGuardRequired }

// wireGuardOf returns the setting for a node. Only Disabled ends the encryption, because a manifest
// that lacks the field can remove it by mistake. Then a node keeps its published mode, and a new node
// takes the strictest of the others.
func (c ClusterFacts) wireGuardOf(node string) (mode datastore.WireGuardMode) {
	switch {
	case c.Config.WireGuard.On():
		return c.Config.WireGuard
	case c.Config.WireGuard != "":
		return ""
	}
	for i := range c.Endpoints {
		switch e := &c.Endpoints[i]; {
		case e.Node == node:
			return e.WireGuard
		case e.WireGuard.On() && mode != datastore.WireGuardRequired:
			mode = e.WireGuard
		}
	}
	return mode
}

// publishedEndpoint returns the published endpoint of a node, or the zero Endpoint.
func (c ClusterFacts) publishedEndpoint(node string) Endpoint {
	for i := range c.Endpoints {
		if c.Endpoints[i].Node == node {
			return c.Endpoints[i]
		}
	}
	return Endpoint{}
}
