// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

func service(t *testing.T) (*testNode, *memstore.Store, *memstore.Faults) {
	t.Helper()
	mem := memstore.New(memstore.Options{})
	s := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), Gateway: pool.Gateway{First: true}, BlockSize: 30}
	if _, err := mem.Store().Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: s.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	store, faults := mem.Client("service")
	return newTestNode(t, "node-a", ipam.New(store, ipam.Options{})), mem, faults
}

func attachment(id string) agentapi.Attachment {
	return agentapi.Attachment{Network: "net", ContainerID: id, IfName: "eth0"}
}

func add(t *testing.T, s *testNode, id string) agentapi.Address {
	t.Helper()
	got, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(id), Num4: 1})
	if err != nil || len(got.Addresses) != 1 {
		t.Fatalf("ADD %s: %v, %v", id, got, err)
	}
	return got.Addresses[0]
}

func TestAddReply(t *testing.T) {
	s, _, _ := service(t)
	a := add(t, s, "c1")
	if a.Pool != netip.MustParsePrefix("10.0.0.0/28") || !a.Block.Contains(a.Addr) || a.Gateway != a.Block.Addr() {
		t.Errorf("got %+v; want pool, block and the block's first address as gateway", a)
	}
}

// The plugin of 04ad5e65 refuses a reply, and ignores a mismatch, that does not repeat the address space.
func TestAnswersRepeatTheAddressSpace(t *testing.T) {
	s, _, _ := service(t)
	s.Name = "blue"
	reply, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1, AddressSpace: "blue"})
	if err != nil || reply.AddressSpace != "blue" {
		t.Errorf("ADD: %+v, %v", reply, err)
	}
	other := []netip.Addr{netip.MustParseAddr("10.9.9.9")}
	e := agentapi.AsError(s.Check(t.Context(), agentapi.CheckRequest{Attachment: attachment("c1"), Addrs: other, AddressSpace: "blue"}))
	if e == nil || e.Code != agentapi.CodeMismatch || e.AddressSpace != "blue" {
		t.Errorf("CHECK: %#v", e)
	}
}

// If an ADD requests a gateway other than the pool's, it takes no address, and the container keeps
// the addresses it has (INV-2, INV-3).
func TestOtherGateway(t *testing.T) {
	s, _, _ := service(t)
	had := add(t, s, "c1")
	for _, id := range []string{"c1", "c2"} {
		r := agentapi.AddRequest{
			Attachment: attachment(id), Num4: 1, Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.14")},
			Gateways: []netip.Addr{netip.MustParseAddr("10.0.0.13")},
		}
		if _, err := s.Add(t.Context(), r); agentapi.AsError(err).Code != agentapi.CodeBadConfig || !strings.Contains(err.Error(), "gateway 10.0.0.13") {
			t.Errorf("%s: %v", id, err)
		}
	}
	held, err := s.IPAM.HostAllocations(t.Context(), "node-a")
	if err != nil || len(held) != 1 || held[0].Addr != had.Addr {
		t.Errorf("held: %+v, %v; want %s alone", held, err, had.Addr)
	}
	r := agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1, Gateways: []netip.Addr{had.Gateway}}
	if got, err := s.Add(t.Context(), r); err != nil || got.Addresses[0] != had {
		t.Errorf("with its own gateway: %v, %v", got, err)
	}
}

// CHECK fails for every difference between store and sandbox. The error names the owner of the
// address. CHECK writes nothing (INV-12, case R11).
func TestCheck(t *testing.T) {
	s, _, faults := service(t)
	mine, foreign := add(t, s, "c1").Addr, add(t, s, "c2").Addr
	released := add(t, s, "c3").Addr
	if err := s.Del(t.Context(), agentapi.DelRequest{Attachment: attachment("c3")}); err != nil {
		t.Fatal(err)
	}
	free := netip.MustParseAddr("10.0.0.15")
	for free == mine || free == foreign || free == released {
		free = free.Prev()
	}
	other := attachment("c1")
	other.IfName = "net1"
	tests := []struct {
		name string
		key  agentapi.Attachment
		has  []netip.Addr
		says string
	}{
		{"agrees", attachment("c1"), []netip.Addr{mine}, ""},
		{"foreign owner", attachment("c1"), []netip.Addr{mine, foreign}, "container c2"},
		{"released", attachment("c3"), []netip.Addr{released}, "released"},
		{"never assigned", attachment("c1"), []netip.Addr{mine, free}, "is free"},
		{"outside every pool", attachment("c1"), []netip.Addr{mine, netip.MustParseAddr("192.0.2.1")}, "not in an IP pool"},
		{"not in prevResult", attachment("c1"), nil, "not in prevResult"},
		{"wrong ifname", other, []netip.Addr{mine}, "eth0 of container c1"},
	}
	writes := faults.Writes()
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			err := s.Check(t.Context(), agentapi.CheckRequest{Attachment: tt.key, Addrs: tt.has})
			if tt.says == "" {
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			e, ok := errors.AsType[*agentapi.Error](err)
			if !ok || e.Code != agentapi.CodeMismatch || !strings.Contains(e.Error(), tt.says) {
				t.Errorf("got %v; want code %d that says %q", err, agentapi.CodeMismatch, tt.says)
			}
		})
	}
	if faults.Writes() != writes {
		t.Error("CHECK wrote")
	}
}

func TestCodes(t *testing.T) {
	for want, errs := range map[uint][]error{
		agentapi.CodeBadConfig: {
			ipam.ErrNoPool, ipam.ErrNotInPool, ipam.ErrReserved, ipam.ErrInvalid, ipam.ErrBlockLimit, ipam.ErrStrictAffinity,
			ipam.ErrConfiguration,
		},
		agentapi.CodeTryAgain: {
			ipam.ErrExhausted, errors.Join(ipam.ErrExhausted, ipam.ErrBlockLimit), ipam.ErrAddressInUse, ipam.ErrAddressCooling,
			ipam.ErrContention, ipam.ErrUnknownOutcome, memstore.ErrUnreachable, context.DeadlineExceeded,
		},
	} {
		for _, err := range errs {
			if got := agentapi.AsError(Coded(fmt.Errorf("wrapped: %w", err))); got.Code != want {
				t.Errorf("%v has code %d, want %d", err, got.Code, want)
			}
		}
	}
}

// If a DEL cannot reach the store, the error has code 11 and the cause (INV-10, R13).
func TestUnreachableStore(t *testing.T) {
	s, _, faults := service(t)
	add(t, s, "c1")
	faults.DeadFrom(len(faults.Ops()) + 1)
	for name, err := range map[string]error{
		"DEL": s.Release(t.Context(), agentapi.DelRequest{Attachment: attachment("c1")}),
		"GC":  s.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}}),
	} {
		if got := agentapi.AsError(err); err == nil || got.Code != agentapi.CodeTryAgain {
			t.Errorf("%s: %v, want code 11", name, err)
		}
	}
	if err := s.Status(t.Context()); err != nil {
		t.Errorf("STATUS: %v; the store is not this node's matter", err)
	}
}

// GC without a list is refused: as an empty list it would release the addresses of every pod.
func TestGC(t *testing.T) {
	s, mem, _ := service(t)
	add(t, s, "keep")
	add(t, s, "gone")
	if err := s.GC(t.Context(), agentapi.GCRequest{Network: "net"}); agentapi.AsError(err) == nil {
		t.Error("a GC without a list was served")
	}
	if err := s.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{attachment("keep")}}); err != nil {
		t.Fatal(err)
	}
	c := ipam.New(mem.Store(), ipam.Options{})
	for handle, want := range map[string]int{"keep": 1, "gone": 0} {
		if got, err := c.IPsByHandle(t.Context(), ipam.SandboxHandle("net", handle), ""); err != nil || len(got) != want {
			t.Errorf("%s holds %v, %v; want %d", handle, got, err, want)
		}
	}
}

// STATUS fails if the node lacks something, and the error names the cause. A fault of the pools fails
// the ADD instead.
func TestStatus(t *testing.T) {
	s := newTestNode(t, "n", ipam.New(memstore.New(memstore.Options{}).Store(), ipam.Options{}))
	for _, lacks := range []error{nil, errors.New("no credential")} {
		s.Lacks = func(context.Context) error { return lacks }
		err := s.Status(t.Context())
		if lacks == nil && err == nil {
			continue
		}
		if got := agentapi.AsError(err); got == nil || got.Code != agentapi.CodeNotAvailable || !strings.Contains(got.Msg, "no credential") {
			t.Errorf("a node that lacks %v: %v", lacks, err)
		}
	}
}

// Case R8: the wait for the host lock does not count towards the time limit of the request.
func TestLockThenClock(t *testing.T) {
	s, _, faults := service(t)
	release, err := s.lock.Exclusive(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var deadline time.Time
	faults.Hook(func(ctx context.Context, _ memstore.Op) error {
		if deadline.IsZero() {
			deadline, _ = ctx.Deadline()
		}
		return nil
	})
	started, done := make(chan struct{}), make(chan error)
	go func() {
		close(started)
		done <- s.Del(t.Context(), agentapi.DelRequest{Attachment: attachment("c1")})
	}()
	<-started
	released := time.Now()
	release()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if deadline.Before(released.Add(RequestTimeout)) {
		t.Errorf("the request's deadline was set %v before its turn came", released.Add(RequestTimeout).Sub(deadline))
	}
}

// An ADD never gets an address that its interface cannot use: the request and HostAddrs decide.
func TestAddressesOfNoUse(t *testing.T) {
	s, _, _ := service(t)
	r := agentapi.AddRequest{Num4: 1, BlockMask: true, Segment: true}
	for i := range 8 { // two addresses of each of the four blocks: not the gateway, nor the broadcast address
		r.Attachment = attachment(fmt.Sprint("c", i))
		if got, err := s.Add(t.Context(), r); err != nil || got.Addresses[0].Addr.As4()[3]%4 == 3 {
			t.Fatalf("ADD %d: %+v, %v", i, got, err)
		}
	}
	r.Attachment = attachment("one more")
	if got, err := s.Add(t.Context(), r); !errors.Is(err, ipam.ErrExhausted) {
		t.Errorf("one more: %+v, %v", got, err)
	}
	r.Segment = false
	if got, err := s.Add(t.Context(), r); !errors.Is(err, ipam.ErrExhausted) {
		t.Errorf("one more on a routed network: %+v, %v", got, err)
	}
	r.BlockMask, r.HostMask = false, true
	for i := range 4 {
		r.Attachment = attachment(fmt.Sprint("single", i))
		if _, err := s.Add(t.Context(), r); err != nil {
			t.Errorf("ADD %d with a prefix of one address: %v", i, err)
		}
	}
	s.HostAddrs = func() ([]netip.Addr, error) { return nil, errors.New("no netlink") }
	if _, err := s.Add(t.Context(), r); err == nil || !strings.Contains(err.Error(), "no netlink") {
		t.Errorf("ADD where the host's addresses cannot be told: %v", err)
	}
}

func TestHostAddrs(t *testing.T) {
	got, err := HostAddrs()
	if err != nil || !slices.IsSortedFunc(got, netip.Addr.Compare) || len(slices.Compact(slices.Clone(got))) != len(got) {
		t.Errorf("%v, %v", got, err)
	}
	if lo := netip.MustParseAddr("127.0.0.1"); !slices.Contains(got, lo) {
		t.Errorf("%v lacks %s", got, lo)
	}
}

// The DEL, the sweep and the collector find a record by these fields (INV-2, INV-3).
func TestAddRecordsItsOwner(t *testing.T) {
	s, _, _ := service(t)
	reply, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Pod: agentapi.Pod{Namespace: "shop", Name: "web", UID: "u1"}, Num4: 1})
	must(t, err)
	want := block.Owner{Network: "net", ContainerID: "c1", IfName: "eth0", Namespace: "shop", Pod: "web", PodUID: "u1", Node: "node-a"}
	if got, err := s.IPAM.AssignmentAttributes(t.Context(), reply.Addresses[0].Addr); err != nil || got.Active != want {
		t.Errorf("the owner is %+v, %v", got.Active, err)
	}
}

// An address that has not passed each check may be in use elsewhere (INV-1).
func TestAddThatCannotBeCheckedKeepsNoAddress(t *testing.T) {
	for name, change := range map[string]func(*testNode){
		"the host's addresses are unknown": func(s *testNode) { s.HostAddrs = func() ([]netip.Addr, error) { return nil, errors.ErrUnsupported } },
		"the second address is not permitted": func(s *testNode) {
			calls := 0
			s.Permits = func(context.Context, ipam.Assignment) error {
				if calls++; calls > 1 {
					return errors.ErrUnsupported
				}
				return nil
			}
		},
	} {
		s, mem, _ := service(t)
		change(s)
		if _, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 2}); err == nil || len(held(t, mem)) > 0 {
			t.Errorf("%s: %v, and held by %v", name, err, held(t, mem))
		}
	}
}
