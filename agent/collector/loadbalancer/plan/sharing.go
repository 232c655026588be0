// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"net/netip"
	"slices"
	"strings"
)

// admitMembers makes those applicants members of o that can share an address, and returns the others. It judges
// the whole group anew each time (case L18).
func (d *decision) admitMembers(o *owner, applicants []*member) (refused []*member) {
	slices.SortStableFunc(applicants, func(x, y *member) int { return cmp.Compare(d.rankOf(o, x), d.rankOf(o, y)) })
	for _, m := range applicants {
		if why := d.whyCannotJoin(o, m); why.Waits() {
			m.problem = cmp.Or(m.problem, why)
			refused = append(refused, m)
			continue
		}
		d.addMember(o, m)
	}
	return refused
}

// The ranks of applicants. In a conflict the lower rank wins, and then the older Service.
const (
	unchangedHolder = iota // shows the group's address, on the terms on which it was admitted
	changedHolder
	newcomerWithAddress
	newcomer
)

func (d *decision) rankOf(o *owner, m *member) int {
	switch {
	case len(m.Shown) == 0:
		return newcomer
	case !slices.ContainsFunc(m.Shown, func(a netip.Addr) bool { return d.belongsTo(o, a) }):
		return newcomerWithAddress
	case strings.HasSuffix(m.Condition.Message, m.sharingTerms(o.SharingKey)):
		return unchangedHolder
	}
	return changedHolder
}

// sharingTerms describes the settings of s that decide whether it can share an address. The text is stored at
// the end of the Service's condition. A Service has no generation, so comparing this text is the only way to
// tell which member of a group has changed.
func (s *Service) sharingTerms(key string) string {
	settings := fmt.Sprint(s.Ports)
	if s.Local {
		settings += "Local " + s.Selector
	}
	return fmt.Sprintf("in sharing group %q with %s (checksum %08x)", key, joinFirst(s.Ports, ", "), crc32.ChecksumIEEE([]byte(settings)))
}

// whyCannotJoin returns why m cannot join o, or the zero Condition. m must be able to share an address with every
// member. A newcomer must also accept the group's present address or have the group's wish, and have no problem of
// its own.
func (d *decision) whyCannotJoin(o *owner, m *member) Condition {
	for _, mate := range o.members {
		if why := whyCannotShare(m.Service, mate.Service); why != "" {
			return SharingConflict.because("the Service cannot share an address with Service %s: %s; change one of the two, or use another sharing key", mate, why)
		}
	}
	if o.SharingKey == "" || d.rankOf(o, m) <= changedHolder { // m is alone, or has the group's address already
		return Condition{}
	}
	for _, f := range m.Families {
		w, a := m.wishes[f], o.current[f]
		wantsAnother := a.IsValid() && !d.pools.satisfies(w, a)
		if wantsAnother && !w.equal(o.wishes[f]) {
			return groupMismatchCondition(w, a)
		}
	}
	return m.problem
}

// whyCannotShare returns why two Services cannot have one address, or "".
func whyCannotShare(x, y *Service) string {
	switch i := slices.IndexFunc(x.Ports, func(port string) bool { return slices.Contains(y.Ports, port) }); {
	case i >= 0:
		return "both have port " + x.Ports[i]
	case x.Local != y.Local:
		return "their externalTrafficPolicy differs"
	case x.Local && (x.Selector != y.Selector || x.Selector == ""):
		return "with externalTrafficPolicy Local both need the same selector"
	}
	return ""
}

const keyIsOfNamespace = "a sharing key does not cross namespaces"

// adviseOnUsedAddress says what the members of o can do about an address that others use. It advises a sharing key only
// if that can help.
func (d *decision) adviseOnUsedAddress(o *owner, a netip.Addr) string {
	const another = "ask for another address"
	user, _ := d.findUser(a)
	hasSameKey := func(s *Service) bool { return s.Owner() == o.Owner && !o.hasMember(s) }
	switch {
	case user.ServiceName() == "": // a pod has it, or a Service that Allod does not serve
		return another
	case user.Namespace != o.Namespace:
		return keyIsOfNamespace + ", so " + another + ", or move the Services into one namespace"
	case user == o.Owner:
		return "wait until the Service that has left the group no longer shows it"
	case slices.ContainsFunc(d.shownBy[a], hasSameKey):
		return "that Service has the same sharing key but cannot join the group, so follow the advice in its condition, or " + another
	case user.SharingKey != "":
		return fmt.Sprintf("share it by setting the sharing key %q, or %s", user.SharingKey, another)
	case o.SharingKey != "":
		return fmt.Sprintf("share it by giving that Service the sharing key %q too, or %s", o.SharingKey, another)
	}
	return "share it by giving both Services one sharing key, or " + another
}

func groupMismatchCondition(w wish, shared netip.Addr) Condition {
	return SharingConflict.because("the Service asks for %s, and its sharing group has %s; make the requests of all members agree, or use another sharing key", w, shared)
}

// commonWish combines the wish of a group so far with that of its next member. current is the group's
// address, if it has one. A wish for one address wins over a wish that allows this address. Otherwise the
// first wish wins, unless only the next one lets the group keep its address.
func (d *decision) commonWish(first, next wish, current netip.Addr) wish {
	satisfies := d.pools.satisfies
	switch {
	case first.isZero(), satisfies(first, next.addr):
		return next
	case satisfies(next, first.addr):
		return first
	case satisfies(next, current) && !satisfies(first, current):
		return next
	}
	return first
}
