// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// borrowers are agents that share a range on a LAN. They need a synctest bubble.
type borrowers struct {
	*world
	agents   []remembering
	withheld []netip.Addr
	gap      time.Duration // between two pods
}

// newBorrowers starts the agents. Their store has two processors, and takes as long as an API server.
func newBorrowers(t *testing.T, nodes int, addresses pool.Interval) *borrowers {
	b := &borrowers{world: newWorld(t), gap: time.Millisecond}
	b.pool("lan", "10.0.0.0/21", func(s *pool.Spec) { s.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{addresses}}} })
	processors := make(chan struct{}, 2)
	for i := range nodes {
		s, faults := b.mem.Client(fmt.Sprint("n", i))
		cache := storecache.New(s, fmt.Sprint("n", i), storecache.Options{})
		go func() { _ = cache.Run(t.Context()) }()
		if err := cache.WaitSynced(t.Context()); err != nil {
			t.Fatal(err)
		}
		faults.Hook(func(_ context.Context, op memstore.Op) error {
			processors <- struct{}{}
			<-time.After(3 * time.Millisecond)
			if op.Write > 0 {
				<-time.After(7 * time.Millisecond)
			}
			<-processors
			return nil
		})
		options := Options{Rand: rand.New(rand.NewPCG(1, uint64(i))), Warm: &Warm{Known: cache.Known, Gather: 25 * time.Millisecond}}
		options.Guard = &Guard{Withheld: func(_ context.Context, cidr netip.Prefix, _ string) ([]netip.Addr, error) {
			return slices.DeleteFunc(slices.Clone(b.withheld), func(a netip.Addr) bool { return !cidr.Contains(a) }), nil
		}}
		options.CleanupTimeout = 100 * time.Millisecond
		b.agents = append(b.agents, remembering{New(cache.Store(), options), faults, cache})
	}
	return b
}

func (b *borrowers) countCalls() (n int) {
	for _, a := range b.agents {
		n += a.faults.Reads() + a.faults.Writes()
	}
	return n
}

// podStep is an ADD or a DEL. An ADD returns the address.
type podStep func(context.Context, *Client, block.Owner) (netip.Addr, error)

// runPods makes a step for the pods from first up to end, which come within a moment. It returns the number of calls.
func (b *borrowers) runPods(first, end, shift int, step podStep) int {
	before, began := b.countCalls(), time.Now()
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()
	var running sync.WaitGroup
	var given sync.Map
	for i := first; i < end; i++ {
		node := (i + shift) % len(b.agents)
		o := pod(fmt.Sprint("n", node), fmt.Sprint("u", i, "-", shift), fmt.Sprint("c", i, "-", shift))
		o.Namespace, o.Pod = "shop", fmt.Sprint("web-", i)
		running.Go(func() {
			addr, err := step(ctx, b.agents[node].Client, o)
			if other, isGiven := given.Swap(addr, o.Pod); err != nil || (isGiven && addr.IsValid()) {
				b.t.Errorf("%s has got %s, %v; that address is also given to: %v", o.Pod, addr, err, other)
			}
		})
		<-time.After(b.gap)
	}
	running.Wait()
	b.t.Logf("%d pods: %d calls in %v", end-first, b.countCalls()-before, time.Since(began))
	return b.countCalls() - before
}

func addOnLAN(ctx context.Context, c *Client, o block.Owner) (netip.Addr, error) {
	r := request(o, 1, 0)
	r.Segment = true
	if o.Keeper != "" {
		r.Sticky = &Sticky{}
	}
	got, err := c.Attach(ctx, r)
	if err != nil {
		return netip.Addr{}, err
	}
	return got.V4[0].Addr, nil
}

func addStickyOnLAN(ctx context.Context, c *Client, o block.Owner) (netip.Addr, error) {
	o.Keeper = block.NewKeeper(block.StatefulSetKind, "web")
	return addOnLAN(ctx, c, o)
}

func refuseOnLAN(ctx context.Context, c *Client, o block.Owner) (netip.Addr, error) {
	if addr, err := addOnLAN(ctx, c, o); !errors.Is(err, ErrExhausted) {
		return addr, errors.Join(errors.New("the range should be full"), err)
	}
	return netip.Addr{}, nil
}

func delOnLAN(ctx context.Context, c *Client, o block.Owner) (netip.Addr, error) {
	_, err := c.Detach(ctx, DetachRequest{Attachment: o.Attachment(), Node: o.Node})
	return netip.Addr{}, err
}

const hundredAddresses = "10.0.0.100-10.0.0.199"

func TestCallsOfACrowdOfBorrowers(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes, pods int
		add         podStep
		each        int
	}{
		"12 nodes":     {12, 96, addOnLAN, 2},
		"sticky pods":  {12, 96, addStickyOnLAN, 3},
		"exactly full": {50, 100, addOnLAN, 4},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBorrowers(t, tt.nodes, hundredAddresses)
				for shift := range 2 {
					if got := b.runPods(0, tt.pods, shift, tt.add); got > tt.each*tt.pods {
						t.Errorf("round %d: %d calls for %d pods", shift, got, tt.pods)
					}
					b.runPods(0, tt.pods, shift, delOnLAN)
					<-time.After(2 * time.Minute) // the empty blocks could be taken over now
				}
			})
		})
	}
}

// Another node writes the block between any two ADDs of a node.
func TestCallsOfOneBorrower(t *testing.T) {
	for most, add := range map[int]podStep{2: addOnLAN, 3: addStickyOnLAN} {
		synctest.Test(t, func(t *testing.T) {
			b := newBorrowers(t, 3, "10.0.0.1-10.0.0.63")
			for i := range 12 {
				if got, isHome := b.runPods(i, i+1, 0, add), i%3 == 0; got > most && !isHome {
					t.Errorf("pod %d: %d calls, want %d", i, got, most)
				}
				<-time.After(25 * time.Second * time.Duration(i/6)) // at last the node forgets its lenders
			}
		})
	}
}

func TestBorrowerReadsNoBlockThatHasFilledUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 12
		b := newBorrowers(t, nodes, hundredAddresses)
		b.runPods(0, 99, 0, addOnLAN)
		for i := range nodes {
			<-time.After(3 * time.Second)
			isHome := slices.ContainsFunc(b.blocks(), func(e datastore.Entry[netip.Prefix, block.Block]) bool {
				return e.Value.Affinity.Name == fmt.Sprint("n", i)
			})
			if got := b.runPods(10*nodes, 10*nodes+1, i, addOnLAN); got > 2 && !isHome {
				t.Errorf("node %d: %d calls for the last address", i, got)
			}
			b.runPods(10*nodes, 10*nodes+1, i, delOnLAN)
		}
	})
}

func TestUnfinishedBlockOfAnotherPoolDelaysNoBorrower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBorrowers(t, 2, "10.0.0.1-10.0.0.63")
		b.pool("other", "10.1.0.0/24", func(s *pool.Spec) { s.AssignmentMode = pool.Manual })
		b.runPods(0, 1, 0, addOnLAN)
		key := datastore.AffinityKey{Owner: block.Host("n1"), CIDR: netip.MustParsePrefix("10.1.0.0/26")}
		if _, err := b.agents[1].memory.Store().Affinities.Create(t.Context(), key, datastore.Affinity{State: datastore.Pending, Pool: "other", PendingSince: time.Now()}); err != nil {
			t.Fatal(err)
		}
		began := time.Now() // of the bubble
		if got := b.runPods(1, 2, 0, addOnLAN); got > 2 || time.Since(began) > 20*time.Millisecond {
			t.Errorf("%d calls in %v", got, time.Since(began))
		}
	})
}

// A block without a home, for which a confirmed affinity exists, has lost its records.
func TestLenderThatHasLostItsHomeIsCheckedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBorrowers(t, 2, "10.0.0.1-10.0.0.63")
		b.runPods(0, 2, 0, addOnLAN)
		lender := b.blocks()[0]
		lender.Value.Affinity = block.Affinity{}
		if _, err := b.agents[0].memory.Store().Blocks.Update(t.Context(), lender); err != nil {
			t.Fatal(err)
		}
		b.runPods(3, 4, 0, refuseOnLAN)
	})
}

func TestSharedBlockIsReadBeforeItIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBorrowers(t, 2, "10.0.0.1-10.0.0.63")
		for i := range 8 {
			if got := b.runPods(i, i+1, 0, addOnLAN); i > 2 && got != 2 { // pod 2 meets the first conflict
				t.Errorf("pod %d: %d calls", i, got)
			}
		}
		if got := b.runPods(0, 1, 0, delOnLAN); got != 2 {
			t.Errorf("a DEL: %d calls", got)
		}
		<-time.After(time.Minute)
		if got := b.runPods(0, 1, 0, addOnLAN); got != 1 {
			t.Errorf("once the borrower is quiet: %d calls", got)
		}
	})
}

func TestCrowdHardlyRacesForBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBorrowers(t, 30, hundredAddresses)
		b.gap = 0
		b.runPods(0, 30, 0, addOnLAN)
		created := map[string]int{}
		for _, a := range b.agents {
			for _, op := range a.faults.Ops() {
				if op.Verb == memstore.Create {
					created[op.Table]++
				}
			}
		}
		if created["blocks"] != 3 || created["affinities"] > 10 {
			t.Errorf("attempts to create three blocks: %v", created)
		}
	})
}

// The range is not full if addresses appear while a request tries the blocks of its list.
func TestRoomThatAppearsDuringASearch(t *testing.T) {
	for name, tt := range map[string]struct {
		before  memstore.Verb
		prepare func(*world) (makeRoom func())
	}{
		"a block fills up, and another gets room": {memstore.Update, func(w *world) func() {
			w.mustAttach(pod("a", "u1", "c1"), 4, 0)
			w.mustAttach(pod("b", "u2", "c2"), 3, 0)
			return func() {
				w.mustAttach(pod("b", "u3", "c3"), 1, 0)
				if err := w.detach(w.c, pod("a", "u1", "c1")); err != nil {
					w.t.Error(err)
				}
			}
		}},
		"a slow node acquires the last block": {memstore.List, func(w *world) func() {
			w.mustAttach(pod("a", "u1", "c1"), 4, 0)
			slow, faults := w.process("b")
			faults.Hook(func(_ context.Context, op memstore.Op) error {
				if op.Write == 2 { // the creation of the block
					<-time.After(time.Minute)
				}
				return nil
			})
			go func() { _, _ = slow.Attach(w.t.Context(), request(pod("b", "u2", "c2"), 1, 0)) }()
			synctest.Wait()
			return func() { <-time.After(2 * time.Minute) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.pool("lan", "10.0.0.0/24", func(s *pool.Spec) {
					s.BlockSize, s.Ranges = 30, []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.8-10.0.0.15"}}}
				})
				makeRoom, agent := sync.OnceFunc(tt.prepare(w)), w.watching("c")
				list := len(agent.faults.Ops()) + 1
				agent.faults.Hook(func(_ context.Context, op memstore.Op) error {
					if op.Index > list && op.Verb == tt.before {
						makeRoom()
					}
					return nil
				})
				if _, err := addOnLAN(t.Context(), agent.Client, pod("c", "u9", "c9")); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestFullRangeCostsEachNodeTheSameEveryTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 12
		b := newBorrowers(t, nodes, hundredAddresses)
		b.runPods(0, 100, 0, addOnLAN)
		b.runPods(100, 200, 0, refuseOnLAN) // each node learns that its lenders are full
		b.gap = 0
		for _, waiting := range []int{nodes, 20 * nodes, nodes} {
			searches := min(waiting, 2*nodes) // a search answers the requests that came before it
			if got := b.runPods(100, 100+waiting, 0, refuseOnLAN); got > 3*searches {
				t.Errorf("%d calls refuse %d pods", got, waiting)
			}
		}
		for i := range nodes { // every node finds the only free address
			b.runPods(0, 1, i, delOnLAN)
			b.runPods(0, 1, i+1, addOnLAN)
		}
	})
}

// The blocks seem to have room, so each search wakes the waiting requests in vain.
func TestWaitingPodsShareTheRefusalOfWithheldAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBorrowers(t, 2, "10.0.0.60-10.0.0.67")
		b.gap, b.withheld = 0, []netip.Addr{addrOf("10.0.0.60"), addrOf("10.0.0.67")}
		b.runPods(0, 6, 0, addOnLAN)
		if got := b.runPods(100, 300, 0, refuseOnLAN); got > 50 {
			t.Errorf("%d calls refuse 200 pods", got)
		}
	})
}

func TestRecordedAddressCountsAsInUseAlthoughItIsWithheld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBorrowers(t, 1, "10.0.0.1-10.0.0.2")
		b.withheld = append(b.mustAttach(pod("other", "u1", "c1"), 1, 0), addrOf("10.0.0.2"))
		_, err := addOnLAN(t.Context(), b.agents[0].Client, pod("n0", "u2", "c2"))
		if full, ok := errors.AsType[*ExhaustedError](err); !ok || full.Pools[0].Barred.Int64() != 1 {
			t.Errorf("got %v, want one excluded address", err)
		}
	})
}

// Each ADD takes an address and then fails (INV-11).
func TestUndoOutlastsContention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBorrowers(t, 20, "10.0.0.1-10.0.0.63")
		b.runPods(0, 20, 0, func(ctx context.Context, c *Client, o block.Owner) (netip.Addr, error) {
			if _, err := c.Attach(ctx, request(o, 1, 1)); !errors.Is(err, ErrNoPool) {
				t.Errorf("without an IPv6 pool: %v", err)
			}
			return netip.Addr{}, nil
		})
		if left := b.blocks()[0].Value.Counts().Allocated; left != 0 {
			t.Errorf("%d addresses are left", left)
		}
	})
}

func TestBorrowerLeavesABlockOnWhichItLosesEveryRace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBorrowers(t, 3, "10.0.0.64-10.0.0.191")
		b.runPods(0, 2, 0, addOnLAN)
		busy := ""
		b.agents[2].faults.Hook(func(_ context.Context, op memstore.Op) error {
			if op.Verb == memstore.Update && (busy == "" || busy == op.Key) {
				busy = op.Key
				return datastore.ErrConflict
			}
			return nil
		})
		b.runPods(2, 3, 0, addOnLAN)
	})
}

// Lost races do not make a range full.
func TestBorrowerReturnsToItsOnlyLender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBorrowers(t, 2, "10.0.0.1-10.0.0.63")
		b.runPods(0, 1, 0, addOnLAN)
		b.agents[1].faults.Hook(func(_ context.Context, op memstore.Op) error {
			if op.Verb == memstore.Update && op.Write < 200 {
				return datastore.ErrConflict
			}
			return nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		b.create(addOnLAN(ctx, b.agents[1].Client, pod("n1", "u1", "c1")))
	})
}

func TestEmptyBlockOnALANIsTakenOverIfBorrowingWouldNotDo(t *testing.T) {
	for _, isStrict := range []bool{true, false} {
		w, former := smallWorld(t), pod("node-b", "u0", "c0")
		w.create(w.mem.Store().Config.Create(t.Context(), datastore.DefaultConfig, datastore.Config{AutoAllocateBlocks: true, StrictAffinity: isStrict}))
		w.mustAttach(former, 1, 0)
		w.create(nil, w.detach(w.c, former))
		w.clock.SetTime(w.clock.Now().Add(time.Hour))
		r := request(pod("node-a", "u1", "c1"), 1, 0)
		r.Segment, r.BlockMask = true, !isStrict
		if _, err := w.attach(w.c, r); err != nil || w.blocks()[0].Value.Affinity != block.Host("node-a") {
			t.Errorf("strict affinity %t: the home is %s, %v", isStrict, w.blocks()[0].Value.Affinity, err)
		}
	}
}
