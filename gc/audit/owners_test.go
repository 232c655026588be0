// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// In the sound store shop/web-0 (95f1) has 10.64.0.65 on node-a, since 10:02, and .68 cools.
var ownerCases = []struct {
	name  string
	plant func(t *testing.T, s *snapshot.Snapshot, c *snapshottest.Cast)
	want  []finding
	// notice: the first finding is one.
	notice bool
}{
	{name: "everybody is there", plant: func(*testing.T, *snapshot.Snapshot, *snapshottest.Cast) {}},
	{
		name:  "its pod is gone",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) { c.Pods = nil },
		want:  []finding{{LeakedAddress, "address 10.64.0.65", "allocated to pod shop/web-0 on node node-a since 2026-12-01T10:02:00Z, and that pod was deleted or has finished"}},
	},
	{
		name:   "it cannot have been gone for the grace period",
		plant:  func(_ *testing.T, s *snapshot.Snapshot, c *snapshottest.Cast) { c.Pods, s.At = nil, at("10:16:59") },
		want:   []finding{{LeakedAddress, "address 10.64.0.65", "allocated to pod shop/web-0 on node node-a since 2026-12-01T10:02:00Z, and that pod was deleted or has finished"}},
		notice: true,
	},
	{
		name: "case R10: it ended a moment ago",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			c.Pods, c.End = nil, map[string]time.Time{"95f1": at("11:55:00")}
		},
		want:   []finding{{LeakedAddress, "address 10.64.0.65", "allocated to pod shop/web-0 on node node-a since 2026-12-01T10:02:00Z, and that pod was deleted or has finished"}},
		notice: true,
	},
	{
		name: "the collection is off",
		plant: func(_ *testing.T, s *snapshot.Snapshot, c *snapshottest.Cast) {
			cfg := datastore.ConfigDefaults()
			cfg.LeakGracePeriod = 0
			c.Pods, s.Config = nil, &cfg
		},
		want: []finding{{LeakedAddress, "address 10.64.0.65", "allocated to pod shop/web-0 on node node-a since 2026-12-01T10:02:00Z, and that pod was deleted or has finished"}},
	},
	{
		name: "case D2: a pod of its name has taken its place, and has another address",
		plant: func(t *testing.T, s *snapshot.Snapshot, c *snapshottest.Cast) {
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) {
				w.Sequence, w.Queue, w.Slots = "1030", "0,3,5-7", []string{snapshottest.LineWeb0, lineAgain, snapshottest.LineCold}
			}))
			c.Pods = uses("ee01", "10.64.0.66")
		},
		want: []finding{{LeakedAddress, "address 10.64.0.65", "allocated to pod shop/web-0 on node node-a since 2026-12-01T10:02:00Z, and that pod was deleted or has finished"}},
	},
	{
		name: "it has a newer one for the same interface",
		plant: func(t *testing.T, s *snapshot.Snapshot, c *snapshottest.Cast) {
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) {
				w.Sequence, w.Queue, w.Slots = "1030", "0,3,5-7", []string{snapshottest.LineWeb0, strings.ReplaceAll(lineAgain, "ee01", "95f1"), snapshottest.LineCold}
			}))
			c.Pods, c.Reports = uses("95f1", "10.64.0.66"), true
		},
		want: []finding{{LeakedAddress, "address 10.64.0.65", "allocated to pod shop/web-0 on node node-a since 2026-12-01T10:02:00Z, and that pod has a newer address for interface eth0"}},
	},
	{
		name:  "its node is gone too",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) { c.Pods, c.Nodes = nil, nil },
		want: []finding{
			{LeakedAddress, "address 10.64.0.65", "allocated to pod shop/web-0 on node node-a since 2026-12-01T10:02:00Z, and that pod and its node no longer exist"},
			{NodeMissing, "node node-a", "the node no longer exists, but still owns 1 block"},
		},
	},
	{
		name:  "its node is not Ready",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) { c.Pods, c.NodesAre = nil, owner.Silent },
	},
	{
		name: "its node is out of service",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			c.Pods, c.NodesAre = nil, owner.OutOfService
		},
		want: []finding{{LeakedAddress, "address 10.64.0.65", "allocated to pod shop/web-0 on node node-a since 2026-12-01T10:02:00Z, and that pod was deleted or has finished, and its node is out of service"}},
	},
	{
		name: "INV-2 whether it exists cannot be told",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			c.Pods, c.Is = nil, map[string]owner.Presence{"95f1": owner.Unknown}
		},
	},
	{
		name: "used, and free in the store",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "10.64.0.66"), snapshottest.Running("web-2", "78", "10.64.9.9"))
		},
		want: []finding{
			{UsedNotAllocated, "address 10.64.0.66", "used by pod shop/web-1 on node node-a, and free in the store"},
			{UsedNotAllocated, "address 10.64.9.9", "used by pod shop/web-2 on node node-a, and free in the store"},
		},
	},
	{
		name: "used outside the ranges of a pool for Services",
		plant: func(_ *testing.T, s *snapshot.Snapshot, c *snapshottest.Cast) {
			lb := s.Pools[0]
			lb.Name, lb.UID = "lb", "lb"
			lb.Spec = pool.Spec{CIDR: netip.MustParsePrefix("10.99.0.0/24"), AllowedUses: []pool.Use{pool.UseLoadBalancer}}.WithDefaults()
			lb.Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.99.0.80/28"}}}
			s.Pools = append(s.Pools, lb)
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "10.99.0.30"), snapshottest.Running("web-2", "78", "10.99.0.81"))
		},
		want: []finding{{UsedNotAllocated, "address 10.99.0.81", "used by pod shop/web-2 on node node-a, and free in the store"}},
	},
	{
		name: "used outside the ranges of a pool for pods",
		plant: func(_ *testing.T, s *snapshot.Snapshot, c *snapshottest.Cast) {
			s.Pools[0].Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.64.0.0/24"}}}
			s.Reservations = append(s.Reservations, pool.Reservation{Name: "vms", Hosts: []pool.MACReservation{{MAC: "02:00:00:00:00:01", Addrs: []netip.Addr{netip.MustParseAddr("10.64.9.2")}}}})
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "10.64.9.1"), snapshottest.Running("web-2", "78", "10.64.9.2"))
			twin := snapshottest.Running("web-3", "79", "10.64.9.1") // Another plugin may use one range on every node.
			twin.Annotated = 1
			c.Pods = append(c.Pods, twin)
		},
		want: []finding{{UsedNotAllocated, "address 10.64.9.2", "used by pod shop/web-2 on node node-a, and reserved in the store"}},
	},
	{
		name: "used while it cools down",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "10.64.0.68"))
		},
		want: []finding{{UsedNotAllocated, "address 10.64.0.68", "used by pod shop/web-1 on node node-a, and cooling in the store"}},
	},
	{
		name: "INV-1 used by another pod than has it",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "10.64.0.65"))
		},
		want: []finding{{UsedByAnother, "address 10.64.0.65", "used by pod shop/web-1 on node node-a, and allocated to pod shop/web-0 on node node-a"}},
	},
	{
		name: "INV-1 two pods report an address of no pool, as after the pool was lost",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "192.0.2.1"), snapshottest.Running("web-2", "78", "192.0.2.1"))
		},
		want: []finding{{UsedTwice, "address 192.0.2.1", "used by pod shop/web-1 on node node-a and by pod shop/web-2 on node node-a"}},
	},
	{
		name: "INV-1 two pods report an unrecorded address, one of them on a secondary network",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			second := snapshottest.Running("web-2", "78", "10.64.0.66")
			second.Annotated = 1
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "10.64.0.66"), second)
		},
		want: []finding{
			{UsedNotAllocated, "address 10.64.0.66", "used by pod shop/web-1 on node node-a, and free in the store"},
			{UsedNotAllocated, "address 10.64.0.66", "used by pod shop/web-2 on node node-a, and free in the store"},
			{UsedTwice, "address 10.64.0.66", "used by pod shop/web-1 on node node-a and by pod shop/web-2 on node node-a"},
		},
	},
	{
		name: "INV-1 two pods report an address whose owner cannot be read",
		plant: func(t *testing.T, s *snapshot.Snapshot, c *snapshottest.Cast) {
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Slots[0] = "1 haunted x" }))
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "10.64.0.65"))
		},
		want: []finding{{UsedTwice, "address 10.64.0.65", "used by pod shop/web-0 on node node-a and by pod shop/web-1 on node node-a"}},
	},
	{
		name: "a terminating pod, the launchers of one VM and foreign secondary networks may share addresses",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			left, right := snapshottest.Running("left", "70", "192.0.2.3"), snapshottest.Running("right", "71", "192.0.2.3")
			left.Annotated, right.Annotated = 1, 1
			c.Pods = append(c.Pods, left, right, snapshottest.Running("web-1", "77", "192.0.2.1"), snapshottest.Running("web-2", "78", "192.0.2.1"),
				snapshottest.Running("virt-launcher-db-abcde", "79", "192.0.2.2"), snapshottest.Running("virt-launcher-db-fghij", "80", "192.0.2.2"))
			c.Is = map[string]owner.Presence{"77": owner.Terminating}
		},
	},
	{
		name: "what a pod that is being deleted reports may have been released",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "10.64.0.66"))
			c.Is = map[string]owner.Presence{"77": owner.Terminating}
		},
	},
	{
		name: "addresses of nodes, and of no pool, are others'",
		plant: func(_ *testing.T, _ *snapshot.Snapshot, c *snapshottest.Cast) {
			host := snapshottest.Running("proxy", "79", "10.64.0.66")
			host.HostNetwork = true
			c.Pods = append(c.Pods, host, snapshottest.Running("web-1", "77", "192.0.2.1"))
		},
	},
	{
		name: "INV-2 a block that cannot be read may have it",
		plant: func(_ *testing.T, s *snapshot.Snapshot, c *snapshottest.Cast) {
			s.Unreadable = []snapshot.Unreadable{{Object: problem.About(problem.KindBlock, "10-64-9-8-29")}}
			c.Pods = append(c.Pods, snapshottest.Running("web-1", "77", "10.64.9.9"))
		},
	},
	{
		name: "INV-2 an owner that cannot be read may be the pod",
		plant: func(t *testing.T, s *snapshot.Snapshot, _ *snapshottest.Cast) {
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Slots[0] = "1 haunted x" }))
		},
	},
}

const lineAgain = "2 allocated net.aa01 1030 type=workload since=2026-12-01T10:20:00Z net=net pod=shop/web-0 uid=ee01 cid=aa01 if=eth0 node=node-a"

func uses(uid, addr string) []ownerlookup.Pod {
	return []ownerlookup.Pod{snapshottest.Running("web-0", uid, addr)}
}

func at(clock string) time.Time { t, _ := time.Parse(time.RFC3339, "2026-12-01T"+clock+"Z"); return t }

func TestOwners(t *testing.T) {
	for _, tc := range ownerCases {
		t.Run(tc.name, func(t *testing.T) {
			s := snapshottest.Sound(t)
			s.At = at("12:00:00")
			c := snapshottest.Cast{Nodes: []string{"node-a"}, Pods: uses("95f1", "10.64.0.65")}
			tc.plant(t, &s, &c)
			var got []finding
			for i, p := range Owners(s, c) {
				got = append(got, finding{p.Code, p.Object, p.What})
				want := kinds[p.Code].severity
				if tc.notice && i == 0 {
					want = SeverityNotice
				}
				if p.Severity != want {
					t.Errorf("%s is a %s, want a %s", p.Object, p.Severity, want)
				}
				if a := p.Allocation; p.Code == LeakedAddress && (a == nil || a.Slot.Seq == 0 || a.Slot.Handle == "" || a.Slot.Active.PodUID == "") {
					t.Errorf("a leak without its identity: %+v", a)
				}
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("findings (-want +got):\n%s", diff)
			}
		})
	}
}
