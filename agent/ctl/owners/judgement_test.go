// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/problem"
)

// The commands show the decision of the collector (INV-13).
func TestJudgementOfAPod(t *testing.T) {
	s := snapshottest.Sound(t)
	at := s.Find(netip.MustParseAddr("10.64.0.65"))[0]
	for name, tt := range map[string]struct {
		node, pod owner.Presence
		verdict   gc.Verdict
		reason    owner.Reason
	}{
		"it runs":               {owner.Present, owner.Present, gc.Kept, owner.OwnerExists},
		"it is gone":            {owner.Present, owner.Absent, gc.Candidate, owner.OwnerGone},
		"its node is silent":    {owner.Silent, owner.Absent, gc.Kept, owner.NodeSilent},
		"its node is gone, too": {owner.Absent, owner.Absent, gc.Leaked, owner.NodeGone},
	} {
		facts := snapshottest.Cast{Nodes: []string{"node-a"}, NodesAre: tt.node, Is: map[string]owner.Presence{at.Slot.Active.PodUID: tt.pod}}
		verdict, reason := Judge(s, facts, problem.Agent).Classify("", at.Block.CIDR, at.Addr, at.Slot)
		if verdict != tt.verdict || reason != tt.reason {
			t.Errorf("%s: got %v, %v; want %v, %v", name, verdict, reason, tt.verdict, tt.reason)
		}
	}
}
