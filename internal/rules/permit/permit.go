// SPDX-License-Identifier: Apache-2.0

// Package permit decides whether a request may have an address (INV-13). A rule that keeps some addresses from some
// owners is a row of the table in rules.go.
//
// Two questions come before and after it. [pool.Select] chooses the pools and ranges for a new address, and
// [pool.Placement.Check] tells whether an address that outlives its pods works on a node.
package permit

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// Request has all that the rules know about the owner who asks.
type Request struct {
	pool.Requester
	// Requested has the pools and ranges that the request names for the family of the address.
	Requested []string
	// HadRequested says that the owner named a pool or an address when it got the address that it has.
	HadRequested bool
	// Pools are all pools of the address space. They are needed only for an address that the owner has, in a pool that it does not
	// name or on an interface that the node routes.
	Pools        []pool.Pool
	Reservations []pool.Reservation
}

// Way is how an owner comes to an address.
type Way uint8

// The ways.
const (
	// Automatic is for an address that Allod chooses. That may be the address of the pod's earlier sandbox.
	Automatic Way = iota
	// Static is for an address that the request names.
	Static
	// Kept is for the address of a sticky pod, a claim or a stopped VM, when its next sandbox starts.
	Kept
	// KeptStatic is Kept for an address that the request names.
	KeptStatic
	// Repeated is for an address that the same sandbox has already.
	Repeated
	// InUse is for an address that is only to be recorded.
	InUse
)

// Outcome is what becomes of a request.
type Outcome uint8

// The outcomes.
const (
	Granted Outcome = iota
	Another         // the owner gets another address instead
	Refused
)

// Cause names a rule.
type Cause uint8

// The causes.
const (
	OtherPool Cause = iota + 1
	OtherRange
	OfLAN
	UnfitRange
	Gateway
	OfSegment
	Spare
	OfNode
	OutsideRanges
	Reserved
	OfOtherMAC
	OfOtherNamespace
)

// Verdict is the answer of [Request.Judge]. The zero value grants the address.
type Verdict struct {
	Outcome Outcome
	Cause   Cause
	// Reason is a sentence about the address, which it calls "it". For a refusal it ends with "; " and the remedy.
	Reason problem.Text
}

// Judge decides whether r may have the address addr of p in this way. The first rule that objects decides.
func (r Request) Judge(p pool.Pool, addr netip.Addr, way Way) Verdict {
	for _, rule := range rules {
		outcome := rule.outcomes[way]
		if outcome == Granted {
			continue
		}
		reason := rule.check(r, p, addr)
		if reason == "" {
			continue
		}
		var advice problem.Text
		switch release := problem.OwnCommand("release --force %s", addr.String()); {
		case rule.cause == OfLAN:
			advice = problem.Textf(`; if the pool is for the pod network, set its spec.podNetwork to true, and otherwise run "%s"`, release)
		case rule.cause == OutsideRanges:
			advice = problem.Plain("; request an address of the ranges, or add this one to spec.ranges")
		case rule.cause == OfOtherNamespace && way == Static:
			advice = problem.Plain("; give this interface another MAC address, or let the selector match the namespace")
		case rule.cause == OfOtherNamespace && way == KeptStatic:
			advice = problem.Textf(`; let the selector match the namespace, or give this interface another MAC address and run "%s"`, release)
		case outcome == Refused && way == Static:
			advice = problem.Plain("; request another address")
		case outcome == Refused && way == KeptStatic:
			advice = problem.Plain("; request another address, or take this one from the node")
		case outcome == Refused && way == Kept:
			advice = problem.Textf(`; run "%s", and the owner gets a new address`, release)
		}
		return Verdict{outcome, rule.cause, problem.Textf("%s%s", reason, advice)}
	}
	return Verdict{}
}

// Skipped returns all addresses that Judge does not grant in the way Automatic, so that a search can skip whole blocks.
// selected is a pool from [pool.Select], and unassignable is [pool.NewUnassignable] of that pool with all its ranges.
func (r Request) Skipped(selected pool.Pool, unassignable pool.Unassignable) pool.Unassignable {
	for _, rule := range rules {
		if rule.skip != nil {
			unassignable = rule.skip(r, selected, unassignable)
		}
	}
	return unassignable
}

// IsLeftToOthers reports whether no new owner can get addr from p, so that another allocator may assign it. That holds
// outside the ranges, except for a MAC reservation in a pool of pods. An owner from before the ranges may still have addr.
func IsLeftToOthers(p pool.Pool, addr netip.Addr, reservations []pool.Reservation) bool {
	if !slices.Contains(p.Spec.AllowedUses, pool.UseWorkload) {
		reservations = nil
	}
	return checkInRanges(Request{Reservations: reservations}, p, addr) != ""
}

// IsAdmitted reports whether the selectors of p and of the range of addr admit the namespace and the owner of r,
// whatever the state of the pool is.
func (r Request) IsAdmitted(p pool.Pool, addr netip.Addr) bool {
	open := openPool(p)
	open.Spec.NamespaceSelector = p.Spec.NamespaceSelector
	return len(r.selectIn(open, []string{p.Name}, addr)) > 0
}
