// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/pool"
)

// planSplit reads the store and decides which steps of the split are left. It writes nothing.
func (c Admin) planSplit(ctx context.Context, r SplitRequest) (*poolSplit, error) {
	entries, err := c.Store.Pools.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	pools := make([]pool.Pool, len(entries))
	for i, e := range entries {
		pools[i] = e.Value
	}
	s := &poolSplit{admin: c, req: r}
	at := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Name == r.Pool })
	if at < 0 {
		if s.Parts = findFinishedParts(pools, r); s.Parts == nil {
			return nil, datastore.ErrNotFound
		}
	} else if err := s.planParts(pools, pools[at]); err != nil {
		return nil, fmt.Errorf("%w: %w", failure.ErrInvalid, err)
	}
	if err := s.replaceUsedGateways(ctx, s.missing); err != nil {
		return nil, err
	}
	for _, part := range s.missing { // copy the replaced gateways to s.Parts
		s.Parts[slices.IndexFunc(s.Parts, func(p pool.Pool) bool { return p.Name == part.Name })] = part
	}
	if r.Plan {
		_, blocks, affinities, err := s.listToRelabel(ctx)
		if err != nil {
			return nil, err
		}
		s.Moved = len(blocks) + len(affinities)
	}
	return s, nil
}

// planParts computes the parts of whole, and notes which of them are missing. It returns an error if the
// split cannot begin or go on. Parts from an earlier call stay as they are, because an operator may have
// changed their settings.
func (s *poolSplit) planParts(pools []pool.Pool, whole pool.Pool) error {
	parts, err := pool.Split(whole, s.req.Into, s.req.Gateways)
	if err != nil {
		return err
	}
	s.whole, s.Parts = whole, parts
	begun := false
	for i, part := range parts {
		stored := slices.IndexFunc(pools, func(p pool.Pool) bool { return p.Name == part.Name })
		if stored < 0 {
			s.missing = append(s.missing, part)
			continue
		}
		if err := checkIsPart(pools[stored], part, whole); err != nil {
			return err
		}
		if given := part.Spec.Gateway.Addr; slices.Contains(s.req.Gateways, given) && given != pools[stored].Spec.Gateway.Addr {
			return fmt.Errorf("part %s exists already, with the gateway %v", part.Name, pools[stored].Spec.Gateway.Addr)
		}
		parts[i] = pools[stored]
		begun = true
	}
	for _, p := range pools {
		known := p.Name == whole.Name || slices.ContainsFunc(parts, func(part pool.Pool) bool { return part.Name == p.Name })
		switch {
		case known || !p.Spec.CIDR.Overlaps(whole.Spec.CIDR):
			continue
		case p.SuccessorOf(whole):
			return fmt.Errorf("it is being split into other parts, of /%d; complete that, or delete them", p.Spec.CIDR.Bits())
		default:
			return fmt.Errorf("pool %s (%v) overlaps it; delete that first", p.Name, p.Spec.CIDR)
		}
	}
	if begun {
		return nil
	}
	if whole.Deleting {
		return errors.New("it is being deleted")
	}
	status := whole.Status
	isJudged := status.Reason != "" && status.ObservedGeneration == whole.Generation
	if isJudged && !status.Allocatable && status.Reason != pool.ReasonDisabled {
		return fmt.Errorf("it is not active (%s: %s); fix that first", status.Reason, status.Message)
	}
	return nil
}

// checkIsPart returns an error unless the existing pool have is the planned part of whole.
func checkIsPart(have, part, whole pool.Pool) error {
	if have.SuccessorOf(whole) && have.Spec.CIDR == part.Spec.CIDR {
		return nil
	}
	return fmt.Errorf("there is a pool %s (%v), which is not that part of it; delete that first", have.Name, have.Spec.CIDR)
}

// findFinishedParts returns the parts of a completed split, whose original pool is gone: the successors of
// one pool that are named r.Pool-0, r.Pool-1 and so on. It returns nil unless there are exactly r.Into of
// them.
func findFinishedParts(pools []pool.Pool, r SplitRequest) []pool.Pool {
	var parts []pool.Pool
	for _, p := range pools {
		i, err := strconv.Atoi(strings.TrimPrefix(p.Name, r.Pool+"-"))
		if err == nil && p.Name == fmt.Sprintf("%s-%d", r.Pool, i) && p.Succeeds != "" {
			parts = append(parts, p)
		}
	}
	slices.SortFunc(parts, func(x, y pool.Pool) int { return x.Spec.CIDR.Compare(y.Spec.CIDR) })
	isOfOtherSplit := func(p pool.Pool) bool { return p.Succeeds != parts[0].Succeeds }
	if len(parts) != r.Into || slices.ContainsFunc(parts, isOfOtherSplit) {
		return nil
	}
	return parts
}
