// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"fmt"
	"math"
	"net/netip"
	"time"

	"github.com/allod/allod/ipam/pool"
)

// The marks by which Allod recognises its objects in the kernel. They must never change, because
// the next version adopts the objects.
const (
	VXLANLink     = "allod-vxlan"    // over an IPv4 underlay; it carries both families
	VXLANV6Link   = "allod-vxlan-v6" // only on nodes without an IPv4 address
	IPIPLink      = "allod-ipip"
	WireGuardLink = "allod-wireguard" // over either underlay; it carries both families
	TableName     = "allod"
	Protocol      = 108
	// Metric loses to the route of a local pod: ptp writes metric 0, and 1024 for IPv6 (case T27).
	Metric = 2048
	// BlackholeMetric loses to every other route (case T28).
	BlackholeMetric = math.MaxUint32
	// DetourTable is the routing table of detours, see [Route.Detour].
	DetourTable = 108108
	// DetourPriority puts the rule for DetourTable right before the rule for the main table.
	DetourPriority = 32765
)

// State has the objects of Allod in the kernel of one node, wanted or present.
//
// A present object is Altered if it differs from every planned object in a way that its other
// fields cannot tell. A planned object is never Altered.
type State struct {
	Links        []Link
	Sysctls      []Sysctl
	Addresses    []Address
	FDB          []FDBEntry
	Neighbours   []Neighbour
	Peers        []Peer
	Routes       []Route
	RoutingRules []RoutingRule
	Tables       []Table
	Firewalls    []Firewall
}

// Object is an element of a State.
type Object interface {
	fmt.Stringer
	Kind() Kind
}

// Kind names a type of Object, for messages and metrics.
type Kind string

// The kinds.
const (
	KindLink        Kind = "link"
	KindSysctl      Kind = "sysctl"
	KindAddress     Kind = "address"
	KindFDB         Kind = "fdb"
	KindNeighbour   Kind = "neighbour"
	KindPeer        Kind = "peer"
	KindRoute       Kind = "route"
	KindRoutingRule Kind = "rule"
	KindTable       Kind = "table"
	KindFirewall    Kind = "firewall"
)

// Kinds returns all kinds.
func Kinds() []Kind {
	return []Kind{KindLink, KindSysctl, KindAddress, KindFDB, KindNeighbour, KindPeer, KindRoute, KindRoutingRule, KindTable, KindFirewall}
}

// Link is the device of a tunnel. It is bound to no interface, so it survives the loss of one (case
// T1). Fields that its encapsulation lacks are zero.
type Link struct {
	Name            string
	MTU             int        // 0 for a present device that no change can make fit
	Local           netip.Addr // VXLAN, IPIP
	Port            int        // VXLAN, WireGuard
	VNI             int        // VXLAN
	MAC             MAC        // VXLAN
	ChecksumOffload bool       // VXLAN
	Inherited       bool       // VXLAN: a present link may stay bound to an interface, see [NodeFacts.Inherited]
	Key             PrivateKey // WireGuard
	Down, Altered   bool
}

// Encap returns the encapsulation of l.
func (l Link) Encap() Encap { return EncapOf(l.Name) }

// Sysctl is a setting of the kernel. Sysctls are never set back, because other programs may rely
// on them by then.
type Sysctl struct {
	Path  string // below /proc/sys/net
	Value string
}

// Address is a tunnel address on its link.
type Address struct {
	Link    string
	Prefix  netip.Prefix
	Altered bool
}

// FDBEntry sends the frames for a peer's MAC address to the peer's underlay address.
type FDBEntry struct {
	Link    string
	MAC     MAC
	Dst     netip.Addr
	Altered bool
}

// Neighbour is the permanent MAC address of a gateway.
type Neighbour struct {
	Link string
	Addr netip.Addr
	MAC  MAC
}

// Peer is another node on the WireGuard link.
type Peer struct {
	Key       PublicKey
	Endpoint  netip.AddrPort
	Keepalive time.Duration
	// Allowed has the addresses that the peer gets packets for and may send from, sorted by
	// [ComparePrefixes]. A write only adds prefixes, and takes them from their former peer (case T69).
	Allowed []netip.Prefix
	Altered bool
}

// StrayPrefix is a prefix that some Peer is allowed and no Peer should be. Only a removal has one.
type StrayPrefix struct{ Prefix netip.Prefix }

// Route is a route with Allod's Protocol.
type Route struct {
	Dst      netip.Prefix
	Metric   uint32
	Link     string // a link of Allod; the NIC for a direct route; "" for a blackhole
	Via, Src netip.Addr
	MTU      int
	TOS      int // 0 in a plan; the kernel tells routes apart by it
	// A Detour is in DetourTable, so it beats the route of a local pod. Other routes are in the main table.
	Detour  bool
	Altered bool
}

// RoutingRule makes the kernel look into DetourTable for all packets of a family.
type RoutingRule struct {
	Family   pool.Family
	Priority int
	Altered  bool
}

// Table is Allod's nftables table of one family.
type Table struct {
	Family pool.Family
	// Masquerade has the sources of packets that get the node's address, unless their destination
	// is in Exempt.
	Masquerade, Exempt []netip.Prefix
	// Except has the destinations of the setting natExcept. Unlike Exempt it also holds for Machines.
	Except []netip.Prefix
	// ExemptWithin has ranges inside of which packets keep their source, although Exempt lacks them.
	ExemptWithin []netip.Prefix
	// Machines are addresses in pools that belong to no pod. The rules treat them like any address outside.
	Machines    []netip.Prefix
	RandomPorts bool
	// Packets of the host that enter a link get its address, so that the answers take the tunnel too
	// (case T47).
	Sources []Address
	// VXLAN packets with VNI and Port are not tracked (case T35). Both are 0 if the underlay has
	// the other family.
	VNI, Port int
	HasIPIP   bool
	// Only the machines in Subnet, and Senders, may send to the VXLAN and IPIP links. Subnet is that of the underlay
	// address, or zero. Senders are the other nodes' addresses outside it, sorted.
	Subnet  netip.Prefix
	Senders []netip.Addr
	Altered bool
}

// Firewall has Allod's rules in the FORWARD chain of iptables. They accept packets from and to
// the prefixes. An accept in Allod's own table would not overrule the policy of that chain.
type Firewall struct {
	Family  pool.Family
	Accept  []netip.Prefix
	Altered bool
}

// Kind implements Object.
func (Link) Kind() Kind { return KindLink }

// Kind implements Object.
func (Sysctl) Kind() Kind { return KindSysctl }

// Kind implements Object.
func (Address) Kind() Kind { return KindAddress }

// Kind implements Object.
func (FDBEntry) Kind() Kind { return KindFDB }

// Kind implements Object.
func (Neighbour) Kind() Kind { return KindNeighbour }

// Kind implements Object.
func (Peer) Kind() Kind { return KindPeer }

// Kind implements Object.
func (StrayPrefix) Kind() Kind { return KindPeer }

// Kind implements Object.
func (Route) Kind() Kind { return KindRoute }

// Kind implements Object.
func (RoutingRule) Kind() Kind { return KindRoutingRule }

// Kind implements Object.
func (Table) Kind() Kind { return KindTable }

// Kind implements Object.
func (Firewall) Kind() Kind { return KindFirewall }

func (l Link) String() string        { return "link " + l.Name }
func (s Sysctl) String() string      { return fmt.Sprintf("sysctl net/%s=%s", s.Path, s.Value) }
func (a Address) String() string     { return fmt.Sprintf("address %s on %s", a.Prefix, a.Link) }
func (e FDBEntry) String() string    { return fmt.Sprintf("FDB entry %s to %s", e.MAC, e.Dst) }
func (n Neighbour) String() string   { return fmt.Sprintf("neighbour %s at %s", n.Addr, n.MAC) }
func (p Peer) String() string        { return fmt.Sprintf("WireGuard peer %s", p.Key) }
func (s StrayPrefix) String() string { return fmt.Sprintf("WireGuard prefix %s", s.Prefix) }
func (t Table) String() string       { return fmt.Sprintf("nftables table %s for %s", TableName, t.Family) }

func (f Firewall) String() string { return fmt.Sprintf("rules in the FORWARD chain for %s", f.Family) }

func (r RoutingRule) String() string {
	return fmt.Sprintf("%s routing rule for table %d", r.Family, DetourTable)
}

func (r Route) String() string {
	switch {
	case r.Detour:
		r.Detour = false
		return fmt.Sprintf("%s in table %d", r.String(), DetourTable)
	case r.Via.IsValid():
		return fmt.Sprintf("route %s via %s", r.Dst, r.Via)
	case r.Link != "":
		return fmt.Sprintf("route %s on %s", r.Dst, r.Link)
	case r.Altered:
		return fmt.Sprintf("route %s", r.Dst)
	}
	return fmt.Sprintf("blackhole %s", r.Dst)
}

// singleIPPrefix returns the prefix that contains only a.
func singleIPPrefix(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }
