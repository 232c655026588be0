// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
)

// KeepMostCertain returns one use of each address: the first of those with the best evidence. So an
// annotation, which can be forged, counts only for an address that nothing else shows.
func KeepMostCertain(uses []Use) (kept []Use) {
	for _, u := range uses {
		switch i := slices.IndexFunc(kept, func(o Use) bool { return o.Addr == u.Addr }); {
		case i < 0:
			kept = append(kept, u)
		case u.Evidence > kept[i].Evidence:
			kept[i] = u
		}
	}
	return kept
}

// DropRecorded returns the uses that the store has yet to record. It drops a use if held has the address for that
// user, and also if the use comes from an outdated pod status, because that address may have another owner by now.
func DropRecorded(uses []Use, held []ipam.Holding) []Use {
	var unrecorded []Use
	for _, u := range uses {
		isRecorded := slices.ContainsFunc(held, func(h ipam.Holding) bool {
			return h.Addr == u.Addr && u.Compare(h.Slot) == Recorded
		})
		if !isRecorded && !u.isOutdatedBy(held, uses) {
			unrecorded = append(unrecorded, u)
		}
	}
	return unrecorded
}

// AddUnreported adds the further addresses of each interface whose record names an earlier sandbox. A pod with several
// static addresses reports only the first of each family, and each of its sandboxes has all of them.
func AddUnreported(uses []Use, held []ipam.Holding) []Use {
	for _, u := range uses {
		i := slices.IndexFunc(held, func(h ipam.Holding) bool { return h.Addr == u.Addr && u.IsUser(h.Active) })
		if i < 0 || u.Owner.ContainerID == "" || !rebuilt.ProvesSpace(held[i].Slot, held[i].Active) {
			continue
		}
		for _, h := range held {
			if h.Active == held[i].Active && h.Addr != u.Addr && h.Addr.Is4() == u.Addr.Is4() {
				further := OfHolding(h)
				further.Owner.ContainerID = u.Owner.ContainerID
				uses = append(uses, further)
			}
		}
	}
	return uses
}

// isOutdatedBy reports whether an ADD has recorded an address for the interface of u, and the uses of that interface
// show only other addresses of that family. A pod's report lags behind its sandbox, and is then outdated as a whole.
// A lost allocation is outdated only by its own family.
func (u Use) isOutdatedBy(held []ipam.Holding, uses []Use) bool {
	a := u.Owner.Attachment()
	for _, h := range held {
		isOfInterface := a.ContainerID != "" && h.Active.ContainerID == a.ContainerID && h.Active.IfName == a.IfName
		if !isOfInterface || rebuilt.Is(h.Slot) || (u.Evidence == Proven && h.Addr.Is4() != u.Addr.Is4()) {
			continue
		}
		var shown []netip.Addr
		for _, other := range uses {
			if other.Owner.Attachment() == a && other.Addr.Is4() == h.Addr.Is4() {
				shown = append(shown, other.Addr)
			}
		}
		if len(shown) > 0 && !slices.Contains(shown, h.Addr) {
			return true
		}
	}
	return false
}
