// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// reportingCluster has pods that report their addresses, and no node agents.
type reportingCluster struct {
	t     *testing.T
	mem   *memstore.Store
	store datastore.Store
	stop  func() // ends the collector
	// leavesPodsToAgents says that InUse yields no sandboxes, as in allod-agent.
	leavesPodsToAgents bool
	arePodsEnding      bool

	mu    sync.Mutex
	pods  map[string]owner.Holder // by name, which is also the UID
	found withheld.Findings       // the last ones
	fault error                   // of the watch of pods
}

func newReportingCluster(t *testing.T) *reportingCluster {
	mem := memstore.New(memstore.Options{ActivateLater: true})
	c := &reportingCluster{t: t, mem: mem, store: mem.Store(), pods: map[string]owner.Holder{}}
	c.startCollector()
	t.Cleanup(func() { c.stop() })
	c.createPool()
	return c
}

func (c *reportingCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *reportingCluster) startCollector() {
	ctx, cancel := context.WithCancel(c.t.Context())
	client := ipam.New(c.store, ipam.Options{InUse: c.inUse})
	r := NewRunner(Options{Store: c.store, Client: client, Owners: c, Reports: c, Reserver: c, Live: livePods{c}, InUse: c.inUse})
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(ctx) })
	c.stop = func() { cancel(); running.Wait() }
	synctest.Wait()
}

func (c *reportingCluster) createPool() {
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), BlockSize: 29}.WithDefaults()
	_, err := c.store.Pools.Create(c.t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec})
	c.must(err)
	after(2 * time.Second)
}

func (c *reportingCluster) Node(string) owner.Presence { return owner.Present }

func (c *reportingCluster) Owners(of ...owner.Holder) []owner.Presence {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.arePodsEnding {
		return same{owner.Present, owner.Terminating}.Owners(of...)
	}
	return Each(of, func(h owner.Holder) owner.Presence { return presence(c.pods[h.Pod].Addr.IsValid()) })
}

func (c *reportingCluster) Reported(func(netip.Addr) bool) (iter.Seq[owner.Holder], bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Values(maps.Clone(c.pods)), true
}

func (c *reportingCluster) inUse(context.Context, []pool.Pool) (iter.Seq[ipam.Booking], error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []ipam.Booking
	for _, h := range c.pods {
		if c.leavesPodsToAgents && h.Type == block.Workload {
			continue
		}
		all = append(all, ipam.Booking{Addr: h.Addr, Handle: ipam.WorkloadHandle(h.Namespace, h.Pod), Type: h.Type, Owner: h.Owner})
	}
	return slices.Values(all), c.fault
}

func (c *reportingCluster) setFault(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = err
}

type livePods struct{ *reportingCluster }

func (livePods) Node(context.Context, string) (owner.Presence, error) { return owner.Present, nil }

func (l livePods) Owner(_ context.Context, h owner.Holder) (owner.Presence, error) {
	return l.Owners(h)[0], nil
}

// report makes a pod report an address, whatever the store says.
func (c *reportingCluster) report(node, name string, addr netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pods[name] = owner.Holder{Type: block.Workload, Addr: addr, Owner: block.Owner{Namespace: "shop", Pod: name, PodUID: name, IfName: "eth0", Node: node}}
}

func (c *reportingCluster) forget(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.pods, name)
}

// run starts a pod as direct mode does.
func (c *reportingCluster) run(node, name string, addrs ...netip.Addr) netip.Addr {
	c.t.Helper()
	o := block.Owner{Network: "net", Namespace: "shop", Pod: name, PodUID: name, ContainerID: name, IfName: "eth0"}
	got, err := ipam.New(c.store, ipam.Options{Guard: &ipam.Guard{}}).Attach(c.t.Context(), ipam.AttachRequest{
		AutoAssignRequest: ipam.AutoAssignRequest{Num4: 1, Host: pool.Node{Name: node}, Use: pool.UseWorkload, Owner: o}, Addrs: addrs,
	})
	c.must(err)
	c.report(node, name, got.V4[0].Addr)
	synctest.Wait()
	return got.V4[0].Addr
}

// del sends the DEL of a pod, which goes on reporting its address.
func (c *reportingCluster) del(name string) {
	c.t.Helper()
	_, err := ipam.New(c.store, ipam.Options{}).Detach(c.t.Context(), ipam.DetachRequest{
		Attachment: block.Attachment{Network: "net", ContainerID: name, IfName: "eth0"}, Namespace: "shop", Pod: name, PodUID: name,
	})
	c.must(err)
	synctest.Wait()
}

func (c *reportingCluster) end(name string) {
	c.del(name)
	c.forget(name)
}

func listAll[K comparable, V any](c *reportingCluster, t datastore.Table[K, V]) []datastore.Entry[K, V] {
	list, err := t.List(c.t.Context(), datastore.Query{})
	c.must(err)
	return list
}

func deleteAll[K comparable, V any](c *reportingCluster, t datastore.Table[K, V]) {
	for _, e := range listAll(c, t) {
		c.must(t.Delete(c.t.Context(), e))
	}
}

// wantRecorded fails unless the store records exactly the pods' addresses, in routed blocks of their nodes.
func (c *reportingCluster) wantRecorded() {
	c.t.Helper()
	got, want := map[netip.Addr]string{}, map[netip.Addr]string{}
	for _, b := range listAll(c, c.store.Blocks) {
		affinity, _ := c.store.Affinities.Get(c.t.Context(), datastore.AffinityKey{Owner: b.Value.Affinity, CIDR: b.Key})
		for addr, s := range b.Value.All() {
			if s.State == block.Allocated {
				got[addr] = fmt.Sprint(s.Active.PodUID, " ", b.Value.Affinity.Name, " ", affinity.Value.State)
			}
		}
	}
	holders, _ := c.Reported(nil)
	for h := range holders {
		want[h.Addr] = fmt.Sprint(h.PodUID, " ", h.Node, " ", datastore.Confirmed)
	}
	if !maps.Equal(got, want) {
		c.t.Fatalf("recorded: %v\nin use: %v", got, want)
	}
}

// No agent runs. Whatever is lost, the collector records what InUse yields again without waiting for a
// pass, and the pods' DELs release them.
func TestLostRecordsAreRestored(t *testing.T) {
	const olderCopy = "an older copy names a pod that has ended"
	for name, lose := range map[string]func(*reportingCluster, memstore.State){
		"blocks":     func(c *reportingCluster, _ memstore.State) { deleteAll(c, c.store.Blocks) },
		"affinities": func(c *reportingCluster, _ memstore.State) { deleteAll(c, c.store.Affinities) },
		"affinities and blocks": func(c *reportingCluster, _ memstore.State) {
			deleteAll(c, c.store.Affinities)
			deleteAll(c, c.store.Blocks)
		},
		olderCopy: func(c *reportingCluster, backup memstore.State) { c.mem.Restore(backup) },
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, the collector restarts: %t", name, restarts), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newReportingCluster(t)
					reused := c.run("node-a", "old")
					c.run("node-a", "a1")
					backup := c.mem.Snapshot()
					c.end("old")
					c.run("node-a", "heir", reused)
					c.run("node-a", "a2")
					c.run("node-b", "b1")
					if restarts {
						c.stop()
					}
					lose(c, backup)
					if restarts {
						c.startCollector()
					}
					after(time.Second)
					if name == olderCopy { // The ended pod's record stays until it has leaked.
						after(alertInterval)
						c.wantWithheld(reused)
						after(time.Hour)
					}
					c.wantRecorded()
					after(time.Hour)
					c.wantRecorded()
					for _, pod := range []string{"a1", "heir", "a2", "b1"} {
						c.end(pod)
					}
					c.wantRecorded()
				})
			})
		}
	}
}

// The pods have their addresses from another CNI plugin, whose DELs never reach Allod.
func TestPoolIsActiveOnlyAfterItsPodsAreRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReportingCluster(t)
		deleteAll(c, c.store.Pools)
		after(time.Minute)
		c.report("node-a", "a1", netip.MustParseAddr("10.0.0.1"))
		c.report("node-b", "b1", netip.MustParseAddr("10.0.0.9"))
		c.setFault(errors.New("pods are not known"))
		c.createPool()
		after(time.Minute)
		if listAll(c, c.store.Pools)[0].Value.Status.Allocatable {
			t.Fatal("the pool is active, and nobody knows which of its addresses are in use")
		}
		c.setFault(nil)
		for change, err := range c.store.Pools.Watch(t.Context()) {
			if c.must(err); change.Entry.Value.Status.Allocatable {
				break
			}
		}
		c.wantRecorded()
		c.forget("a1")
		after(time.Hour)
		c.wantRecorded()
	})
}

// Agents watch affinities, and no blocks. A borrower without a block of its own follows the lender's affinity.
func TestBorrowerIsToldOfALostBlock(t *testing.T) {
	for _, tt := range []struct{ hasOwnBlock, isDeleted bool }{{true, true}, {true, false}, {false, true}, {false, false}} {
		synctest.Test(t, func(t *testing.T) {
			c := newReportingCluster(t)
			lent := c.run("node-a", "a1")
			followed := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.PrefixFrom(lent, 29).Masked()}
			if tt.hasOwnBlock {
				followed = datastore.AffinityKey{Owner: block.Host("node-b"), CIDR: netip.PrefixFrom(c.run("node-b", "b1"), 29).Masked()}
			}
			c.end("a1") // so that nothing needs to be told to node-a
			older, err := c.store.Blocks.Get(t.Context(), netip.PrefixFrom(lent, 29).Masked())
			c.must(err)
			c.run("node-b", "borrower", lent.Next())
			revision := func() datastore.Rev {
				e, err := c.store.Affinities.Get(t.Context(), followed)
				c.must(err)
				return e.Rev
			}
			before := revision()
			lost, err := c.store.Blocks.Get(t.Context(), older.Key)
			c.must(err)
			if tt.isDeleted {
				err = c.store.Blocks.Delete(t.Context(), lost)
			} else {
				lost.Value = older.Value
				_, err = c.store.Blocks.Update(t.Context(), lost)
			}
			c.must(err)
			after(time.Second)
			if revision() == before {
				t.Errorf("%+v: the affinity %v is unchanged", tt, followed)
			}
		})
	}
}

// A Service's address has no node, so no agent needs to be told that it is lost.
func TestLostAddressWithoutANodeTellsNobody(t *testing.T) {
	ofNode := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.MustParsePrefix("10.0.0.0/29")}
	ofServices := datastore.AffinityKey{Owner: block.Affinity{Type: block.VirtualAffinity, Name: "load-balancer"}, CIDR: netip.MustParsePrefix("10.0.0.8/29")}
	var s State
	s.affinities.Items = map[datastore.AffinityKey]datastore.Affinity{ofNode: {State: datastore.Confirmed}, ofServices: {State: datastore.Confirmed}}
	got := s.findAffinities(map[string]netip.Addr{"node-a": ofNode.CIDR.Addr(), "": ofServices.CIDR.Addr()})
	if !slices.Equal(got, []datastore.AffinityKey{ofNode}) {
		t.Errorf("affinities to write: %v, want only %v", got, ofNode)
	}
}

// A pod goes on reporting its address after its DEL. That leaves no record behind, even with a new collector (INV-3).
func TestLateStatusLeavesNoRecord(t *testing.T) {
	for _, tt := range []struct{ delay, takes time.Duration }{{time.Minute - time.Second, 0}, {time.Hour, time.Hour}} {
		synctest.Test(t, func(t *testing.T) {
			c := newReportingCluster(t)
			c.run("node-a", "stays")
			c.run("node-a", "ends")
			c.del("ends")
			c.stop()
			c.startCollector()
			after(tt.delay)
			c.forget("ends")
			after(tt.takes)
			c.wantRecorded()
		})
	}
}

// Of two pods with one address the second keeps it from a third.
func TestContestedAddressPassesToItsOtherUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReportingCluster(t)
		c.report("node-a", "second", c.run("node-a", "first"))
		c.stop()
		c.startCollector()
		c.end("first")
		after(calmInterval + time.Second)
		c.wantRecorded()
	})
}

// The recorded pod ends without a DEL. Its address is recorded or withheld for as long as another pod has it (INV-1).
func TestContestedAddressIsNeverFree(t *testing.T) {
	for name, ended := range map[string][]string{"the other pod runs": {"first"}, "both have ended": {"first", "second"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newReportingCluster(t)
				addr := c.run("node-a", "first")
				c.report("node-a", "second", addr)
				c.stop()
				c.startCollector()
				var wasFree atomic.Bool
				go func() {
					for change, err := range c.store.Blocks.Watch(t.Context()) {
						if slot, ok := change.Entry.Value.Slot(addr); err == nil && ok && slot.State != block.Allocated && !slices.Contains(c.listWithheld(), addr) {
							wasFree.Store(true)
						}
					}
				}()
				for _, pod := range ended {
					c.forget(pod)
				}
				after(time.Hour)
				c.wantRecorded()
				if want := len(ended) == 2; wasFree.Load() != want {
					t.Errorf("the address was free: %v, want %v", wasFree.Load(), want)
				}
			})
		})
	}
}

// The block cannot be restored for now. Its affinity keeps the route, and keeps all nodes out of the range.
func TestAffinityOfAMissingBlockStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReportingCluster(t)
		lost, _ := c.run("node-a", "a1").Prefix(29)
		c.setFault(errors.New("not now"))
		deleteAll(c, c.store.Blocks)
		after(time.Hour)
		if n := len(listAll(c, c.store.Affinities)); n != 1 {
			t.Fatalf("%d affinities while the pod runs, want 1", n)
		}
		if got := c.run("node-a", "a2"); lost.Contains(got) {
			t.Errorf("a new pod got %s of the lost block", got)
		}
		c.forget("a1")
		after(time.Hour)
		if left := listAll(c, c.store.Affinities); len(left) != 1 || left[0].Key.CIDR == lost {
			t.Errorf("affinities after the pod's end: %v", left)
		}
	})
}

// An older copy of a block has an address for the DRA device of an ended pod, and another pod's device uses it now.
func TestOutdatedRecordOfADeviceIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReportingCluster(t)
		c.stop()
		client, addr := ipam.New(c.store, ipam.Options{}), netip.MustParseAddr("10.0.0.1")
		deviceOf := func(pod string) block.Owner { return block.Owner{Pod: pod, PodUID: pod, Node: "node-a", Claim: "nic"} }
		c.must(client.RecordInUse(t.Context(), []ipam.Booking{{Addr: addr, Type: block.DRA, Handle: "dra.old", Owner: deviceOf("old")}})[0])
		c.pods["heir"] = owner.Holder{Type: block.DRA, Owner: deviceOf("heir"), Addr: addr}
		c.startCollector()
		after(time.Minute)
		c.wantWithheld(addr)
		after(time.Hour)
		c.wantWithheld()
		if got, err := client.AssignmentAttributes(t.Context(), addr); err != nil || got.Active != deviceOf("heir") {
			t.Errorf("the record is %+v, %v", got, err)
		}
	})
}
