// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Needs says which tunnels a node must have.
type Needs struct {
	Pools Pools
	// Wanted are the types that the pools and the setting wireguard ask for.
	Wanted Set
	// Kept are other types through which some node still sends. They exist while the mode changes.
	Kept Set
}

// Needs returns the tunnels of n. The problems name the pools whose request is not served.
func (c Cluster) Needs(n Node) (needs Needs, problems []Problem) {
	needs.Pools, problems = c.podPools(n)
	possible := allTypes
	switch {
	case c.requiresEncryption():
		possible = WireGuard.Types()
	case n.Host.Addrs.First().Is6():
		possible &^= IPIP.Types()
	}
	for _, p := range needs.Pools {
		switch {
		case isRouted(p) && c.Config.WireGuard.On():
			needs.Wanted |= SetOf(typeOf(&p), Type{WireGuard, p.Family()})
		case isRouted(p):
			needs.Wanted |= SetOf(typeOf(&p))
		case c.Config.WireGuard.On():
			problems = append(problems, Problemf(PoolNotEncrypted, "pool %s has neither vxlanMode nor ipipMode, so packets to its pods are not encrypted; set vxlanMode if Allod should route them", p.Name))
		}
		if isOn(p.Spec.IPIPMode) && n.Host.Addrs.First().Is6() && !c.requiresEncryption() {
			problems = append(problems, Problemf(PoolRefused, "pool %s asks for IPIP, which needs an IPv4 InternalIP, and the node has none; set ipipMode to Never, and use vxlanMode", p.Name))
		}
	}
	needs.Wanted &= possible
	needs.Kept = c.inUse(n, needs.Pools) & possible &^ needs.Wanted
	return needs, problems
}

// inUse returns the types through which packets may arrive at n. If no pool of a family has a mode,
// the node keeps such a tunnel but builds none.
func (c Cluster) inUse(n Node, pools Pools) Set {
	active, has := n.Recent, c.endpoint(n.Name).Tunnels()
	for i := range c.Endpoints {
		active |= c.Endpoints[i].Active
	}
	return active.only(func(t Type) bool {
		return slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.Family() == t.Family && (isRouted(p) || has.Has(t)) })
	})
}

// Types returns the wanted and the kept types.
func (n Needs) Types() Set { return n.Wanted | n.Kept }

func (c Cluster) requiresEncryption() bool { return c.Config.WireGuard == datastore.WireGuardRequired }

// endpoint returns the published endpoint of a node, or the zero Endpoint.
func (c Cluster) endpoint(node string) Endpoint {
	for i := range c.Endpoints {
		if c.Endpoints[i].Node == node {
			return c.Endpoints[i]
		}
	}
	return Endpoint{}
}
