// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"net/netip"
	"net/url"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// Direct mode has served a pod in a space that the agent has not opened. Its DEL must not end before that space has
// been searched (INV-3, INV-10).
func TestDelFindsASpaceThatTheAgentHasNotOpened(t *testing.T) {
	for name, hasCachedRecord := range map[string]bool{"alone": false, "beside a cached record": true} {
		t.Run(name, func(t *testing.T) {
			onWiredNode(t, func(n *wiredNode) {
				spaces := *n.store.Spaces
				listSpaces, isDown := spaces.WithBlocks, false
				spaces.WithBlocks = func(ctx context.Context, node string) (_ []string, err error) {
					n.locked(func() {
						if isDown {
							err = &url.Error{Err: syscall.ECONNREFUSED}
						}
					})
					if err != nil {
						return nil, err
					}
					return listSpaces(ctx, node)
				}
				n.store.Spaces = &spaces
				wipe(n.lossyNode, n.store.Pools)
				n.createTwins()
				n.start()
				if hasCachedRecord {
					n.runPod(newPod("u1"))
				}
				n.locked(func() { isDown = true })
				release, err := n.agent.lock.Exclusive(n.t.Context())
				n.must(err)
				(&lossyNode{t: n.t, store: spaces.Open("blue")}).book(twinAddress.String(), block.Workload, "net.u1", sandboxOwner("u1"))
				release()
				n.must(n.agent.Del(n.t.Context(), del("u1")))
				if n.agent.defaultSpace.recovery.RequestComparison(); n.agent.defaultSpace.recovery.Compared.Wait(n.t.Context(), time.Second) == nil {
					t.Error("a comparison has gone on without the other spaces")
				}
				n.locked(func() { isDown = false })
				n.must(n.agent.replayQueuedDel(n.t.Context(), attachment("u1")))
				n.wantOwners("after the DEL", "", "", "")
				if !hasUsedSpaces(n.dir) {
					t.Error("a DEL in direct mode would not search the other spaces")
				}
			})
		})
	}
}

// The blocks of the default space cannot be read. They may have a record that a DEL in blue must release (INV-3).
func TestUnreadableSpaceIsNotEmpty(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		wipe(n.lossyNode, n.store.Pools)
		n.createTwins()
		(&lossyNode{t: n.t, store: n.store.Spaces.Open("blue")}).book(twinAddress.String(), block.Workload, "net.u1", sandboxOwner("u1"))
		n.start()
		n.onCall(func(memstore.Op) error { return &url.Error{Err: syscall.ECONNREFUSED} })
		n.agent.defaultSpace.recovery.Cache.Invalidate()
		if names, ok := n.spaces.findAttachment(n.t.Context(), serve.ToDetachRequest(del("u1"))); ok && !slices.Contains(names, "") {
			t.Errorf("the DEL searches only %q", names)
		}
	})
}

// Until the pools are known, only the marker tells that a DEL must search other spaces (INV-3).
func TestMarkerStandsInForUnknownPools(t *testing.T) {
	all := &spaces{pools: &allPools{}, stateDir: t.TempDir()}
	if markSpacesUsed(all.stateDir); !all.mayExist() {
		t.Error("the other spaces are not searched")
	}
}

// The interface has its record in blue, and one from its report in the space that the DEL names (INV-3).
func TestDelReleasesTheGuessBesideItsRecord(t *testing.T) {
	inTwins(t, func(n *lossyNode) {
		n.must(n.addIn("blue", "u1"))
		n.stop()
		n.book(twinAddress.String(), block.Workload, "shop.pod-u1", with(sandboxOwner("u1"), func(o *block.Owner) { o.ContainerID, o.IfName = "", "net1" }))
		n.start()
		settle()
		n.del("u1", secondInterface("blue", "u1"))
		n.wantOwners("after the DEL", "", "", "")
	})
}

// A space that is started takes part in all DELs, so a wrong name must start none.
func TestSpaceWithoutAPoolIsNotStarted(t *testing.T) {
	inTwins(t, func(n *lossyNode) {
		if err := n.addIn("green", "u1"); err == nil || n.agent.findSpace("green") != nil {
			t.Errorf("got %v, and the spaces are %v", err, n.agent.spaces.list())
		}
	})
}

// Another writer has changed the record, and the sweep must judge what the store has now (INV-8).
func TestSweepReadsTheStore(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		addr := n.book("10.0.0.2", block.Workload, "net.u1", sandboxOwner("u1"))
		n.start()
		stale, err := n.listAllocations(n.t.Context())
		n.must(err)
		n.giveTo(addr, sandboxOwner("u2"))
		n.must(n.sweeper.Reread(n.t.Context()))
		got, err := n.listAllocations(n.t.Context())
		if err != nil || len(got) != 1 || got[0].Owner != sandboxOwner("u2") || got[0].Seq != n.record(addr).Seq {
			n.t.Fatalf("got %+v, %v", got, err)
		}
		settle()
		n.onCall(failAll)
		if n.sweeper.Reread(n.t.Context()) == nil || n.sweeper.Detach(n.t.Context(), got[0]) == nil {
			t.Error("a read or a release succeeds without the store")
		}
		n.onCall(nil)
		if err := n.sweeper.Detach(n.t.Context(), stale[0]); err != nil || n.record(addr).Active != sandboxOwner("u2") {
			t.Errorf("an outdated release: %v, and the record is %+v", err, n.record(addr))
		}
	})
}

// The pools appear after a pod without an entry. Each space that may have its address must withhold it (INV-1).
func TestReportWithholdsInEachNewSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newLossyNode(t)
		n.report(adoptPod("u1", twinAddress.String(), nil))
		n.createTwins()
		for _, space := range []string{"", "blue"} {
			if n.addIn(space, "u2") == nil {
				t.Errorf("a new pod got the address in space %q", space)
			}
		}
		settle()
		n.wantOwners("after the comparisons", "", "", "")
	})
}

// No cache has the attachment, so only the store can show that there is nothing to release (INV-10).
func TestDelInSpacesReadsTheStore(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/29"), AddressSpace: "blue", AssignmentMode: pool.Manual}
		_, err := n.store.Spaces.Pools.Create(n.t.Context(), "blue", pool.Pool{Name: "blue", Spec: spec.WithDefaults()})
		n.must(err)
		n.book("10.0.0.1", block.Workload, "net.u0", with(sandboxOwner("u1"), func(o *block.Owner) { o.IfName = "net1" }))
		n.start()
		addr := n.book("10.0.0.2", block.Workload, "net.u1", sandboxOwner("u1"))
		if n.del("u1", attachment("u1")); n.record(addr).State == block.Allocated {
			t.Errorf("the record is %+v", n.record(addr))
		}
	})
}
