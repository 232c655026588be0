// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"errors"
	"maps"
	"net/netip"
	"testing"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

var unmasked = pool.Reservation{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.99.0.1/24")}}

const blockA = "block 10.64.0.64/29"

var objectCases = []struct {
	name     string
	plant    func(t *testing.T, s *stage)
	want     []finding
	severity Severity // if it is not the usual one of the code
}{
	{name: "sound", plant: func(*testing.T, *stage) {}},
	{name: "empty store", plant: func(_ *testing.T, s *stage) { *s = stage{} }},
	{
		name: "object that does not decode",
		plant: func(_ *testing.T, s *stage) {
			s.Unreadable = append(s.Unreadable, snapshot.Unreadable{Object: problem.About(problem.KindBlock, "10-64-0-72-29"), Err: errors.New("cut short")})
		},
		want: []finding{{UnreadableObject, "block 10-64-0-72-29", "cut short"}},
	},
	{
		name: "INV-2 line that does not parse",
		plant: func(t *testing.T, s *stage) {
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Slots[0] = "1 haunted x" }))
		},
		want: []finding{{UnreadableLine, blockA, `line "1 haunted x": slot line: 3 tokens; want ordinal, state, handle, sequence`}},
	},
	{
		name: "INV-4 ordinal in no state",
		plant: func(t *testing.T, s *stage) {
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Queue = "0,2-3,5-6" }))
		},
		want: []finding{{UnreadableLine, blockA, "ordinal 7 is neither free nor in a line"}},
	},
	{
		name: "INV-4 value that breaks its own rules",
		plant: func(_ *testing.T, s *stage) {
			b := s.Blocks[0]
			b.Seq = 1015
			s.Blocks[0] = b
		},
		want: []finding{{BlockInvalid, blockA, "block 10.64.0.64/29: ordinal 1 has sequence 1020 above the block's 1015"}},
	},
	{
		name: "format of a newer version",
		plant: func(t *testing.T, s *stage) {
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Format = 7 }))
		},
		want: []finding{{
			NewerFormat, blockA,
			"block 10.64.0.64/29 has format 7, this version writes up to 1: block format is newer than this version can write (upgrade allod on this host)",
		}},
	},
	{
		name: "a machine has answered a probe",
		plant: func(t *testing.T, s *stage) {
			const line = "1 allocated foreign.10.64.0.65 1020 type=foreign mac=02:00:00:00:00:01"
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Slots[0] = line }))
		},
		want: []finding{{ForeignAddresses, "pool default-v4", "other machines use 1 of its IPs: 10.64.0.65 (MAC 02:00:00:00:00:01)"}},
	},
	{
		name: "allocated without a handle",
		plant: func(t *testing.T, s *stage) {
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Slots[0] = "1 allocated - 1020 type=workload" }))
		},
		want: []finding{{UnknownOwner, blockA, "address 10.64.0.65 is allocated without a handle"}},
	},
	{
		name: "INV-1 address in two blocks, case C8",
		plant: func(t *testing.T, s *stage) {
			inner := snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) {
				w.CIDR, w.Affinity, w.ClaimedAt, w.Sequence = "10.64.0.64/30", "", "", "2020"
				w.Queue, w.Slots = "0,2-3", []string{snapshottest.LineOther}
			}))
			s.Blocks = append(s.Blocks, inner)
			s.Pools = pool.DecideStatus(s.Pools, []netip.Prefix{inner.CIDR})
		},
		want: []finding{
			{PoolNotAllocatable, "pool default-v4", "BlockSizeConflict: block 10.64.0.64/30 has another size than spec.blockSize 29 (blocks of other sizes: 1); set spec.blockSize to 30, or release them"},
			{BlockOutsidePool, "block 10.64.0.64/30", "pool default-v4 is 10.64.0.0/16 in blocks of /29"},
			{OverlappingBlocks, "block 10.64.0.64/30", "it lies in block 10.64.0.64/29 of pool default-v4; its own pool is default-v4"},
			{DuplicateAddress, "address 10.64.0.65", "allocated to pod shop/web-0 in block 10.64.0.64/29 and to pod shop/web-1 in block 10.64.0.64/30"},
		},
	},
	{
		name: "one block stored twice",
		plant: func(t *testing.T, s *stage) {
			s.Blocks = append(s.Blocks, snapshottest.Stored(t, snapshottest.Wire(nil)))
		},
		want: []finding{
			{OverlappingBlocks, blockA, "it lies in block 10.64.0.64/29 of pool default-v4; its own pool is default-v4"},
			{DuplicateAddress, "address 10.64.0.65", "allocated to pod shop/web-0 in block 10.64.0.64/29 and to pod shop/web-0 in block 10.64.0.64/29"},
		},
	},
	{
		name: "INV-1 gateway that a pod has",
		plant: func(_ *testing.T, s *stage) {
			p := s.Pools[0]
			p.Spec.Gateway = pool.Gateway{Addr: netip.MustParseAddr("10.64.0.65")}
			s.Pools[0] = p
		},
		want: []finding{{GatewayInUse, "address 10.64.0.65", "it is the gateway of pool default-v4 and allocated to pod shop/web-0, handle net.3f9c"}},
	},
	{
		name: "an address outside the ranges",
		plant: func(_ *testing.T, s *stage) {
			s.Pools[0].Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.64.0.0-10.64.0.64", "10.64.0.66-10.64.255.255"}}}
			s.Pools[0].Spec = s.Pools[0].Spec.WithDefaults()
		},
		want: []finding{{OutsideRanges, "address 10.64.0.65", "it is in no range of pool default-v4, and is allocated to pod shop/web-0 on node node-a"}},
	},
	{
		name: "addresses of machines in a pool",
		plant: func(_ *testing.T, s *stage) {
			s.Pools[0].Spec.Gateway.Addr = netip.MustParseAddr("10.64.0.1")
			s.Reservations = []pool.Reservation{{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.1.0/24")}}}
			for _, a := range []string{"127.0.0.1", "10.64.0.1", "10.64.1.9", "10.64.2.9", "10.64.2.10"} {
				s.Occupied = append(s.Occupied, pool.Occupied{CIDR: netip.MustParsePrefix(a + "/32"), By: "node node-a"})
			}
		},
		want: []finding{{HostAddressInPool, "pool default-v4", "it contains 10.64.2.9 of node node-a, 10.64.2.10 of node node-a"}},
	},
	{
		name: "addresses of machines in a pool that hands out nothing",
		plant: func(_ *testing.T, s *stage) {
			s.Pools[0].Spec.Disabled = true
			s.Pools = pool.DecideStatus(s.Pools, nil)
			s.Occupied = []pool.Occupied{{CIDR: netip.MustParsePrefix("10.64.2.9/32"), By: "this host"}}
		},
	},
	{
		name:  "the reserved address of a node in a pool with VXLAN (case T53)",
		plant: func(_ *testing.T, s *stage) { s.tunnelAroundNode(datastore.NetworkEnabled) },
		want: []finding{{
			PoolRefused, "node node-a",
			"10.64.2.9 of node node-a overlaps pool default-v4 (10.64.0.0/16), so pods cannot use these addresses, and the rest of the pool works; move node node-a out of the pool, or use a pool with another range",
		}},
	},
	{
		name:  "a pod has the reserved address of a node",
		plant: func(_ *testing.T, s *stage) { s.occupy("10.64.0.65/32", "node node-c") },
		want:  []finding{{OccupiedAddress, "address 10.64.0.65", "it belongs to node node-c, and is allocated to pod shop/web-0 on node node-a"}},
	},
	{
		name: "two nodes have one underlay address, and another address in common",
		plant: func(_ *testing.T, s *stage) {
			for _, name := range []string{"node-c", "node-d"} {
				s.Occupied = append(s.Occupied,
					pool.Occupied{CIDR: netip.MustParsePrefix("192.0.2.2/32"), By: "node " + name, Kind: "Node", Name: name},
					pool.Occupied{CIDR: netip.MustParsePrefix("172.17.0.1/32"), By: "node " + name, Kind: "Node", Name: name, Secondary: true})
			}
		},
		want: []finding{{OccupiedAddress, "address 192.0.2.2", "it belongs to the nodes node-c, node-d"}},
	},
	{
		name: "two nodes behind NAT have one private address",
		plant: func(_ *testing.T, s *stage) {
			for name, public := range map[string]string{"node-c": "198.51.100.3/32", "node-d": "198.51.100.4/32"} {
				for _, cidr := range []string{"192.168.1.2/32", public} {
					s.Occupied = append(s.Occupied, pool.Occupied{CIDR: netip.MustParsePrefix(cidr), By: "node " + name, Kind: "Node", Name: name})
				}
			}
		},
	},
	{
		name:  "a pod has an address in a reserved range of Services",
		plant: func(_ *testing.T, s *stage) { s.occupy("10.64.0.64/31", "ServiceCIDR more") },
		want:  []finding{{OccupiedAddress, "address 10.64.0.65", "it belongs to ServiceCIDR more, and is allocated to pod shop/web-0 on node node-a"}},
	},
	{
		name:  "a pool with VXLAN around a node, without nodeNetwork",
		plant: func(_ *testing.T, s *stage) { s.tunnelAroundNode("") },
	},
	{
		name: "a pool with VXLAN around the only host",
		plant: func(_ *testing.T, s *stage) {
			s.tunnelAroundNode(datastore.NetworkEnabled)
			s.Embedded = true
		},
	},
	{
		name:  "pool of a block is gone",
		plant: func(_ *testing.T, s *stage) { s.Pools = nil },
		want:  []finding{{PoolMissing, blockA, `its pool "default-v4" does not exist; 1 of its addresses is allocated`}},
	},
	{
		name: "block outside its pool",
		plant: func(_ *testing.T, s *stage) {
			p := snapshottest.Pool()
			p.Spec.CIDR = netip.MustParsePrefix("10.65.0.0/16")
			s.Pools = pool.DecideStatus([]pool.Pool{p}, nil)
		},
		want: []finding{{BlockOutsidePool, blockA, "pool default-v4 is 10.65.0.0/16 in blocks of /29"}},
	},
	{
		name: "labels that disagree with the content",
		plant: func(_ *testing.T, s *stage) {
			l := maps.Clone(s.Blocks[0].Labels)
			delete(l, v1alpha1.NodeLabel("node-a"))
			l["ipam.allod.io/empty"] = "true"
			l[v1alpha1.LabelSpace] = "full"
			l["somebody.example/else"] = "kept"
			s.Blocks[0].Labels = l
		},
		want: []finding{{
			LabelsDisagree, blockA,
			`ipam.allod.io/empty is "true", want "false"; ipam.allod.io/space is "full", want "free"; ` +
				v1alpha1.NodeLabel("node-a") + " is missing, want \"\"",
		}},
	},
	{
		name: "label of a node that has nothing here",
		plant: func(_ *testing.T, s *stage) {
			s.Blocks[0].Labels = maps.Clone(s.Blocks[0].Labels)
			s.Blocks[0].Labels[v1alpha1.NodeLabel("node-z")] = ""
		},
		want: []finding{{LabelsDisagree, blockA, v1alpha1.NodeLabel("node-z") + " should not be set"}},
	},
	{
		name: "INV-13 space label that knows a reservation which is gone",
		plant: func(t *testing.T, s *stage) {
			all := pool.Reservation{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.0.64/29")}}
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(nil), all)
		},
		want: []finding{{LabelsDisagree, blockA, `ipam.allod.io/space is "reserved", want "free"`}},
	},
	{
		name: "space label that promises too much is no problem",
		plant: func(_ *testing.T, s *stage) {
			s.Reservations = []pool.Reservation{{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.0.64/29")}}}
		},
	},
	{
		name:  "INV-6 block names an owner that has no affinity",
		plant: func(_ *testing.T, s *stage) { s.Affinities = nil },
		want:  []finding{{AffinityMissing, blockA, "it names host:node-a, which has no affinity for it"}},
	},
	{
		name:  "INV-6 affinity is given up while its block names it",
		plant: func(_ *testing.T, s *stage) { s.Affinities[0].State = datastore.PendingDeletion },
		want:  []finding{{AffinityReleasing, blockA, "it names host:node-a, whose affinity is pendingDeletion"}},
	},
	{
		name:  "claim not finished",
		plant: func(_ *testing.T, s *stage) { s.Affinities[0].State = datastore.Pending },
		want:  []finding{{AffinityPending, "affinity 10.64.0.64/29 of host:node-a", "it is pending although its block names it"}},
	},
	{
		name: "claim without a block yet",
		plant: func(_ *testing.T, s *stage) {
			s.Affinities = append(s.Affinities, snapshottest.Claim("node-b", "10.64.0.72/29", datastore.Pending, 0))
		},
		want: []finding{{AffinityPending, "affinity 10.64.0.72/29 of host:node-b", "it is pending and its block does not exist yet"}},
	},
	{
		name: "block of a confirmed affinity is gone",
		plant: func(_ *testing.T, s *stage) {
			s.Affinities = append(s.Affinities, snapshottest.Claim("node-b", "10.64.0.72/29", datastore.Confirmed, 5))
		},
		want: []finding{{BlockMissing, "affinity 10.64.0.72/29 of host:node-b", "it is confirmed and its block does not exist, so the block is closed until node node-b records it again"}},
	},
	{
		name: "release cut short after the block went",
		plant: func(_ *testing.T, s *stage) {
			s.Affinities = append(s.Affinities, snapshottest.Claim("node-b", "10.64.0.72/29", datastore.PendingDeletion, 5))
		},
		want: []finding{{AffinityStale, "affinity 10.64.0.72/29 of host:node-b", "it is pendingDeletion and its block is gone"}},
	},
	{
		name: "INV-15 affinity above its block",
		plant: func(_ *testing.T, s *stage) {
			s.Affinities[0].BlockSeq = 4000
		},
		want: []finding{{AffinityAhead, "affinity 10.64.0.64/29 of host:node-a", "it was claimed at sequence 4000, the block is at 1020"}},
	},
	{
		name:  "affinity names another pool",
		plant: func(_ *testing.T, s *stage) { s.Affinities[0].Pool = "other" },
		want:  []finding{{AffinityPool, "affinity 10.64.0.64/29 of host:node-a", `it names pool "other", the block pool "default-v4"`}},
	},
	{
		name: "block taken over, old affinity left",
		plant: func(_ *testing.T, s *stage) {
			s.Affinities = append(s.Affinities, snapshottest.Claim("node-b", "10.64.0.64/29", datastore.Confirmed, 900))
		},
		want: []finding{{AffinityStale, "affinity 10.64.0.64/29 of host:node-b", "it is confirmed, the block names host:node-a"}},
	},
	{
		name: "case D9 two affinities of one block both route",
		plant: func(_ *testing.T, s *stage) {
			s.Affinities = append(s.Affinities, snapshottest.Claim("node-b", "10.64.0.64/29", datastore.Confirmed, 1010))
		},
		want: []finding{{
			AffinityAmbiguous, "affinity 10.64.0.64/29 of host:node-b",
			"it is confirmed at sequence 1010, the block names host:node-a, confirmed at 1000",
		}},
	},
	{
		name: "block given up, affinity left",
		plant: func(t *testing.T, s *stage) {
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Affinity, w.ClaimedAt = "", "" }))
		},
		want: []finding{{BlockMissing, "affinity 10.64.0.64/29 of host:node-a", "it is confirmed and its block belongs to no node, so the block is closed until node node-a records it again"}},
	},
	{
		name: "case D10 overlapping pools",
		plant: func(_ *testing.T, s *stage) {
			late := snapshottest.Pool()
			late.Name = "late"
			late.Spec.CIDR = netip.MustParsePrefix("10.64.128.0/17")
			s.Pools = pool.DecideStatus(append(s.Pools, late), nil)
		},
		want: []finding{{
			PoolNotAllocatable, "pool late",
			"CIDROverlap: 10.64.128.0/17 overlaps pool default-v4 (10.64.0.0/16), which goes first",
		}},
	},
	{
		name: "a split that was cut short before the pool was closed",
		plant: func(t *testing.T, s *stage) {
			s.Pools = pool.DecideStatus(append(s.Pools, parts(t, s.Pools[0])...), nil)
		},
		want: []finding{{PoolSplit, "pool default-v4", "it is being split into default-v4-0, default-v4-1"}},
	},
	{
		name: "a split that was cut short after the block, and before its claim, was named anew",
		plant: func(t *testing.T, s *stage) {
			s.Pools = pool.DecideStatus(append(s.Pools, parts(t, s.Pools[0])...), nil)
			s.Pools[0].Deleting = true
			s.Pools = pool.DecideStatus(s.Pools, nil)
			b := s.Blocks[0].Block
			b.Pool = "default-v4-0"
			s.Blocks[0] = snapshot.Block{Block: b, Labels: v1alpha1.FromBlock(b).Labels}
		},
		want: []finding{{PoolSplit, "pool default-v4", "it is being split into default-v4-0, default-v4-1"}},
	},
	{
		name: "disabled pool is no problem",
		plant: func(_ *testing.T, s *stage) {
			s.Pools[0].Spec.Disabled = true
			s.Pools = pool.DecideStatus(s.Pools, nil)
		},
	},
	{
		name:  "INV-13 stored admission is not what Admit decides",
		plant: func(_ *testing.T, s *stage) { s.Pools[0].Spec.Disabled = true; s.Pools[0].Generation = 2 },
		want:  []finding{{PoolStatusOutdated, "pool default-v4", "status is OK for generation 1; it should be Disabled for generation 2"}},
	},
	{
		name:  "pool that nobody has looked at",
		plant: func(_ *testing.T, s *stage) { s.Pools[0].Status = pool.Status{} },
		want:  []finding{{PoolStatusOutdated, "pool default-v4", "the collector has not activated it yet; its status should be OK"}},
	},
	{
		name:  "pool whose status was removed",
		plant: func(_ *testing.T, s *stage) { s.Pools[0].Status = pool.Status{Finalizer: true} },
		want: []finding{{
			PoolStatusOutdated, "pool default-v4",
			"its status was removed, or its activation was interrupted; its status should be OK",
		}},
	},
	{
		name:  "pool whose finalizer was removed",
		plant: func(_ *testing.T, s *stage) { s.Pools[0].Status.Finalizer = false },
		want:  []finding{{PoolStatusOutdated, "pool default-v4", "its finalizer ipam.allod.io/pool is missing"}},
	},
	{
		name: "pool in use without a finalizer, which its admission does not put back",
		plant: func(_ *testing.T, s *stage) {
			s.Pools[0].Spec.Disabled, s.Pools[0].Status = true, pool.Status{}
			s.Pools = pool.DecideStatus(s.Pools, nil)
		},
		want: []finding{{PoolUnprotected, "pool default-v4", "its finalizer ipam.allod.io/pool is missing and blocks of it exist"}},
	},
	{
		name:  "deletion that nobody carries out",
		plant: func(_ *testing.T, s *stage) { s.Pools[0].Deleting, s.Pools[0].Generation = true, 2 },
		want:  []finding{{PoolTerminating, "pool default-v4", "status is OK for generation 1; it should be Terminating for generation 2"}},
	},
	{
		name: "deletion under way is no problem",
		plant: func(_ *testing.T, s *stage) {
			s.Pools[0].Deleting = true
			s.Pools = pool.DecideStatus(s.Pools, nil)
		},
		want:     []finding{{PoolTerminating, "pool default-v4", "it is being deleted, and allocates no new IP addresses"}},
		severity: SeverityNotice,
	},
	{
		name: "invalid pool",
		plant: func(_ *testing.T, s *stage) {
			s.Pools[0].Spec.AssignmentMode = "Sometimes"
			s.Pools = pool.DecideStatus(s.Pools, nil)
		},
		want: []finding{
			{PoolInvalid, "pool default-v4", `spec.assignmentMode: unknown mode "Sometimes"; use Automatic or Manual`},
			{PoolNotAllocatable, "pool default-v4", `Invalid: spec.assignmentMode: unknown mode "Sometimes"; use Automatic or Manual`},
		},
	},
	{
		name: "invalid reservation",
		plant: func(_ *testing.T, s *stage) {
			s.Reservations = []pool.Reservation{unmasked}
		},
		want: []finding{{ReservationInvalid, "reservation r", unmasked.Validate().Error()}},
	},
	{
		name: "hosts that conflict, or are in no pool",
		plant: func(_ *testing.T, s *stage) {
			host := func(mac, addr string) pool.MACReservation {
				return pool.MACReservation{MAC: "02:00:00:00:00:" + mac, Addrs: []netip.Addr{netip.MustParseAddr(addr)}}
			}
			s.Reservations = []pool.Reservation{{Name: "r", Hosts: []pool.MACReservation{host("01", "10.64.9.1"), host("02", "10.64.9.1"), host("03", "192.0.2.1")}}}
		},
		want: []finding{
			{HostConflict, "reservation r", "10.64.9.1 has two MAC addresses: it is listed for MAC address 02:00:00:00:00:01 in IPReservation r and for MAC address 02:00:00:00:00:02 in IPReservation r; remove one of them"},
			{HostOutsidePools, "reservation r", "192.0.2.1, the IP of MAC address 02:00:00:00:00:03 in IPReservation r, is in no pool"},
		},
	},
	{
		name: "configuration that breaks its rules",
		plant: func(_ *testing.T, s *stage) {
			s.Config = &datastore.Config{AutoAllocateBlocks: true, MaxBlocksPerHost: -1}
		},
		want: []finding{{ConfigurationFaulty, "configuration default", "spec.maxBlocksPerHost: -1 is negative; 0 means 20"}},
	},
}

func parts(t *testing.T, p pool.Pool) []pool.Pool {
	t.Helper()
	out, err := pool.Split(p, 2, nil)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// tunnelAroundNode gives the pool VXLAN, and a node a reserved address of the pool.
func (s *stage) tunnelAroundNode(network datastore.NodeNetwork) {
	addr := netip.MustParsePrefix("10.64.2.9/32")
	s.Config = new(datastore.ConfigDefaults())
	s.Config.NodeNetwork, s.Pools[0].Spec.VXLANMode = network, pool.Always
	s.Reservations = []pool.Reservation{{Name: "r", CIDRs: []netip.Prefix{addr}}}
	s.Occupied = []pool.Occupied{{CIDR: addr, By: "node node-a", Kind: "Node", Name: "node-a"}}
}

// occupy gives a machine or the Services a reserved range of the pool.
func (s *stage) occupy(cidr, by string) {
	s.Occupied = []pool.Occupied{{CIDR: netip.MustParsePrefix(cidr), By: by}}
	s.Reservations = []pool.Reservation{{Name: "r", CIDRs: []netip.Prefix{s.Occupied[0].CIDR}}}
}

func TestANodeRightlyHasOnlyItsOwnTunnelAddress(t *testing.T) {
	slot := block.Slot{Type: block.VXLANTunnel, Active: block.Owner{Node: "a"}}
	for o, want := range map[pool.Occupied]bool{{Kind: "Node", Name: "a"}: true, {Kind: "Node", Name: "b"}: false, {Kind: "ServiceCIDR", Name: "a"}: false} {
		if isTunnelOf(o, slot) != want {
			t.Errorf("%+v: want %t", o, want)
		}
	}
}
