// SPDX-License-Identifier: Apache-2.0

// Package choice decides which IPs an interface gets. It does no I/O.
//
// An ADD asks [Decide] in two phases. podrequest.Reader.Read asks before any record is read, and learns what to request
// from the library. The library asks with the owner's IPs, whenever it has read them for its compare-and-swap:
// assigner.chooseAmong in package ipam for pods, and arrival.chooseAddrs in package vmipam for VMs.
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
// The error is a *Refusal, or the Conflict of a Reservation.
func Decide(f InterfaceFacts) (Decision, error) {
	// A probe would find the running guest, and take it for another machine.
	d := Decision{MayProbe: !f.GuestHasInterface}
	for _, family := range []pool.Family{pool.V4, pool.V6} {
		ips, err := f.decideFamily(family)
		if err != nil {
			return Decision{}, err
		}
		d.IPs = append(d.IPs, ips...)
	}
	for _, h := range f.Held {
		passesOn := h.IsForOtherInterface && !h.IsOfClaim
		if h.IsSurelyOwn && !d.Keeps(h.Addr) && !passesOn {
			d.GivenUp = append(d.GivenUp, h.Addr)
		}
	}
	return d, nil
}

// CouldKeep reports whether the interface would get h if its owner had no other IP.
func (f InterfaceFacts) CouldKeep(h Held) bool {
	f.Held = []Held{h}
	d, _ := Decide(f) // after a refusal it keeps nothing
	return d.Keeps(h.Addr)
}

// decideFamily goes through the rows for one family.
func (f InterfaceFacts) decideFamily(family pool.Family) ([]IP, error) {
	of := f.selectFamily(family)
	p := picker{family: family, count: of.count, held: of.held, hasNamed: len(f.Named) > 0}

	// Row 1. A running guest cannot change its IP. So the migration fails if the interface names another one by now.
	for _, h := range of.held {
		switch {
		case !f.isGuestsOwn(h): // the later rows decide about it
		case !p.hasNamed || slices.Contains(of.named, h.Addr):
			p.keep(h, Guest)
		case h.IsSurelyOwn:
			return nil, &Refusal{RequestIsChanged, h}
		}
	}
	if hasRecord := slices.ContainsFunc(of.held, f.isGuestsOwn); !hasRecord && !p.hasNamed {
		for _, addr := range of.reported {
			p.demand(addr, Guest)
		}
	}

	// Row 2. The interface gets exactly the IPs that it names, and so none of a family that it leaves out.
	if p.hasNamed {
		for _, addr := range of.named {
			p.demand(addr, Named)
		}
		return p.ips, p.err
	}

	// A repeated ADD must not take away what the sandbox may be using. So a new reservation waits for the next start.
	p.keepAll(Kept, func(h Held) bool { return h.IsInSandbox })

	// Row 3. The interface gets the first reserved IP. If that is in use or its pool cannot serve,
	// the ADD fails, because the guest may have the IP in its own configuration. An IP that is reserved for two MAC addresses
	// fails the ADD too, but stops no running guest: that one goes on to row 4.
	if len(p.ips) == 0 && len(of.reserved) > 0 {
		switch conflict := of.reserved[0].Conflict; {
		case conflict == nil:
			for _, r := range of.reserved {
				p.demand(r.Addr, Reserved)
			}
			return p.ips, p.err
		case !f.GuestHasInterface:
			return nil, conflict
		}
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
	return p.err == nil && len(p.ips) < p.count && !slices.ContainsFunc(p.ips, func(ip IP) bool { return ip.Addr == addr })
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

// demand picks addr. Unless keep accepts it, the library must allocate it, which fails while it has an owner, and if it is
// reserved for another MAC address.
func (p *picker) demand(addr netip.Addr, source Source) {
	p.keepAll(source, func(h Held) bool { return h.Addr == addr })
	if p.wants(addr) {
		p.ips = append(p.ips, IP{Family: p.family, Source: source, Addr: addr})
	}
}
