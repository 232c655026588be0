// SPDX-License-Identifier: Apache-2.0

package pool

// IsMadeForPodNetwork reports whether the pool has a tunnel or NAT, or says that it is for the pod network.
func (s Spec) IsMadeForPodNetwork() bool { return s.HasTunnel() || s.NATOutgoing || s.PodNetwork }

// CanBeLAN reports whether the spec leaves it to the other pools whether this is a LAN pool; see [LANs.Has].
func (s Spec) CanBeLAN() bool {
	_, hasGatewayPerBlock := s.Gateway.ordinal()
	return s.Allows(UseWorkload) && !s.IsMadeForPodNetwork() && !s.NodeSubnets && !hasGatewayPerBlock
}

// LANs says which pools are LAN pools. The gateway of such a pool is a router, and other machines share its subnet.
type LANs struct {
	// All fields go by the Automatic pools in any state, so that disabling the pod network's pool opens no LAN to its pods.
	hasPodNetwork    bool
	hasWithoutRanges [V6 + 1]bool // by family
	hasLAN           [V6 + 1]bool
}

// FindLANs is the one rule that decides which pools are LAN pools (INV-13). It needs all pools of the default address space.
func FindLANs(pools []Pool) (l LANs) {
	for i := range pools {
		p := &pools[i]
		if p.Spec.AssignmentMode == Manual {
			continue
		}
		l.hasPodNetwork = l.hasPodNetwork || p.Spec.IsMadeForPodNetwork()
		if p.Spec.Allows(UseWorkload) && len(p.Spec.Ranges) == 0 {
			l.hasWithoutRanges[p.Family()] = true
		}
	}
	for i := range pools {
		if p := &pools[i]; p.Spec.AssignmentMode != Manual && l.Has(*p) {
			l.hasLAN[p.Family()] = true
		}
	}
	return l
}

// Has reports whether p is a LAN pool. That is a pool which can be one, and which the pod network does not depend on: it is
// Manual, another pool is made for the pod network, or it has ranges while another pool offers its whole CIDR.
func (l LANs) Has(p Pool) bool {
	isBesideWholePool := len(p.Spec.Ranges) > 0 && l.hasWithoutRanges[p.Family()]
	return p.Spec.CanBeLAN() && (p.Spec.AssignmentMode == Manual || l.hasPodNetwork || isBesideWholePool)
}

// Routing says whether the node routes the packets of an interface. With an address of a LAN pool on such an interface, the
// node would take the gateway, and answer for the LAN's router. The zero value keeps an interface from no pool.
type Routing struct {
	ByNode bool
	// IsSecondary says that the interface is not its pod's first.
	IsSecondary bool
	// Named has the pools and ranges that the network's configuration names. Unlike a pod's author, whoever has written that
	// knows which gateway is the node's.
	Named []string
}

// Excludes reports whether the interface must get no address of p. A pool in an address space serves only the networks that
// name this space, which counts as naming the pool.
func (r Routing) Excludes(lans LANs, p Pool) bool {
	return r.ByNode && lans.Has(p) && p.Spec.AddressSpace == "" && (len(r.Named) == 0 || !p.Named(r.Named))
}

// leavesToPodNetwork reports whether the interface must ask for p to get an address of it. A secondary interface that its node
// does not route leads to a LAN, where an address of the pod network would be useless.
func (r Routing) leavesToPodNetwork(lans LANs, p Pool) bool {
	return r.IsSecondary && !r.ByNode && p.Spec.IsMadeForPodNetwork() && lans.hasLAN[p.Family()]
}
