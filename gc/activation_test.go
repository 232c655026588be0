// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// editedCluster has a running collector and the active pool "v4", 10.0.0.0/28 with two blocks.
type editedCluster struct {
	*reportingCluster
	hasOldCRD   atomic.Bool  // it drops the active spec
	activations atomic.Int64 // each lists all blocks
}

// countedPools counts the strict lists, with which activation begins.
type countedPools struct {
	datastore.Table[string, pool.Pool]
	count *atomic.Int64
}

func (t countedPools) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
	if q.Strict {
		t.count.Add(1)
	}
	return t.Table.List(ctx, q)
}

func testEdits(t *testing.T, hasOldCRD bool, test func(c *editedCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		mem := memstore.New(memstore.Options{ActivateLater: true})
		c := &editedCluster{reportingCluster: &reportingCluster{t: t, mem: mem, store: mem.Store(), pods: map[string]owner.Holder{}}}
		c.hasOldCRD.Store(hasOldCRD)
		store := c.store
		store.Pools = countedPools{store.Pools, &c.activations}
		store.PoolStatus = func(ctx context.Context, e datastore.Entry[string, pool.Pool]) (datastore.Entry[string, pool.Pool], error) {
			e.Value.IsSpecRecorded = e.Value.IsSpecRecorded && !c.hasOldCRD.Load()
			return c.store.PoolStatus(ctx, e)
		}
		client := ipam.New(store, ipam.Options{InUse: c.inUse})
		r := NewRunner(Options{Store: store, Client: client, Owners: c, Live: livePods{c.reportingCluster}, InUse: c.inUse})
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { _ = r.Run(ctx) })
		c.createPool()
		after(time.Minute)
		test(c)
	})
}

func (c *editedCluster) getPool() pool.Pool {
	c.t.Helper()
	synctest.Wait()
	e, err := c.store.Pools.Get(c.t.Context(), "v4")
	c.must(err)
	return e.Value
}

// edit changes the pool, and returns it after the time in which the collector must have decided.
func (c *editedCluster) edit(cidr string, ranges ...pool.AddressRange) pool.Pool {
	c.t.Helper()
	return c.editTo(pool.Spec{CIDR: netip.MustParsePrefix(cidr), Ranges: ranges})
}

// editTo is edit for any spec. The block size stays.
func (c *editedCluster) editTo(spec pool.Spec) pool.Pool {
	c.t.Helper()
	e, err := c.store.Pools.Get(c.t.Context(), "v4")
	c.must(err)
	spec.BlockSize = e.Value.Spec.BlockSize
	e.Value = e.Value.WithSpec(spec.WithDefaults())
	_, err = c.store.Pools.Update(c.t.Context(), e)
	c.must(err)
	after(changeDelay)
	return c.getPool()
}

// wantQuiet fails if there are more than so many activations in an hour in which nothing changes.
func (c *editedCluster) wantQuiet(limit int64) {
	c.t.Helper()
	after(2 * time.Minute)
	before := c.activations.Load()
	after(time.Hour)
	if n := c.activations.Load() - before; n > limit {
		c.t.Errorf("%d admissions in an idle hour; want at most %d", n, limit)
	}
}

const rechecksPerHour = int64(time.Hour / activationRecheck)

var firstAddresses = pool.AddressRange{Addresses: []pool.Interval{"10.0.0.1-10.0.0.3"}}

func TestWideningRecordsTheNewPart(t *testing.T) {
	testEdits(t, false, func(c *editedCluster) {
		c.run("node-a", "old")
		c.report("node-b", "foreign", netip.MustParseAddr("10.0.0.20"))
		if p := c.edit("10.0.0.0/27"); p.Edit != nil {
			c.t.Fatalf("the edit is not in effect: %+v", p.Edit)
		}
		c.wantRecorded()
		c.wantQuiet(0)
	})
}

// The collector must come to the same refusal as activation, or it would start one activation after another.
func TestGatewayInUseInTheNewPartCausesNoActivations(t *testing.T) {
	testEdits(t, false, func(c *editedCluster) {
		gateway := netip.MustParseAddr("10.0.0.17")
		b, err := block.New(netip.MustParsePrefix("10.0.0.16/29"), block.Affinity{}, 1, time.Now())
		c.must(err)
		b, _, err = b.Assign(gateway, block.Request{Type: "appliance", Handle: "h", Now: time.Now()})
		c.must(err)
		_, err = c.store.Blocks.Create(c.t.Context(), b.CIDR, b)
		c.must(err)
		p := c.editTo(pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/27"), Gateway: pool.Gateway{Addr: gateway}})
		if p.Edit == nil || p.Edit.Reason != pool.ReasonAddressesInUse {
			c.t.Fatalf("got the edit %+v, want it refused", p.Edit)
		}
		c.wantQuiet(0)
	})
}

// A pod that has the gateway has no record. It needs one when the gateway moves, also if no activation sees that (INV-1).
func TestFormerGatewayIsRecorded(t *testing.T) {
	for _, hasOldCRD := range []bool{false, true} {
		testEdits(t, hasOldCRD, func(c *editedCluster) {
			c.report("node-b", "router", netip.MustParseAddr("10.0.0.1"))
			c.editTo(pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), Gateway: pool.Gateway{Addr: netip.MustParseAddr("10.0.0.6")}})
			after(changeDelay)
			c.wantRecorded()
		})
	}
}

func TestNarrowingFollowsTheLastPod(t *testing.T) {
	testEdits(t, false, func(c *editedCluster) {
		cfg := datastore.ConfigDefaults()
		cfg.IPCooldown = 45 * time.Second
		_, err := c.store.Config.Create(c.t.Context(), datastore.DefaultConfig, cfg)
		c.must(err)
		c.run("node-a", "outside", netip.MustParseAddr("10.0.0.9"))
		if p := c.edit("10.0.0.0/29"); p.Edit == nil || p.Edit.Reason != pool.ReasonAddressesInUse {
			c.t.Fatalf("the edit is %+v; want it refused", p.Edit)
		}
		c.wantQuiet(0)
		c.end("outside")
		after(cfg.IPCooldown + minPassInterval + 2*changeDelay)
		if p := c.getPool(); p.Edit != nil || p.Spec.CIDR.Bits() != 29 {
			c.t.Errorf("after the last pod has ended the pool has %v and the edit %+v", p.Spec.CIDR, p.Edit)
		}
	})
}

// The State must see an obstacle go when activation would, or the collector never asks for that activation (INV-13).
func TestEditWaitsForNoCooldownAndNoOtherMachine(t *testing.T) {
	asGateway := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), Gateway: pool.Gateway{Addr: netip.MustParseAddr("10.0.0.6")}}
	asBroadcast := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/29")}
	for name, tt := range map[string]struct {
		spec           pool.Spec
		addr           netip.Addr
		isOtherMachine bool
	}{
		"a cooling gateway":           {asGateway, asGateway.Gateway.Addr, false},
		"a stranger at the gateway":   {asGateway, asGateway.Gateway.Addr, true},
		"a cooling broadcast address": {asBroadcast, netip.MustParseAddr("10.0.0.7"), false},
	} {
		t.Run(name, func(t *testing.T) {
			testEdits(t, false, func(c *editedCluster) {
				cfg := datastore.ConfigDefaults()
				cfg.IPCooldown = 2 * maxPassInterval
				_, err := c.store.Config.Create(c.t.Context(), datastore.DefaultConfig, cfg)
				c.must(err)
				c.run("node-a", "user", tt.addr)
				if p := c.editTo(tt.spec); p.Edit == nil || p.Edit.Reason != pool.ReasonAddressesInUse {
					c.t.Fatalf("the edit is %+v; want it refused", p.Edit)
				}
				c.forget("user")
				if tt.isOtherMachine {
					c.must(ipam.New(c.store, ipam.Options{}).RecordOtherMachines(c.t.Context(), ipam.OtherMachineReport{
						Attachment: block.Attachment{Network: "net", ContainerID: "user", IfName: "eth0"},
						Node:       "node-a", MACs: map[netip.Addr]string{tt.addr: "02:00:00:00:00:01"},
					}))
				} else {
					c.del("user")
				}
				after(maxPassInterval + 2*changeDelay)
				if p := c.getPool(); p.Edit != nil || p.Spec.CIDR != tt.spec.CIDR || p.Spec.Gateway != tt.spec.Gateway {
					c.t.Errorf("the pool has %+v and the edit %+v", p.Spec, p.Edit)
				}
			})
		})
	}
}

func TestWideningFollowsTheOverlappingPool(t *testing.T) {
	testEdits(t, false, func(c *editedCluster) {
		_, err := c.store.Pools.Create(c.t.Context(), "next", pool.Pool{Name: "next", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.16/28")}.WithDefaults()})
		c.must(err)
		if p := c.edit("10.0.0.0/27"); p.Edit == nil || p.Edit.Reason != pool.ReasonCIDROverlap {
			c.t.Fatalf("the edit is %+v; want it refused", p.Edit)
		}
		c.wantQuiet(0)
		next, err := c.store.Pools.Get(c.t.Context(), "next")
		c.must(err)
		c.must(c.store.Pools.Delete(c.t.Context(), next))
		after(3 * changeDelay)
		if p := c.getPool(); p.Edit != nil {
			c.t.Errorf("after the other pool is gone the edit is %+v", p.Edit)
		}
	})
}

func TestFirstRangesChangeTheLabels(t *testing.T) {
	testEdits(t, false, func(c *editedCluster) {
		c.run("node-a", "outside", netip.MustParseAddr("10.0.0.9"))
		labelBefore := listAll(c.reportingCluster, c.store.Blocks)[0].Value.Space
		if p := c.edit("10.0.0.0/28", firstAddresses); len(p.Spec.Ranges) != 1 {
			c.t.Fatalf("the edit is %+v; want it in effect", p.Edit)
		}
		after(minPassInterval + 2*changeDelay)
		if label := listAll(c.reportingCluster, c.store.Blocks)[0].Value.Space; label == labelBefore {
			c.t.Errorf("the block outside the ranges still has the label %v", label)
		}
		c.wantQuiet(0)
	})
}

// No pool changes, and the Runner does not see the pool of the other address space.
func TestRestoredRangeCopiesAreDeleted(t *testing.T) {
	testEdits(t, false, func(c *editedCluster) {
		restore := func(poolName string) (left int) {
			r := pool.Reservation{Name: pool.RangeCopyName(poolName), CIDRs: []netip.Prefix{netip.MustParsePrefix("10.0.0.8/29")}}
			_, err := c.store.Reservations.Create(c.t.Context(), r.Name, r)
			c.must(err)
			after(changeDelay)
			synctest.Wait()
			return len(listAll(c.reportingCluster, c.store.Reservations))
		}
		if restore("v4") != 1 {
			c.t.Fatal("the copy of lost ranges is deleted")
		}
		c.wantQuiet(0)
		c.edit("10.0.0.0/28", firstAddresses)
		blue := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), AddressSpace: "blue", AssignmentMode: pool.Manual}
		_, err := c.store.Spaces.Pools.Create(c.t.Context(), "blue", pool.Pool{Name: "blue", Spec: blue.WithDefaults()})
		c.must(err)
		for _, name := range []string{"v4", "blue", "v4", "blue"} {
			c.wantQuiet(0)
			if n := restore(name); n > 0 {
				c.t.Fatalf("%d reservations are left after the copy of %s was restored", n, name)
			}
		}
		if restore("missing") != 1 {
			c.t.Error("the copy of a missing pool is deleted")
		}
		c.wantQuiet(rechecksPerHour)
	})
}

func TestActiveSpecIsRecordedOnceTheCRDHasIt(t *testing.T) {
	testEdits(t, true, func(c *editedCluster) {
		c.wantQuiet(rechecksPerHour)
		c.hasOldCRD.Store(false)
		after(activationRecheck + maxPassInterval)
		if !c.getPool().IsSpecRecorded {
			c.t.Error("the active spec is not recorded")
		}
		c.wantQuiet(0)
	})
}

// twoNetworks are the facts of a pod that reports only one address, and that for the interface reportedFor.
type twoNetworks struct {
	addr        netip.Addr
	reportedFor string
}

func (twoNetworks) Node(string) owner.Presence { return owner.Present }

func (f twoNetworks) Owners(of ...owner.Holder) []owner.Presence {
	return Each(of, func(h owner.Holder) owner.Presence {
		if h.Addr == f.addr {
			return owner.Present
		}
		return owner.Unreported
	})
}

func (f twoNetworks) IsOnOtherInterface(h owner.Holder) bool {
	return h.Addr == f.addr && h.IfName != f.reportedFor
}

// The address of a newer sandbox supersedes an older one, but not if the pod has it from another address space.
func TestOtherInterfaceSupersedesNothing(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 28)
	newer := c.run("node-a", "web-0")
	newer.ContainerID = "newer"
	got, err := c.client().AutoAssign(t.Context(), ipam.AutoAssignRequest{
		Num4: 1, Handle: "newer", Type: block.Workload, Host: pool.Node{Name: newer.Node}, Use: pool.UseWorkload, Owner: newer,
	})
	c.must(err)
	c.hear()
	for reportedFor, want := range map[string]int{"eth0": 1, "net1": 0} {
		_, s := c.state.Scan(twoNetworks{got.V4[0].Addr, reportedFor}, epoch)
		if len(s.Suspects) != want {
			t.Errorf("with a report for %s the suspects are %v", reportedFor, s.Suspects)
		}
	}
}

// A pool for Services has no records of the pods outside its ranges.
func TestNewRangesOfAPoolForServicesAreRecorded(t *testing.T) {
	testEdits(t, false, func(c *editedCluster) {
		spec := pool.Spec{CIDR: c.getPool().Spec.CIDR, AllowedUses: []pool.Use{pool.UseLoadBalancer}, Ranges: []pool.AddressRange{firstAddresses}}
		c.editTo(spec)
		c.report("node-b", "foreign", netip.MustParseAddr("10.0.0.9"))
		spec.Ranges = append(spec.Ranges, pool.AddressRange{Name: "pods", Addresses: []pool.Interval{"10.0.0.8/29"}, AllowedUses: []pool.Use{pool.UseWorkload}})
		c.editTo(spec)
		c.wantRecorded()
	})
}
