// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"iter"
	"math/big"
	"net/netip"
	"strconv"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Usage counts the addresses of a pool or block. Counts are decimal strings, because an IPv6 pool
// has more addresses than a JSON number can hold. Capacity is the sum of the other four.
type Usage struct {
	Capacity  string `json:"capacity"`
	Allocated string `json:"allocated"`
	Cooling   string `json:"cooling"`
	Reserved  string `json:"reserved"`
	Available string `json:"available"`
}

// Usable returns the number of addresses that are not reserved.
func (u Usage) Usable() string {
	var capacity, reserved big.Int
	capacity.SetString(u.Capacity, 10)
	reserved.SetString(u.Reserved, 10)
	return capacity.Sub(&capacity, &reserved).String()
}

// PoolRow is a pool in the output of show.
type PoolRow struct {
	Name      string `json:"name"`
	CIDR      string `json:"cidr"`
	BlockSize int    `json:"blockSize"`
	Blocks    int    `json:"blocks"`
	Usage     `json:",inline"`
	// Status says whether the pool is active, and Message says why not.
	Status  string `json:"status"`
	Message string `json:"message,omitempty"`
	// State is Status, or Full, EditPending or OverlapsCluster for an active pool.
	// StateDetails has the evidence, for people.
	State        string      `json:"state"`
	StateDetails string      `json:"stateDetails,omitempty"`
	Tunnel       string      `json:"tunnel"`
	NATOutgoing  bool        `json:"natOutgoing"`
	Network      PoolNetwork `json:"network,omitempty"`
	// NamedBy are the networks that name the pool, if other networks do not get its addresses.
	NamedBy []string `json:"namedBy,omitempty"`

	AddressSpace string     `json:"addressSpace,omitempty"`
	Ranges       []RangeRow `json:"ranges,omitempty"`
	// PendingEdit says why a change of the CIDR or the ranges is not in effect.
	PendingEdit string `json:"pendingEdit,omitempty"`
}

// BlockRow is a block in the output of show.
type BlockRow struct {
	CIDR      string `json:"cidr"`
	Pool      string `json:"pool"`
	Affinity  string `json:"affinity,omitempty"`
	ClaimedAt string `json:"claimedAt,omitempty"`
	Sequence  string `json:"sequence"`
	Usage     `json:",inline"`

	AddressSpace string `json:"addressSpace,omitempty"`
}

// AddressRow is an address in the output of show. For a cooling address it contains the last owner,
// and Since is the time of the release.
type AddressRow struct {
	Address     string `json:"address"`
	State       string `json:"state"`
	Type        string `json:"type,omitempty"`
	Handle      string `json:"handle,omitempty"`
	Network     string `json:"network,omitempty"`
	Namespace   string `json:"namespace,omitempty"`
	Pod         string `json:"pod,omitempty"`
	PodUID      string `json:"podUID,omitempty"`
	ContainerID string `json:"containerID,omitempty"`
	IfName      string `json:"ifName,omitempty"`
	Node        string `json:"node,omitempty"`
	VM          string `json:"vm,omitempty"`
	VMUID       string `json:"vmUID,omitempty"`
	// VMState is the state of the VM in one word, and VMDetails adds its pods, for people.
	VMState   string `json:"vmState,omitempty"`
	VMDetails string `json:"vmDetails,omitempty"`
	// Keeper keeps the address between two pods, as KIND.GROUP/NAME. Sticky is the state of a sticky address
	// in one word, and StickyDetails adds its keeper, for people.
	Keeper        string `json:"keeper,omitempty"`
	Retention     string `json:"retention,omitempty"`
	Sticky        string `json:"sticky,omitempty"`
	StickyDetails string `json:"stickyDetails,omitempty"`
	// Alternate is the other pod of the VM's migration.
	Alternate  *AlternateRow `json:"alternate,omitempty"`
	Service    string        `json:"service,omitempty"`
	ServiceUID string        `json:"serviceUID,omitempty"`
	SharingKey string        `json:"sharingKey,omitempty"`
	// MAC is that of the machine that has answered a probe, and SeenFrom the node that has sent the probe.
	MAC      string `json:"mac,omitempty"`
	SeenFrom string `json:"seenFrom,omitempty"`
	// Members are the Services of the sharing group that show the address.
	Members  []string `json:"members,omitempty"`
	Pool     string   `json:"pool,omitempty"`
	Block    string   `json:"block,omitempty"`
	BlockUID string   `json:"blockUID,omitempty"`
	// Affinity is the home of the block: the node to which it belongs.
	Affinity string `json:"affinity,omitempty"`
	Sequence string `json:"sequence,omitempty"`
	Since    string `json:"since,omitempty"`
	// UnknownOwner is true if the address is allocated and its owner cannot be read.
	UnknownOwner bool `json:"unknownOwner,omitempty"`
	// Line is the stored line of the address, if it does not parse.
	Line string `json:"line,omitempty"`

	AddressSpace string `json:"addressSpace,omitempty"`
	// Range is the name of the pool's range that has the address.
	Range string `json:"range,omitempty"`
	// ResourceClaim is set for the address of a DRA device. IfName is then the device, and Network its profile.
	ResourceClaim string `json:"resourceClaim,omitempty"`

	// No record has the last fields, so only the commands that read the pod or the VM set them. InterfaceName is the
	// interface as its user has named it.
	InterfaceName string `json:"interfaceName,omitempty"`
	InterfaceMAC  string `json:"interfaceMAC,omitempty"`
	// Source says why the interface gets the address. It is "" for one that a new start would replace.
	Source choice.Source `json:"source,omitempty"`
}

func formatUsage(u pool.Usage) Usage {
	s := func(n *big.Int) string { return n.String() }
	return Usage{s(u.Capacity), s(u.Allocated), s(u.Cooling), s(u.Reserved), s(u.Available)}
}

// PoolRows returns a row for each pool. Like the other functions that return rows, it covers all address spaces.
func PoolRows(s snapshot.Snapshot, around Surroundings) []PoolRow {
	return snapshot.Gather(s, func(space snapshot.Snapshot) []PoolRow { return poolRowsOfSpace(space, around) })
}

func poolRowsOfSpace(s snapshot.Snapshot, around Surroundings) []PoolRow {
	if s.AddressSpace != "" {
		around.Occupied = nil // Nodes and Services are in the default space.
	}
	rows := make([]PoolRow, 0, len(s.Pools))
	standings, lans := snapshot.Standings(s.Pools), pool.FindLANs(s.Pools)
	unassignable := pool.IndexReservations(s.Reserved()).ListUnassignable(s.Pools)
	for i, u := range poolstate.CountAddresses(s, around.FindNetworks).Pools {
		p := s.Pools[i]
		state, details := summarizePool(s, p, u.Usage, unassignable[i], standings[p.Name], around.Occupied)
		edit := ""
		if p.Edit != nil {
			edit = DescribeEdit(*p.Edit)
		}
		rows = append(rows, PoolRow{
			Name: p.Name, CIDR: p.Spec.CIDR.String(), BlockSize: p.Spec.BlockSize, Blocks: len(u.Blocks),
			Usage: formatUsage(u.Usage), Status: standings[p.Name].Status, Message: standings[p.Name].Message, NamedBy: p.NamedBy,
			State: state, StateDetails: details, Tunnel: poolstate.Tunnel(p.Spec), NATOutgoing: p.Spec.NATOutgoing, Network: findPoolNetwork(p, lans),
			AddressSpace: s.AddressSpace, Ranges: rangeRows(p, u.Ranges, standings[p.Name]), PendingEdit: edit,
		})
	}
	return rows
}

// BlocksWithoutPool returns the blocks without a pool.
func BlocksWithoutPool(s snapshot.Snapshot) []string {
	var out []string
	for _, space := range s.Spaces() {
		for _, b := range space.Blocks {
			if _, ok := space.PoolOf(b.Pool, b.CIDR); !ok {
				out = append(out, b.CIDR.String()+output.InSpace(space.AddressSpace))
			}
		}
	}
	return out
}

// BlockRows returns a row for each block.
func BlockRows(s snapshot.Snapshot, around Surroundings) []BlockRow {
	return snapshot.Gather(s, func(space snapshot.Snapshot) []BlockRow { return blockRowsOfSpace(space, around) })
}

func blockRowsOfSpace(s snapshot.Snapshot, around Surroundings) []BlockRow {
	all := poolstate.CountAddresses(s, around.FindNetworks)
	usageOf := make(map[netip.Prefix]pool.Usage, len(s.Blocks))
	for _, p := range append(all.Pools, ipam.PoolUtilization{Blocks: all.Orphans}) {
		for _, b := range p.Blocks {
			usageOf[b.CIDR] = b.Usage
		}
	}
	rows := make([]BlockRow, 0, len(s.Blocks))
	for _, b := range s.Blocks {
		p, _ := s.PoolOf(b.Pool, b.CIDR)
		rows = append(rows, BlockRow{
			CIDR: b.CIDR.String(), Pool: p.Name, Affinity: b.Affinity.String(), ClaimedAt: output.Time(b.ClaimedAt),
			Sequence: strconv.FormatUint(b.Seq, 10), Usage: formatUsage(usageOf[b.CIDR]), AddressSpace: s.AddressSpace,
		})
	}
	return rows
}

// AddressRows yields a row for each allocated or cooling address.
func AddressRows(s snapshot.Snapshot) iter.Seq[AddressRow] {
	return rowsWhere(s, func(snapshot.Block, block.Slot) bool { return true })
}

func rowsWhere(s snapshot.Snapshot, match func(snapshot.Block, block.Slot) bool) iter.Seq[AddressRow] {
	return func(yield func(AddressRow) bool) {
		for _, space := range s.Spaces() {
			for _, b := range space.Blocks {
				for addr, slot := range b.All() {
					if match(b, slot) && !yield(NewAddressRow(space, b, addr, slot)) {
						return
					}
				}
			}
		}
	}
}

// BorrowedRows yields a row for each address that a node uses from the block of another node.
func BorrowedRows(s snapshot.Snapshot) iter.Seq[AddressRow] {
	return rowsWhere(s, func(b snapshot.Block, slot block.Slot) bool {
		node := cmp.Or(slot.Active.Node, slot.Alternate.Node)
		return slot.State == block.Allocated && node != "" && b.Affinity != block.Host(node)
	})
}

// RowsOfAddress returns the rows of one address. There are several if address spaces or blocks overlap.
func RowsOfAddress(s snapshot.Snapshot, addr netip.Addr) []AddressRow {
	var rows []AddressRow
	for _, at := range s.FindInAllSpaces(addr) {
		rows = append(rows, PlaceRow(s, at))
	}
	return rows
}

// PlaceRow returns the row of an address, which may be free.
func PlaceRow(s snapshot.Snapshot, at snapshot.Place) AddressRow {
	s = s.In(at.AddressSpace)
	if at.Slot.State != block.Free {
		return NewAddressRow(s, at.Block, at.Addr, at.Slot)
	}
	r := AddressRow{Address: at.Addr.String(), State: at.State(s), Pool: at.Pool.Name, AddressSpace: s.AddressSpace, Range: nameRangeOf(at.Pool, at.Addr)}
	if at.Block.CIDR.IsValid() {
		r.Block, r.BlockUID, r.Affinity = at.Block.CIDR.String(), at.Block.UID, at.Block.Affinity.String()
	}
	return r
}

// NewAddressRow returns the row of an allocated or cooling address in the block b of the address space s.
func NewAddressRow(s snapshot.Snapshot, b snapshot.Block, addr netip.Addr, slot block.Slot) AddressRow {
	p, _ := s.PoolOf(b.Pool, b.CIDR)
	r := AddressRow{
		Address: addr.String(), State: snapshot.StateAllocated, Type: string(slot.Type), Handle: string(slot.Handle),
		Network: slot.Active.Network, Namespace: slot.Active.Namespace, Pod: slot.Active.Pod, PodUID: slot.Active.PodUID,
		ContainerID: slot.Active.ContainerID, IfName: slot.Active.IfName, Node: slot.Active.Node, VM: slot.Active.VM,
		ResourceClaim: slot.Active.Claim,
		Pool:          p.Name, Block: b.CIDR.String(), BlockUID: b.UID, Affinity: b.Affinity.String(),
		Since: output.Time(slot.Since), UnknownOwner: slot.Unknown(), Line: slot.Raw,
		VMUID: slot.Active.VMUID, Alternate: newAlternateRow(slot.Alternate),
		Keeper: string(slot.Keeper()), Retention: string(slot.Active.Retention),
		Service: slot.Active.Service, ServiceUID: slot.Active.ServiceUID, SharingKey: slot.Active.SharingKey,
		AddressSpace: s.AddressSpace, Range: nameRangeOf(p, addr), SeenFrom: slot.Active.SeenFrom,
	}
	if !slot.IsSticky() { // There it is not the MAC address of the owner.
		r.MAC = slot.Active.MAC
	}
	if slot.Seq != 0 {
		r.Sequence = strconv.FormatUint(slot.Seq, 10)
	}
	if slot.State == block.Cooling {
		r.State = snapshot.StateCooling
		r.Since = output.Time(slot.Released)
		r.Handle = string(slot.LastHandle)
	}
	return r
}

// OwnerName names the owner for a table.
func (r AddressRow) OwnerName() string {
	switch {
	case r.UnknownOwner:
		return "?"
	case r.MAC != "":
		return "machine " + r.MAC
	case r.VM != "":
		return "VM " + r.Namespace + "/" + r.VM
	case r.SharingKey != "":
		return "group " + r.Namespace + "/" + r.SharingKey + output.Prefixed(": ", plaintext.FirstFew(r.Members))
	case r.Service != "":
		return "Service " + r.Namespace + "/" + r.Service
	case r.Pod != "":
		return block.Owner{Namespace: r.Namespace, Pod: r.Pod}.PodName()
	}
	return r.Handle
}
