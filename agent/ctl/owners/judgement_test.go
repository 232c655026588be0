// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/snapshot/snapshottest"
)

// The commands show the decision of the collector (INV-13).
func TestJudgementOfAPod(t *testing.T) {
	s := snapshottest.Sound(t)
	at := s.Find(netip.MustParseAddr("10.64.0.65"))[0]
	for name, tt := range map[string]struct {
		node, pod gc.Presence
		verdict   gc.Verdict
		reason    gc.Reason
	}{
		"it runs":               {gc.Present, gc.Present, gc.Kept, gc.OwnerExists},
		"it is gone":            {gc.Present, gc.Absent, gc.Candidate, gc.OwnerGone},
		"its node is silent":    {gc.Silent, gc.Absent, gc.Kept, gc.NodeSilent},
		"its node is gone, too": {gc.Absent, gc.Absent, gc.Leaked, gc.NodeGone},
	} {
		facts := snapshottest.Cast{Nodes: []string{"node-a"}, NodesAre: tt.node, Is: map[string]gc.Presence{at.Slot.Active.PodUID: tt.pod}}
		verdict, reason := Judge(s, facts).Classify("", at.Block.CIDR, at.Addr, at.Slot)
		if verdict != tt.verdict || reason != tt.reason {
			t.Errorf("%s: got %v, %v; want %v, %v", name, verdict, reason, tt.verdict, tt.reason)
		}
	}
}
