// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Family is an address family. The zero value is none.
type Family uint8

// The families.
const (
	V4 Family = 4
	V6 Family = 6
)

// FamilyOf returns the family of a, or 0 when a is not valid. An IPv4-mapped
// IPv6 address counts as IPv6.
func FamilyOf(a netip.Addr) Family {
	switch {
	case !a.IsValid():
		return 0
	case a.Is4():
		return V4
	}
	return V6
}

// String returns "IPv4", "IPv6" or "none".
func (f Family) String() string {
	switch f {
	case V4:
		return "IPv4"
	case V6:
		return "IPv6"
	}
	return "none"
}

// Use is a purpose for which a pool may give addresses.
type Use string

// The uses of a pool.
const (
	UseWorkload     Use = "Workload"
	UseTunnel       Use = "Tunnel"
	UseLoadBalancer Use = "LoadBalancer"
)

// AssignmentMode says whether a pool serves requests that do not name it.
type AssignmentMode string

// The assignment modes. Automatic is the default.
const (
	Automatic AssignmentMode = "Automatic"
	Manual    AssignmentMode = "Manual"
)

// TunnelMode says for which destinations a pool's traffic is encapsulated.
type TunnelMode string

// The tunnel modes. Never is the default.
const (
	Never       TunnelMode = "Never"
	Always      TunnelMode = "Always"
	CrossSubnet TunnelMode = "CrossSubnet"
)

// Gateway is the gateway of a pool's addresses: one address of the pool, the first or the second
// address of each block, or (zero) none. At most one field is set. Nobody gets the gateway as an
// address (INV-13).
type Gateway struct {
	First  bool // 10.244.3.0 in the block 10.244.3.0/24
	Addr   netip.Addr
	Second bool // 10.244.3.1 in the block 10.244.3.0/24
}

// ordinal returns the gateway's ordinal in each block. ok is false for a fixed address and for no
// gateway.
func (g Gateway) ordinal() (n int, ok bool) {
	if g.Second {
		return 1, true
	}
	return 0, g.First
}

// Pool is a range of addresses with the rules for giving them. Defaults are filled in when a pool
// is decoded; a Pool value has none left empty.
type Pool struct {
	Name       string
	UID        string    // given by the store
	Generation int64     // given by the store: grows when the spec changes
	Created    time.Time // given by the store
	Deleting   bool      // deletion has been asked for
	Succeeds   string    // UID of the pool whose range it takes over, see [Pool.SuccessorOf]
	// FormerNames are the names of the pools from which it has taken over, directly or not, the oldest first; see [FindMeant].
	FormerNames []string
	// NamedBy lists the networks that name the pool in their configuration, sorted. Only networks
	// that have asked for an address are known. Other networks avoid the pool, see [Select].
	NamedBy []string
	// Spec is the spec in effect. While Edit is set, a store writes that instead; see [Pool.WithSpec].
	Spec   Spec
	Status Status

	// The store gives the remaining fields, as activation has decided them.
	Edit *Edit
	// FormerCIDRs are the CIDRs that the pool had before it was widened or narrowed. They still name it.
	FormerCIDRs []netip.Prefix
	// FormerCIDRsWithoutPods are those of them with which the pool did not serve pods, so no pod has such a subnet.
	FormerCIDRsWithoutPods []netip.Prefix
	// Features are those that a version must know to use the pool; see [Pool.CheckFeatures].
	Features []Feature
	// IsSpecRecorded reports whether the store has Spec as the last active spec, so that it could serve
	// during an edit. It is false in stores that decide activation with each write.
	IsSpecRecorded bool
}

// Spec has the fields that an operator sets.
type Spec struct {
	CIDR              netip.Prefix
	BlockSize         int // prefix length: 24 to 32 or 120 to 128
	Gateway           Gateway
	NodeSelector      string // Kubernetes label selector syntax; "" selects all
	NamespaceSelector string
	AllowedUses       []Use
	AssignmentMode    AssignmentMode
	Disabled          bool
	IPIPMode          TunnelMode
	VXLANMode         TunnelMode
	NATOutgoing       bool
	PodNetwork        bool           // see [Spec.IsMadeForPodNetwork]
	Ranges            []AddressRange // nil: all of CIDR, for all who may use the pool
	// AddressSpace names the isolated network of the pool. Pools of different spaces may overlap. It is ""
	// for the default space, and cannot change.
	AddressSpace string
	// NodeSubnets gives each node one block, which it keeps while the Node exists. No node borrows an address.
	NodeSubnets bool
	// RangesOnly has no effect, because Ranges always bind. It is stored for a rollback to a version in which it has one.
	RangesOnly bool
}

// Reasons of a status, see [DecideStatus]. Only ReasonOK goes with Allocatable.
const (
	ReasonOK                = "OK"
	ReasonTerminating       = "Terminating"
	ReasonCIDROverlap       = "CIDROverlap"
	ReasonInvalid           = "Invalid"
	ReasonBlockSizeConflict = "BlockSizeConflict"
	ReasonDisabled          = "Disabled"
)

// Status is the decision of activation, see [DecideStatus].
type Status struct {
	Finalizer          bool // the pool cannot vanish while blocks of it exist
	Allocatable        bool
	Reason             string // one of the Reason constants
	Message            string
	ObservedGeneration int64
}

// Reservation lists CIDRs and hosts whose addresses automatic assignment must not hand out. The CIDRs may
// overlap and nest.
type Reservation struct {
	Name         string
	CIDRs        []netip.Prefix
	AddressSpace string // it applies only to the pools of this space
	Hosts        []MACReservation
	// NamespaceSelector selects the namespaces whose pods and VMs may have the addresses of Hosts. Empty means all.
	NamespaceSelector string
}

// MACReservation reserves addresses for the interface with one MAC address. No other owner gets them, not even by name.
type MACReservation struct {
	Name  string // only a note
	MAC   string // in lower case, with colons
	Addrs []netip.Addr
}

// Prefixes returns all that r reserves: its CIDRs and the addresses of its hosts. The caller must not change the result.
func (r Reservation) Prefixes() []netip.Prefix {
	all := slices.Grow(slices.Clip(r.CIDRs), len(r.Hosts))
	for _, m := range r.Hosts {
		for _, addr := range m.Addrs {
			all = append(all, netip.PrefixFrom(addr, addr.BitLen()))
		}
	}
	return all
}

// ClusterReservation is the name of the reservation in which Allod keeps the addresses of nodes and the
// ranges of Services. If it is full, it continues in NAME-2, NAME-3 and so on.
const ClusterReservation = "allod-cluster-addresses"

// IsPartOf reports whether r is the reservation with this name, or continues it.
func (r Reservation) IsPartOf(name string) bool {
	suffix, hasPrefix := strings.CutPrefix(r.Name, name+"-")
	if !hasPrefix {
		return r.Name == name
	}
	_, err := strconv.Atoi(suffix)
	return err == nil
}

// BelongsToCluster reports whether addr is in the [ClusterReservation]. Unlike other reserved addresses,
// nobody gets it by asking for it.
func BelongsToCluster(reservations []Reservation, addr netip.Addr) bool {
	return slices.ContainsFunc(reservations, func(r Reservation) bool {
		return r.IsPartOf(ClusterReservation) && slices.ContainsFunc(r.CIDRs, func(cidr netip.Prefix) bool { return cidr.Contains(addr) })
	})
}

// Family returns the family of the pool's addresses.
func (p Pool) Family() Family { return FamilyOf(p.Spec.CIDR.Addr()) }

// GatewayOf returns the gateway that addresses of a block of this pool are given
// with, or the zero Addr for none.
func (p Pool) GatewayOf(block netip.Prefix) netip.Addr {
	switch g := p.Spec.Gateway; {
	case g.First:
		return block.Masked().Addr()
	case g.Second:
		return block.Masked().Addr().Next()
	}
	return p.Spec.Gateway.Addr
}

// BlockOf returns the block that a is in. ok is false when a is outside the pool.
func (p Pool) BlockOf(a netip.Addr) (block netip.Prefix, ok bool) {
	if !p.Spec.CIDR.Contains(a) {
		return netip.Prefix{}, false
	}
	block, err := a.Prefix(p.Spec.BlockSize)
	return block, err == nil
}

// HasBlock reports whether cidr is inside this pool and has its block size.
func (p Pool) HasBlock(cidr netip.Prefix) bool {
	return cidr.Bits() == p.Spec.BlockSize && p.Spec.CIDR.Contains(cidr.Addr())
}

// SuccessorOf reports whether p takes over its range from o when o is deleted. Both pools have the
// same blocks, so nodes may learn of the deletion at different times.
func (p Pool) SuccessorOf(o Pool) bool {
	return p.Succeeds != "" && p.Succeeds == o.UID && p.Spec.BlockSize == o.Spec.BlockSize &&
		p.Spec.CIDR.Bits() >= o.Spec.CIDR.Bits() && o.Spec.CIDR.Contains(p.Spec.CIDR.Addr())
}

// HasGateway reports whether addresses of the pool come with a gateway.
func (p Pool) HasGateway() bool { return p.Spec.Gateway != Gateway{} }
