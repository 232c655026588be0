// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// member is a served Service.
type member struct {
	*Service
	request
	owner   *owner
	given   []pool.Family // those in which it has got an address
	problem Condition     // why the Service gets no new address; zero if nothing is wrong
}

// owner is a Service alone, or a sharing group.
type owner struct {
	block.Owner
	handle  block.HandleID
	members []*member
	wishes  map[pool.Family]wish
	current map[pool.Family]netip.Addr // what the members show and may keep
	chosen  map[pool.Family]netip.Addr // what satisfies the wishes; mostly the same as current
}

func newOwner(o block.Owner) *owner {
	return &owner{
		Owner: o, handle: ipam.ServiceHandle(o),
		wishes: map[pool.Family]wish{}, current: map[pool.Family]netip.Addr{}, chosen: map[pool.Family]netip.Addr{},
	}
}

// isShowing reports whether a member shows a.
func (o *owner) isShowing(a netip.Addr) bool {
	return slices.ContainsFunc(o.members, func(m *member) bool { return m.isShowing(a) })
}

func (o *owner) hasMember(s *Service) bool {
	return slices.ContainsFunc(o.members, func(m *member) bool { return m.Service == s })
}

// buildMembers returns the served Services with their requests, the oldest first.
func (d *decision) buildMembers() (out []*member) {
	for _, s := range d.Services {
		if !d.canAssignTo(s) {
			continue
		}
		r, err := requestOf(s, d.pools)
		m := &member{Service: s, request: r}
		switch {
		case err != nil:
			m.request = requestForShown(s)
			m.problem = InvalidRequest.because("%s", strings.ReplaceAll(err.Error(), "\n", "; "))
		case s.Deleting:
			m.request = requestForShown(s)
			m.problem = Terminating.because("the Service is being deleted, and gets no new address")
		}
		for _, w := range m.wishes {
			d.isRequested[w.addr] = true
		}
		out = append(out, m)
	}
	return out
}

// buildOwners groups the members into owners, and lets each owner keep the addresses that its members show. A
// Service that cannot join its sharing group becomes an owner by itself.
func (d *decision) buildOwners(members []*member) (out []*owner) {
	applicants := map[block.Owner][]*member{}
	for _, m := range members {
		o := d.ownerOf(m.Service)
		applicants[o] = append(applicants[o], m)
	}
	for _, oldest := range members {
		if oldest.owner != nil { // it was handled with an older Service of its group
			continue
		}
		o := newOwner(d.ownerOf(oldest.Service))
		out = append(out, o)
		for _, refused := range d.admitMembers(o, applicants[o.Owner]) {
			d.addMember(newOwner(refused.ownerAlone()), refused)
			out = append(out, refused.owner)
		}
	}
	return out
}

// ownerOf returns the sharing group of s, or else s alone. It asks [Service.OwnerAt] for each address that s
// shows, so a misspelt sharing key does not take s out of its group.
func (d *decision) ownerOf(s *Service) block.Owner {
	for _, a := range s.Shown {
		if o := s.OwnerAt(d.slots[a]); o.SharingKey != "" {
			return o
		}
	}
	return s.Owner()
}

// addMember makes m a member of o. In each family in which o has no address yet, o keeps one that m shows,
// preferably one that is already recorded for o.
// It also merges the wishes of m into those of o.
func (d *decision) addMember(o *owner, m *member) {
	m.owner = o
	o.members = append(o.members, m)
	recorded := slices.DeleteFunc(slices.Clone(m.Shown), func(a netip.Addr) bool { return !d.belongsTo(o, a) })
	for _, a := range slices.Concat(recorded, m.Shown) {
		f := pool.FamilyOf(a)
		needsAddress := slices.Contains(m.Families, f) && !o.current[f].IsValid()
		if needsAddress && d.canKeep(o, a) {
			o.current[f] = a
			d.assignedTo[a] = o
		}
	}
	for f, w := range m.wishes {
		o.wishes[f] = d.commonWish(o.wishes[f], w, o.current[f])
	}
}

// belongsTo reports whether a is an address of o: by this decision, or else by its block.
func (d *decision) belongsTo(o *owner, a netip.Addr) bool {
	if to, ok := d.assignedTo[a]; ok {
		return to == o
	}
	return d.slots[a].Handle == o.handle
}

// canKeep reports whether o may have an address that a member shows. A free address of a pool for Services
// is adopted. The address of another Service or group is taken over if that owner no longer shows it: so a
// new sharing key moves no address.
func (d *decision) canKeep(o *owner, a netip.Addr) bool {
	switch slot := d.slots[a]; {
	case d.assignedTo[a] != nil:
		return false
	case slot.State != block.Allocated:
		return d.pools.canAdopt(a)
	case slot.Unknown(), slot.Handle == o.handle: // an unreadable record may be o's (INV-2)
		return true
	default:
		isOfRecordedOwner := func(s *Service) bool { return d.ownerOf(s) == slot.Active }
		return isServiceSlot(slot) && !slices.ContainsFunc(d.shownBy[a], isOfRecordedOwner)
	}
}
