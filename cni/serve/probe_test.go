// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

const otherMachineMAC = "02:00:00:00:00:01"

func probingService(t *testing.T, cidr string, blockSize int, o ipam.Options) (*testNode, datastore.Store) {
	t.Helper()
	store := memstore.New(memstore.Options{}).Store()
	spec := pool.Spec{CIDR: netip.MustParsePrefix(cidr), BlockSize: blockSize}
	if _, err := store.Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	return newTestNode(t, "node-a", ipam.New(store, o)), store
}

// addAgainst plays the plugin on a segment where one machine answers for the first n addresses.
func addAgainst(ctx context.Context, s *testNode, id string, n int) (agentapi.AddReply, error) {
	r := agentapi.AddRequest{Attachment: attachment(id), Num4: 1, HostMask: true, Probe: &agentapi.ProbeReport{}}
	for ; ; n-- {
		reply, err := s.Add(ctx, r)
		if err != nil || n == 0 {
			return reply, err
		}
		found := []agentapi.OtherMachine{{Addr: reply.Probe.New[0], MAC: otherMachineMAC}}
		r.Probe = &agentapi.ProbeReport{Found: found, Earlier: slices.Concat(r.Probe.Earlier, r.Probe.Found)}
	}
}

// Without the records of the other ADDs, each would record one address and then find the pool exhausted.
func TestProxyLeavesNoRecord(t *testing.T) {
	for cidr, blockSize := range map[string]int{"10.0.0.0/27": 29, "10.0.0.0/24": 26} {
		s, store := probingService(t, cidr, blockSize, ipam.Options{})
		s.Timeout = time.Hour
		for attempt := range 2 {
			var pods sync.WaitGroup
			for i := range 110 {
				pods.Go(func() {
					_, err := addAgainst(t.Context(), s, fmt.Sprint(attempt, "-", i), 16)
					if !errors.Is(err, ipam.ErrProxyARP) && !errors.Is(err, ipam.ErrExhausted) {
						t.Errorf("%s: %v", cidr, err)
					}
				})
			}
			pods.Wait()
			blocks, err := store.Blocks.List(t.Context(), datastore.Query{})
			for _, e := range blocks {
				if n := e.Value.Counts(); n.Allocated+n.Cooling > 0 {
					t.Errorf("block %s has %+v", e.Key, n)
				}
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestProxyLeavesTheLastTwoAddressesFree(t *testing.T) {
	s, _ := probingService(t, "10.0.0.0/31", 31, ipam.Options{})
	if _, err := addAgainst(t.Context(), s, "behind-proxy", 16); !errors.Is(err, ipam.ErrProxyARP) {
		t.Errorf("with the proxy: %v", err)
	}
	for _, id := range []string{"first", "second"} {
		if _, err := addAgainst(t.Context(), s, id, 0); err != nil {
			t.Errorf("%s, without the proxy: %v", id, err)
		}
	}
}

// One answer is no sign of a proxy, so the record stays, and the error names the machine.
func TestOtherMachineOnTheLastAddress(t *testing.T) {
	s, _ := probingService(t, "10.0.0.0/31", 31, ipam.Options{})
	if _, err := addAgainst(t.Context(), s, "first", 0); err != nil {
		t.Fatal(err)
	}
	if _, err := addAgainst(t.Context(), s, "second", 1); !errors.Is(err, ipam.ErrExhausted) || !strings.Contains(err.Error(), otherMachineMAC) {
		t.Errorf("the ADD that found the stranger: %v", err)
	}
	if _, err := addAgainst(t.Context(), s, "third", 0); !errors.Is(err, ipam.ErrExhausted) {
		t.Errorf("the next ADD: %v", err)
	}
}

func TestOtherMachineExpiresOnOneHost(t *testing.T) {
	for passed, isExpired := range map[time.Duration]bool{59 * time.Minute: false, time.Hour: true, -time.Hour: true} {
		clock := clocktesting.NewFakePassiveClock(time.Now())
		s, _ := probingService(t, "10.0.0.0/31", 31, ipam.Options{SoleHost: true, Clock: clock})
		if _, err := addAgainst(t.Context(), s, "first", 1); err != nil {
			t.Fatal(err)
		}
		clock.SetTime(clock.Now().Add(passed))
		_, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("second"), Num4: 1, HostMask: true})
		if (err == nil) != isExpired {
			t.Errorf("after %v: %v", passed, err)
		}
	}
}

// A pod whose record was lost answers a probe. Its node must still be able to record it again.
func TestPodReplacesOtherMachine(t *testing.T) {
	s, _ := probingService(t, "10.0.0.0/31", 31, ipam.Options{})
	if _, err := addAgainst(t.Context(), s, "first", 1); err != nil {
		t.Fatal(err)
	}
	for _, isInUse := range []bool{false, true} {
		_, err := s.IPAM.AssignIP(t.Context(), ipam.AssignIPRequest{
			AutoAssignRequest: ipam.AutoAssignRequest{Handle: "lost", Type: block.Workload, Host: s.Self},
			Addr:              netip.MustParseAddr("10.0.0.0"), InUse: isInUse,
		})
		if (err == nil) != isInUse {
			t.Errorf("in use %t: %v", isInUse, err)
		}
	}
}

// If the store was unreachable after a conflict, the failed sandbox still has the other machine's address.
func TestAddressOfFailedSandboxIsProbed(t *testing.T) {
	s, _ := probingService(t, "10.0.0.0/29", 29, ipam.Options{})
	s.IsDelQueued = func(a agentapi.Attachment) (bool, error) { return a == attachment("failed"), nil }
	for _, sandbox := range []string{"failed", "next"} {
		reply, err := s.Add(t.Context(), agentapi.AddRequest{
			Attachment: attachment(sandbox), Pod: agentapi.Pod{Namespace: "shop", Name: "web", UID: "u1"}, Num4: 1, Segment: true, Probe: &agentapi.ProbeReport{},
		})
		if err != nil || !slices.Equal(reply.Probe.New, []netip.Addr{netip.MustParseAddr("10.0.0.1")}) {
			t.Errorf("%s: %+v, %v", sandbox, reply.Probe, err)
		}
	}
}

// An address that is not probed may be another machine's (INV-1). The sandbox has one from an earlier ADD.
func TestWhenAnAddressIsProbedAgain(t *testing.T) {
	addr := []netip.Addr{netip.MustParseAddr("10.0.0.1")}
	for name, tt := range map[string]struct {
		report   agentapi.ProbeReport
		errQueue error
		want     []netip.Addr
	}{
		"its probe was complete":    {},
		"its probe was interrupted": {report: agentapi.ProbeReport{WasInterrupted: true}, want: addr},
		"it is listed as unprobed":  {report: agentapi.ProbeReport{Unprobed: addr}, want: addr},
		"the queue cannot be read":  {errQueue: memstore.ErrUnreachable},
	} {
		s, _ := probingService(t, "10.0.0.0/29", 29, ipam.Options{})
		s.IsDelQueued = func(agentapi.Attachment) (bool, error) { return false, tt.errQueue }
		r := agentapi.AddRequest{Attachment: attachment("c1"), Addrs: addr}
		_, err := s.Add(t.Context(), r)
		must(t, err)
		r.Probe = &tt.report
		if reply, err := s.Add(t.Context(), r); (err != nil) != (tt.errQueue != nil) || (err == nil && !slices.Equal(reply.Probe.New, tt.want)) {
			t.Errorf("%s: %+v, %v", name, reply.Probe, err)
		}
	}
}

// The ADD would otherwise answer with the other machine's address again (INV-1).
func TestAddFailsIfAnotherMachineKeepsItsAddress(t *testing.T) {
	for _, isStatic := range []bool{false, true} {
		s, _, faults := service(t)
		addr := add(t, s, "c1").Addr
		r := agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1, Probe: &agentapi.ProbeReport{Found: []agentapi.OtherMachine{{Addr: addr, MAC: otherMachineMAC}}}}
		if isStatic {
			r.Addrs = []netip.Addr{addr}
		} else {
			faults.Hook(func(_ context.Context, o memstore.Op) error {
				if o.Write > 0 {
					return datastore.Refused(memstore.ErrUnreachable)
				}
				return nil
			})
		}
		if reply, err := s.Add(t.Context(), r); err == nil {
			t.Errorf("static: %t: got %v", isStatic, reply.Addresses)
		}
	}
}

// oneVM attaches all pods as the launchers of one VM.
type oneVM struct {
	vms       *vmipam.Client
	migration string
}

func (c *oneVM) Attach(ctx context.Context, r ipam.Request) (ipam.Assigned, error) {
	return c.vms.Attach(ctx, c, vmipam.Launcher{VMI: "db", VMIUID: "i1", MigrationUID: c.migration}, r, nil)
}

func (*oneVM) Instance(context.Context, string, string) (vmipam.Instance, error) {
	return vmipam.Instance{Namespace: "shop", Name: "db", UID: "i1", VMUID: "v1", Node: "node-a"}, nil
}

func (*oneVM) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	return vmipam.Alive, nil
}

func TestProbeOrderOfVM(t *testing.T) {
	s, store := probingService(t, "10.0.0.0/29", 29, ipam.Options{})
	vm := &oneVM{vms: vmipam.New(s.IPAM, store, nil)}
	s.attach = vm.Attach
	first, second := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	expect := func(pod, sandbox string, report agentapi.ProbeReport, addr netip.Addr, want agentapi.ProbeOrder) {
		t.Helper()
		reply, err := s.Add(t.Context(), agentapi.AddRequest{
			Attachment: attachment(sandbox), Pod: agentapi.Pod{Namespace: "shop", Name: pod, UID: pod}, Num4: 1, Segment: true, Probe: &report,
		})
		if err != nil || reply.Addresses[0].Addr != addr || !slices.Equal(reply.Probe.New, want.New) || !slices.Equal(reply.Probe.Kept, want.Kept) {
			t.Fatalf("%s in %s: %+v with %+v, %v; want %s with %+v", pod, sandbox, reply, reply.Probe, err, addr, want)
		}
	}
	var none agentapi.ProbeReport
	expect("first", "c1", none, first, agentapi.ProbeOrder{New: []netip.Addr{first}})
	found := agentapi.ProbeReport{Found: []agentapi.OtherMachine{{Addr: first, MAC: otherMachineMAC}}}
	expect("first", "c1", found, second, agentapi.ProbeOrder{New: []netip.Addr{second}})
	expect("first", "c2", none, second, agentapi.ProbeOrder{})
	if err := s.Del(t.Context(), agentapi.DelRequest{Attachment: attachment("c2")}); err != nil {
		t.Fatal(err)
	}
	expect("restarted", "c3", none, second, agentapi.ProbeOrder{Kept: []netip.Addr{second}})
	s.Self.Name, vm.migration = "node-b", "m1"
	expect("target", "c4", none, second, agentapi.ProbeOrder{})
}

var guestAddr = netip.MustParseAddr("10.0.0.5")

// newAdd returns a function that serves the ADD of an interface which names guestAddr.
func newAdd(t *testing.T) func(containerID string, probe *agentapi.ProbeReport, skipsProbe bool) (agentapi.AddReply, error) {
	store := memstore.New(memstore.Options{}).Store()
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}
	if _, err := store.Pools.Create(t.Context(), "lan", pool.Pool{Name: "lan", Spec: spec.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	lib := ipam.New(store, ipam.Options{})
	node := Space{Self: pool.Node{Name: "n1"}, IPAM: lib}
	return func(containerID string, probe *agentapi.ProbeReport, skipsProbe bool) (agentapi.AddReply, error) {
		r := agentapi.AddRequest{
			Attachment: agentapi.Attachment{Network: "lan", ContainerID: containerID, IfName: "net1"},
			Num4:       1, Addrs: []netip.Addr{guestAddr}, Segment: true, Probe: probe,
		}
		outcome, err := node.Allocate(t.Context(), fakePod{AddInput{Sent: r, Request: RequestOf(r), SkipsProbe: skipsProbe}, lib.AttachInterface}, Terms{})
		return outcome.Reply, err
	}
}

// Without an order in the reply, the plugin would take the agent for an older one that cannot probe.
func TestInterfaceOfARunningGuestGetsAnEmptyProbeOrder(t *testing.T) {
	for skipsProbe, want := range map[bool]int{false: 1, true: 0} {
		reply, err := newAdd(t)("c1", &agentapi.ProbeReport{}, skipsProbe)
		if err != nil || reply.Probe == nil || len(reply.Probe.New)+len(reply.Probe.Kept) != want {
			t.Errorf("skips the probe %t: got %+v, %v", skipsProbe, reply.Probe, err)
		}
	}
}

func TestRunningGuestTakesOverItsRecordAsAnotherMachine(t *testing.T) {
	for name, probe := range map[string]*agentapi.ProbeReport{"with a probe": {}, "the probe is turned off by now": nil} {
		add := newAdd(t)
		if _, err := add("c1", &agentapi.ProbeReport{}, false); err != nil {
			t.Fatal(err)
		}
		if _, err := add("c1", &agentapi.ProbeReport{Found: []agentapi.OtherMachine{{Addr: guestAddr, MAC: "02:00:00:00:00:01"}}}, false); err == nil {
			t.Fatal("the address has answered, and the ADD succeeds")
		}
		if _, err := add("c2", nil, false); !errors.Is(err, ipam.ErrAddressInUse) {
			t.Fatalf("another pod: %v", err)
		}
		if _, err := add("c3", probe, true); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestKeptIPOfAStickyPodIsProbedWithoutReadingItsRecord(t *testing.T) {
	node := Space{IPAM: ipam.New(memstore.New(memstore.Options{}).Store(), ipam.Options{})} // has no record to read
	attempt := addAttempt{node: &node, request: AddInput{Sent: agentapi.AddRequest{Probe: &agentapi.ProbeReport{}}, IsSticky: true}}
	order, err := attempt.orderProbes(t.Context(), ipam.Assigned{V4: []ipam.Assignment{{Addr: guestAddr}}})
	if err != nil || len(order.New) != 0 || !slices.Equal(order.Kept, []netip.Addr{guestAddr}) {
		t.Errorf("got %+v, %v", order, err)
	}
}

func TestProbeIsBriefOnlyIfAllAddressesWereJustVacated(t *testing.T) {
	first, second := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.0.0.6")
	for name, tt := range map[string]struct {
		attempt      addAttempt
		hadRecentPod bool // the first address
		want         bool
	}{
		"both are vacated":            {attempt: addAttempt{vacated: []netip.Addr{first, second}}, want: true},
		"one is vacated":              {attempt: addAttempt{vacated: []netip.Addr{second}}},
		"one had a pod":               {hadRecentPod: true},
		"one in each way":             {attempt: addAttempt{vacated: []netip.Addr{second}}, hadRecentPod: true, want: true},
		"the other one needs none":    {attempt: addAttempt{hadBefore: []netip.Addr{second}}, hadRecentPod: true, want: true},
		"there is nothing to ask for": {attempt: addAttempt{hadBefore: []netip.Addr{first, second}}},
	} {
		tt.attempt.request.Sent.Probe, tt.attempt.request.IsSticky = &agentapi.ProbeReport{}, true
		order, err := tt.attempt.orderProbes(t.Context(), ipam.Assigned{V4: []ipam.Assignment{{Addr: first, HadRecentPod: tt.hadRecentPod}, {Addr: second}}})
		if err != nil || order.IsBrief != tt.want {
			t.Errorf("%s: %+v, %v", name, order, err)
		}
	}
}
