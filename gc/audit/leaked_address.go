// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"time"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// reportLeakedAddresses reports the addresses that the collector would release (INV-13).
func (a *audit) reportLeakedAddresses(f ObjectLookup, suspects []gc.Leak) {
	type place struct { // an address may be in several blocks
		block netip.Prefix
		addr  netip.Addr
	}
	leaks := map[place]gc.Leak{}
	for _, l := range suspects {
		if l.Reason != owner.SiblingIsInUse && l.Reason != owner.Expires {
			leaks[place{l.Block, l.Addr}] = l
		}
	}
	if len(leaks) == 0 {
		return
	}
	for _, b := range a.Blocks {
		for addr, slot := range b.All() {
			l, leaked := leaks[place{b.CIDR, addr}]
			if !leaked {
				continue
			}
			since := ""
			if !slot.Since.IsZero() {
				since = " since " + slot.Since.UTC().Format(time.RFC3339)
			}
			found := a.add(LeakedAddress, problem.AboutAddress(addr), "allocated to %s%s, and %s", slot.DescribeOwner(), since, describeLeak(l))
			home, _ := a.PoolOf(b.Pool, b.CIDR)
			found.Addr, found.Allocation, found.Reason = addr, &snapshot.Place{Addr: addr, Block: b, Slot: slot, Pool: home, AddressSpace: a.AddressSpace}, l.Reason
			if l.Reason == owner.InterfaceGone && !owner.IsPod(slot.Type) { // the owner exists, so a release needs --force
				found.Action = withObjectName(unplugged, found.Subject)
			}
			a.softenIfRecent(found, lastOwned(f, gc.HolderOf(addr, slot), slot))
		}
	}
}

// lastOwned returns the last time at which the address is known to have had the owner h: the end of
// the pod, or else the time of the allocation.
func lastOwned(f ObjectLookup, h owner.Holder, s block.Slot) time.Time {
	if e, ok := f.(interface{ Ended(owner.Holder) time.Time }); ok {
		if at := e.Ended(h); at.After(s.Since) {
			return at
		}
	}
	return s.Since
}

// describeLeak says what became of the owner of a leaked address.
func describeLeak(l gc.Leak) string {
	kind := owner.KindOf(l.Slot.Type)
	if kind.DescribeLeak != nil {
		if text := kind.DescribeLeak(l.Reason, l.Slot); text != "" {
			return text
		}
	}
	subject := "that " + kind.Noun.String()
	switch {
	case l.Reason == owner.InterfaceGone:
		return subject + " runs without the address"
	case l.Reason == owner.NodeGone && !owner.IsTunnel(l.Slot.Type):
		return subject + " and its node no longer exist"
	case l.Reason == owner.NodeOutOfService:
		return subject + " was deleted or has finished, and its node is out of service"
	case l.Reason == owner.OwnerHasAnother:
		return subject + " has a newer address for interface " + l.Slot.Active.IfName
	}
	return subject + " was deleted or has finished"
}
