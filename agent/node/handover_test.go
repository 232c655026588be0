// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

var errToken = errors.New("the token is refused")

// refusedAccount blames the account for each error that has errToken, or for all errors.
type refusedAccount struct{ always bool }

func (a refusedAccount) IsCause(err error) bool {
	return errors.Is(err, errToken) || (a.always && err != nil)
}

func (refusedAccount) Revoked() error { return nil }

func addOf(container, uid string) agentapi.AddRequest {
	return agentapi.AddRequest{Attachment: attachment(container), Pod: agentapi.Pod{Namespace: "shop", Name: "pod-" + uid, UID: uid}, Num4: 1}
}

func (a cachingAgent) mustAdd(t *testing.T, r agentapi.AddRequest) netip.Addr {
	t.Helper()
	reply, err := a.Add(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return reply.Addresses[0].Addr
}

func (a cachingAgent) failWith(err error) {
	a.faults.Hook(func(context.Context, memstore.Op) error { return err })
}

// Case R12: direct mode gets the requests of a refused agent.
func TestHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startCachingAgent(t)
		a.mustAdd(t, addOf("c2", "u2"))
		a.failWith(datastore.Refused(errToken))
		if _, err := a.Add(t.Context(), addOf("c3", "u3")); agentapi.HandoverOf(err) == nil {
			t.Errorf("ADD: %v, want a handover", err)
		}
		err := a.Del(t.Context(), del("c2"))
		if queued, _ := a.server.Queue.(*delqueue.Queue).Has(attachment("c2")); agentapi.HandoverOf(err) == nil || !queued {
			t.Errorf("DEL: %v, queued: %t; want it queued and handed over", err, queued)
		}

		a.failWith(memstore.ErrUnreachable)
		if _, err := a.Add(t.Context(), addOf("c3", "u3")); err == nil || agentapi.HandoverOf(err) != nil {
			t.Errorf("ADD without a store: %v; want an error without a handover", err)
		}
		a.failWith(nil)
		if _, err := a.Add(t.Context(), addOf("c3", "u3")); err != nil {
			t.Errorf("ADD when the token is accepted again: %v", err)
		}
	})
}

// Case D11: direct mode would allocate from a store that is known to have lost records.
func TestNoHandoverBeforeAComparison(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startCachingAgent(t)
		a.account = refusedAccount{always: true}
		a.defaultSpace.recovery.Ready.Shut()
		_, err := a.Add(t.Context(), addOf("c1", "u1"))
		if err == nil || agentapi.HandoverOf(err) != nil {
			t.Errorf("%v; want an error without a handover", err)
		}
		r := agentapi.CheckRequest{Attachment: attachment("c1"), Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.1")}}
		if err := a.Check(t.Context(), r); err == nil || agentapi.HandoverOf(err) != nil {
			t.Errorf("CHECK: %v; want an error without a handover", err)
		}
	})
}

// A runtime may pass no pod UID. A sandbox that direct mode has served again must still not count as deleted.
func TestHandoverWithoutPodUIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startCachingAgent(t)
		a.mustAdd(t, agentapi.AddRequest{Attachment: attachment("c2"), Pod: podOf("c2"), Num4: 1})
		a.dels.add(del("c2"), time.Now(), false)
		a.failWith(datastore.Refused(errToken))
		_, err := a.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c2"), Pod: podOf("c2"), Num4: 1})
		if agentapi.HandoverOf(err) == nil {
			t.Errorf("ADD: %v, want a handover", err)
		}
		if a.dels.hadDel(podOwner(attachment("c2"), agentapi.Pod{})) {
			t.Error("the sandbox counts as deleted")
		}
		if err := a.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}}); agentapi.HandoverOf(err) == nil {
			t.Errorf("GC: %v, want a handover", err)
		}
	})
}

// A DEL that was handed over has released nothing yet, so its replay must reach the store (INV-3).
func TestHandedOverDelIsReplayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startCachingAgent(t)
		a.mustAdd(t, addOf("c1", "u1"))
		a.failWith(datastore.Refused(errToken))
		_ = a.Del(t.Context(), del("c1"))
		a.failWith(nil)
		if err := a.replayQueuedDel(t.Context(), attachment("c1")); err != nil || len(held(t, a.mem)) > 0 {
			t.Errorf("held by %v, %v", held(t, a.mem), err)
		}
	})
}
