// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// The bounds of the MTU of pods.
const (
	MinMTU = 576
	MaxMTU = 65000
	// MinMTU6: a link with a lower MTU loses its IPv6 addresses.
	MinMTU6 = 1280
)

// Underlay is the place of a node in the network that carries the tunnel.
type Underlay struct {
	Addrs Pair   // see [NodeAddresses.ChooseUnderlay]; never the first address found (cases T41, T42)
	NIC   string // the interface with Addrs.First(); "" if no interface has the address
	MTU   int    // of NIC (case T40); 0: unknown
	// Public are the addresses that a 1:1 NAT translates to Addrs, and Internal the first InternalIPs that differ
	// from Addrs. Most nodes have neither.
	Public, Internal Pair
	// Path is the narrowest path to another node.
	Path Path
	// FollowsPath says that Path limits the MTU, and not NIC. It is false on a node whose TunnelEndpoint lacks
	// [FollowsPathAnnotation], because an upgrade must not change the MTU.
	FollowsPath bool
}

// Path is the first hop of the way to another node. The zero Path is unknown.
type Path struct {
	NIC string
	MTU int // of NIC, or of the route if that is less
}

// Bottleneck returns the Path that limits the MTU of tunnels and pods.
func (u Underlay) Bottleneck() Path {
	if u.FollowsPath && u.Path.MTU != 0 {
		return u.Path
	}
	return Path{u.NIC, u.MTU}
}

// destinationAddrs returns the addresses to which other nodes send.
func (u Underlay) destinationAddrs() Pair { return u.Public.or(u.Addrs) }

// allAddrs returns the addresses of the node that must stay out of the tunnel.
func (u Underlay) allAddrs() []netip.Addr {
	return slices.Concat(u.Addrs.All(), u.Public.All(), u.Internal.without(u.Public).All())
}

// Room returns the size of the largest packet that fits into one packet of a tunnel.
func (u Underlay) Room(e Encap) int {
	const ethernet, longerIPv6Header = 1500, 20
	mtu := cmp.Or(u.Bottleneck().MTU, ethernet) - [...]int{VXLAN: 50, IPIP: 20, WireGuard: 60}[e]
	if u.Addrs.First().Is6() {
		mtu -= longerIPv6Header
	}
	return min(max(mtu, MinMTU), MaxMTU)
}

// PodMTU returns the size that fits into every tunnel. A running pod keeps its MTU, and the mode can
// change at any time.
func (u Underlay) PodMTU() int { return u.Room(WireGuard) }

// Segment is the network that a node reaches without a router from one of its underlay addresses.
type Segment struct {
	NIC     string
	Network netip.Prefix
}

// Sessions has the facts of the WireGuard link that no plan can set, or that outlive the agent.
type Sessions struct {
	Key PrivateKey // zero: the link does not exist
	// Handshaken has the peers that have ever completed a handshake. Such a peer knows this node's key
	// and blocks, and its port is open.
	Handshaken map[PublicKey]bool
	Traffic    map[PublicKey]Traffic
}

// Traffic counts the bytes to and from a peer, with handshakes and keepalives.
type Traffic struct{ Sent, Received int64 }

// HostFacts has the facts of a machine that Allod does not own, and on which the plan depends.
type HostFacts struct {
	Underlay
	Segments       []Segment // at most one of each family, IPv4 first
	WireGuard      Sessions
	StrictRPFilter []string       // the interfaces in the IPv4 network of NIC whose rp_filter is strict
	Subnets        []netip.Prefix // the host's addresses with their prefix lengths, without single addresses
	// Advertised are interfaces that follow router advertisements only while the host does not
	// forward.
	Advertised []string
	// ForwardDrops and LegacyDrops have the families whose FORWARD chain drops by policy, in
	// iptables-nft and in iptables-legacy.
	ForwardDrops, LegacyDrops []pool.Family
	LegacyAccepted            []netip.Prefix // the ranges that a rule of iptables-legacy has in its LegacyComment
	Firewalld, UFW            bool           // their chains exist
	Barriers                  []Barrier
}

// directSegments returns the segments on which the node can have direct routes. Behind NAT it has none, because
// the private networks of two sites often have the same addresses.
func (h HostFacts) directSegments(yield func(Segment) bool) {
	for _, s := range h.Segments {
		isBehindNAT := h.Public.Of(pool.FamilyOf(s.Network.Addr())).IsValid()
		if !isBehindNAT && !yield(s) {
			return
		}
	}
}

// Networks returns the value for [Endpoint.Networks].
func (h HostFacts) Networks() (networks []netip.Prefix) {
	for s := range h.directSegments {
		networks = append(networks, s.Network)
	}
	return networks
}

// wantedSysctls returns the settings for a family. links are the tunnels that carry the family.
func (h HostFacts) wantedSysctls(f pool.Family, links []string, needsLooseFilter bool) (all []Sysctl) {
	set := func(device, name, value string) {
		if device != "" {
			all = append(all, Sysctl{fmt.Sprintf("ipv%d/conf/%s/%s", f, device, name), value})
		}
	}
	if f == pool.V6 {
		for _, nic := range h.Advertised { // before forwarding, or the host loses its default route
			set(nic, "accept_ra", "2")
		}
		set("all", "forwarding", "1")
		for _, link := range links {
			set(link, "accept_ra", "0")
			set(link, "disable_ipv6", "0")
		}
		return all
	}
	set("all", "forwarding", "1")
	set(h.NIC, "forwarding", "1")
	for _, link := range links {
		set(link, "forwarding", "1")
		set(link, "rp_filter", "2") // loose mode (case T45)
	}
	if links != nil && needsLooseFilter {
		for _, nic := range h.StrictRPFilter {
			set(nic, "rp_filter", "2") // loose mode (case T46)
		}
	}
	return all
}

// hiddenSubnetProblems warns of networks of the host that overlap a routed pool. The pods' own bridge
// has the pool's gateway, and is no such network.
func (h HostFacts) hiddenSubnetProblems(pools Pools) (problems []Problem) {
	for _, subnet := range h.Subnets {
		for _, p := range pools {
			if isRouted(p) && p.Spec.CIDR.Overlaps(subnet) && p.GatewayOf(subnet) != subnet.Addr() {
				problems = append(problems, Problemf(SubnetInPool, "pool %s overlaps the node's network %s, so packets for machines there may take the tunnel; use a pool with another range, or delete the link if a removed CNI plugin has left it", p.Name, subnet.Masked()))
			}
		}
	}
	return problems
}
