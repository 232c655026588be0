// SPDX-License-Identifier: Apache-2.0

// Package failure has the errors that package ipam promises to its callers. That package says what they mean.
package failure

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// The errors.
var (
	ErrNoPool         = errors.New("no eligible IP pool")
	ErrExhausted      = errors.New("no IP address is left")
	ErrBlockLimit     = errors.New("the node has reached its block limit")
	ErrStrictAffinity = errors.New("strictAffinity forbids an address from a block of another node")
	ErrAddressInUse   = errors.New(addressIs + "in use")
	ErrAddressCooling = errors.New(addressIs + "cooling down")
	ErrNotInPool      = errors.New("address is not in an IP pool")
	ErrReserved       = errors.New(addressIs + "excluded")
	ErrInvalid        = errors.New("invalid request")
	ErrCannotStay     = errors.New("a sticky address could not follow the pod to another node")
	ErrCannotMove     = errors.New("the sticky address cannot follow the pod")
	ErrConfiguration  = errors.New("the stored IPAMConfiguration cannot be used")
	ErrNotAllocated   = errors.New("address is not allocated")
	ErrBlockNotEmpty  = errors.New("block still has addresses allocated or cooling")
	ErrBlockHeld      = errors.New("block is being deleted and waits for finalizers, so its owner cannot change")
	ErrStale          = errors.New("the allocation has changed since it was seen")
	ErrContention     = errors.New("too many concurrent writers")
	ErrUnknownOutcome = errors.New("the outcome of a write is unknown")
)

// ReleaseStopped is the remedy that frees the addresses of containers which a reboot or a crash has ended.
const ReleaseStopped = `"allod-agent release --stopped"`

// DescribeSkipped returns the name of each skipped pool with the reason.
func DescribeSkipped(skipped []pool.Skipped) []string {
	var out []string
	for _, s := range skipped {
		out = append(out, fmt.Sprintf("pool %s: %s", s.Pool, s.Reason))
	}
	return out
}

// addressIs begins the errors about the state of one address.
const addressIs = "IP address is "

// AboutAddress returns the error of an attempt to assign addr. An Event makes addr the subject of its sentence.
func AboutAddress(addr netip.Addr, err error) error {
	attempt := fmt.Sprintf("assign %s: ", addr)
	return problem.WithAbridgement(fmt.Errorf("%s%w", attempt, err), problem.Abridgement{Long: attempt + addressIs, Short: addr.String() + " is "})
}
