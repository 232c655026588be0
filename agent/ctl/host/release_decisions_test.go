// SPDX-License-Identifier: Apache-2.0

package host

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// What is not known to have stopped stays (INV-2), and a container keeps all it has or nothing (INV-9).
func TestDecisions(t *testing.T) {
	s := snapshottest.Sound(t)
	s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) {
		w.Queue, w.Slots = "0", []string{
			"1 allocated front.3f9c 1011 type=workload net=front cid=3f9c if=eth0 node=old-name",
			"2 allocated back.3f9c 1012 type=workload net=back cid=3f9c if=eth1 node=old-name",
			"3 allocated front.beef 1013 type=workload net=front cid=beef if=eth0 node=node-a",
			"4 cooling - 1010 type=workload released=2026-12-01T10:03:11Z last=front.77aa net=front cid=77aa if=eth0 node=node-a",
			"5 allocated lb-3f 1014 type=loadBalancer",
			"6 allocated mine 1015 type=workload cid=3f9c",
			"7 what is this",
		}
	}))
	beef := map[string]string{"beef": "process 7 (conmon)"}
	on := func(addr string) map[netip.Addr]string {
		return map[netip.Addr]string{netip.MustParseAddr(addr): "network namespace /run/netns/x"}
	}
	for name, tc := range map[string]struct {
		evidence containers.Evidence
		want     string // of 1, 2, 3, 5, 6, 7
	}{
		"nothing runs":                        {containers.Evidence{}, "released released released kept kept kept"},
		"a process names one":                 {containers.Evidence{Containers: beef}, "released released in-use kept kept kept"},
		"an interface has one of its two":     {containers.Evidence{Addresses: on("10.64.0.66")}, "in-use in-use released kept kept kept"},
		"both":                                {containers.Evidence{Containers: beef, Addresses: on("10.64.0.65")}, "in-use in-use in-use kept kept kept"},
		"an interface has what is no sandbox": {containers.Evidence{Addresses: on("10.64.0.70")}, "released released released kept kept kept"},
	} {
		var got []string
		shown := slices.DeleteFunc(slices.Collect(view.AddressRows(s)), func(r view.AddressRow) bool { return r.State != snapshot.StateAllocated })
		for i, f := range decideReleases(s, tc.evidence) {
			if diff := cmp.Diff(shown[i], f.row); diff != "" {
				t.Errorf("%s: %s (-show +release):\n%s", name, f.Addr, diff)
			}
			got = append(got, strings.ReplaceAll(f.result, " ", "-"))
			if (f.why == "") != (f.result == decisionRelease) {
				t.Errorf("%s: %s is %s, because %q", name, f.Addr, f.result, f.why)
			}
		}
		if diff := cmp.Diff(tc.want, strings.Join(got, " ")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	if diff := cmp.Diff([]string{"3f9c", "3f9c", "beef"}, containerIDs(s)); diff != "" {
		t.Errorf("containers (-want +got):\n%s", diff)
	}
}
