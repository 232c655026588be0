// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"hash/maphash"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// The decision about a Service depends on other records only through an address, a handle or an owner's name that
// they have in common. So records that are not connected by such links can be decided separately. The exception
// is the choice of a free address, for which a decision asks the whole Index.

// link is the hash of an address, a handle or a name. A collision only makes a decision larger.
type link uint64

var linkSeed = maphash.MakeSeed()

func linkOf[T netip.Addr | block.HandleID | block.Owner](v T) link {
	return link(maphash.Comparable(linkSeed, v))
}

// record is a Service, an intent or a slot in an Index.
type record struct {
	service *Service
	intent  *Intent

	addrs []netip.Addr // all that it mentions
	links []link

	// The rest is for a Service.
	requested []netip.Addr
	reason    Reason // under which it is counted; "" if it is not
}

func newRecord(addrs []netip.Addr, links ...link) *record {
	for _, a := range addrs {
		links = append(links, linkOf(a))
	}
	slices.Sort(links)
	return &record{addrs: addrs, links: slices.Clone(slices.Compact(links))}
}

// serviceRecord links s to both owners that it can belong to. If its sharing key is misspelt, the slot of an address
// that it shows links it to its group.
func serviceRecord(s *Service, requested []netip.Addr) *record {
	var links []link
	for _, o := range slices.Compact([]block.Owner{s.ownerAlone(), s.Owner()}) {
		links = append(links, linkOf(ipam.ServiceHandle(o)), linkOf(withoutUID(o)))
	}
	r := newRecord(slices.Concat(s.Shown, s.ExternalIPs, requested), links...)
	r.service, r.requested = s, requested
	return r
}

func intentRecord(in Intent) *record {
	r := newRecord(in.Value.Addrs, linkOf(in.Key))
	r.intent = &in
	return r
}

func slotRecord(a netip.Addr, slot block.Slot) *record {
	return newRecord([]netip.Addr{a}, linkOf(cmp.Or(slot.Handle, slot.LastHandle)), linkOf(withoutUID(slot.Active)))
}

// requestedBy returns the addresses that s asks for in a valid request.
func requestedBy(s *Service, among pools) (addrs []netip.Addr) {
	r, _ := requestOf(s, among) // an invalid request has no wishes
	for _, w := range r.wishes {
		if w.addr.IsValid() {
			addrs = append(addrs, w.addr)
		}
	}
	return addrs
}

// isTaking reports whether r keeps other owners from choosing the free address a.
func (r *record) isTaking(a netip.Addr) bool {
	if r.service != nil {
		return r.service.isShowing(a) || slices.Contains(r.service.ExternalIPs, a)
	}
	return r.intent != nil && slices.Contains(r.addrs, a)
}

// replaceRecord stores a record in a table of x, or removes the key if after is nil. It touches all that the old or
// the new record is linked to.
func replaceRecord[K comparable](x *Index, table map[K]*record, key K, after *record) {
	if before := table[key]; before != nil {
		delete(table, key)
		for _, l := range before.links {
			x.touched[l] = true
			x.linked[l] = slices.DeleteFunc(x.linked[l], func(r *record) bool { return r == before })
			if len(x.linked[l]) == 0 {
				delete(x.linked, l)
			}
		}
		for _, a := range before.addrs {
			isGivenUp := before.isTaking(a) && (after == nil || !after.isTaking(a))
			if isGivenUp && x.Slot(a).State != block.Allocated {
				x.mayBeFreed = true
			}
		}
	}
	if after != nil {
		table[key] = after
		for _, l := range after.links {
			x.touched[l] = true
			x.linked[l] = append(x.linked[l], after)
		}
	}
}

// connectedTo returns the records that are connected to start, directly or through others. It adds their links
// to seen, and returns nothing if start is there already.
func (x *Index) connectedTo(start link, seen map[link]bool) (found []*record) {
	isFound := map[*record]bool{}
	for todo := []link{start}; len(todo) > 0; todo = todo[1:] {
		if seen[todo[0]] {
			continue
		}
		seen[todo[0]] = true
		for _, r := range x.linked[todo[0]] {
			if !isFound[r] {
				isFound[r] = true
				found = append(found, r)
				todo = append(todo, r.links...)
			}
		}
	}
	return found
}
