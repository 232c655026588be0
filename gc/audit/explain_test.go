// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// Whatever the collector says of an address has words, and no words are left over.
func TestReasonsHaveWords(t *testing.T) {
	said := map[owner.Reason]bool{owner.SiblingIsInUse: true} // which Scan finds, not Classify
	types := []block.Type{
		"", "newer", block.Workload, block.VM, block.Sticky, block.LoadBalancer, block.WindowsReserved, block.Foreign,
		block.IPIPTunnel, block.VXLANTunnel, block.VXLANV6Tunnel, block.WireguardTunnel, block.WireguardV6,
	}
	for _, typ := range types {
		for node := owner.Unknown; node <= owner.OutOfService; node++ {
			for ownerIs := owner.Unknown; ownerIs <= owner.Waiting; ownerIs++ {
				for _, grace := range []time.Duration{0, time.Minute} {
					_, reason := gc.Classify(typ, node, ownerIs, gc.Policy{Grace: grace}, time.Hour)
					said[reason] = true
					if text := Explain(reason, netip.Addr{}, block.Slot{Type: typ}, "15m", owner.Present, problem.Agent); text == "" || strings.Contains(text, "OWNER") || strings.Contains(text, "GRACE") {
						t.Fatalf("%s of type %q: %q", reason, typ, text)
					}
					if text := Explain(reason, netip.Addr{}, block.Slot{Type: typ}, "15m", owner.Absent, problem.Agent); strings.HasPrefix(text, "goes") || strings.Contains(text, "OWNER") {
						t.Fatalf("%s of type %q without a collector: %q", reason, typ, text)
					}
				}
			}
		}
	}
	if d := cmp.Diff(slices.Sorted(maps.Keys(said)), slices.Sorted(maps.Keys(reasonTexts))); d != "" {
		t.Errorf("reasons with words (-said +has):\n%s", d)
	}
}
