// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"net/netip"
	"time"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Row gives the allocations of one type their kind of owner.
type Row struct {
	Type block.Type
	Kind *Kind
}

// Table has a row for each type of allocation that the collector knows. The addresses of any other type are
// kept (INV-2). Pods come first, because a pass looks up every allocation. Only tests change the table.
var Table = []Row{
	{block.Workload, &pod},
	{block.VM, &virtualMachine},
	{block.Sticky, &stickyPod},
	{block.DRA, &podDevice},
	{block.LoadBalancer, &service},
	{block.IPIPTunnel, &tunnel},
	{block.VXLANTunnel, &tunnel},
	{block.VXLANV6Tunnel, &tunnel},
	{block.WireguardTunnel, &tunnel},
	{block.WireguardV6, &tunnel},
	{block.Foreign, &otherMachine},
	{block.WindowsReserved, &hostReservation},
}

// Kind says how the addresses of one kind of owner are judged and explained. Only Noun is required.
type Kind struct {
	// Noun names the owner in messages. It is "" for an unknown kind.
	Noun ipam.OwnerKind

	// IsNamedBy reports whether an allocation has the fields by which its owner is looked up. Users of the
	// library can write a type without them; such an address is kept (INV-2). IsNamedBy is set for the kinds
	// whose addresses can be without a node.
	IsNamedBy func(block.Slot) bool
	// Observe looks up the objects that decide about an address. It is set for the kinds whose addresses
	// outlive their pods, and it needs IsNamedBy. The scan calls it with cached facts, and the confirmation
	// before a release calls it with live reads, so both apply the same rule.
	Observe func(Lookup, netip.Addr, *block.Slot) Observation
	// Unit returns the unit of an allocation that IsNamedBy accepts. Without it the unit is the handle.
	Unit func(block.Slot) Unit

	// NotInStatus says that a pod never reports the address, so its other addresses prove nothing.
	NotInStatus bool

	// MinGrace is the shortest grace period. A longer leakGracePeriod counts instead.
	MinGrace time.Duration
	// GraceIfOff is the grace period while leakGracePeriod is 0. A kind that no DEL releases needs it,
	// because its addresses would otherwise never be released.
	GraceIfOff time.Duration
	// NoGrace says that an address is leaked as soon as its owner is gone.
	NoGrace bool
	// Lifetime is set for a kind whose owners cannot be looked up. Their allocations are released at this age,
	// whatever the settings and the nodes are, and do not count as leaks.
	Lifetime time.Duration

	// Explain returns the kind's own words for a reason, or "" if the usual words fit. The text can have the
	// placeholders OWNER, GRACE, KEEPER and ADDRESS.
	Explain func(Reason, block.Slot, problem.Program) string
	// DescribeLeak says what became of the owner of a leaked address, or returns "" if the usual words fit.
	DescribeLeak func(Reason, block.Slot) string
	// Advice is set for the kinds whose addresses do not change when a pod is deleted.
	Advice Advice
}

// Advice tells an operator how to free an address that deleting a pod does not free.
type Advice struct {
	// Stays is a sentence without a full stop. It says that waiting for pods to end does not help.
	Stays string
	// Restart is a sentence without a full stop. It says that a restart does not help; "" without pods.
	Restart string
	// NewAddress says how the owner gets another address.
	NewAddress problem.Text
}

// unknown is the kind of a type without a row.
var unknown Kind

// KindOf returns the kind of owner of a type of allocation. It never returns nil.
func KindOf(t block.Type) *Kind {
	for i := range Table {
		if Table[i].Type == t {
			return Table[i].Kind
		}
	}
	return &unknown
}

// OutlivesPod reports whether an address of this kind stays allocated after the DEL of its pod.
func (k *Kind) OutlivesPod() bool { return k.Observe != nil }

// CanLackNode reports whether an allocation names an owner that has the address without a node.
func CanLackNode(s *block.Slot) bool {
	isNamedBy := KindOf(s.Type).IsNamedBy
	return isNamedBy != nil && isNamedBy(*s)
}

// Outlives reports whether an allocation names an owner that keeps the address after the DEL of its pod.
func Outlives(s block.Slot) bool { return KindOf(s.Type).OutlivesPod() && CanLackNode(&s) }

// UnitOf returns the unit of an allocation.
func UnitOf(s block.Slot) Unit {
	if k := KindOf(s.Type); k.Unit != nil && k.IsNamedBy(s) {
		return k.Unit(s)
	}
	if block.IsRebuilt(s) { // pods that follow each other under one name share the handle
		return Unit{Handle: s.Handle, Sandbox: s.Active.PodUID}
	}
	return Unit{Handle: s.Handle}
}
