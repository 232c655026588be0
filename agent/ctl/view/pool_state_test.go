// SPDX-License-Identifier: Apache-2.0

package view

import (
	"strings"
	"testing"

	"github.com/allod/allod/agent/internal/poolstate"
	"github.com/allod/allod/gc/snapshot/snapshottest"
	"github.com/allod/allod/ipam/pool"
)

func TestStateOfAnEditedPool(t *testing.T) {
	for reason, want := range map[string]string{
		"":                          pool.ReasonOK,
		pool.ReasonCIDROverlap:      poolstate.EditPending,
		pool.ReasonWaitingForAgents: poolstate.EditPending,
	} {
		s := snapshottest.Sound(t)
		p := &s.Pools[0]
		p.Edit = &pool.Edit{Spec: p.Spec, Reason: reason, Message: "why"}
		row := PoolRows(s)[0]
		if row.State != want || row.Status != pool.ReasonOK || !strings.Contains(row.StateDetails, reason) {
			t.Errorf("reason %q: got %+v, want state %s", reason, row, want)
		}
		if advice := row.Advice("allod"); advice != "" {
			t.Errorf("reason %q: the pool is active, but the advice is %q", reason, advice)
		}
		for _, graver := range []string{poolstate.Full, pool.ReasonDisabled} {
			if got := poolstate.WithEdit(graver, p.Edit); got != graver {
				t.Errorf("reason %q: %s hides %s", reason, got, graver)
			}
		}
	}
}
