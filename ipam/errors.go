// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"

	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/search"
	"github.com/allod/allod/ipam/pool"
)

// Caller-facing errors; compare with errors.Is.
var (
	ErrNoPool    = failure.ErrNoPool
	ErrExhausted = failure.ErrExhausted
	// ErrBlockLimit means that the host has maxBlocksPerHost blocks in the pools that serve the request.
	ErrBlockLimit     = failure.ErrBlockLimit
	ErrStrictAffinity = failure.ErrStrictAffinity
	ErrAddressInUse   = failure.ErrAddressInUse
	ErrAddressCooling = failure.ErrAddressCooling
	ErrNotInPool      = failure.ErrNotInPool
	ErrReserved       = failure.ErrReserved
	ErrInvalid        = failure.ErrInvalid
	// ErrCannotStay means that a setting ties new addresses to nodes, so a sticky pod would fail on another node.
	ErrCannotStay = failure.ErrCannotStay
	// ErrCannotMove means that the owner's sticky address does not work on this host.
	ErrCannotMove = failure.ErrCannotMove
	// ErrConfiguration means that the stored IPAMConfiguration breaks a rule. No address is given
	// out until the operator has corrected it. Releases and reads go on, see
	// datastore.Config.Safe.
	ErrConfiguration = failure.ErrConfiguration
	ErrNotAllocated  = failure.ErrNotAllocated
	ErrBlockNotEmpty = failure.ErrBlockNotEmpty
	// ErrBlockHeld means that the block is being deleted, and waits for the finalizers of others.
	ErrBlockHeld = failure.ErrBlockHeld
	// ErrStale means that an allocation has changed since the caller read it (INV-8). Read it again.
	ErrStale = failure.ErrStale
	// ErrContention means that other writers won every attempt. Nothing was changed; repeat the call.
	ErrContention = failure.ErrContention
	// ErrUnknownOutcome means that a write may or may not have been applied and the store
	// could not be asked again (INV-7). Repeat Attach, Assign, AssignIP or Book, or release by
	// the handle.
	ErrUnknownOutcome = failure.ErrUnknownOutcome
)

// The details of ErrExhausted. [search.ExhaustedError] and [search.PoolReport] have the fields.
type (
	// ExhaustedError explains why a search found too few addresses: each pool with the reason, and the setting
	// to change. It is ErrExhausted, and also ErrBlockLimit or ErrStrictAffinity if one of these stopped the search.
	ExhaustedError = search.ExhaustedError
	// PoolReport has the figures of one pool in an ExhaustedError.
	PoolReport = search.PoolReport
)

// DescribeRange names a range for people. A range without a name is called by its first entry and the number of
// its other entries, such as "10.0.0.0-10.0.0.3 (+2 more)".
func DescribeRange(r pool.AddressRange) string { return search.DescribeRange(r) }

// errCacheOutdated makes a request begin again. It never leaves the package.
var errCacheOutdated = errors.New("the cached list of blocks is out of date")
