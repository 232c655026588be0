// SPDX-License-Identifier: Apache-2.0

// Package choice decides which IPs an interface gets. It does no I/O.
//
// An ADD first builds a [Request] from the network and the pod, with [Request.WithNamed] and [Request.WithReserved]. Then it
// reads the IPs that the owner has, asks [Decide], and carries the [Decision] out. Two functions build a [Held]: Request.describe
// in package ipam for pods, and arrival.describe in package vmipam for VMs.
package choice

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/pool"
)

// Decide returns the IPs of an interface. For each family the first of these rows that applies wins:
//
//  1. Guest: what the running guest has on this interface, in a migration, whether or not it is recorded. If the
//     target repeats its ADD, that is first of all what its earlier ADD has returned.
//  2. Named: the IP that the interface names. It decides both families.
//  3. Reserved: the IP that is reserved for its MAC address, unless the sandbox has another from an earlier ADD.
//  4. Kept: the IP that is kept for this interface.
//  5. Spare: an IP that is left over from another interface of the same owner.
//  6. Automatic: any free IP of the network's pools.
//
// A range that the network or the namespace names is meant for automatic IPs. Rows 1 and 3 ignore it, and so does an IP
// from ipAddrs or replicaIPs. Rows 4 and 5 skip an IP that lies in another range, but not one that lies in none. Selectors
// limit rows 2 to 6. picker.keep has the conditions for every IP that the owner has already.
//
// A launcher that [InterfaceFacts.LacksPersistence] has no guest and no IPs of its VM, so only rows 2 and 6 apply to its first
// ADD. Row 1 finds an unrecorded IP only if the source's report is known.
//
// An IP that is not held must then be allocated. That fails the ADD if the IP has an owner, which can be another interface of
// the running guest or another IPAMClaim, if it is reserved for another MAC address or for other namespaces, or if its pool is
// disabled. A held IP stays also in a disabled pool.
//
// The error is a *Refusal.
func Decide(f InterfaceFacts) (d Decision, _ error) {
	if f.LacksPersistence() {
		f = f.withoutVM()
	}
	for _, family := range families {
		ips, err := f.decideFamily(family)
		if err != nil {
			return Decision{}, err
		}
		d.IPs = append(d.IPs, ips...)
	}
	ofSource := map[pool.Family]int{} // counts the records that the source has for this interface
	for _, h := range f.Held {
		passesOn := h.IsForOtherInterface && !h.IsOfClaim
		isGivenUp := h.IsSurelyOwn && !d.Keeps(h.Addr) && !passesOn
		if isGivenUp {
			d.GivenUp = append(d.GivenUp, h.Addr)
		}
		if h.IsInGuest && (isGivenUp || d.Keeps(h.Addr)) {
			ofSource[pool.FamilyOf(h.Addr)]++
		}
	}
	lacksRecord := ofSource[pool.V4] < f.V4.Count || ofSource[pool.V6] < f.V6.Count
	d.NeedsReport = f.GuestHasInterface && lacksRecord && !f.IsReportKnown && !f.Has(Named)
	return d, nil
}

// CouldKeep reports whether a row would pick h if the owner had no other IP.
func (f InterfaceFacts) CouldKeep(h Held) bool {
	f.Held = []Held{h}
	ips, _ := f.decideFamily(pool.FamilyOf(h.Addr)) // a refused IP is not picked
	return Decision{IPs: ips}.Keeps(h.Addr)
}

// decideFamily goes through the rows for one family.
func (f InterfaceFacts) decideFamily(family pool.Family) ([]IP, error) {
	fixed := selectFamily(f.Fixed, family, func(ip FixedIP) netip.Addr { return ip.Addr })
	held := selectFamily(f.Held, family, func(h Held) netip.Addr { return h.Addr })
	p := picker{family: family, count: f.Of(family).Count, held: held, hasNamed: f.Has(Named)}

	// Row 1. A running guest cannot change its IP. So the migration fails if the interface names another one by now.
	for _, h := range held {
		switch {
		case !f.isGuestsOwn(h): // the later rows decide about it
		case !p.hasNamed || f.IsFixed(h.Addr):
			p.keep(h, Guest)
		case h.IsSurelyOwn:
			return nil, &Refusal{RequestIsChanged, h}
		}
	}
	if hasRecord := slices.ContainsFunc(held, f.isGuestsOwn); !hasRecord && !p.hasNamed {
		for _, addr := range f.Reported {
			p.demand(FixedIP{addr, Guest})
		}
	}

	// Row 2. The interface gets exactly the IPs that it names.
	if p.hasNamed {
		p.demand(fixed...)
		return p.ips, p.err
	}

	// A repeated ADD must not take away what the sandbox may be using. So a new reservation waits for the next start.
	p.keepAll(Kept, func(h Held) bool { return h.IsInSandbox })

	// Row 3. If the reserved IP is in use or its pool cannot serve, the ADD fails, because the guest may have the IP in its
	// own configuration.
	if len(p.ips) == 0 && len(fixed) > 0 {
		p.demand(fixed...)
		return p.ips, p.err
	}

	// Row 4. The IP stays also if it has since been reserved for another MAC address, unless the pod's other interface is to get it.
	p.keepAll(Kept, func(h Held) bool { return h.IsOfInterface && !h.IsForOtherInterface })

	// Row 5. A running guest may go on using the IP of an interface that is being unplugged.
	p.keepAll(Spare, func(h Held) bool { return !h.IsOfInterface && !h.IsForOtherInterface && !h.IsInGuest })

	// Row 6.
	for len(p.ips) < p.count {
		p.ips = append(p.ips, IP{Family: family, Source: Automatic})
	}
	return p.ips, p.err
}

// picker collects the IPs of one family, until it has enough or meets a refusal.
type picker struct {
	family   pool.Family
	count    int
	held     []Held
	hasNamed bool

	ips []IP
	err error
}

// wants reports whether there is room for addr.
func (p *picker) wants(addr netip.Addr) bool {
	return p.err == nil && pool.FamilyOf(addr) == p.family && len(p.ips) < p.count && !slices.ContainsFunc(p.ips, func(ip IP) bool { return ip.Addr == addr })
}

// keep picks a held IP, if it can serve the request on this node.
func (p *picker) keep(h Held, source Source) {
	switch {
	case !p.wants(h.Addr): // an earlier row has won
	case !h.IsOfInterface && h.IsReservedForOtherMAC: // no interface newly takes such an IP
	case h.Verdict.Outcome == permit.Another: // the request names other pools or ranges by now
	case h.Obstacle != "" && h.IsInGuest && (p.hasNamed || !h.MayStayBehind):
		p.err = &Refusal{CannotFollow, h}
	case h.Obstacle != "": // the owner gets an IP that works on this node
	case h.Verdict.Outcome == permit.Refused:
		p.err = &Refusal{Forbidden, h}
	default:
		p.ips = append(p.ips, IP{Family: p.family, Source: source, Addr: h.Addr, IsHeld: true})
	}
}

// keepAll calls keep for the held IPs that match.
func (p *picker) keepAll(source Source, matches func(Held) bool) {
	for _, h := range p.held {
		if matches(h) {
			p.keep(h, source)
		}
	}
}

// demand picks the fixed IPs. Those that keep does not accept must be allocated.
func (p *picker) demand(fixed ...FixedIP) {
	for _, ip := range fixed {
		p.keepAll(ip.Source, func(h Held) bool { return h.Addr == ip.Addr })
		if p.wants(ip.Addr) {
			p.ips = append(p.ips, IP{Family: p.family, Source: ip.Source, Addr: ip.Addr})
		}
	}
}
