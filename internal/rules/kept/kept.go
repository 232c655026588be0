// SPDX-License-Identifier: Apache-2.0

// Package kept has the rule for the addresses that outlive their pods: those of sticky pods, IPAMClaims and VMs. It says
// which interface of the next pod gets such an address, and when its owner has given it up. docs/design/owners.md#sticky-ips has
// the rule as a table.
package kept

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/ipam/block"
)

// Tie says how a kept address belongs to an interface of its owner. An interface prefers the ties in this order.
type Tie uint8

// The ties.
const (
	// Own is for an address that the interface has had on this network. Only such an address does an ADD release if it
	// does not suit the request.
	Own Tie = iota
	// Moved is for an address that the interface of a VM has had on another network.
	Moved
	// Spare is for an address that the request names, or whose interface has left this network under its recorded name.
	Spare
	// None is for the address of another interface.
	None
)

// Interface is the interface of an ADD.
type Interface struct {
	block.Owner
	// Named are the addresses that its request names.
	Named []netip.Addr
	// Siblings are the pod's interfaces that may be on the same network.
	Siblings []string
}

// FindTie returns the tie of an address that is kept for the owner of i. last is the attachment that has had it last.
func (i Interface) FindTie(addr netip.Addr, last block.Owner) Tie {
	isVM, lastName := i.VM != "", cmp.Or(last.IfName, guest.FirstLink)
	hasSameName := lastName == i.IfName || (!isVM && i.Keeper.IsClaim()) // a claim stands for one interface
	isOnNetwork := last.Network == i.Network
	isAttached := last.Node != ""
	switch {
	case isOnNetwork && hasSameName:
		return Own
	case isAttached && last.PodUID == i.PodUID:
		return None
	case isVM && last.VM == i.VM && hasSameName && (!guest.IsOrdinal(lastName) || last.VMIUID == i.VMIUID):
		return Moved
	case isOnNetwork && !slices.Contains(i.Siblings, lastName), !isAttached && slices.Contains(i.Named, addr):
		return Spare
	}
	return None
}

// IsReordered reports whether i is the same interface as last, although FindTie calls its address Spare. A name such as
// net1 tells only the position, and i is the pod's only interface on that network.
func (i Interface) IsReordered(last block.Owner) bool {
	return last.Network == i.Network && guest.IsOrdinal(last.IfName) && len(i.Siblings) == 0
}

// CompareSpare orders spare addresses as Multus has added their interfaces: net1, net2 … net10.
func CompareSpare(x, y block.Slot) int {
	m, n := x.Active.IfName, y.Active.IfName
	return cmp.Or(len(m)-len(n), cmp.Compare(m, n), cmp.Compare(y.Seq, x.Seq))
}

// Run is a pod, or the instance of a VM, that runs without an address which is kept for it.
type Run struct {
	// LacksNetwork says that the pod asks for a network, and may have started without Multus.
	LacksNetwork bool
	// VMIUID names the instance, and GuestLinks are the links whose addresses its guest has.
	VMIUID     string
	GuestLinks []string
}

// HasGivenUp reports whether the address may be released. A guest does not learn that its launcher has got another one.
func (r Run) HasGivenUp(last block.Owner) bool {
	mayBeInGuest := last.VMIUID == r.VMIUID && slices.Contains(r.GuestLinks, last.IfName)
	return !r.LacksNetwork && !mayBeInGuest
}
