// SPDX-License-Identifier: Apache-2.0

package choice

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// Source is the row of the table in [Decide] that has chosen an IP.
type Source string

// The sources, in the order of the rows.
const (
	Guest     Source = "Guest"
	Named     Source = "Named"
	Reserved  Source = "Reserved"
	Kept      Source = "Kept"
	Spare     Source = "Spare"
	Automatic Source = "Automatic"
)

// IP is one IP that the interface gets.
type IP struct {
	Family pool.Family
	Source Source
	Addr   netip.Addr // not valid if the source is Automatic
	// IsHeld says that it is one of InterfaceFacts.Held. Any other IP must be allocated, and the ADD fails if that is impossible.
	IsHeld bool
}

// Decision is the result of [Decide].
type Decision struct {
	IPs []IP
	// GivenUp are the held IPs that are to be released, unless another pod still uses them.
	GivenUp []netip.Addr
	// NeedsReport says that the running guest may have an IP without a record. The caller is to read the source's report, and
	// decide again. If it cannot, this decision stands, and the guest may end up with another IP than its pod.
	NeedsReport bool
}

// Keeps reports whether the interface gets addr from among the held IPs.
func (d Decision) Keeps(addr netip.Addr) bool {
	return slices.ContainsFunc(d.IPs, func(ip IP) bool { return ip.IsHeld && ip.Addr == addr })
}

// Takes reports whether the fixed IP addr must be allocated.
func (d Decision) Takes(addr netip.Addr) bool {
	return slices.ContainsFunc(d.IPs, func(ip IP) bool { return !ip.IsHeld && ip.Addr == addr })
}

// SourceOf returns the source of an IP that the interface has got by this decision.
func (d Decision) SourceOf(addr netip.Addr) Source {
	if i := slices.IndexFunc(d.IPs, func(ip IP) bool { return ip.Addr == addr }); i >= 0 {
		return d.IPs[i].Source
	}
	return Automatic
}

// Without returns the decision for r after the held IP addr has turned out to be gone. A fixed IP of r takes its place, or
// else an automatic one.
func (d Decision) Without(addr netip.Addr, r Request) Decision {
	d.IPs = slices.DeleteFunc(slices.Clone(d.IPs), func(ip IP) bool { return ip.Addr == addr })
	instead := IP{Family: pool.FamilyOf(addr), Source: Automatic}
	for _, fixed := range r.Fixed {
		if pool.FamilyOf(fixed.Addr) == instead.Family && !d.Keeps(fixed.Addr) && !d.Takes(fixed.Addr) {
			instead.Addr, instead.Source = fixed.Addr, fixed.Source
			break
		}
	}
	d.IPs = append(d.IPs, instead)
	return d
}

// IsComplete reports whether the owner has all IPs already.
func (d Decision) IsComplete() bool { return !d.Lacks(pool.V4) && !d.Lacks(pool.V6) }

// Lacks reports whether an IP of the family must be allocated.
func (d Decision) Lacks(family pool.Family) bool {
	return slices.ContainsFunc(d.IPs, func(ip IP) bool { return !ip.IsHeld && ip.Family == family })
}

// Cause says why a held IP fails the ADD.
type Cause string

// The causes.
const (
	Forbidden        Cause = "its verdict refuses it"
	CannotFollow     Cause = "the running guest has it, and it does not work on this node"
	RequestIsChanged Cause = "the running guest has it, and the interface names other IPs"
)

// Refusal is the error for a held IP that the interface can neither get nor do without.
type Refusal struct {
	Cause Cause
	Held
}

func (r *Refusal) Error() string { return fmt.Sprintf("%s: %s", r.Addr, r.Cause) }
