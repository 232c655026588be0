// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// The library has its own rules for handles and DELs. Both tables must describe the same owners.
func TestTableAgreesWithLibrary(t *testing.T) {
	for _, row := range Table {
		k, rules := row.Kind, ipam.RulesOf(row.Type)
		if k.Noun != rules.Owner || k.MinGrace != rules.MinGrace || k.OutlivesPod() != (rules.AtDEL == ipam.DELKeeps) {
			t.Errorf("%s: the table has %+v, the library %+v", row.Type, k, rules)
		}
		if k.OutlivesPod() && (k.IsNamedBy == nil || k.GraceIfOff == 0) {
			t.Errorf("%s outlives its pod, so it needs IsNamedBy and GraceIfOff", row.Type)
		}
	}
}

func TestStaticPodWithAClaim(t *testing.T) {
	s := block.Slot{Type: block.Sticky, Active: block.Owner{Node: "node-a"}}
	for node, want := range map[Presence]Presence{Unknown: Absent, Absent: Absent, Present: NodeBound, Silent: NodeBound} {
		l := Lookup{
			Node:    func(string) Presence { return node },
			Owner:   func(Holder) Presence { return NodeBound },
			Keeping: func(Holder) Keeping { return Keeping{Keeper: Absent, Successor: Absent} },
		}
		if got := observeStickyPod(l, netip.Addr{}, &s).Owner; got != want {
			t.Errorf("node %v: %v, want %v", node, got, want)
		}
	}
}
