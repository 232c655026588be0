// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/ipamclaim"
	"github.com/allod/allod/gc"
)

// claimReporter writes the status of IPAMClaims from the blocks. An ADD writes the status too, but can fail
// to; a DEL does not write it; and a claim from a backup has none (case K26).
type claimReporter struct {
	all   func() []*unstructured.Unstructured
	write func(context.Context, ipamclaim.Claim, ipamclaim.Report) error
	// due has the corrections that the last Snapshot called for, and whether each was written. A correction is
	// made when two Snapshots call for it, because blocks and claims have separate watches, and disagree for
	// a moment after each ADD.
	due map[correction]bool
}

// correction is a report for one revision of a claim.
type correction struct{ uid, revision, report string }

// correct makes the corrections that are due. uses come from a new Snapshot.
func (r *claimReporter) correct(ctx context.Context, uses []gc.ClaimUse) (failed error) {
	type name struct{ namespace, claim, network string }
	reports := map[name]ipamclaim.Report{}
	for _, u := range uses {
		reports[name{u.Namespace, u.Name, u.Network}] = ipamclaim.Report{Addrs: u.Addrs, Pod: u.Pod}
	}
	before := r.due
	r.due = map[correction]bool{}
	for _, o := range r.all() {
		claim := ipamclaim.Claim{Unstructured: o}
		report, has := reports[name{o.GetNamespace(), o.GetName(), claim.Network()}]
		if !has && !claim.Allocated() { // not used yet, or another IPAM's
			continue
		}
		if _, differs := claim.With(report); !differs {
			continue
		}
		c := correction{string(o.GetUID()), o.GetResourceVersion(), fmt.Sprint(report)}
		written, seen := before[c]
		if r.due[c] = written; !seen || written { // an older CRD drops a part of each write
			continue
		}
		err := r.write(ctx, claim, report)
		if r.due[c] = err == nil; !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}
