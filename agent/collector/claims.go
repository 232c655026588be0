// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/gc"
)

// claimReporter keeps the status of IPAMClaims in line with the blocks. It is needed because an ADD may
// fail to write the status, a DEL never writes it, and a claim restored from a backup has none (case K26).
type claimReporter struct {
	all   func() []*unstructured.Unstructured
	write func(context.Context, ipamclaim.Claim, ipamclaim.Report) error
	// due holds the corrections that the last Snapshot called for, and whether each was written. A
	// correction is written only when two Snapshots in a row call for it. Blocks and claims have separate
	// watches, so they disagree for a moment after each ADD.
	due map[correction]bool
}

// correction is a report for one revision of a claim.
type correction struct{ uid, revision, report string }

// claimNews says which IPAMClaims may be judged again. An old Snapshot must not count twice, because it may lack the
// addresses of a new claim.
type claimNews struct {
	// uses come from new Snapshots. A claim with addresses needs only the Snapshot of its own address space.
	uses []gc.ClaimUse
	// isAllNew says that every space has had a pass since it was last true. Only that shows that a claim has no
	// address, because a claim does not name its space.
	isAllNew bool
}

// correctStatuses compares the status of each IPAMClaim with its addresses in uses, which are those of all address
// spaces. It writes a correction if the previous news about the claim showed the same difference.
func (r *claimReporter) correctStatuses(ctx context.Context, uses []gc.ClaimUse, news claimNews) (failed error) {
	type name struct{ namespace, claim, network string }
	reports := map[name]ipamclaim.Report{}
	for _, u := range uses {
		reports[name{u.Namespace, u.Name, u.Network}] = ipamclaim.Report{Addrs: u.Addrs, Pod: u.Pod}
	}
	isUseNew := map[name]bool{}
	for _, u := range news.uses {
		isUseNew[name{u.Namespace, u.Name, u.Network}] = true
	}
	dueBefore := r.due
	r.due = map[correction]bool{}
	for _, o := range r.all() {
		claim := ipamclaim.Claim{Unstructured: o}
		key := name{o.GetNamespace(), o.GetName(), claim.Network()}
		report, hasAddrs := reports[key]
		if !hasAddrs && !claim.Allocated() { // not used yet, or another IPAM's
			continue
		}
		if _, differs := claim.With(report); !differs {
			continue
		}
		c := correction{string(o.GetUID()), o.GetResourceVersion(), fmt.Sprint(report)}
		written, wasDue := dueBefore[c]
		hasNews := isUseNew[key] || (!hasAddrs && news.isAllNew)
		if wasDue || hasNews {
			r.due[c] = written
		}
		// A new correction waits for the next Snapshot. A written one is not repeated, because an older
		// CRD drops part of each write, and the status would never match.
		if !hasNews || !wasDue || written {
			continue
		}
		err := r.write(ctx, claim, report)
		r.due[c] = err == nil
		if !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}
