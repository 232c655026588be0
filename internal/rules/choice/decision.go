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
	// IsHeld says that it is one of InterfaceLookup.Held. Any other IP must be allocated, and the ADD fails if that is impossible.
	IsHeld bool
}

// Decision is the result of [Decide].
type Decision struct {
	IPs []IP
	// GivenUp are the held IPs that are to be released, unless another pod still uses them.
	GivenUp []netip.Addr
	// MayProbe is false if the plugin must not ask the LAN whether another machine has the IPs.
	MayProbe bool
}

// Keeps reports whether the interface gets addr from among the held IPs.
func (d Decision) Keeps(addr netip.Addr) bool {
	return slices.ContainsFunc(d.IPs, func(ip IP) bool { return ip.IsHeld && ip.Addr == addr })
}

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
