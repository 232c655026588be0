// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// answers are live reads by address. Every node is gone.
type answers map[netip.Addr]struct {
	owner owner.Presence
	err   error
}

func (answers) Node(context.Context, string) (owner.Presence, error) { return owner.Absent, nil }

func (a answers) Owner(_ context.Context, h owner.Holder) (owner.Presence, error) {
	return a[h.Addr].owner, a[h.Addr].err
}

// What is kept of a handle keeps all of it (INV-9). A read that fails costs only its handle
// (case D15).
func TestReleaser(t *testing.T) {
	broken := errors.New("no answer")
	for name, tc := range map[string]struct {
		owner         owner.Presence // of the first address
		err           error
		force, dryRun bool
		released      int // of the four
		owned         bool
	}{
		"all are gone":         {owner: owner.Absent, released: 4},
		"one has an owner":     {owner: owner.Present, released: 2, owned: true},
		"one cannot be read":   {err: broken, released: 2},
		"nobody is asked":      {owner: owner.Present, force: true, released: 4},
		"a dry run":            {owner: owner.Absent, dryRun: true},
		"a dry run finds both": {owner: owner.Present, dryRun: true, owned: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.pool("v4", "10.0.0.0/24", 26)
			for _, pod := range []string{"a", "b"} {
				r := autoAssign(block.Owner{Network: "net", Namespace: "shop", Pod: pod, PodUID: pod, ContainerID: pod, IfName: "eth0", Node: "node-a"})
				r.Num4 = 2
				_, err := c.client().Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: r})
				c.must(err)
			}
			c.hear()
			plan, _ := c.state.Scan(same{owner.Absent, owner.Absent}, c.clock.Now())
			if len(plan.Leaks) != 4 {
				t.Fatalf("%d leaks, want 4", len(plan.Leaks))
			}
			live := answers{}
			for i, l := range plan.Leaks {
				a := live[l.Addr]
				if a.owner = owner.Absent; i == 0 {
					a.owner, a.err = tc.owner, tc.err
				}
				live[l.Addr] = a
			}
			by := Releaser{Client: c.client(), Live: live, Force: tc.force, Policy: plan.Policy}
			if tc.dryRun {
				by.Client = nil
			}
			released := 0
			for results, err := range by.Release(t.Context(), plan.Leaks) {
				if !errors.Is(err, tc.err) {
					t.Errorf("error %v, want %v", err, tc.err)
				}
				for i, f := range results {
					same := f.Slot.Handle == results[0].Slot.Handle
					if f.Owned() != (tc.owned && same) || errors.Is(f.Err, broken) != (tc.err != nil && same) {
						t.Errorf("address %d: %v", i, f.Err)
					}
					if f.Outcome == block.Released {
						released++
					}
				}
			}
			left := 0
			for _, b := range c.blocks() {
				left += b.Counts().Allocated
			}
			if released != tc.released || left != 4-released {
				t.Errorf("%d released and %d left, want %d released", released, left, tc.released)
			}
		})
	}
}
