// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// ReportPool writes the figures and conditions of want into the status of a pool, and returns
// the old status. The result of activation and the conditions of other writers stay. It makes
// one read, and one write if something differs, because every node watches pools.
//
// It returns ErrNotFound if the pool does not exist or has another UID. It returns ErrConflict if another
// writer changes the pool at the same moment, or if activation has not yet decided about the present
// spec. A write before that decision would make activation read everything again.
func (s *Store) ReportPool(ctx context.Context, name, uid string, want v1alpha1.IPPoolStatus) (was v1alpha1.IPPoolStatus, err error) {
	t := s.pools
	e, err := t.Get(ctx, name)
	if err != nil {
		return was, err
	}
	if e.UID != uid {
		return was, fmt.Errorf("%s %s with UID %s: %w", t.codec.Kind, name, uid, datastore.ErrNotFound)
	}
	p := e.Value
	isTerminating := p.Status.Reason == pool.ReasonTerminating
	hasSeenDeletionState := p.Deleting == isTerminating // activation says Terminating exactly for a deleted pool
	isActivationCurrent := p.Status.ObservedGeneration == p.Generation && hasSeenDeletionState
	if !isActivationCurrent {
		return was, fmt.Errorf("%s %s: not activated or refused yet: %w", t.codec.Kind, name, datastore.ErrConflict)
	}
	from, _ := e.Origin.(*origin) // the table made it
	if raw, ok := from.top["status"]; ok {
		if err := json.Unmarshal(raw, &was); err != nil {
			return was, fmt.Errorf("%s %s: status: %w", t.codec.Kind, name, err)
		}
	}
	status := map[string]any{}
	conditions, err := t.planConditions(from, want.Conditions)
	if err != nil {
		return was, fmt.Errorf("%s %s: status.conditions: %w", t.codec.Kind, name, err)
	}
	if conditions != nil {
		status["conditions"] = conditions
	}
	if want.State != "" && !p.Status.Allocatable {
		want.State = p.Status.Reason // The caller may have seen the pool before its activation.
	}
	for _, f := range []struct{ name, have, want string }{
		{"capacity", was.Capacity, want.Capacity},
		{"allocated", was.Allocated, want.Allocated},
		{"cooling", was.Cooling, want.Cooling},
		{"reserved", was.Reserved, want.Reserved},
		{"available", was.Available, want.Available},
		{"state", was.State, want.State},
		{"used", was.Used, want.Used},
		{"tunnel", was.Tunnel, want.Tunnel},
		{"nat", was.NAT, want.NAT},
	} {
		if f.have != f.want {
			status[f.name] = f.want
		}
	}
	if len(status) > 0 {
		_, err = t.patch(ctx, e, "status", nil, status)
	}
	return was, err
}
