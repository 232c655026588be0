// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"cmp"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// NotActivated is the status of a pool that has not been activated since it was last changed.
const NotActivated = "NotAdmitted"

// UnknownFeature is the status of a pool that only a newer version can use.
const UnknownFeature = "UnknownFeature"

// Statuses are the possible values of [Standing.Status], each with its meaning.
var Statuses = []struct{ Status, Meaning string }{
	{pool.ReasonOK, "allocates IP addresses"},
	{pool.ReasonTerminating, "is being deleted"},
	{pool.ReasonDisabled, "spec.disabled is set"},
	{pool.ReasonCIDROverlap, "overlaps a pool that takes precedence"},
	{pool.ReasonInvalid, "its spec is invalid"},
	{pool.ReasonBlockSizeConflict, "has blocks of another size"},
	{UnknownFeature, "needs a newer version of Allod"},
	{NotActivated, "new or changed, and not active yet"},
}

// Standing says whether a pool hands out addresses, and why. Only a pool with the status OK does.
type Standing struct{ Status, Message string }

// Serves reports whether the pool hands out addresses.
func (s Standing) Serves() bool { return s.Status == pool.ReasonOK }

// Intended reports whether the operator wants the pool to be as it is: it serves, is disabled or
// is being deleted.
func (s Standing) Intended() bool {
	return s.Serves() || s.Status == pool.ReasonDisabled || s.Status == pool.ReasonTerminating
}

// Standings returns the standing of each pool by name. [pool.Select] decides it, as it does for
// an assignment (INV-13). The commands show, check and apply use these standings.
func Standings(pools []pool.Pool) map[string]Standing {
	// Without selectors, uses, ranges and networks, Select skips a pool only because of its own state.
	open := slices.Clone(pools)
	type scope struct {
		family pool.Family
		space  string
	}
	scopes := map[scope]bool{}
	for i := range open {
		p := &open[i]
		p.Spec.NodeSelector, p.Spec.NamespaceSelector, p.Spec.AllowedUses = "", "", []pool.Use{pool.UseWorkload}
		p.Spec.Ranges, p.Spec.AssignmentMode, p.NamedBy = nil, pool.Automatic, nil
		scopes[scope{p.Family(), p.Spec.AddressSpace}] = true
	}
	skipped := map[string]string{}
	for in := range scopes {
		anyPod := pool.Requester{Use: pool.UseWorkload, AddressSpace: in.space}
		sel := pool.Select(open, pool.Request{Requester: anyPod, Family: in.family})
		for _, s := range sel.Skipped {
			skipped[s.Pool] = s.Reason
		}
	}
	out := make(map[string]Standing, len(pools))
	for _, p := range pools {
		out[p.Name] = standingOf(p, skipped[p.Name])
	}
	return out
}

// standingOf returns the standing of p. skipped is the reason why pool.Select skips p, or "" if it does not.
func standingOf(p pool.Pool, skipped string) Standing {
	s := p.Status
	refused := skipped != "" && !s.Allocatable && s.ObservedGeneration == p.Generation && isRefusal(s.Reason)
	switch {
	case skipped == "":
		return Standing{pool.ReasonOK, s.Message}
	case p.CheckFeatures() != nil:
		return Standing{UnknownFeature, skipped}
	case p.Deleting:
		return Standing{pool.ReasonTerminating, skipped}
	case refused:
		return Standing{s.Reason, cmp.Or(s.Message, skipped)}
	case p.Spec.Disabled:
		return Standing{pool.ReasonDisabled, skipped}
	case s.Reason == "":
		return Standing{NotActivated, Undecided(s)}
	case s.ObservedGeneration == p.Generation && s.Allocatable && s.Finalizer: // active, and skipped all the same
		return Standing{pool.ReasonCIDROverlap, skipped}
	}
	return Standing{NotActivated, skipped}
}

// isRefusal reports whether activation refuses pools for this reason.
func isRefusal(reason string) bool {
	return reason != pool.ReasonOK && reason != NotActivated &&
		slices.ContainsFunc(Statuses, func(k struct{ Status, Meaning string }) bool { return k.Status == reason })
}

// Undecided says why the status of a pool contains no decision.
func Undecided(s pool.Status) string {
	if s.Finalizer {
		return "its status was removed, or its activation was interrupted"
	}
	return "the collector has not activated it yet"
}
