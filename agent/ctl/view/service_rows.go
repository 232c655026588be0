// SPDX-License-Identifier: Apache-2.0

package view

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// IsOfGroup reports whether the address is allocated to a sharing group.
func (r AddressRow) IsOfGroup() bool {
	return r.State == snapshot.StateAllocated && r.SharingKey != ""
}

// GroupMembers returns the names of the Services that have the address of r as members of its sharing group.
func GroupMembers(b owners.LoadBalancers, r AddressRow) (names []string) {
	if !r.IsOfGroup() {
		return nil
	}
	for _, s := range b.ByOwner[block.Owner{Namespace: r.Namespace, SharingKey: r.SharingKey}] {
		if slices.ContainsFunc(s.Shown, func(a netip.Addr) bool { return a.String() == r.Address }) {
			names = append(names, s.Name)
		}
	}
	return names
}

// AddServices adds the members of a sharing group, and the Services that show the address without owning it.
func (r *HolderRow) AddServices(b owners.LoadBalancers, at snapshot.Place) {
	if at.AddressSpace != "" {
		return // Services are in the default space.
	}
	r.Members = GroupMembers(b, r.AddressRow)
	for _, s := range b.ShownBy[at.Addr] {
		if !s.ForAudit().Owns(at.Slot) {
			r.ShownBy = append(r.ShownBy, s.String())
		}
	}
	r.Why += output.Prefixed("; shown by Service ", plaintext.FirstFew(r.ShownBy))
}
