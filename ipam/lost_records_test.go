// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/internal/search"
	"github.com/allod/allod/ipam/pool"
)

func (w *world) guarded(g Guard) (*Client, *memstore.Faults) {
	s, f := w.mem.Client("guarded")
	return New(s, Options{Clock: w.clock, Guard: &g}), f
}

// comparing returns a Guard that does not wait for the comparison.
func comparing(isCompared func(pool.Pool) bool) Guard {
	return Guard{IsCompared: isCompared, AwaitCompared: func(context.Context, []pool.Pool) error { return nil }}
}

// newAddressRequests ask for any address, and for a certain one, of the block 10.0.0.0/30.
func newAddressRequests() map[string]AttachRequest {
	o := pod("node-a", "new", "new")
	return map[string]AttachRequest{"automatic": request(o, 1, 0), "static": with(request(o, 0, 0), "10.0.0.2")}
}

// inUse returns the booking of a sandbox's address.
func inUse(addr string, o block.Owner) Booking {
	return Booking{Addr: addrOf(addr), Type: block.Workload, Handle: SandboxHandle(o.Network, o.ContainerID), Owner: o}
}

// recordOnNodeA records the address 10.0.0.2 of a running pod, which no Guard may prevent.
func (w *world) recordOnNodeA(c *Client) {
	w.t.Helper()
	w.create(c.AssignIP(w.t.Context(), AssignIPRequest{AutoAssignRequest: auto("node-a", "running", 1, 0), Addr: addrOf("10.0.0.2"), InUse: true}))
}

// A running pod uses each withheld address, so a new pod must not get it (INV-1).
func TestWithheldAddressesAreNotAssigned(t *testing.T) {
	w, o := newWorld(t), pod("node-a", "u1", "c1")
	w.pool("v4", "10.0.0.0/29", size(30))
	c, _ := w.guarded(Guard{Withheld: func(ctx context.Context, cidr netip.Prefix, uid string) ([]netip.Addr, error) {
		e, err := w.mem.Store().Blocks.Get(ctx, cidr)
		if e.UID != uid {
			t.Errorf("the Guard is asked about the block %q, and %s is %q", uid, cidr, e.UID)
		}
		return []netip.Addr{cidr.Addr(), block.AddrAt(cidr, 2)}, err
	}})
	if got := w.mustGet(c, request(o, 4, 0)); fmt.Sprint(got) != "[10.0.0.1 10.0.0.3 10.0.0.5 10.0.0.7]" {
		t.Errorf("got %v, want the odd addresses", got)
	}
	for name, want := range map[string]error{"automatic": ErrExhausted, "static": search.ErrWithheld} {
		if got, err := w.attach(c, newAddressRequests()[name]); !errors.Is(err, want) {
			t.Errorf("%s: %v, %v; want %v", name, got, err, want)
		}
	}
	w.verify()
	w.recordOnNodeA(c)
}

// Another pod may have the address of an earlier sandbox, if its record was rebuilt or restored (INV-1).
func TestDisputedRecordIsNotTakenOver(t *testing.T) {
	addr := addrOf("10.0.0.2")
	for name, tt := range map[string]struct {
		cidr                                          string
		isRebuilt, isStatic, isDisputed, fails, stays bool
	}{
		"undisputed":         {cidr: "10.0.0.0/29", isRebuilt: true, stays: true},
		"rebuilt":            {cidr: "10.0.0.0/29", isRebuilt: true, isDisputed: true, stays: true},
		"restored":           {cidr: "10.0.0.0/29", isDisputed: true},
		"restored, static":   {cidr: "10.0.0.0/29", isDisputed: true, isStatic: true, fails: true, stays: true},
		"restored, the last": {cidr: "10.0.0.2/32", isDisputed: true, fails: true, stays: true},
	} {
		w, earlier := newWorld(t), pod("node-a", "u1", "c1")
		w.pool("v4", tt.cidr, size(32))
		record := Booking{Addr: addr, Type: block.Workload, Handle: SandboxHandle(earlier.Network, "c1"), Owner: earlier}
		if tt.isRebuilt {
			record.Handle, record.Owner.ContainerID = WorkloadHandle(earlier.Namespace, earlier.Pod), ""
		}
		if err := w.c.RecordInUse(t.Context(), []Booking{record})[0]; err != nil {
			t.Fatal(err)
		}
		c, _ := w.guarded(Guard{IsDisputed: func(_ context.Context, h Allocation, isNeeded bool) (bool, error) {
			return tt.isDisputed && h.Addr == addr && isNeeded == tt.isStatic, nil
		}})
		r := request(pod("node-a", "u1", "c2"), 1, 0)
		if tt.isStatic {
			r.Num4, r.Addrs = 0, []netip.Addr{addr}
		}
		if got, err := w.attach(c, r); slices.Contains(got, addr) == tt.isDisputed || (err != nil) != tt.fails {
			t.Errorf("%s: got %v, %v", name, got, err)
		}
		if got, err := c.AssignmentAttributes(t.Context(), addr); (got.State == block.Allocated) != tt.stays {
			t.Errorf("%s: its record: %+v, %v", name, got, err)
		}
	}
}

// While it is unknown which addresses the running pods use, no new pod gets one (INV-1).
func TestNoNewAddressWhileRunningPodsAreUnknown(t *testing.T) {
	errUnknown := errors.New("the running pods are unknown")
	for name, tt := range map[string]struct {
		guard Guard
		want  error
	}{
		"the withheld addresses cannot be read": {Guard{Withheld: func(context.Context, netip.Prefix, string) ([]netip.Addr, error) { return nil, errUnknown }}, errUnknown},
		"the wait for the comparison fails": {Guard{
			IsCompared: func(pool.Pool) bool { return true }, AwaitCompared: func(context.Context, []pool.Pool) error { return errUnknown },
		}, errUnknown},
		"the pool is not compared": {comparing(func(pool.Pool) bool { return false }), search.ErrNotCompared},
	} {
		t.Run(name, func(t *testing.T) {
			w := smallWorld(t)
			c, _ := w.guarded(tt.guard)
			for kind, r := range newAddressRequests() {
				if got, err := w.attach(c, r); !errors.Is(err, tt.want) {
					t.Errorf("%s: %v, %v; want %v", kind, got, err, tt.want)
				}
			}
			if tt.guard.IsCompared != nil && len(w.blocks()) > 0 {
				t.Error("a block was created, in which the addresses of running pods would be free")
			}
			w.verify()
			w.recordOnNodeA(c)
		})
	}
}

func TestOnlyComparedPoolsServe(t *testing.T) {
	for _, compared := range []string{"v4", "other"} {
		w := smallWorld(t)
		w.pool("other", "10.1.0.0/30", size(30))
		c, _ := w.guarded(comparing(func(p pool.Pool) bool { return p.Name == compared }))
		if got, err := c.Attach(t.Context(), newAddressRequests()["automatic"]); err != nil || got.V4[0].Pool.Name != compared {
			t.Errorf("got %v, %v; want an address of pool %s", addrs(got.All()), err, compared)
		}
	}
}

// The agent often notices the loss of records only when a write has failed. The next attempt must not take an
// address that only looks free (INV-1).
func TestComparisonIsCheckedAtEachAttempt(t *testing.T) {
	for name, r := range newAddressRequests() {
		t.Run(name, func(t *testing.T) {
			w, isCompared := smallWorld(t), true
			w.mustAttach(pod("node-a", "u0", "c0"), 1, 0)
			c, f := w.guarded(comparing(func(pool.Pool) bool { return isCompared }))
			f.Plan(1, memstore.Conflict)
			w.interrupt(f, memstore.Update, "blocks", func() { isCompared = false })
			if got, err := w.attach(c, r); !errors.Is(err, search.ErrNotCompared) {
				t.Errorf("got %v, %v", got, err)
			}
			w.verify()
		})
	}
}

// A block that is created again has all its addresses free, although pods may still use them (INV-1).
func TestLostBlockIsNotCreatedAgain(t *testing.T) {
	const cidr = "10.0.0.0/30"
	compared, used := comparing(func(pool.Pool) bool { return true }), Guard{WasUsed: func(p netip.Prefix) bool { return p.String() == cidr }}
	for name, tt := range map[string]struct {
		guard      Guard
		node, cidr string // of an affinity
		state      datastore.AffinityState
		isLost     bool
	}{
		"another node had it":                 {Guard{}, "node-b", cidr, datastore.Confirmed, true},
		"another node had it, pool compared":  {compared, "node-b", cidr, datastore.Confirmed, true},
		"this node had it":                    {Guard{}, "node-a", cidr, datastore.Confirmed, true},
		"this node had it, pool compared":     {compared, "node-a", cidr, datastore.Confirmed, false},
		"another node only began to claim it": {Guard{}, "node-b", cidr, datastore.Pending, false},
		"another block is lost":               {Guard{}, "node-b", "10.9.0.0/30", datastore.Confirmed, false},
		"another block has a sign of use":     {Guard{WasUsed: func(netip.Prefix) bool { return false }}, "node-b", "10.9.0.0/30", datastore.Confirmed, false},
		"there is another sign of use":        {used, "node-b", "10.9.0.0/30", datastore.Confirmed, true},
	} {
		for kind, r := range newAddressRequests() {
			t.Run(name+", "+kind, func(t *testing.T) {
				w := smallWorld(t)
				w.putAffinity(tt.node, tt.cidr, datastore.Affinity{State: tt.state, Pool: "v4", BlockSeq: 1})
				c, _ := w.guarded(tt.guard)
				got, err := w.attach(c, r)
				isRefused := errors.Is(err, ErrExhausted) || errors.Is(err, search.ErrBlockLost)
				if isRefused != tt.isLost || (len(w.blocks()) == 0) != tt.isLost {
					t.Errorf("got %v, %v, and %d blocks exist", got, err, len(w.blocks()))
				}
				if !tt.isLost {
					return
				}
				w.recordOnNodeA(c)
				if tt.cidr == cidr && tt.node != r.Owner.Node { // Only the block's node opens it.
					for _, next := range []AttachRequest{request(r.Owner, 1, 0), with(request(r.Owner, 0, 0), "10.0.0.1")} {
						if got, err := w.attach(c, next); !errors.Is(err, ErrExhausted) && !errors.Is(err, search.ErrBlockLost) {
							t.Errorf("after a borrower has written the block: got %v, %v", got, err)
						}
					}
					agent, _ := w.guarded(compared)
					w.create(agent.AssignIP(t.Context(), AssignIPRequest{AutoAssignRequest: auto(tt.node, "own", 1, 0), Addr: addrOf("10.0.0.3"), InUse: true}))
				}
				w.mustGet(c, newAddressRequests()["automatic"])
			})
		}
	}
}

// The report of a pod can arrive after its DEL, and would leak the address (INV-3). The report of any other pod
// must be recorded, or the address would be given out again (INV-1).
func TestLateReportOfAReleasedAddress(t *testing.T) {
	ended := pod("node-a", "u1", "c1")
	for reporter, want := range map[block.Owner]block.State{
		ended: block.Cooling, pod("node-a", "u2", "c2"): block.Allocated, pod("node-b", "u1", "c1"): block.Allocated,
	} {
		w := smallWorld(t)
		addr := w.mustAttach(ended, 1, 0)[0]
		w.mustDetach(ended)
		report := []Booking{inUse(addr.String(), reporter)}
		w.create(nil, w.c.RecordInUse(t.Context(), report)[0])
		if got := w.slot(addr).State; got != want {
			t.Errorf("after the report of %s on %s the address is %s, want %s", reporter.PodUID, reporter.Node, got, want)
		}
		w.create(nil, w.c.Book(t.Context(), pool.Node{Name: reporter.Node}, report)[0]) // a node's own knowledge is never late
		if got := w.slot(addr); got.State != block.Allocated || got.Active != reporter {
			t.Errorf("after the booking of %s on %s the record is %+v", reporter.PodUID, reporter.Node, got)
		}
	}
}

// A backup can have a release after which the same pod got the address again (INV-1).
func TestReportLongAfterAReleaseIsRecorded(t *testing.T) {
	w, o := smallWorld(t), pod("node-a", "u1", "c1")
	addr := w.mustAttach(o, 1, 0)[0]
	w.mustDetach(o)
	for _, want := range []block.State{block.Cooling, block.Allocated} {
		w.clock.SetTime(w.clock.Now().Add(40 * time.Second))
		w.create(nil, w.c.RecordInUse(t.Context(), []Booking{inUse(addr.String(), o)})[0])
		if got := w.slot(addr).State; got != want {
			t.Errorf("the address is %s, want %s", got, want)
		}
	}
}

// A booking succeeds only if the record is its own in every respect (INV-1).
func TestBookingDisplacesNobody(t *testing.T) {
	for name, change := range map[string]func(*Booking){
		"another handle": func(b *Booking) { b.Handle = "other" },
		"another type":   func(b *Booking) { b.Type = block.Sticky },
		"another owner":  func(b *Booking) { b.Owner.PodUID = "other" },
	} {
		w, o := smallWorld(t), pod("node-a", "u1", "c1")
		booking := inUse(w.mustAttach(o, 1, 0)[0].String(), o)
		change(&booking)
		if err := w.c.RecordInUse(t.Context(), []Booking{booking})[0]; !errors.Is(err, ErrAddressInUse) {
			t.Errorf("%s: %v, want ErrAddressInUse", name, err)
		}
		w.verify()
		booking.Replaces = w.slot(booking.Addr).Seq
		w.create(nil, w.c.RecordInUse(t.Context(), []Booking{booking})[0])
		if s := w.slot(booking.Addr); s.Handle != booking.Handle || s.Type != booking.Type || s.Active != booking.Owner {
			t.Errorf("%s: with the sequence of the record, the booking leaves %+v", name, s)
		}
	}
}

// A pool, or the new part of a widened pool, must not serve before the addresses of running pods are recorded in
// it (INV-1).
func TestPoolServesOnlyAfterItsAddressesInUseAreRecorded(t *testing.T) {
	running := pod("node-b", "u1", "c1")
	for kind, prepare := range map[string]func(*world){
		"a new pool": func(w *world) { w.pool("v4", "10.0.0.0/29", size(30)) },
		"a widened pool": func(w *world) {
			w.pool("v4", "10.0.0.0/30", size(30))
			w.reconcile()
			w.create(nil, w.edit("v4", toCIDR("10.0.0.0/29")))
		},
	} {
		for _, failure := range []string{"nothing", "the list of pods", "the record"} {
			t.Run(kind+", "+failure+" fails", func(t *testing.T) {
				w := newWorld(t)
				w.activateLater()
				prepare(w)
				s, f := w.mem.Client("collector")
				f.Hook(func(_ context.Context, op memstore.Op) error {
					if failure == "the record" && isCall(memstore.Update, "blocks")(op) {
						return datastore.Refused(errMayNot)
					}
					return nil
				})
				c := New(s, Options{Clock: w.clock, InUse: func(context.Context, []pool.Pool) (iter.Seq[Booking], error) {
					if failure == "the list of pods" {
						return nil, errMayNot
					}
					rival := inUse("10.0.0.5", pod("node-c", "u2", "c2")) // the address is safe with either owner
					return slices.Values([]Booking{inUse("192.0.2.1", running), inUse("10.0.0.5", running), rival}), nil
				}})
				_, err := c.ReconcilePools(t.Context())
				_, errStatic := w.attach(w.c, with(request(pod("node-a", "u3", "c3"), 0, 0), "10.0.0.6"))
				if failure != "nothing" {
					if !errors.Is(err, errMayNot) || errStatic == nil {
						t.Errorf("admission: %v; an ADD: %v; want both to fail", err, errStatic)
					}
					return
				}
				w.create(nil, errors.Join(err, errStatic))
				w.ledger[running.Attachment()] = []netip.Addr{addrOf("10.0.0.5")}
				w.verify()
			})
		}
	}
}

// A running pod must be recorded even with an address that a new pod would not get (INV-1).
func TestAddressInUseIsRecordedDuringItsCooldown(t *testing.T) {
	w := smallWorld(t)
	w.config(func(c *datastore.Config) { c.IPCooldown = time.Minute })
	w.left(newAddressRequests()["static"])
	w.reserve(pool.ClusterReservation, "10.0.0.2/32")
	w.recordOnNodeA(w.c)
}

// A backup names the earlier sandbox of a sticky pod, and another pod has the address by now (INV-1).
func TestDisputedStickyAddressIsNotResumed(t *testing.T) {
	w, r := stickyWorld(t), inSet("node-a", 1)
	had := w.mustGet(w.c, r)
	c, _ := w.guarded(Guard{IsDisputed: func(_ context.Context, h Allocation, isNeeded bool) (bool, error) {
		return isNeeded && slices.Contains(had, h.Addr), nil
	}})
	w.mustGet(c, r) // a repeated ADD
	r.Owner.ContainerID = "next"
	if got, err := w.attach(c, r); !errors.Is(err, errDisputed) {
		t.Errorf("got %v, %v", got, err)
	}
}

// A backup shows an address as retained, and another pod has it by now (INV-1).
func TestDisputedRetainedAddressIsNotResumed(t *testing.T) {
	w := stickyWorld(t)
	had := w.left(inSet("node-a", 1))
	c, _ := w.guarded(Guard{IsDisputed: func(context.Context, Allocation, bool) (bool, error) { return true, nil }})
	if got, err := w.attach(c, inSet("node-a", 2)); !errors.Is(err, errDisputed) {
		t.Errorf("got %v, %v", got, err)
	}
	w.onlySticky("", had...)
}

// A request fails after it has recorded an address in use. Its user still has the address (INV-2).
func TestFailedRequestKeepsAnAddressInUse(t *testing.T) {
	w := smallWorld(t)
	w.recordOnNodeA(w.c)
	c, f := w.process("node-a")
	f.Plan(1, memstore.LostReply)
	lostAt := 0
	f.Hook(func(_ context.Context, op memstore.Op) error {
		if op.Write == 1 {
			lostAt = op.Index
		}
		if lostAt > 0 && op.Index == lostAt+1 { // only the read that would settle the write fails
			return memstore.ErrUnreachable
		}
		return nil
	})
	r := AssignIPRequest{AutoAssignRequest: auto("node-a", "other", 1, 0), Addr: addrOf("10.0.0.1"), InUse: true}
	if _, err := c.AssignIP(t.Context(), r); !errors.Is(err, ErrUnknownOutcome) {
		t.Fatalf("got %v, want an unknown outcome", err)
	}
	if at, err := w.c.AssignmentAttributes(t.Context(), r.Addr); err != nil || at.State != block.Allocated {
		t.Errorf("the address has lost its record: %+v, %v", at, err)
	}
}

// The affinity from before a take-over is no sign of a loss, so the released block must stay open.
func TestReleaseDeletesTheAffinityOfAFormerHome(t *testing.T) {
	const cidr = "10.0.0.0/30"
	w := smallWorld(t)
	w.mustAttach(pod("node-b", "u0", "c0"), 1, 0)
	w.putAffinity("node-c", cidr, datastore.Affinity{State: datastore.Confirmed, Pool: "v4", BlockSeq: 1})
	w.create(nil, w.c.ReleaseHostAffinities(t.Context(), "node-b", false))
	c, _ := w.guarded(Guard{})
	w.mustGet(c, newAddressRequests()["automatic"])
}

// Only the release of a block's home proves that the other affinities are out of date (INV-1).
func TestReleaseOfAFormerHomeOpensNoLostBlock(t *testing.T) {
	const cidr = "10.0.0.0/30"
	w := smallWorld(t)
	w.putAffinity("node-c", cidr, datastore.Affinity{State: datastore.Confirmed, Pool: "v4", BlockSeq: 1})
	w.putAffinity("node-b", cidr, datastore.Affinity{State: datastore.Confirmed, Pool: "v4", BlockSeq: 2})
	c, _ := w.guarded(Guard{})
	w.recordOnNodeA(c)
	w.create(nil, w.c.ReleaseHostAffinities(t.Context(), "node-c", false))
	if got, err := w.attach(c, newAddressRequests()["automatic"]); !errors.Is(err, ErrExhausted) {
		t.Errorf("got %v, %v", got, err)
	}
}

// The block's node may have more addresses than its pods report (INV-1).
func TestActivationOpensNoLostBlockForAReport(t *testing.T) {
	for _, tt := range []struct {
		state       datastore.AffinityState
		isUncertain bool
		wantBlocks  int
	}{{datastore.Confirmed, true, 0}, {datastore.Confirmed, false, 1}, {datastore.Pending, true, 1}} {
		w := newWorld(t)
		w.activateLater()
		w.pool("v4", "10.0.0.0/29", size(30))
		w.putAffinity("node-b", "10.0.0.4/30", datastore.Affinity{State: tt.state, Pool: "v4", BlockSeq: 1})
		report := inUse("10.0.0.5", pod("node-b", "u1", "c1"))
		report.IsUncertain = tt.isUncertain
		c := New(w.mem.Store(), Options{Clock: w.clock, InUse: func(context.Context, []pool.Pool) (iter.Seq[Booking], error) {
			return slices.Values([]Booking{report}), nil
		}})
		w.create(c.ReconcilePools(t.Context()))
		if got := len(w.blocks()); got != tt.wantBlocks {
			t.Errorf("%+v: %d blocks exist", tt, got)
		}
		w.mustAttach(pod("node-a", "u2", "c2"), 1, 0)
	}
}

func TestRetainedAddressIsNotResumedIfTheGuardFails(t *testing.T) {
	w := stickyWorld(t)
	had := w.left(inSet("node-a", 1))
	c, _ := w.guarded(Guard{IsDisputed: func(context.Context, Allocation, bool) (bool, error) { return false, memstore.ErrUnreachable }})
	if got, err := w.attach(c, inSet("node-a", 2)); !errors.Is(err, memstore.ErrUnreachable) {
		t.Errorf("got %v, %v", got, err)
	}
	w.onlySticky("", had...)
}

func TestOnlyAVMWithoutAPodIsRecordedOnNoNode(t *testing.T) {
	for _, tt := range []struct {
		kind      block.Type
		pod, node string
	}{{block.VM, "", ""}, {block.VM, "launcher", "node-a"}, {block.Workload, "", "node-a"}} {
		w, r := stickyWorld(t), AssignIPRequest{Addr: netip.MustParseAddr("10.0.0.5"), InUse: true}
		r.Host.Name, r.Type, r.Handle = "node-a", tt.kind, "h"
		r.Owner = block.Owner{Network: "net", IfName: "eth0", Namespace: "shop", VM: "db", VMUID: "vm", Pod: tt.pod, PodUID: tt.pod}
		_, err := w.c.AssignIP(t.Context(), r)
		if got, _ := w.c.AssignmentAttributes(t.Context(), r.Addr); err != nil || got.Active.Node != tt.node {
			t.Errorf("%+v: got %+v, %v", tt, got, err)
		}
	}
}

// Neither a sign of use nor the affinity of its present home closes a block that exists.
func TestExistingBlockIsNotLost(t *testing.T) {
	for _, hasHome := range []bool{true, false} {
		w, former := smallWorld(t), pod("node-b", "u0", "c0")
		if w.mustAttach(former, 1, 0); hasHome {
			w.create(nil, w.detach(w.c, former))
		} else {
			w.create(nil, w.c.ReleaseHostAffinities(t.Context(), "node-b", false))
		}
		w.clock.SetTime(w.clock.Now().Add(time.Hour))
		c, _ := w.guarded(Guard{WasUsed: func(netip.Prefix) bool { return true }})
		if _, err := w.attach(c, newAddressRequests()["automatic"]); err != nil || w.blocks()[0].Value.Affinity != block.Host("node-a") {
			t.Errorf("with a home %t: the home is now %s, %v", hasHome, w.blocks()[0].Value.Affinity, err)
		}
	}
}

func TestReleaseLeavesTheAffinitiesOfTheNextHomeAndOfOtherBlocks(t *testing.T) {
	w := smallWorld(t)
	w.mustAttach(pod("node-b", "u0", "c0"), 1, 0)
	w.putAffinity("node-c", "10.0.0.0/30", datastore.Affinity{State: datastore.Pending, Pool: "v4"})
	w.putAffinity("node-c", "10.9.0.0/30", datastore.Affinity{State: datastore.Confirmed, Pool: "other"})
	w.create(nil, w.c.ReleaseHostAffinities(t.Context(), "node-b", false))
	if left, err := w.mem.Store().Affinities.List(t.Context(), datastore.Query{}); len(left) != 2 {
		t.Errorf("left: %+v, %v", left, err)
	}
}
