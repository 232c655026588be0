// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/ipam/block"
)

// Key identifies an entry: an attachment in an address space.
type Key struct {
	Space       string `json:"addressSpace,omitempty"`
	Network     string `json:"network"`
	ContainerID string `json:"containerID"`
	IfName      string `json:"ifName"`
}

// Attachment returns the attachment of k.
func (k Key) Attachment() block.Attachment {
	return block.Attachment{Network: k.Network, ContainerID: k.ContainerID, IfName: k.IfName}
}

// Entry says that an interface of a sandbox has some addresses. Its slices must not be changed.
type Entry struct {
	Key
	Namespace string       `json:"namespace"`
	Pod       string       `json:"pod"`
	PodUID    string       `json:"podUID,omitempty"` // an old runtime passes none
	Claim     block.Keeper `json:"claim,omitempty"`  // the IPAMClaim of the interface
	// VM and VMIUID name the instance that the pod runs, if it is a launcher.
	VM        string    `json:"vm,omitempty"`
	VMIUID    string    `json:"vmiUID,omitempty"`
	Addresses []Address `json:"addresses"`
	GuestIPs  []GuestIP `json:"leases,omitempty"`
	Wiring    Wiring    `json:"wiring,omitzero"` // zero if the entry comes from records
	Role      Role      `json:"role,omitempty"`  // a stored entry may have none
	// Netns is unknown if the entry comes from records or was stored without it, and once the plugin has deleted the interface.
	Netns agentapi.Netns `json:"netns,omitzero"`
	// Routers are the gateways of the interface's routes.
	Routers []netip.Addr `json:"routers,omitempty"`
	// IsGuess says that the entry comes from a record which was made from the pod's report. Its network and its address
	// space may be wrong, and it displaces nobody.
	IsGuess bool `json:"guess,omitempty"`
	// WasListed says that the runtime has listed the sandbox, which is therefore no longer starting.
	WasListed bool `json:"listed,omitempty"`
	// IsForgotten says that the runtime does not know the sandbox, whose namespace still exists. The next ADD deletes the interface.
	IsForgotten bool `json:"forgotten,omitempty"`
	// IsParted says that the entry has ended, and is kept only for its guest IPs.
	IsParted bool `json:"-"`
}

// Address is an address of an entry. BlockUID and Seq are those of its record when the entry was made, so they tell
// whether another record of the address is older or newer.
type Address struct {
	Addr     netip.Addr `json:"addr"`
	BlockUID string     `json:"blockUID"`
	Seq      uint64     `json:"seq"`
}

// Role says whether an interface is on the pod network.
type Role string

// The roles.
const (
	OnPodNetwork       Role = "pod"
	OnSecondaryNetwork Role = "secondary"
)

// FindRole returns the role of an interface. replacesPodNetwork says that its pod asks Multus for another first network.
func FindRole(ifName string, replacesPodNetwork bool) Role {
	if ifName != guest.FirstLink || replacesPodNetwork {
		return OnSecondaryNetwork
	}
	return OnPodNetwork
}

// IsOnSecondaryNetwork reports whether the interface is known to be on another network than the pod network.
func (e Entry) IsOnSecondaryNetwork() bool {
	return cmp.Or(e.Role, FindRole(e.IfName, false)) == OnSecondaryNetwork
}

// Wiring says how the ADD has connected an interface.
type Wiring struct {
	Plugin string `json:"plugin,omitempty"`
	// Link is the link of the host, if the configuration names one. A link that is created again has another index.
	Link      string `json:"link,omitempty"`
	LinkIndex int    `json:"linkIndex,omitempty"`
	IsSegment bool   `json:"segment,omitempty"`
}

// GuestIP is an address that an earlier launcher of the same instance has had on the interface. The guest may still use it.
type GuestIP struct {
	Addr    netip.Addr `json:"addr"`
	Space   string     `json:"addressSpace,omitempty"`
	Network string     `json:"network"`
	Seq     uint64     `json:"seq"` // as in Address
}

// EntryOf returns an entry without addresses for a sandbox.
func EntryOf(space string, o block.Owner) Entry {
	e := Entry{
		Key:       Key{Space: space, Network: o.Network, ContainerID: o.ContainerID, IfName: o.IfName},
		Namespace: o.Namespace, Pod: o.Pod, PodUID: o.PodUID, VM: o.VM, VMIUID: o.VMIUID,
	}
	if o.Keeper.IsClaim() {
		e.Claim = o.Keeper
	}
	return e
}

// Owner returns the sandbox as an ordinary record on this node names it.
func (e Entry) Owner(node string) block.Owner {
	return block.Owner{
		Network: e.Network, ContainerID: e.ContainerID, IfName: e.IfName, Namespace: e.Namespace, Pod: e.Pod, PodUID: e.PodUID, Node: node,
	}
}

// Has reports whether addr is one of the addresses.
func (e Entry) Has(addr netip.Addr) bool {
	return slices.ContainsFunc(e.Addresses, func(a Address) bool { return a.Addr == addr })
}

// WithGuestIPs returns e with those of the guest IPs that are not its own addresses.
func (e Entry) WithGuestIPs(guestIPs []GuestIP) Entry {
	e.GuestIPs = slices.DeleteFunc(slices.Clone(guestIPs), func(g GuestIP) bool { return g.Space == e.Space && e.Has(g.Addr) })
	return e
}

// asParted returns an entry after its end. The guest of a launcher may take its addresses along to another network.
// Whether the sandbox has had a guest at all shows only later, in the pod's next ADD or in the instance.
func (e Entry) asParted() Entry {
	e.IsParted = true
	mayBeSecondary := e.Role == "" && e.Wiring.Link != "" // without a role, only the link suggests the network
	if e.VM != "" && !e.IsGuess && (e.IsOnSecondaryNetwork() || mayBeSecondary) {
		for _, a := range e.Addresses {
			e.GuestIPs = append(slices.Clip(e.GuestIPs), GuestIP{Addr: a.Addr, Space: e.Space, Network: e.Network, Seq: a.Seq})
		}
	}
	return e
}

func (e Entry) listWithGuestIPs() (addrs []netip.Addr) {
	for _, a := range e.Addresses {
		addrs = append(addrs, a.Addr)
	}
	for _, guestIP := range e.GuestIPs {
		addrs = append(addrs, guestIP.Addr)
	}
	return addrs
}

// HasFamilyOf reports whether one of the addresses is of the same family as addr.
func (e Entry) HasFamilyOf(addr netip.Addr) bool {
	return slices.ContainsFunc(e.Addresses, func(a Address) bool { return a.Addr.Is4() == addr.Is4() })
}

// IsOf reports whether e is an entry of the attachment. A guessed network does not count.
func (e Entry) IsOf(a block.Attachment) bool {
	return e.IsOfInterface(a) && (e.Network == a.Network || e.IsGuess)
}

// IsOfInterface reports whether e is of the sandbox and the interface of a, on any network.
func (e Entry) IsOfInterface(a block.Attachment) bool {
	return e.ContainerID == a.ContainerID && e.IfName == a.IfName
}

// Excludes reports whether the attachment of other must not get the addresses of e. A pod's next sandbox may get
// them, and so may the other launcher of a migration.
func (e Entry) Excludes(other Entry) bool {
	isPartner := e.VMIUID != "" && e.VMIUID == other.VMIUID && e.PodUID != other.PodUID && e.Namespace == other.Namespace
	return e.Space == other.Space && !e.IsOf(other.Attachment()) && !e.isOtherSandboxOfPod(other) && !isPartner
}

// keepsFrom is Excludes for one address or guest IP. The records decide which interface of its VM gets a guest IP.
func (e Entry) keepsFrom(other Entry, addr netip.Addr) bool {
	isGuestIP := slices.ContainsFunc(e.GuestIPs, func(g GuestIP) bool { return g.Addr == addr && g.Space == other.Space })
	return (e.Has(addr) && e.Excludes(other)) || (isGuestIP && (e.VM != other.VM || e.Namespace != other.Namespace))
}

// IsReplacedBy reports whether the ADD that writes next ends e. That ADD takes over or releases all that the interface
// had in an earlier sandbox, whatever its network was called.
func (e Entry) IsReplacedBy(next Entry) bool {
	if e.Space != next.Space || e.Key == next.Key {
		return false
	}
	sharesAddress := slices.ContainsFunc(next.Addresses, func(a Address) bool { return e.Has(a.Addr) })
	return e.IsOf(next.Attachment()) || (e.isOtherSandboxOfPod(next) && (e.IfName == next.IfName || sharesAddress))
}

// IsInOtherNetnsOfPod reports whether e and other are of two sandboxes of one pod, in two known network namespaces.
func (e Entry) IsInOtherNetnsOfPod(other Entry) bool {
	return e.isOtherSandboxOfPod(other) && e.Netns.IsKnown() && other.Netns.IsKnown() && !e.Netns.IsSame(other.Netns)
}

// HasLaterNetnsThan reports whether e is of a later sandbox of the same pod, which may still be starting. A time in the
// future shows no order, because the clock has been set back since.
func (e Entry) HasLaterNetnsThan(other Entry, now time.Time) bool {
	return e.IsInOtherNetnsOfPod(other) && other.Netns.MountedAt < e.Netns.MountedAt && e.Netns.MountedAt <= now.UnixNano()
}

func (e Entry) isOtherSandboxOfPod(other Entry) bool {
	return e.PodUID != "" && e.PodUID == other.PodUID && e.ContainerID != other.ContainerID
}
