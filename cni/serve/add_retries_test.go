// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// endlessWithholding claims that each of its remedies has helped.
type endlessWithholding struct {
	error
	note func(step string)
}

func (w endlessWithholding) DropEndedHolders(context.Context) bool {
	w.note("drop")
	return true
}

func (w endlessWithholding) ExemptOwnReports(context.Context) func(pool.Reservation) pool.Reservation {
	w.note("exempt")
	return func(stored pool.Reservation) pool.Reservation { return stored }
}

// A reason that applied again and again would keep an ADD from ever failing.
func TestEachReasonForARetryAppliesOnceAndUnderTheHostLock(t *testing.T) {
	s, _, _ := service(t)
	var steps []string
	note := func(step string) {
		if steps = append(steps, step); !s.isLocked(t) || len(steps) > 10 {
			t.Fatalf("locked: %t, after %q", s.isLocked(t), steps)
		}
	}
	s.attach = func(_ context.Context, r ipam.Request) (ipam.Assigned, error) {
		if r.EditReservation == nil {
			note("attach")
		} else {
			note("attach exempt")
		}
		must(t, s.queue.Put(del("other"), nil))
		return ipam.Assigned{}, endlessWithholding{ipam.ErrExhausted, note}
	}
	_, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1})
	want := []string{"attach", "drop", "attach", "exempt", "attach exempt", "attach exempt"}
	if err == nil || !slices.Equal(steps, want) || s.ledger.finished != 1 {
		t.Errorf("%v after %q and %d queued DELs", err, steps, s.ledger.finished)
	}
}

func TestAddWhoseQueuedDelFailsTriesNoOtherDel(t *testing.T) {
	s, _, _ := service(t)
	must(t, s.queue.Put(del("c1"), nil))
	must(t, s.queue.Put(del("other"), nil))
	s.ledger.err = errors.New("the disk is full")
	if _, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1}); err == nil || s.ledger.begun != 1 {
		t.Errorf("%v after %d DELs", err, s.ledger.begun)
	}
}
