// SPDX-License-Identifier: Apache-2.0

package view

import (
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// who-has says what holds now, not what the collector would say when the grace period is
// over.
func TestHolderRow(t *testing.T) {
	off := datastore.ConfigDefaults()
	off.LeakGracePeriod = 0
	sibling := strings.NewReplacer("1 allocated", "2 allocated", "if=eth0", "if=eth1", "uid=95f1", "uid=aaaa").Replace(snapshottest.LineWeb0)
	const tunnel = "1 allocated ipip-node-a 1020 type=ipipTunnelAddress node=node-a"
	for _, tc := range []struct {
		name            string
		config          *datastore.Config
		is              map[string]owner.Presence
		node            owner.Presence
		slots           []string
		verdict, reason string
	}{
		{"its owner is there", nil, map[string]owner.Presence{"95f1": owner.Present}, owner.Present, nil, "kept", "OwnerExists"},
		{"it reports another address", nil, map[string]owner.Presence{"95f1": owner.Unreported}, owner.Present, nil, "kept", "OwnerExists"},
		{"it is being deleted", nil, map[string]owner.Presence{"95f1": owner.Terminating}, owner.Present, nil, "kept", "OwnerEnding"},
		{"it is gone", nil, nil, owner.Present, nil, "candidate", "OwnerGone"},
		{"it is gone, and nobody collects", &off, nil, owner.Present, nil, "kept", "CollectionOff"},
		{"it is gone from a silent node", nil, nil, owner.Silent, nil, "kept", "NodeSilent"},
		{"it is gone, its node is off, and nobody collects", &off, nil, owner.OutOfService, nil, "leaked", "NodeOutOfService"},
		{"INV-9 a sibling is in use", nil, map[string]owner.Presence{"aaaa": owner.Present}, owner.Present, []string{snapshottest.LineWeb0, sibling}, "candidate", "SiblingIsInUse"},
		{"a tunnel of a node that is off", nil, nil, owner.OutOfService, []string{tunnel}, "kept", "NodeExists"},
		{"a tunnel of a node that is gone", nil, nil, owner.Absent, []string{tunnel}, "leaked", "NodeGone"},
		{"a tunnel, and a pod there is left", nil, map[string]owner.Presence{"95f1": owner.Present}, owner.Absent, []string{tunnel, strings.Replace(snapshottest.LineWeb0, "1 ", "2 ", 1)}, "kept", "NodeHasPods"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := snapshottest.Sound(t)
			s.Config = tc.config
			if tc.slots != nil {
				s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) {
					w.Queue, w.Slots = map[int]string{1: "0,2-7", 2: "0,3-7"}[len(tc.slots)], tc.slots
				}))
			}
			at := s.Find(s.Blocks[0].Addr(1))[0]
			r := NewHolderRow(s, at, owners.Judge(s, snapshottest.Cast{Nodes: []string{"node-a"}, NodesAre: tc.node, Is: tc.is}, problem.Agent))
			if r.Verdict != tc.verdict || r.Reason != tc.reason || r.Why == "" {
				t.Errorf("%s, %s (%s); want %s, %s", r.Verdict, r.Reason, r.Why, tc.verdict, tc.reason)
			}
		})
	}
}

func TestHolderText(t *testing.T) {
	running := owners.Collector{Presence: owner.Present}
	for _, tc := range []struct {
		name       string
		node       owner.Presence
		collector  owners.Collector
		isOneBlock bool // the pool has no other block
		ordinal    int
		want       string // "" for none of the three additions
	}{
		{name: "leaked", node: owner.Present, collector: running, ordinal: 1, want: "CNI DEL"},
		{name: "leaked without a collector", node: owner.Present, collector: owners.Collector{Presence: owner.Absent}, ordinal: 1},
		{name: "dead node", node: owner.Silent, ordinal: 1, want: "kubectl taint node node-a node.kubernetes.io/out-of-service=nodeshutdown:NoExecute\n"},
		{name: "broadcast address", node: owner.Present, isOneBlock: true, ordinal: 7, want: "broadcast address"},
		{name: "last address of a block", node: owner.Present, ordinal: 7},
	} {
		s := snapshottest.Sound(t)
		s.At = time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
		at := s.Find(s.Blocks[0].Addr(1))[0]
		at.Addr = s.Blocks[0].Addr(tc.ordinal)
		if tc.isOneBlock {
			at.Pool.Spec.CIDR = at.Block.CIDR
		}
		j := owners.Judge(s, snapshottest.Cast{Nodes: []string{"node-a"}, NodesAre: tc.node}, problem.Agent)
		j.Collector = tc.collector
		row := NewHolderRow(s, at, j)
		var text strings.Builder
		HolderList{Addresses: []HolderRow{row}}.WriteText(&text, output.DefaultWidth)
		hasAddition := row.Advice+row.Warning != "" || strings.Contains(row.Why, "CNI DEL")
		if s.At = s.At.Add(time.Minute); NewHolderRow(s, at, j).Why != row.Why {
			t.Errorf("%s: the answer moves with the clock: %s", tc.name, row.Why)
		}
		if !strings.Contains(text.String(), tc.want) || hasAddition != (tc.want != "") {
			t.Errorf("%s: want %q in\n%s", tc.name, tc.want, &text)
		}
		for line := range strings.Lines(text.String()) {
			if len(line) > 120 {
				t.Errorf("%s: too wide: %s", tc.name, line)
			}
		}
	}
}
