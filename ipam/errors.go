// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"fmt"

	"github.com/allod/allod/ipam/datastore"
)

// Caller-facing errors; compare with errors.Is.
var (
	ErrNoPool    = errors.New("no eligible IP pool")
	ErrExhausted = errors.New("no IP address is left")
	// ErrBlockLimit means that the host has maxBlocksPerHost blocks in the pools that serve the request.
	ErrBlockLimit     = errors.New("the node has reached its block limit")
	ErrStrictAffinity = errors.New("strictAffinity forbids an address from a block of another node")
	ErrAddressInUse   = errors.New("IP address is in use")
	ErrAddressCooling = errors.New("IP address is cooling down")
	ErrNotInPool      = errors.New("address is not in an IP pool")
	ErrReserved       = errors.New("IP address is reserved")
	ErrInvalid        = errors.New("invalid request")
	// ErrCannotStay means that a setting ties new addresses to nodes, so a sticky pod would fail on another node.
	ErrCannotStay = errors.New("a sticky address could not follow the pod to another node")
	// ErrCannotMove means that the owner's sticky address does not work on this host.
	ErrCannotMove = errors.New("the sticky address cannot follow the pod")
	// ErrConfiguration means that the stored IPAMConfiguration breaks a rule. No address is given
	// out until the operator has corrected it. Releases and reads go on, see
	// datastore.Config.Safe.
	ErrConfiguration = errors.New("the stored IPAMConfiguration cannot be used")
	ErrNotAllocated  = errors.New("address is not allocated")
	ErrBlockNotEmpty = errors.New("block still has addresses allocated or cooling")
	// ErrBlockHeld means that the block is being deleted, and waits for the finalizers of others.
	ErrBlockHeld = errors.New("block is being deleted and waits for finalizers, so its owner cannot change")
	// ErrStale means that an allocation has changed since the caller read it (INV-8). Read it again.
	ErrStale = errors.New("the allocation has changed since it was seen")
	// ErrContention means that other writers won every attempt. Nothing was changed; repeat the call.
	ErrContention = errors.New("too many concurrent writers")
	// ErrUnknownOutcome means that a write may or may not have been applied and the store
	// could not be asked again (INV-7). Repeat Attach, Assign, AssignIP or Book, or release by
	// the handle.
	ErrUnknownOutcome = errors.New("the outcome of a write is unknown")
)

// Transient errors: they never leave the package.
var (
	errOtherHome       = errors.New("block has another owner")
	errLimitReached    = errors.New("concurrent requests of this node have reached its block limit")
	errCacheOutdated   = errors.New("the blocks are not as they were cached or listed")
	errPoolClosed      = errors.New("IP pool was closed or changed meanwhile")
	errAffinityChanged = errors.New("the affinity was released during the claim")
)

// isLostRace reports whether a write has failed because another writer changed, created or deleted the
// object first. Such a write was certainly not applied, and it is worth reading the object again. That
// distinguishes it from datastore.ErrRefused, after which reading again does not help.
func isLostRace(err error) bool {
	return errors.Is(err, datastore.ErrConflict) || errors.Is(err, datastore.ErrExists) || errors.Is(err, datastore.ErrNotFound)
}

// isBlockChanged reports whether an attempt on one block has failed only because another request was
// faster. The caller should read the block again and repeat the attempt.
func isBlockChanged(err error) bool {
	return errors.Is(err, errOtherHome) || errors.Is(err, errLimitReached) || errors.Is(err, datastore.ErrNotFound)
}

// unknownWrite is a write whose outcome could not be found out.
type unknownWrite struct{ cause error }

func (e *unknownWrite) Error() string {
	return fmt.Sprintf("%v: %v", ErrUnknownOutcome, e.cause)
}

func (e *unknownWrite) Is(target error) bool { return target == ErrUnknownOutcome }

func (e *unknownWrite) Unwrap() error { return e.cause }
