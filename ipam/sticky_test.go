// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// inSet is the request of pod number n with the name web-0, for both families.
func inSet(node string, n int) AttachRequest {
	o := pod(node, fmt.Sprint("u", n), fmt.Sprint("c", n))
	o.Namespace, o.Pod, o.Keeper = "shop", "web-0", block.NewKeeper(block.StatefulSetKind, "web")
	r := request(o, 1, 1)
	r.Host.Labels, r.Sticky = map[string]string{"name": node}, &Sticky{}
	return r
}

// claimant is inSet for a pod that names the claim "camera".
func claimant(node string, n int) AttachRequest {
	r := inSet(node, n)
	r.Owner.Pod, r.Owner.Keeper = fmt.Sprint("pod-", n), block.NewKeeper(block.ClaimKind, "camera")
	return r
}

func displacing(r AttachRequest) AttachRequest {
	r.Sticky = &Sticky{MayDisplace: func(context.Context, block.Owner) error { return nil }}
	return r
}

func stickyWorld(t *testing.T) *world {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/24", size(28))
	w.pool("v6", "fd00::/120", size(124))
	w.pool("blue", "10.1.0.0/24", func(s *pool.Spec) { s.AssignmentMode = pool.Manual })
	return w
}

func (w *world) mustGet(c *Client, r AttachRequest) []netip.Addr {
	w.t.Helper()
	got, err := w.attach(c, r)
	if err != nil {
		w.t.Fatalf("attach %s: %v", r.Owner.ContainerID, err)
	}
	return got
}

// left returns the addresses that an ended pod has left.
func (w *world) left(r AttachRequest) []netip.Addr {
	w.t.Helper()
	got := w.mustGet(w.c, r)
	w.mustDetach(r.Owner)
	return got
}

// onlySticky demands that exactly these addresses are allocated, sticky, and held by the sandbox; "" means retained.
func (w *world) onlySticky(containerID string, want ...netip.Addr) {
	w.t.Helper()
	var got []netip.Addr
	for _, e := range w.blocks() {
		for a, s := range e.Value.All() {
			if s.State != block.Allocated {
				continue
			}
			if got = append(got, a); !s.IsSticky() || s.Active.ContainerID != containerID || s.Retained() != (containerID == "") {
				w.t.Errorf("%s is %+v, want it sticky and held by %q", a, s, containerID)
			}
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("allocated are %v, want %v: breaks INV-2 or INV-3", got, want)
	}
}

func (w *world) changePool(name string, set func(*pool.Spec)) {
	w.t.Helper()
	e, err := w.mem.Store().Pools.Get(w.t.Context(), name)
	w.create(e, err)
	set(&e.Value.Spec)
	w.create(w.mem.Store().Pools.Update(w.t.Context(), e))
}

// The next pod comes to node-b. Its request, or a setting, differs from that of the first pod on node-a.
func TestStickyAddressOfTheNextPod(t *testing.T) {
	config := func(set func(*datastore.Config)) func(*world, *AttachRequest) {
		return func(w *world, _ *AttachRequest) { w.config(set) }
	}
	inPool := func(set func(*pool.Spec)) func(*world, *AttachRequest) {
		return func(w *world, _ *AttachRequest) { w.changePool("v4", set) }
	}
	for _, tt := range []struct {
		name    string
		change  func(*world, *AttachRequest)
		newIPv4 bool
		refusal string
	}{
		{name: "nothing", change: func(*world, *AttachRequest) {}},
		{name: "a disabled pool", change: inPool(func(s *pool.Spec) { s.Disabled = true })},
		{name: "the pool is named", change: func(_ *world, r *AttachRequest) { r.Pools4 = []string{"blue", "v4"} }},
		{name: "the block has lost its node", change: func(w *world, _ *AttachRequest) { w.releaseAffinity("node-a", w.blocks()[0].Key.String()) }},
		{name: "case K4: another pool", change: func(_ *world, r *AttachRequest) { r.Pools4 = []string{"blue"} }, newIPv4: true},
		{name: "case K3: another address", newIPv4: true, change: func(w *world, r *AttachRequest) {
			kept, err := w.c.StickyAddrs(w.t.Context(), "shop.web-0")
			w.create(kept, err)
			r.Addrs = []netip.Addr{netip.MustParseAddr("10.1.0.9"), kept[1].Addr}
		}},
		{name: "the pool has become Manual", change: inPool(func(s *pool.Spec) { s.AssignmentMode = pool.Manual })},
		{name: "a Manual pool is no longer named", newIPv4: true, change: func(w *world, _ *AttachRequest) {
			between := inSet("node-a", 3)
			between.Pools4 = []string{"v4"}
			w.left(between)
			w.changePool("v4", func(s *pool.Spec) { s.AssignmentMode = pool.Manual })
			w.changePool("blue", func(s *pool.Spec) { s.AssignmentMode = pool.Automatic })
		}},
		{name: "strictAffinity, and the blocks have lost their node", change: func(w *world, _ *AttachRequest) {
			w.config(func(c *datastore.Config) { c.StrictAffinity = true })
			for _, e := range w.blocks() {
				w.releaseAffinity("node-a", e.Key.String())
			}
		}},
		{name: "strictAffinity", change: config(func(c *datastore.Config) { c.StrictAffinity = true }), refusal: "set strictAffinity to false"},
		{name: "a node selector", change: inPool(func(s *pool.Spec) { s.NodeSelector = "name=node-a" }), refusal: "spec.nodeSelector"},
		{name: "a namespace selector", change: inPool(func(s *pool.Spec) { s.NamespaceSelector, s.AllowedUses = "team=x", []pool.Use{pool.UseWorkload} }), refusal: "spec.namespaceSelector"},
		{name: "mask block", change: func(_ *world, r *AttachRequest) { r.BlockMask, r.Segment, r.Sticky.Pinned = true, true, true }, refusal: `set mask "pool"`},
		{name: "no gateway", change: func(_ *world, r *AttachRequest) { r.NeedGateway = true }, refusal: "set spec.gateway"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, next := stickyWorld(t), inSet("node-b", 2)
			had := w.left(inSet("node-a", 1))
			tt.change(w, &next)
			got, err := w.attach(w.c, next)
			if tt.refusal != "" {
				if !errors.Is(err, ErrCannotMove) || !strings.Contains(err.Error(), tt.refusal) {
					t.Errorf("got %v, %v; want a refusal with %q", got, err, tt.refusal)
				}
				w.onlySticky("", had...)
				return
			}
			if err != nil || got[1] != had[1] || (got[0] != had[0]) != tt.newIPv4 {
				t.Fatalf("got %v, %v after %v", got, err, had)
			}
			w.mustGet(w.c, next) // a repeated ADD keeps the note
			w.onlySticky("c2", got...)
			if at, _ := w.c.AssignmentAttributes(t.Context(), got[0]); (at.Active.Replaces == had[0].String()) != tt.newIPv4 {
				t.Errorf("%s replaces %q", got[0], at.Active.Replaces)
			}
		})
	}
}

// The pools of an address space are Manual, but serve a pod that names none. So it has not left its pool.
func TestStickyAddressInASpaceNeedsNoName(t *testing.T) {
	w := newWorld(t)
	store := w.mem.Store().Spaces.Open("blue")
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), AddressSpace: "blue", AssignmentMode: pool.Manual}
	w.create(store.Pools.Create(t.Context(), "blue", pool.Pool{Name: "blue", Spec: spec.WithDefaults()}))
	c := New(store, Options{Clock: w.clock})
	first, next := inSet("node-a", 1), displacing(inSet("node-a", 2))
	first.Num6, next.Num6, first.Addrs = 0, 0, []netip.Addr{netip.MustParseAddr("10.0.0.5")}
	if had, got := w.mustGet(c, first), w.mustGet(c, next); !slices.Equal(got, had) {
		t.Errorf("got %v after %v", got, had)
	}
}

func TestStickyAddressStaysWhileItsPoolIsRenamed(t *testing.T) {
	w := stickyWorld(t)
	had := w.left(inSet("node-a", 1))
	w.pool("z-new", "10.0.0.0/24", size(28))
	next := inSet("node-b", 2)
	next.Pools4 = []string{"z-new", "blue"}
	if got := w.mustGet(New(w.mem.Store(), Options{Clock: w.clock}), next); !slices.Equal(got, had) {
		t.Errorf("got %v after %v", got, had)
	}
}

// Case K18: the pool of a retained address was removed by force.
func TestStickyAddressWithoutAPool(t *testing.T) {
	w := stickyWorld(t)
	had := w.left(inSet("node-a", 1))
	store := w.mem.Store()
	store.Pools = withoutPool{store.Pools, "v4"}
	w.changePool("blue", func(s *pool.Spec) { s.AssignmentMode = pool.Automatic })
	c := New(store, Options{Clock: w.clock})
	got := w.mustGet(c, inSet("node-b", 2))
	w.mustDetach(inSet("node-b", 2).Owner)
	if again := w.mustGet(c, inSet("node-a", 3)); got[0] == had[0] || !slices.Equal(again, got) {
		t.Errorf("had %v, then %v, then %v", had, got, again)
	}
	w.onlySticky("c3", got...)
}

type withoutPool struct {
	datastore.Table[string, pool.Pool]
	name string
}

func (t withoutPool) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
	list, err := t.Table.List(ctx, q)
	return slices.DeleteFunc(list, func(e datastore.Entry[string, pool.Pool]) bool { return e.Key == t.name }), err
}

// A pool that would strand the pod is passed over, and refused if no other serves.
func TestFirstStickyAddress(t *testing.T) {
	w, r := stickyWorld(t), inSet("node-a", 1)
	w.pool("a-rack", "10.2.0.0/24", func(s *pool.Spec) { s.NodeSelector = "name=node-a" })
	r.Sticky.Outside = func(context.Context, pool.Pool) (string, error) { return "node-z", nil }
	named, given := r, with(r, "10.2.0.9")
	named.Pools4 = []string{"a-rack"}
	for _, r := range []AttachRequest{named, given} {
		if _, err := w.attach(w.c, r); !errors.Is(err, ErrCannotStay) || !strings.Contains(err.Error(), "excludes node node-z") {
			t.Errorf("got %v", err)
		}
	}
	w.onlySticky("")
	if got := w.mustGet(w.c, r); !netip.MustParsePrefix("10.0.0.0/24").Contains(got[0]) {
		t.Errorf("got %v, want an address of the pool without a selector", got)
	}
}

// The pod has moved to another network. Its own name alone would not tell why it cannot have the address.
func TestAddressRetainedOnAnotherNetwork(t *testing.T) {
	w, first := stickyWorld(t), inSet("node-a", 1)
	first.Owner.Network = "the-old-network"
	kept := w.left(first)
	moved := inSet("node-a", 2)
	moved.Addrs = kept
	if _, err := w.attach(w.c, moved); !errors.Is(err, ErrAddressInUse) || !strings.Contains(err.Error(), first.Owner.Network) {
		t.Errorf("got %v", err)
	}
	w.onlySticky("", kept...)
}

// The DEL of the predecessor comes between the list and the write. The successor must not take a new address.
func TestStickyAddressChangesDuringTheADD(t *testing.T) {
	w, first := stickyWorld(t), inSet("node-a", 1)
	had := w.mustGet(w.c, first)
	c, faults := w.process("node-b")
	faults.Hook(once(func(op memstore.Op) bool { return op.Write > 0 }, func(context.Context, memstore.Op) { w.mustDetach(first.Owner) }))
	w.mustGet(c, displacing(inSet("node-b", 2)))
	w.onlySticky("c2", had...)
}

// An address that a displaced pod may still use is not released with the old request (INV-2).
func TestReplacedAddressOfAPodWithoutDEL(t *testing.T) {
	w, next := stickyWorld(t), displacing(inSet("node-b", 2))
	had := w.mustGet(w.c, inSet("node-a", 1))
	next.Pools4 = []string{"blue"}
	w.mustGet(w.c, next)
	if at, err := w.c.AssignmentAttributes(t.Context(), had[0]); err != nil || at.State != block.Allocated || at.Active.ContainerID != "c1" {
		t.Errorf("the old address is %+v, %v: breaks INV-2", at, err)
	}
}

// A rival makes its whole ADD before each call of the first pod.
func TestTwoPodsAskForOneClaim(t *testing.T) {
	for name, prepare := range map[string]func(w *world, first, rival *AttachRequest){
		"a new claim":             func(*world, *AttachRequest, *AttachRequest) {},
		"a new claim on one node": func(_ *world, _, rival *AttachRequest) { *rival = claimant("node-a", 2) },
		"retained addresses":      func(w *world, _, _ *AttachRequest) { w.left(claimant("node-c", 3)) },
		"the blocks must be claimed first": func(w *world, first, rival *AttachRequest) {
			w.left(claimant("node-c", 3))
			w.config(func(c *datastore.Config) { c.StrictAffinity = true })
			for _, e := range w.blocks() {
				w.releaseAffinity("node-c", e.Key.String())
			}
			*rival = claimant(first.Host.Name, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for call, reached := 1, true; reached; call++ {
				w, first, rival := stickyWorld(t), claimant("node-a", 1), claimant("node-b", 2)
				prepare(w, &first, &rival)
				c, faults := w.process("node-a")
				var errRival error
				reached = false
				faults.Hook(once(func(op memstore.Op) bool { return op.Index == call }, func(context.Context, memstore.Op) {
					reached = true
					_, errRival = w.attach(w.c, rival)
				}))
				got, err := w.attach(c, first)
				switch {
				case !reached:
				case (err == nil) == (errRival == nil):
					t.Fatalf("rival at call %d: %v and %v, want one to succeed: breaks INV-1", call, err, errRival)
				case err == nil:
					w.onlySticky("c1", got...)
				default:
					w.onlySticky("c2", w.ledger[rival.Owner.Attachment()]...)
				}
			}
		})
	}
}

func TestClaimServesOneInterface(t *testing.T) {
	w, other := stickyWorld(t), claimant("node-a", 1)
	had := w.mustGet(w.c, other)
	other.Owner.IfName = "net1"
	if _, err := w.attach(w.c, other); !errors.Is(err, ErrInvalid) {
		t.Errorf("a second interface of the pod: %v", err)
	}
	w.mustDetach(claimant("node-a", 1).Owner)
	other = claimant("node-b", 2)
	other.Owner.IfName = "net1"
	w.mustGet(w.c, other)
	w.onlySticky("c2", had...)
}

// The cache of a node still has an address that an operator has released. That is no reason to refuse the pod.
func TestStickyAddressReleasedBehindTheCache(t *testing.T) {
	w := stickyWorld(t)
	agent := w.remember("node-a")
	w.mustGet(agent.Client, inSet("node-a", 1))
	w.create(w.c.ReleaseByHandle(t.Context(), "shop.web-0", ""))
	w.onlySticky("c2", w.mustGet(agent.Client, inSet("node-a", 2))...)
}

// Every fault at every write of each kind of sticky ADD. Then the runtime sends its DEL and tries again.
func TestFaultSticky(t *testing.T) {
	blue := inSet("node-b", 2)
	blue.Pools4 = []string{"blue"}
	ordinary := inSet("node-a", 2)
	ordinary.Owner.ContainerID, ordinary.Owner.Keeper, ordinary.Sticky = "c0", "", nil
	for name, tt := range map[string]struct {
		setup func(*world) (stay []netip.Addr)
		r     AttachRequest
	}{
		"first":            {func(*world) []netip.Addr { return nil }, inSet("node-a", 2)},
		"first of a claim": {func(*world) []netip.Addr { return nil }, claimant("node-a", 2)},
		"elsewhere":        {func(w *world) []netip.Addr { return w.left(inSet("node-a", 1)) }, inSet("node-b", 2)},
		"before the DEL":   {func(w *world) []netip.Addr { return w.mustGet(w.c, inSet("node-a", 1)) }, displacing(inSet("node-b", 2))},
		"another pool":     {func(w *world) []netip.Addr { return w.left(inSet("node-a", 1))[1:] }, blue},
		"was not sticky":   {func(w *world) []netip.Addr { return w.mustGet(w.c, ordinary) }, inSet("node-a", 2)},
	} {
		for _, fault := range memstore.WriteFaults() {
			t.Run(name+"/"+fault.String(), func(t *testing.T) {
				for k, reached := 1, true; reached; k++ {
					w, r := stickyWorld(t), tt.r
					stay := tt.setup(w)
					c, faults := w.process("first")
					faults.Plan(k, fault)
					_, _ = w.attach(c, r) // the caller may be dead
					reached = faults.Writes() >= k
					faults.Deliver()
					w.mustDetach(r.Owner)
					r.Owner.ContainerID = "again"
					got := w.mustGet(w.c, r)
					if slices.ContainsFunc(stay, func(a netip.Addr) bool { return !slices.Contains(got, a) }) {
						t.Errorf("at write %d: got %v after %v: breaks INV-2", k, got, stay)
					}
					w.onlySticky("again", got...)
				}
			})
		}
	}
}

func TestStickyAddressHadRecentPod(t *testing.T) {
	again := inSet("node-a", 1)
	again.Owner.ContainerID = "again"
	for name, tt := range map[string]struct {
		next       AttachRequest
		idle       time.Duration
		lacksDEL   bool
		answeredBy string
		want       bool
	}{
		"the next pod":                     {next: inSet("node-a", 2), idle: 59 * time.Second, want: true},
		"on another node":                  {next: inSet("node-b", 2), want: true},
		"a minute later":                   {next: inSet("node-a", 2), idle: 61 * time.Second},
		"after a clock that ran ahead":     {next: inSet("node-a", 2), idle: -time.Hour},
		"the same pod, after a refusal":    {next: again},
		"a machine has answered its probe": {next: inSet("node-b", 2), answeredBy: "02:00:00:00:00:07"},
		"the last pod had no DEL":          {next: displacing(inSet("node-b", 2)), lacksDEL: true},
	} {
		w, first := stickyWorld(t), inSet("node-a", 1)
		if got, err := w.c.Attach(t.Context(), first); err != nil || got.V4[0].HadRecentPod {
			t.Fatalf("the first pod: %+v, %v", got, err)
		}
		if !tt.lacksDEL {
			w.clock.SetTime(w.clock.Now().Add(24 * time.Hour))       // The time counts from the DEL.
			for _, answeredBy := range []string{tt.answeredBy, ""} { // the plugin's DEL, and the runtime's
				_, err := w.c.Detach(t.Context(), DetachRequest{Attachment: first.Owner.Attachment(), AnsweredBy: answeredBy})
				w.create(nil, err)
			}
		}
		w.clock.SetTime(w.clock.Now().Add(tt.idle))
		got, err := w.c.Attach(t.Context(), tt.next)
		if err != nil || got.V4[0].HadRecentPod != tt.want || got.V6[0].HadRecentPod != tt.want || w.slot(got.V4[0].Addr).Active.MAC != "" {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
