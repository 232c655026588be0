// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// neighbours is a cluster whose pod of node-b reports 10.0.0.2, which is not recorded.
type neighbours struct {
	*otherNodes
	faults              *memstore.Faults
	pods                []kube.PodState
	elsewhere           []ipam.Holding
	isSmall, isBorrowed bool
	errPods, errOther   error
}

func newNeighbours(t *testing.T) *neighbours {
	mem := memstore.New(memstore.Options{})
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()
	if _, err := mem.Store().Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec}); err != nil {
		t.Fatal(err)
	}
	store, faults := mem.Client("agent")
	c := &neighbours{faults: faults, isSmall: true}
	c.otherNodes = newOtherNodes("node-a", store, c, slog.New(slog.DiscardHandler))
	return c
}

func (c *neighbours) listSightings(context.Context) ([]sighting, bool, error) {
	return listSightings(c.pods), c.isSmall, c.errPods
}

func (c *neighbours) listElsewhere(context.Context, []netip.Addr) ([]ipam.Holding, error) {
	return c.elsewhere, c.errOther
}

func (c *neighbours) startPod() {
	c.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", func(p *kube.PodState) { p.Node = "node-b" })}
}

// An earlier result must not hide an address that has lost its record since (INV-1).
func TestWhenPodsOfOtherNodesAreComparedAgain(t *testing.T) {
	cidr := netip.MustParsePrefix("10.0.0.0/30")
	for name, tt := range map[string]struct {
		isLarge, isSeen, isLost, isBorrowed bool
		after                               time.Duration
		uid                                 string
	}{
		"after a loss":                       {isSeen: true, isLost: true, uid: "first"},
		"a young block was replaced":         {isSeen: true, uid: "second"},
		"an unseen block may be from before": {after: youngFor, uid: "first"},
		"a young block of another node":      {isBorrowed: true, uid: "first"},
		"a large cluster has shrunk":         {isLarge: true, after: largeFor, uid: "first"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newNeighbours(t)
			c.isSmall, c.isBorrowed = !tt.isLarge, tt.isBorrowed
			c.compareAtStart(t.Context())
			if tt.isSeen {
				_, _ = c.findUnrecorded(t.Context(), cidr, "first")
			}
			if tt.isLost {
				c.suspectLoss()
			}
			c.isSmall = true
			c.startPod()
			<-time.After(tt.after)
			for range 2 {
				if got, err := c.findUnrecorded(t.Context(), cidr, tt.uid); err != nil || len(got) != 1 {
					t.Errorf("%s: withheld: %v, %v", name, got, err)
				}
			}
		})
	}
}

// A failed read shows no address, and must not use up the sign of a loss (INV-14).
func TestFailedComparisonOfOtherNodesIsRepeated(t *testing.T) {
	for name, fail := range map[string]func(*neighbours){
		"pods":         func(c *neighbours) { c.errPods = memstore.ErrUnreachable },
		"pools":        func(c *neighbours) { c.faults.PlanRead(c.faults.Reads()+1, memstore.ErrUnreachable) },
		"blocks":       func(c *neighbours) { c.faults.PlanRead(c.faults.Reads()+2, memstore.ErrUnreachable) },
		"other spaces": func(c *neighbours) { c.errOther = memstore.ErrUnreachable },
	} {
		c := newNeighbours(t)
		c.compareAtStart(t.Context())
		c.startPod()
		c.suspectLoss()
		fail(c)
		if got, err := c.findUnrecorded(t.Context(), netip.Prefix{}, ""); err == nil {
			t.Errorf("%s: withheld: %v, want an error", name, got)
		}
		c.errPods, c.errOther = nil, nil
		if got, err := c.findUnrecorded(t.Context(), netip.Prefix{}, ""); err != nil || len(got) != 1 {
			t.Errorf("%s, the next attempt: withheld: %v, %v", name, got, err)
		}
	}
}

// A record in another address space accounts only for its own pod.
func TestRecordElsewhereLeavesOtherPodsWithheld(t *testing.T) {
	for uid, want := range map[string]int{"u1": 0, "u2": 1} {
		c := newNeighbours(t)
		c.startPod()
		c.elsewhere = []ipam.Holding{with(heldBy(uid, "c1", "10.0.0.2"), func(h *ipam.Holding) { h.Active.IfName = vmipam.FirstInterface })}
		if got, err := c.findUnrecorded(t.Context(), netip.Prefix{}, ""); err != nil || len(got) != want {
			t.Errorf("a record for %s: withheld: %v, %v", uid, got, err)
		}
	}
}

func (c *neighbours) isOwnBlock(netip.Prefix) bool { return !c.isBorrowed }

// The gateway never gets a record, so every ADD would list the cluster again.
func TestRouterInAPodIsNoUnrecordedAddress(t *testing.T) {
	c := newNeighbours(t)
	c.startPod()
	for gateway, want := range map[string]int{"10.0.0.1": 1, "10.0.0.2": 0} {
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Gateway: pool.Gateway{Addr: netip.MustParseAddr(gateway)}}
		pools := []datastore.Entry[string, pool.Pool]{{Value: pool.Pool{Spec: spec.WithDefaults(), Status: pool.Status{Allocatable: true}}}}
		if got, _ := c.listUnrecorded(listSightings(c.pods), pools, nil); len(got) != want {
			t.Errorf("with the gateway %s: %v", gateway, got)
		}
	}
}
