// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// wantNeverAssigned fills the pool p with new pods, of which none may get addr.
func (n *wiredNode) wantNeverAssigned(addr string) {
	n.t.Helper()
	for i := range 8 {
		if got, _ := n.addPod(newPod(fmt.Sprint("new", i))); got.String() == addr {
			n.t.Fatalf("a new pod got %s, which breaks INV-1", addr)
		}
	}
}

// The store lacks an address that is in use when the agent starts (INV-1, INV-14).
func TestNewPodGetsNoAddressInUse(t *testing.T) {
	const used = "10.0.0.2"
	elsewhere := newPod("u1", used)
	elsewhere.Spec.NodeName = "node-b"
	for name, prepare := range map[string]func(*wiredNode){
		"a pod of this node has it": func(n *wiredNode) { n.putPod(newPod("u1", used)) },
		"the pods of this node are not known yet": func(n *wiredNode) {
			n.putPod(newPod("u1", used))
			n.api.set(podWatchPath, http.StatusServiceUnavailable)
		},
		"a pod of another node has it": func(n *wiredNode) {
			n.api.set("/api/v1/nodes/node-b", corev1.Node{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, ObjectMeta: metav1.ObjectMeta{Name: "node-b"}})
			n.putPod(elsewhere)
		},
		"the pods of other nodes cannot be read": func(n *wiredNode) { n.api.set(allPodsPath, http.StatusServiceUnavailable) },
		"the node's name may be wrong":           func(n *wiredNode) { n.api.set(nodePath, nil) },
		"the host has it":                        func(n *wiredNode) { n.ownAddrs = []netip.Addr{netip.MustParseAddr(used)} },
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				prepare(n)
				n.start()
				n.wantNeverAssigned(used)
			})
		})
	}
}

// The comparison fails, so only the wait for it keeps the pool's addresses from new pods (INV-1).
func TestNewPoolWaitsForItsComparison(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		wipe(n.lossyNode, n.store.Pools)
		n.putPod(newPod("u1"))
		n.enter("", "10.0.0.2", sandboxOwner("u1"))
		n.start()
		n.api.set(nodePath, http.StatusServiceUnavailable)
		n.createPool("p", "10.0.0.0/29", 29)
		n.wantNeverAssigned("10.0.0.2")
		n.setNodeReady(corev1.ConditionTrue)
		settle()
		if got := n.record(netip.MustParseAddr("10.0.0.2")); got.Active != sandboxOwner("u1") {
			t.Errorf("the record is %+v, want one for the running pod", got)
		}
		n.runPod(newPod("u2"))
	})
}

// The record of a running pod's address names another pod. Only an entry displaces it, and never one that runs (INV-2).
func TestRecordIsTakenOnlyFromAnEndedPod(t *testing.T) {
	for name, tt := range map[string]struct {
		hasEntry bool
		ready    []string
		want     string
	}{
		"its sandbox is gone":          {true, []string{"u1"}, "u1"},
		"its sandbox runs":             {true, []string{"u0", "u1"}, "u0"},
		"only a report contradicts it": {false, []string{"u1"}, "u0"},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				addr := n.book("10.0.0.2", block.Workload, "net.u0", sandboxOwner("u0"))
				n.putPod(newPod("u1", addr.String()))
				if tt.hasEntry {
					n.enter("", addr.String(), sandboxOwner("u1"))
				}
				n.setReady(tt.ready...)
				n.start()
				if got := n.record(addr).Active.PodUID; got != tt.want {
					t.Errorf("the owner is %q, want %q", got, tt.want)
				}
			})
		})
	}
}

// A pod's status and the runtime's list can be older than a DEL. A record made from them would leak (INV-3).
func TestAddressIsNotRecordedAgainAfterItsDel(t *testing.T) {
	a := agentapi.Attachment{Network: ipam.DefaultNetwork, ContainerID: "u1", IfName: vmipam.FirstInterface}
	for name, del := range map[string]func(*wiredNode){
		"served": func(n *wiredNode) { n.del("u1", a) },
		"queued": func(n *wiredNode) { n.must(n.queue.Put(agentapi.DelRequest{Attachment: a}, memstore.ErrUnreachable)) },
		"handed over": func(n *wiredNode) {
			n.onCall(failAll)
			n.agent.account = refusedAccount{always: true}
			_ = n.agent.Del(n.t.Context(), agentapi.DelRequest{Attachment: a})
			n.onCall(nil)
			n.must(n.queue.Complete(n.t.Context(), a, func(context.Context, agentapi.DelRequest) error { return nil }))
		},
		"in progress": func(n *wiredNode) {
			_, err := n.agent.turns.take(n.t.Context(), a)
			n.must(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				n.setReady("u1")
				n.start()
				n.putPod(newPod("u1", "10.0.0.2"))
				n.enter("", "10.0.0.2", with(sandboxOwner("u1"), func(o *block.Owner) { o.Network = a.Network }))
				del(n)
				n.agent.defaultSpace.recovery.RequestComparison()
				settle()
				if got := n.slots(); len(got) > 0 {
					t.Errorf("recorded: %v", got)
				}
			})
		})
	}
}

// Each of these would work beside direct mode without the host lock, or overlap with an ADD without the turn.
func TestWorkNeedsTheHostLockAndTheTurn(t *testing.T) {
	own := attachment("u1")
	for name, tt := range map[string]struct {
		hasTurn, isQueued bool // isQueued: it succeeds by leaving the DEL in the queue
		do                func(context.Context, *wiredNode) error
	}{
		"ADD": {hasTurn: true, do: func(ctx context.Context, n *wiredNode) error {
			_, err := n.agent.Add(ctx, addOf("u1", "u1"))
			return err
		}},
		"CHECK": {hasTurn: true, do: func(ctx context.Context, n *wiredNode) error {
			return n.agent.Check(ctx, agentapi.CheckRequest{Attachment: own, Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.2")}})
		}},
		"DEL": {hasTurn: true, isQueued: true, do: func(ctx context.Context, n *wiredNode) error { return n.agent.Del(ctx, del("u1")) }},
		"a lost DEL": {hasTurn: true, do: func(ctx context.Context, n *wiredNode) error {
			return n.agent.detachLost(ctx, sweep.Allocation{Owner: sandboxOwner("u1")})
		}},
		"a queued DEL": {hasTurn: true, do: func(ctx context.Context, n *wiredNode) error {
			n.must(n.queue.Put(del("u1"), memstore.ErrUnreachable))
			return n.agent.replayQueuedDel(ctx, own)
		}},
		"GC": {do: func(ctx context.Context, n *wiredNode) error {
			return n.agent.GC(ctx, agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}})
		}},
		"the sweep's list": {do: func(ctx context.Context, n *wiredNode) error {
			_, err := n.listAllocations(ctx)
			return err
		}},
		"the sweep's read": {do: func(ctx context.Context, n *wiredNode) error { return n.agent.rereadBlocks(ctx) }},
		"the sweep's note in the ledger": {do: func(ctx context.Context, n *wiredNode) error {
			return n.agent.markListed(ctx, func(string) bool { return true })
		}},
		"an acquisition": {do: func(ctx context.Context, n *wiredNode) error {
			return n.agent.finishAcquisition(ctx, func(context.Context) error { return nil })
		}},
	} {
		for _, obstacle := range []string{"nothing", "the lock", "the turn"} {
			if obstacle == "the turn" && !tt.hasTurn {
				continue
			}
			t.Run(name+" is stopped by "+obstacle, func(t *testing.T) {
				onWiredNode(t, func(n *wiredNode) {
					addr := n.book("10.0.0.2", block.Workload, "net.u1", sandboxOwner("u1"))
					n.putPod(newPod("u1"))
					n.start()
					ctx, cancel := context.WithTimeout(n.t.Context(), time.Minute)
					defer cancel()
					switch obstacle {
					case "nothing":
						n.must(tt.do(ctx, n))
						synctest.Wait() // the work may have started a comparison, which takes the lock too
						if isLocked(n.agent.lock) || n.isInFlight(block.Attachment(own)) {
							t.Error("the lock or the turn is still held")
						}
						return
					case "the lock":
						n.replaceByFile(n.agent.lock.Path)
					case "the turn":
						_, err := n.agent.turns.take(ctx, own)
						n.must(err)
					}
					err := tt.do(ctx, n)
					isQueued, _ := n.queue.Has(own)
					if (err == nil) != tt.isQueued || (tt.isQueued && !isQueued) || n.record(addr).Active.PodUID != "u1" {
						t.Errorf("got %v, queued: %t, and the record %+v", err, isQueued, n.record(addr))
					}
				})
			})
		}
	}
}

// The DEL would otherwise be replayed later, and release the address of a running sandbox (INV-2).
func TestAddCompletesItsQueuedDelFirst(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		n.runPod(newPod("u1"))
		n.onCall(failWrites)
		n.del("u1", attachment("u1"))
		if addr, err := n.addPod(newPod("u1")); err == nil {
			t.Errorf("got %s while the DEL is queued", addr)
		}
		n.onCall(nil)
		addr := n.runPod(newPod("u1"))
		n.must(n.agent.replayQueuedDel(n.t.Context(), attachment("u1")))
		if got := n.record(addr).Active; got != sandboxOwner("u1") || n.agent.dels.hadDel(got) {
			t.Errorf("the owner is %+v, or it still counts as deleted", got)
		}
	})
}

// A DEL may report success only if it has released the address or is in the queue (INV-3).
func TestDelIsNeverLost(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		addr := n.runPod(newPod("u1"))
		n.onCall(failWrites)
		n.replaceByFile(serve.QueueDir(n.dir))
		n.agent.account = refusedAccount{always: true}
		if err := n.agent.Del(n.t.Context(), del("u1")); err == nil || agentapi.HandoverOf(err) != nil {
			t.Errorf("without a store and a queue: %v, want a plain error", err)
		}
		n.onCall(nil)
		abandoned, cancel := context.WithCancel(n.t.Context())
		cancel()
		if err := n.agent.Del(abandoned, del("u1")); err != nil || n.record(addr).State == block.Allocated {
			t.Errorf("the DEL of a caller that has gone: %v, and the record is %+v", err, n.record(addr))
		}
	})
}

// The runtime has made its list before it sent the ADD that is in flight (INV-2).
func TestGCKeepsAttachmentsInFlight(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		listed, inFlight, lost := n.runPod(newPod("u1")), n.runPod(newPod("u2")), n.runPod(newPod("u3"))
		_, err := n.agent.turns.take(n.t.Context(), attachment("u2"))
		n.must(err)
		if err := n.agent.GC(n.t.Context(), agentapi.GCRequest{Network: "net"}); err == nil || len(n.slots()) != 3 {
			t.Errorf("GC without a list: %v, and %v are left", err, n.slots())
		}
		n.must(n.agent.GC(n.t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{attachment("u1")}}))
		for addr, want := range map[netip.Addr]string{listed: "u1", inFlight: "u2", lost: ""} {
			if got := n.record(addr).Active.PodUID; got != want {
				t.Errorf("%s belongs to %q, want %q", addr, got, want)
			}
		}
	})
}

// The cache lacks what direct mode has written. A repeated ADD would get a second address.
func TestAddSeesTheWritesOfDirectMode(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		n.runPod(newPod("u1"))
		settle()
		release, err := n.agent.lock.Exclusive(n.t.Context())
		n.must(err)
		want := n.book("10.0.0.5", block.Workload, "net.u2", sandboxOwner("u2"))
		release()
		leave, err := n.lockHost(n.t.Context())
		n.must(err)
		held, err := n.agent.defaultSpace.recovery.IPAM.OwnAllocations(n.t.Context(), "node-a")
		leave()
		if got := n.runPod(newPod("u2")); got != want || len(held) != 2 || err != nil {
			t.Errorf("got %s, want %s; the agent knew %d addresses, %v", got, want, len(held), err)
		}
	})
}

// The node has other pod CIDRs than before, or none, and the old allocator may use the former ones elsewhere (INV-1).
func TestAddChecksThePoolOfAMigration(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.244.0.0/16"), AssignmentMode: pool.Manual}.WithDefaults()
		name := migration.PoolName(migration.Flannel, spec.CIDR)
		_, err := n.store.Pools.Create(n.t.Context(), name, pool.Pool{Name: name, Spec: spec})
		n.must(err)
		n.putPod(newPod("u1"))
		n.start()
		n.api.set(nodePath, http.StatusServiceUnavailable)
		r := addOf("u1", "u1")
		r.Pools4 = []string{name}
		if reply, err := n.agent.Add(n.t.Context(), r); err == nil || len(n.slots()) > 0 {
			t.Errorf("got %v, although the node's pod CIDRs are unknown", reply.Addresses)
		}
	})
}

func TestRequestsOfOneAttachmentTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all turns
		try := func(id string) (func(), error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return all.take(ctx, attachment(id))
		}
		leaveFirst, _ := try("c1")
		if _, err := try("c2"); err != nil {
			t.Errorf("another attachment: %v", err)
		}
		next := make(chan func())
		go func() { leave, _ := all.take(t.Context(), attachment("c1")); next <- leave }()
		synctest.Wait()
		leaveFirst()
		leaveSecond := <-next
		for range 2 { // a request that gives up must not end the turn of another
			if _, err := try("c1"); err == nil || !all.isInFlight(attachment("c1")) {
				t.Fatal("two requests have the turn")
			}
		}
		leaveSecond()
		if all.isInFlight(attachment("c1")) || len(all.listInFlight("net")) != 1 || len(all.listInFlight("other")) != 0 {
			t.Errorf("in flight: %v, want only c2", all.keys)
		}
	})
}

// The older copy has the address again, so the repeated DEL has something to release (INV-3).
func TestRepeatedDelReachesARestoredStore(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		addr := n.runPod(newPod("u1"))
		older := n.mem.Snapshot()
		n.runPod(newPod("u2"))
		n.del("u1", attachment("u1"))
		settle()
		n.mem.Restore(older)
		settle()
		if n.del("u1", attachment("u1")); n.record(addr).State == block.Allocated {
			t.Errorf("the record is %+v", n.record(addr))
		}
	})
}

// Only this node can add the sandbox to a record that the collector has restored. The sweep needs it (INV-3).
func TestRunningAgentCompletesTheCollectorsRecord(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.setReady("u1")
		n.start()
		n.runPod(newPod("u0"))
		n.putPod(newPod("u1", "10.0.0.5"))
		addr := n.book("10.0.0.5", block.Workload, "shop.pod-u1", with(sandboxOwner("u1"), func(o *block.Owner) { o.Network, o.ContainerID = "", "" }))
		<-time.After(time.Hour)
		if got := n.record(addr); got.Active.ContainerID != "u1" {
			t.Errorf("the record is %+v", got)
		}
	})
}

// The cache also reads blocks when no request has taken the host lock. It must notice direct mode then too, or it
// would never learn of the new record, and could not restore it after a loss (INV-1).
func TestCacheNoticesDirectModeWithoutARequest(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		n.runPod(newPod("u1"))
		settle()
		release, err := n.agent.lock.Exclusive(n.t.Context())
		n.must(err)
		n.book("10.0.0.5", block.Workload, "net.u2", sandboxOwner("u2"))
		release()
		n.must(n.agent.defaultSpace.recovery.Cache.WaitSynced(n.t.Context()))
		if got := n.agent.defaultSpace.recovery.ListCached(); len(got) != 2 {
			t.Errorf("the cache has %+v", got)
		}
	})
}

// Another node has lost its block and its affinity. Its pods may have addresses there, or in blocks of this node (INV-1).
func TestLossOfAnotherNodeIsHeeded(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		_, err := ipam.New(n.store, ipam.Options{}).AutoAssign(n.t.Context(), ipam.AutoAssignRequest{
			Num4: 1, Handle: "h", Type: block.Workload, Host: pool.Node{Name: "node-b"},
		})
		n.must(err)
		n.start()
		wipe(n.lossyNode, n.store.Blocks)
		wipe(n.lossyNode, n.store.Affinities)
		settle()
		if addr, err := n.addPod(newPod("u1")); err == nil {
			t.Errorf("got %s of the lost block", addr)
		}
	})
}

// Without its affinity, no other node routes to the block, or knows that it is in use after a further loss.
func TestOneOfTwoAffinitiesIsRepaired(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.createPool("q", "10.1.0.0/29", 29)
		n.book("10.0.0.1", block.Workload, "net.u1", sandboxOwner("u1"))
		n.book("10.1.0.1", block.Workload, "net.u2", sandboxOwner("u2"))
		n.start()
		affinities := n.store.Affinities
		list, err := affinities.List(n.t.Context(), datastore.Query{})
		n.must(err)
		n.must(affinities.Delete(n.t.Context(), list[0]))
		settle()
		if got, err := affinities.Get(n.t.Context(), list[0].Key); err != nil || got.Value.State != datastore.Confirmed {
			t.Errorf("got %+v, %v", got, err)
		}
	})
}

// A write of an earlier ADD may land after a DEL that found nothing, so the next DEL must look again (INV-3).
func TestDelThatFoundNothingIsRepeated(t *testing.T) {
	s, mem, _ := service(t)
	b := newBackend(s, t.TempDir(), func() {})
	errFirst := b.Del(t.Context(), del("c1"))
	add(t, s, "c1")
	if err := b.Del(t.Context(), del("c1")); errFirst != nil || err != nil || len(held(t, mem)) > 0 {
		t.Errorf("%v, %v, and held by %v", errFirst, err, held(t, mem))
	}
}
