// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// This file is for requests that may have failed only because of this package.

// Failure describes a request for addresses that the library has refused.
type Failure struct {
	Applicant Applicant
	Began     time.Time
	Err       error
}

// ApplicantFor returns the Applicant of a tunnel or a device that names these addresses.
func ApplicantFor(static []netip.Addr) Applicant { return Applicant{static: static} }

// mayBeDueTo is false if the request has failed on a static address other than that of r.
func (f Failure) mayBeDueTo(r withheld.Report) bool {
	isAboutAnyAddress := errors.Is(f.Err, ipam.ErrExhausted) || errors.Is(f.Err, ipam.ErrBlockLimit) || errors.Is(f.Err, errWithheld)
	return isAboutAnyAddress || len(f.Applicant.static) == 0 || f.Applicant.AsksFor(r.Addr)
}

// isAllAllocated reports whether every address of the pools has an owner. Then no retry can help.
func (f Failure) isAllAllocated() bool {
	full, isExhausted := errors.AsType[*ipam.ExhaustedError](f.Err)
	if !isExhausted || full.Strict || full.Limit > 0 {
		return false
	}
	return !slices.ContainsFunc(full.Pools, func(p ipam.PoolReport) bool { return p.Blocks > 0 || p.Reserved.Sign() > 0 || p.Barred.Sign() > 0 })
}

// MayBeWithheld reports whether DropEnded or FindExempt can help.
func (f Failure) MayBeWithheld() bool { return !apiclient.IsOutage(f.Err) && !f.isAllAllocated() }

// DropEnded drops the reports or entries that have ended unnoticed, and reports whether there were any.
func (rec *Recorder) DropEnded(ctx context.Context, f Failure) bool {
	return f.MayBeWithheld() && rec.Recheck(ctx, f)
}

// Exempt are addresses that the collector withholds, but not from the pod that reports them.
type Exempt []netip.Addr

// RemoveFrom is the ipam.Request.EditReservation of that pod.
func (e Exempt) RemoveFrom(stored pool.Reservation) pool.Reservation {
	return withheld.Without(stored, e)
}

// FindExempt returns the withheld addresses that a request may have, if it has found no other.
func (rec *Recorder) FindExempt(ctx context.Context, f Failure) Exempt {
	if !errors.Is(f.Err, ipam.ErrExhausted) || f.isAllAllocated() {
		return nil
	}
	reserved, _ := rec.listReserved(ctx, datastore.Query{MayBeStale: true}) // after a failed read nothing is exempt
	return rec.listWithheldForPod(ctx, f.Applicant, reserved)
}
