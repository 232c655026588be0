// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Status is the status that a Service is to have.
type Status struct {
	Service   *Service // as it was read; the write must fail if the Service has changed since
	Addrs     []netip.Addr
	Condition Condition
	// Fence is set if the Service has this status already. The write must still give the Service a new
	// resource version, so that a delayed write of another leader fails.
	Fence bool
}

// Moves reports whether the Service is to show other addresses than it does. Their order and the other
// fields of the ingress list do not count (case L8).
func (s Status) Moves() bool {
	return !slices.Equal(sortedUnion(s.Addrs), sortedUnion(s.Service.Shown))
}

// sortedUnion returns the addresses in order, once each.
func sortedUnion(addrs ...[]netip.Addr) []netip.Addr {
	return slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(addrs...)), netip.Addr.Compare))
}

// isUpToDate reports whether the Service has this status already.
func (s Status) isUpToDate() bool { return !s.Moves() && s.Condition == s.Service.Condition }

// withoutUpToDate returns the statuses that have to be written.
func withoutUpToDate(statuses ...Status) []Status {
	return slices.DeleteFunc(statuses, Status.isUpToDate)
}

// statusOf returns the status that m is to have after this decision.
func (d *decision) statusOf(m *member) Status {
	s := Status{Service: m.Service, Condition: m.problem}
	if m.problem.Waits() {
		s.Addrs = d.addressesWhileWaiting(m)
		if s.Addrs != nil {
			s.Condition.Message += "; meanwhile the Service keeps " + joinFirst(s.Addrs, " and ")
		}
	} else {
		for _, f := range m.given {
			s.Addrs = append(s.Addrs, m.owner.chosen[f])
		}
		s.Condition = Assigned.because("the Service has %s", joinFirst(s.Addrs, " and "))
	}
	s = d.unlessStatusConflict(s, m.owner)
	parts := []string{s.Condition.Message}
	if len(m.notes) > 0 {
		parts = append(parts, sanitizeMessage(joinFirst(m.notes, "; ")))
	}
	if m.owner.SharingKey != "" {
		parts = append(parts, m.sharingTerms(m.owner.SharingKey))
	}
	s.Condition.Message = strings.Join(parts, "; ")
	return s
}

// Remarks returns the notes in the condition of a Service that has its addresses, such as that an annotation has no effect.
func (s *Service) Remarks() string {
	withoutTerms := strings.TrimSuffix(s.Condition.Message, "; "+s.sharingTerms(s.Owner().SharingKey))
	_, remarks, _ := strings.Cut(withoutTerms, "; ") // The first part names the addresses.
	return remarks
}

// waitForFormerMembers returns s, unless s gives m an address that a Service outside m's group still shows. Then
// it returns a status in which m waits. The other Service has just left the group and loses the address in this
// pass, so m gets it in the next one (INV-1).
func (d *decision) waitForFormerMembers(m *member, s Status) Status {
	for _, a := range s.Addrs {
		isOutsider := func(other *Service) bool { return !m.owner.hasMember(other) }
		i := slices.IndexFunc(d.shownBy[a], isOutsider)
		if i < 0 || m.isShowing(a) {
			continue
		}
		isOfOtherOwner := func(old netip.Addr) bool { return d.assignedTo[old] != nil && d.assignedTo[old] != m.owner }
		kept := slices.DeleteFunc(slices.Clone(m.Shown), isOfOtherOwner)
		why := AddressInUse.because("%s is still in the status of Service %s, which is not in the sharing group; wait until it is removed there", a, d.shownBy[a][i])
		return d.unlessStatusConflict(Status{Service: m.Service, Addrs: kept, Condition: why}, m.owner)
	}
	return s
}

// addressesWhileWaiting returns the addresses that m shows while its request cannot be met. Each address that it
// shows now is kept, replaced by the address of its sharing group, or dropped. It never keeps an address of
// another owner (INV-1).
func (d *decision) addressesWhileWaiting(m *member) (kept []netip.Addr) {
	for _, a := range m.Shown {
		o, f := m.owner, pool.FamilyOf(a)
		switch {
		case d.assignedTo[a] == nil && d.slots[a].State != block.Allocated:
			// Allod has not assigned this address, so it does not take it away (case L9).
		case !slices.Contains(m.Families, f):
			continue
		case d.pools.satisfies(m.wishes[f], o.chosen[f]):
			a = o.chosen[f] // m follows its group
		case !d.belongsTo(o, a):
			a = o.current[f] // the zero Addr if o has none
		}
		if a.IsValid() && !slices.Contains(kept, a) {
			kept = append(kept, a)
		}
	}
	return kept
}

// statusOfUnassigned returns the status of a Service to which Allod assigns nothing. Our condition is removed,
// because it would become outdated. A Service that is no longer served keeps its addresses. A served one gets
// here only with Withdraw, and loses the addresses that Allod has assigned.
func (d *decision) statusOfUnassigned(service *Service) Status {
	if !d.isServed(service) {
		return Status{Service: service, Addrs: service.Shown}
	}
	others := slices.DeleteFunc(slices.Clone(service.Shown), func(a netip.Addr) bool { return isServiceSlot(d.slots[a]) })
	return d.unlessStatusConflict(Status{Service: service, Addrs: others}, nil)
}

// unlessStatusConflict returns s, unless s would overwrite the addresses of another program. Then it returns a
// status that keeps those addresses and reports the conflict. o is the Service's owner, or nil.
func (d *decision) unlessStatusConflict(s Status, o *owner) Status {
	if !s.Moves() || s.Service.OtherWriter == "" {
		return s
	}
	if s.Condition.Waits() && len(s.Addrs) < len(s.Service.Shown) { // The command below would leave it without a working address.
		why := StatusConflict.because("%s; until then its status stays as field manager %q has written it", s.Condition.Message, s.Service.OtherWriter)
		return Status{Service: s.Service, Addrs: s.Service.Shown, Condition: why}
	}
	want := "no address"
	if len(s.Addrs) > 0 {
		want = joinFirst(s.Addrs, " and ")
	}
	why := StatusConflict.because("%sthe Service is to have %s, but field manager %q has written status.loadBalancer.ingress; "+
		`to allow this change, stop that program if it assigns addresses, then run: kubectl -n %s patch service %s --subresource=status --type=merge -p '{"status":{"loadBalancer":{"ingress":null}}}'`,
		d.whyNotAdopted(s, o), want, s.Service.OtherWriter, s.Service.Namespace, s.Service.Name)
	if s.Condition.Waits() {
		why.Message = s.Condition.Message + "; " + why.Message
	}
	return Status{Service: s.Service, Addrs: s.Service.Shown, Condition: why}
}

// whyNotAdopted returns the beginning of a message that says why o cannot keep an address that the Service shows.
// It returns "" if the Service itself asks for the change, or has no owner.
func (d *decision) whyNotAdopted(s Status, o *owner) string {
	if o == nil {
		return ""
	}
	for _, a := range s.Service.Shown {
		switch user, isInUse := d.findUser(a); {
		case d.belongsTo(o, a), slices.Contains(s.Addrs, a):
		case user.ServiceName() != "" && user.Namespace != o.Namespace:
			return fmt.Sprintf("%s is in use by %s, and %s: move the Services into one namespace to keep the address; otherwise ", a, user.ServiceName(), keyIsOfNamespace)
		case isInUse:
			return fmt.Sprintf("%s is in use by %s; ", a, d.describeUser(a))
		case !d.pools.canAdopt(a):
			return fmt.Sprintf("%s is in no active IPPool with allowedUses [LoadBalancer]: create one to keep the address; otherwise ", a)
		}
	}
	return ""
}
