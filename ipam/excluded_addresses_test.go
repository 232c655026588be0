// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func onSegment(r *AttachRequest)  { r.Segment = true }
func routed(r *AttachRequest)     { r.SpareLast = true }
func onOldLinux(r *AttachRequest) { r.SpareFirst = true }
func ofItsBlock(r *AttachRequest) { r.BlockMask = true }
func hostHas(r *AttachRequest) {
	r.HostAddrs = []netip.Addr{netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("192.0.2.1")}
}
func fixedGateway(s *pool.Spec)   { s.BlockSize, s.Gateway.Addr = 30, s.CIDR.Addr().Next() }
func firstIsGateway(s *pool.Spec) { s.BlockSize, s.Gateway.First = 30, true }
func smallest(s *pool.Spec)       { s.BlockSize = s.CIDR.Addr().BitLen() }

// Containers start until no address is left.
func TestWhichAddressesARequestGets(t *testing.T) {
	for name, tt := range map[string]struct {
		cidr string
		spec func(*pool.Spec)
		ask  []func(*AttachRequest)
		want string // last octets
	}{
		"all":                              {"10.0.0.0/29", size(30), nil, "0 1 2 3 4 5 6 7"},
		"a segment":                        {"10.0.0.0/29", size(30), []func(*AttachRequest){onSegment}, "1 2 3 4 5 6"},
		"a segment with a gateway":         {"10.0.0.0/29", fixedGateway, []func(*AttachRequest){onSegment}, "2 3 4 5 6"},
		"a segment, blocks of one address": {"10.0.0.0/30", smallest, []func(*AttachRequest){onSegment}, "1 2"},
		"a segment with the block's mask":  {"10.0.0.0/29", firstIsGateway, []func(*AttachRequest){onSegment, ofItsBlock}, "1 2 5 6"},
		"a segment of two addresses":       {"10.0.0.0/31", size(31), []func(*AttachRequest){onSegment}, "0 1"},
		"a segment of one address":         {"10.0.0.0/32", size(32), []func(*AttachRequest){onSegment}, "0"},
		"routed":                           {"10.0.0.0/29", size(30), []func(*AttachRequest){routed}, "0 1 2 3 4 5 6"},
		"routed, blocks of one address":    {"10.0.0.0/30", smallest, []func(*AttachRequest){routed}, "0 1 2"},
		"routed, with the block's mask":    {"10.0.0.0/29", firstIsGateway, []func(*AttachRequest){routed, ofItsBlock}, "1 2 5 6"},
		"routed, before Linux 5.14":        {"10.0.0.0/29", size(30), []func(*AttachRequest){routed, onOldLinux}, "1 2 3 4 5 6"},
		"routed, two addresses":            {"10.0.0.0/31", size(31), []func(*AttachRequest){routed, onOldLinux}, "0 1"},
		"routed, one address":              {"10.0.0.0/32", size(32), []func(*AttachRequest){routed}, "0"},
		"the host has one":                 {"10.0.0.0/30", size(30), []func(*AttachRequest){hostHas}, "0 1 3"},
		"the host has one of a segment":    {"10.0.0.0/30", size(30), []func(*AttachRequest){hostHas, onSegment}, "1"},
		"the host has one, routed":         {"10.0.0.0/30", size(31), []func(*AttachRequest){hostHas, routed}, "0 1"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.pool("v4", tt.cidr, tt.spec)
			var got []int
			for i := 0; ; i++ {
				r := request(pod("node-a", fmt.Sprint("u", i), fmt.Sprint("c", i)), 1, 0)
				for _, ask := range tt.ask {
					ask(&r)
				}
				a, err := w.attach(w.c, r)
				if errors.Is(err, ErrExhausted) {
					break
				}
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, int(a[0].As4()[3]))
			}
			slices.Sort(got)
			if s := strings.Trim(fmt.Sprint(got), "[]"); s != tt.want {
				t.Errorf("got %s, want %s", s, tt.want)
			}
			w.verify()
		})
	}
}

// A pod that asks for the broadcast address of a routed prefix gets it, and keeps it when it no longer asks.
func TestBroadcastAddressOnRequest(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/29", size(30))
	asking, next := with(request(pod("node-a", "u1", "c1"), 0, 0), "10.0.0.7"), request(pod("node-a", "u1", "c1"), 1, 0)
	for _, r := range []AttachRequest{asking, next} {
		routed(&r)
		if got, err := w.attach(w.c, r); err != nil || fmt.Sprint(got) != "[10.0.0.7]" {
			t.Errorf("with the static addresses %v: %v, %v", r.Addrs, got, err)
		}
	}
	w.verify()
}

func TestSegmentOfIPv6(t *testing.T) {
	w := newWorld(t)
	w.pool("v6", "fd00::/126", size(126))
	r := request(pod("node-a", "u1", "c1"), 0, 3)
	r.Segment = true
	got, err := w.attach(w.c, r)
	if want := "[fd00::1 fd00::2 fd00::3]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v, want %s", got, err, want)
	}
}

// An ADD, STATUS and the figures name the same reserved addresses (INV-13).
func TestExcludedIsExplained(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/30", size(30))
	w.reserve("r", "10.0.0.1/32")
	r := request(pod("node-a", "u1", "c1"), 1, 0)
	r.Segment, r.HostAddrs = true, []netip.Addr{netip.MustParseAddr("10.0.0.2")}
	for what, err := range map[string]error{
		"ADD":    func() error { _, err := w.attach(w.c, r); return err }(),
		"STATUS": w.c.Ready(t.Context(), r.AutoAssignRequest),
	} {
		if !errors.Is(err, ErrExhausted) || !strings.Contains(err.Error(), "1 excluded, 3 skipped") {
			t.Errorf("%s: %v", what, err)
		}
	}
	u, err := w.c.Utilization(t.Context())
	if err != nil || u.Pools[0].Reserved.Int64() != 1 || u.Pools[0].Available.Int64() != 3 {
		t.Errorf("%+v, %v", u, err)
	}
	r.Segment = false
	if err := w.c.Ready(t.Context(), r.AutoAssignRequest); err != nil {
		t.Errorf("a network that is no segment: %v", err)
	}
}

func TestAddressOfANodeIsNotGivenOnRequest(t *testing.T) {
	for name, wantErr := range map[string]error{pool.ClusterReservation: ErrReserved, pool.ClusterReservation + "-2": ErrReserved, pool.ClusterReservation + "-mine": nil} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/29", size(29))
		w.reserve(name, "10.0.0.2/32")
		if _, err := w.attach(w.c, with(request(pod("node-a", "u1", "c1"), 0, 0), "10.0.0.2")); !errors.Is(err, wantErr) {
			t.Errorf("reserved by %s: %v, want %v", name, err, wantErr)
		}
	}
}

// A given address that the interface could not use is refused with the reason. An owner that has such an
// address keeps it, also when the same container or its pod comes again (INV-2).
func TestGivenAndExcluded(t *testing.T) {
	for addr, why := range map[string]string{
		"10.0.0.0": "the network address of 10.0.0.0/29", "10.0.0.7": "the broadcast address of 10.0.0.0/29", "10.0.0.2": "it is an address of node node-a",
	} {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/29", size(30))
		r := with(request(pod("node-a", "u1", "c1"), 0, 0), addr)
		excluded := r
		onSegment(&excluded)
		hostHas(&excluded)
		if _, err := w.attach(w.c, excluded); !errors.Is(err, ErrReserved) || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v", addr, err)
		}
		w.create(w.attach(w.c, r)) // before the host had it, by a version that knew no segments
		if got, err := w.attach(w.c, excluded); err != nil || got[0].String() != addr {
			t.Errorf("%s, the ADD again: %v, %v", addr, got, err)
		}
		excluded.Addrs = nil
		excluded.Num4 = 1
		if got, err := w.attach(w.c, excluded); err != nil || got[0].String() != addr {
			t.Errorf("%s, any address: %v, %v", addr, got, err)
		}
		w.verify()
	}
}

// The ends of a segment are no addresses for a host. With the block's mask each block is a segment, and a widened
// pool still has pods in the segment that it was before.
func TestEndsOfOtherSegmentsAreNotGivenOnRequest(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/29", firstIsGateway)
	w.pool("wide", "10.1.0.0/29", size(30))
	w.mustGet(w.c, with(request(pod("node-a", "u0", "c0"), 0, 0), "10.1.0.1"))
	w.create(nil, w.edit("wide", toCIDR("10.1.0.0/28")))
	for addr, hasBlockMask := range map[string]bool{"10.0.0.3": true, "10.1.0.7": false} {
		r := with(request(pod("node-a", addr, addr), 0, 0), addr)
		r.Segment, r.BlockMask = true, hasBlockMask
		if _, err := w.attach(w.c, r); !errors.Is(err, ErrReserved) {
			t.Errorf("%s: %v, want ErrReserved", addr, err)
		}
		r.Segment, r.BlockMask = false, false
		w.mustGet(w.c, r)
	}
}
