// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// cachingAgent is a backend with the cache and the background work of a real agent.
type cachingAgent struct {
	*backend
	mem    *memstore.Store
	memory *storecache.Store
	faults *memstore.Faults
	pace   *apiclient.Pace
}

// startCachingAgent starts an agent on a store with a pool of each family, in blocks of four addresses.
func startCachingAgent(t *testing.T) cachingAgent {
	t.Helper()
	s, mem, _ := service(t)
	six := pool.Spec{CIDR: netip.MustParsePrefix("fd00::/120"), BlockSize: 126}
	if _, err := mem.Store().Pools.Create(t.Context(), "v6", pool.Pool{Name: "v6", Spec: six.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	store, faults := mem.Client("agent")
	a := cachingAgent{mem: mem, memory: storecache.New(store, s.Node.Name, storecache.Options{}), faults: faults, pace: apiclient.NewPace()}
	claims := newUnfinishedAcquisitions()
	s.IPAM = ipam.New(a.memory.Store(), ipam.Options{CleanupTimeout: cleanupTimeout, Warm: &ipam.Warm{Known: a.memory.Known, Continue: claims.add}})
	s.Timeout, s.WithTimeout = addTimeout, a.pace.WithTimeout
	a.backend = newBackend(s, t.TempDir(), a.memory.Invalidate)
	a.defaultSpace.recovery.Cache, a.defaultSpace.recovery.Recorder.IPAM = a.memory, s.IPAM
	var parts sync.WaitGroup
	parts.Go(func() { _ = a.memory.Run(t.Context()) })
	parts.Go(func() { _ = a.finishAcquisitions(t.Context(), claims) })
	parts.Go(func() { _ = a.server.Queue.(*delqueue.Queue).Run(t.Context(), a.replayQueuedDel) })
	t.Cleanup(parts.Wait)
	if err := a.memory.WaitSynced(t.Context()); err != nil {
		t.Fatal(err)
	}
	return a
}

// answerAfter makes each call of the store take this time.
func (a cachingAgent) answerAfter(latency time.Duration) {
	a.faults.Hook(func(ctx context.Context, _ memstore.Op) error {
		select {
		case <-time.After(latency):
			a.pace.Observe(latency)
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
}

// On a slow store each dual-stack ADD succeeds at once, also the first one of a node and those that need
// the next block. DELs release the addresses, if need be from the queue.
func TestSlowStore(t *testing.T) {
	for _, latency := range []time.Duration{700 * time.Millisecond, 2 * time.Second, 4 * time.Second} {
		t.Run(latency.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const pods = 6
				a := startCachingAgent(t)
				a.answerAfter(latency)
				for i := range pods {
					if _, err := a.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(fmt.Sprint(i)), Pod: podOf(fmt.Sprint(i)), Num4: 1, Num6: 1}); err != nil {
						t.Fatal(err)
					}
				}
				for i := range pods {
					if err := a.Del(t.Context(), del(fmt.Sprint(i))); err != nil {
						t.Error(err)
					}
				}
				<-time.After(10 * time.Minute)
				if got := held(t, a.mem); len(got) != 0 {
					t.Errorf("held by %v: breaks INV-3", got)
				}
			})
		})
	}
}

// The same without the cache, as in direct mode.
func TestSlowStoreWithoutAnAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startCachingAgent(t)
		store, faults := a.mem.Client("direct")
		a.faults = faults
		a.answerAfter(4 * time.Second)
		s := plainNode{IPAM: ipam.New(store, ipam.Options{}), Node: a.defaultSpace.served.Self, Timeout: addTimeout, WithTimeout: a.pace.WithTimeout}
		if _, err := s.withoutAgent(t.TempDir()).Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Pod: podOf("c1"), Num4: 1, Num6: 1}); err != nil {
			t.Error(err)
		}
	})
}

// A runtime gives up before any claim can be complete. The agent finishes the claim, and leaves no address
// behind. So the runtime's next attempt needs one write.
func TestClaimGoesOnWithoutItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startCachingAgent(t)
		a.answerAfter(2 * time.Second)
		for attempt, wantHeld := range []int{0, 1} {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			_, err := a.Add(ctx, agentapi.AddRequest{Attachment: attachment(fmt.Sprint(attempt)), Pod: podOf(fmt.Sprint(attempt)), Num4: 1})
			cancel()
			<-time.After(time.Minute)
			if got := held(t, a.mem); len(got) != wantHeld {
				t.Errorf("attempt %d: held by %v, want %d addresses: %v", attempt, got, wantHeld, err)
			}
		}
	})
}
