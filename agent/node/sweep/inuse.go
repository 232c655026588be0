// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"context"
	"fmt"
	"maps"
)

// InUse returns the READY sandboxes by ID. An attachment is in use if its container ID is among
// them. With ErrUnproven, and every other error, the runtime cannot tell which sandboxes are READY,
// and the caller must ask the pods. InUse never returns an empty map for an unknown answer (case
// D7).
func (s *Sweeper) InUse(ctx context.Context) (map[string]Sandbox, error) {
	all, err := s.Sandboxes(ctx)
	maps.DeleteFunc(all, func(_ string, sb Sandbox) bool { return !sb.Ready })
	return all, err
}

// Sandboxes returns all sandboxes by ID, also the stopped ones. It fails in the same cases as InUse.
func (s *Sweeper) Sandboxes(ctx context.Context) (map[string]Sandbox, error) {
	var allocations []Allocation
	if s.OwnPod == "" { // before listSandboxes, which can use up the time if a runtime never answers
		var err error
		if allocations, err = s.Allocations(ctx); err != nil {
			return nil, fmt.Errorf("addresses of node %s: %w", s.Node, err)
		}
	}
	answers, failed := s.listSandboxes(ctx)
	if len(answers) == 0 {
		return nil, failed
	}
	sandboxes := s.chooseAnswer(answers, allocations).sandboxes
	if !provesRuntime(sandboxes, allocations, s.OwnPod, s.Node) {
		return nil, s.unprovenError(answers, failed)
	}
	all := map[string]Sandbox{}
	for _, sb := range sandboxes {
		all[sb.ID] = sb
	}
	return all, nil
}

// FindNewest returns the sandbox that was created last among those whose pod UID is accepted.
func FindNewest(sandboxes map[string]Sandbox, isOfPod func(uid string) bool) (last Sandbox, ok bool) {
	for _, s := range sandboxes {
		if isOfPod(s.PodUID) && (!ok || s.Created.After(last.Created)) {
			last, ok = s, true
		}
	}
	return last, ok
}
