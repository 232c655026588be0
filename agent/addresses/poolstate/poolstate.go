// SPDX-License-Identifier: Apache-2.0

// Package poolstate sums up a pool in a few figures and words. "kubectl get ippools", the metrics and the commands all use them.
package poolstate

import (
	"math/big"
	"strings"

	"github.com/allod/allod/ipam/pool"
)

// The states that an active pool can have besides pool.ReasonOK.
const (
	Full            = "Full"
	OverlapsCluster = "OverlapsCluster"
	EditPending     = "EditPending"
)

// Of returns the state of a pool. activation is pool.ReasonOK, or the reason why the pool is not active.
func Of(activation string, isFull, overlapsCluster bool) string {
	switch {
	case activation != pool.ReasonOK:
		return activation
	case isFull:
		return Full
	case overlapsCluster:
		return OverlapsCluster
	}
	return pool.ReasonOK
}

// WithEdit returns the state of a pool whose edit is e, which may be nil. state is the result of Of.
//
// kubectl prints the edited CIDR next to the state, so the state must say when that CIDR is not in effect. An edit
// that admission has yet to decide does not count, because most are accepted within a moment.
func WithEdit(state string, e *pool.Edit) string {
	assignsAddresses := state == pool.ReasonOK || state == OverlapsCluster
	if assignsAddresses && e != nil && e.IsRefused() {
		return EditPending
	}
	return state
}

// NoTunnel is the result of Tunnel for a pool without one.
const NoTunnel = "none"

// Tunnel returns the tunnel that a pool asks for, such as "VXLAN" or "IPIP/CrossSubnet".
func Tunnel(spec pool.Spec) string {
	switch {
	case spec.VXLANMode == pool.Always:
		return "VXLAN"
	case spec.VXLANMode == pool.CrossSubnet:
		return "VXLAN/CrossSubnet"
	case spec.IPIPMode == pool.Always:
		return "IPIP"
	case spec.IPIPMode == pool.CrossSubnet:
		return "IPIP/CrossSubnet"
	}
	return NoTunnel
}

// Taken returns the number of addresses that are allocated or cooling.
func Taken(u pool.Usage) *big.Int { return new(big.Int).Add(u.Allocated, u.Cooling) }

// Usable returns the number of addresses that are not reserved.
func Usable(u pool.Usage) *big.Int { return new(big.Int).Sub(u.Capacity, u.Reserved) }

// Used returns the taken and the usable addresses, such as "7/254".
func Used(u pool.Usage) string { return Count(Taken(u)) + "/" + Count(Usable(u)) }

// Count formats a number for a table. One with more than ten digits, which only IPv6 has, is rounded: 1.2e24.
func Count(n *big.Int) string {
	const maxDigits = 10
	if exact := n.String(); len(exact) <= maxDigits {
		return exact
	}
	return strings.Replace(new(big.Float).SetInt(n).Text('e', 1), "+", "", 1)
}
