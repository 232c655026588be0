// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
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

// DropRecorded returns the uses without those whose address held has for that user.
func DropRecorded(uses []Use, held []ipam.Holding) []Use {
	return slices.DeleteFunc(slices.Clone(uses), func(u Use) bool {
		return slices.ContainsFunc(held, func(h ipam.Holding) bool { return h.Addr == u.Addr && u.Compare(h.Slot) == Recorded })
	})
}

// DropOutdated returns the uses without those that rest on the report of an earlier sandbox. Such an address may have
// another owner by now. reports are all that the pods report, and records may be lost ones.
func DropOutdated(uses, reports []Use, records []ipam.Holding) []Use {
	return slices.DeleteFunc(slices.Clone(uses), func(u Use) bool {
		return u.Evidence != Proven && isOutdated(u.Owner.Attachment(), reports, records)
	})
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

// isOutdated reports whether an ADD has recorded addresses for the interface a, and its reports show only other addresses
// of that family. A pod's report lags behind its sandbox, and is then outdated as a whole.
func isOutdated(a block.Attachment, reports []Use, records []ipam.Holding) bool {
	var added, shown []netip.Addr
	for _, h := range records {
		if a.ContainerID != "" && h.Active.ContainerID == a.ContainerID && h.Active.IfName == a.IfName && !rebuilt.Is(h.Slot) {
			added = append(added, h.Addr)
		}
	}
	for _, u := range reports {
		hasItsFamily := func(addr netip.Addr) bool { return addr.Is4() == u.Addr.Is4() }
		if u.Owner.Attachment() == a && slices.ContainsFunc(added, hasItsFamily) {
			shown = append(shown, u.Addr)
		}
	}
	return len(shown) > 0 && !slices.ContainsFunc(shown, func(addr netip.Addr) bool { return slices.Contains(added, addr) })
}
