// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

func renamedDel(a agentapi.Attachment) agentapi.DelRequest {
	a.Network = "renamed"
	return agentapi.DelRequest{Attachment: a}
}

// refuseWrites returns spaces in which no block can be written.
func refuseWrites(mem *memstore.Store, spaces *datastore.Spaces) *datastore.Spaces {
	store, faults := mem.Client("direct mode")
	faults.Hook(func(_ context.Context, o memstore.Op) error { return failWrites(o) })
	refusing := *spaces
	refusing.Open = func(name string) datastore.Store {
		return with(spaces.Open(name), func(s *datastore.Store) { s.Blocks = store.Blocks })
	}
	return &refusing
}

// The runtime sends a DEL with the present name of the network. It ends the record and the entry (INV-3).
func TestDelAfterTheNetworkIsRenamed(t *testing.T) {
	for kind, pod := range map[string]*corev1.Pod{"ordinary": newPod("u1"), "sticky": stickyPod("u1")} {
		for _, via := range []string{"agent", "direct mode"} {
			for _, isQueued := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, %s, queued %t", kind, via, isQueued), func(t *testing.T) {
					onWiredNode(t, func(n *wiredNode) {
						n.start()
						addr := n.runPod(pod)
						healthy := n.store.Spaces
						if isQueued {
							n.onCall(failWrites)
							n.store.Spaces = refuseWrites(n.mem, healthy)
						}
						var b agentapi.Backend = n.agent
						if via == "direct mode" {
							b = n.directMode()
						}
						n.store.Spaces = healthy
						n.must(b.Del(n.t.Context(), renamedDel(attachment("u1"))))
						if has, err := n.queue.Has(attachment("u1")); has != isQueued || err != nil {
							t.Errorf("queued under the name of the ADD: %t, %v", has, err)
						}
						n.onCall(nil)
						n.must(n.agent.replayQueuedDel(n.t.Context(), attachment("u1")))
						s := n.record(addr)
						if s.Holds(block.Attachment(attachment("u1"))) || (s.State == block.Allocated) != (kind == "sticky") {
							t.Errorf("the record is %+v", s)
						}
						if files := n.listEntryFiles(); len(files) > 0 {
							t.Errorf("the ledger has %v", files)
						}
					})
				})
			}
		}
	}
}

// A record of an older version has no entry. It names the sandbox, so the pod's other sandbox does not keep it.
func TestRenamedDelEndsARecordWithoutAnEntry(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		addr, source, target := n.bookMigration()
		n.setReady("u1")
		r := renamedDel(agentapi.Attachment(target.Attachment()))
		r.Pod.UID = "u1"
		n.must(n.agent.Del(n.t.Context(), r))
		if s := n.record(addr); s.Active != source || s.Holds(target.Attachment()) || !n.agent.dels.hadDel(target) {
			t.Errorf("the owners are %+v and %+v", s.Active, s.Alternate)
		}
	})
}

func TestRenamedDelAndItsRepetitionsMakeOneCall(t *testing.T) {
	onWiredNode(t, func(n *wiredNode) {
		n.start()
		n.runPod(newPod("u1"))
		settle()
		var calls atomic.Int32
		n.onCall(func(memstore.Op) error { calls.Add(1); return nil })
		for range 3 {
			n.must(n.agent.Del(n.t.Context(), renamedDel(attachment("u1"))))
		}
		if got := calls.Load(); got != 1 {
			t.Errorf("got %d calls", got)
		}
	})
}

func TestRenamedDelInAnAddressSpace(t *testing.T) {
	inTwins(t, func(n *lossyNode) {
		n.must(n.addIn("blue", "u1"))
		n.must(n.addIn("red", "u2"))
		n.must(n.agent.Del(n.t.Context(), renamedDel(secondInterface("blue", "u1"))))
		n.wantOwners("after the DEL", "", "", "u2")
	})
}

// The CNI specification forbids two networks on one interface. If there are two all the same, each DEL ends its own.
func TestDelPrefersItsOwnNetworkName(t *testing.T) {
	for _, space := range []string{"", "red"} {
		inTwins(t, func(n *lossyNode) {
			n.createPool("wide", "10.1.0.0/28", 28)
			synctest.Wait()
			first, second, sibling := secondInterface("", "u1"), secondInterface("", "u1"), secondInterface("", "u1")
			second.Network, sibling.IfName = "storage", "net2"
			pod := agentapi.Pod{Namespace: "shop", Name: "pod-u1", UID: "u1"}
			add := func(a agentapi.Attachment, space string) {
				_, err := n.agent.Add(n.t.Context(), agentapi.AddRequest{Attachment: a, Pod: pod, Num4: 1, HostMask: true, AddressSpace: space})
				n.must(err)
			}
			want := func(a agentapi.Attachment, space string, exists bool) {
				held, err := ipam.New(n.store.Spaces.Open(space), ipam.Options{}).HostAllocations(n.t.Context(), "node-a")
				n.must(err)
				hasRecord := slices.ContainsFunc(held, func(h ipam.Allocation) bool { return h.Holds(block.Attachment(a)) })
				entries := n.agent.ledger.Select(func(e ledger.Entry) bool { return e.IsOf(block.Attachment(a)) })
				if hasRecord != exists || (len(entries) > 0) != exists {
					t.Errorf("%s in %q has a record: %t, and the entries %v", a, space, hasRecord, entries)
				}
			}
			add(first, "")
			add(second, space)
			add(sibling, "")
			n.must(n.agent.Del(n.t.Context(), agentapi.DelRequest{Attachment: second, Pod: pod}))
			want(first, "", true)
			want(second, space, false)
			n.must(n.agent.Del(n.t.Context(), agentapi.DelRequest{Attachment: first, Pod: pod}))
			want(first, "", false)
			want(sibling, "", true)
		})
	}
}
