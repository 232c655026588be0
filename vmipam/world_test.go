// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

const (
	podNet              = "pods"
	nodeA, nodeB, nodeC = "node-a", "node-b", "node-c"
)

var nodes = []string{nodeA, nodeB, nodeC}

// tester is a *testing.T or a *rapid.T.
type tester interface {
	Helper()
	Context() context.Context
	Logf(string, ...any)
	Errorf(string, ...any)
	Fatalf(string, ...any)
}

// world is a cluster with a store. It lives in a synctest bubble, so a sleep only moves the clock.
type world struct {
	cluster
	t        tester
	mem      *memstore.Store
	plain    process // without cache or faults
	disabled bool    // kubeVirtVMAddressPersistence
	num6     int     // of each ADD; 0 halves the calls

	lastState memstore.State
	lastRead  stored
}

// newWorld has few addresses and no cooldown, so a wrongly released address soon has a second user.
func newWorld(t tester) *world {
	w := &world{t: t, num6: 1, mem: memstore.New(memstore.Options{})}
	w.nodes = map[string]owner.Presence{nodeA: owner.Present, nodeB: owner.Present, nodeC: owner.Present}
	w.plain = newProcess(w.mem.Store(), nil, nil)
	w.pool("v4", pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), BlockSize: 30})
	w.pool("v6", pool.Spec{CIDR: netip.MustParsePrefix("fd00::/124"), BlockSize: 126})
	w.configure(func(c *datastore.Config) { c.IPCooldown = 0 })
	return w
}

// inWorld runs test in a new world. The oracle judges the result.
func inWorld(t *testing.T, test func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		test(w)
		w.check()
	})
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("%v\n%s", err, w.read())
	}
}

func (w *world) pool(name string, s pool.Spec) {
	_, err := w.plain.store.Pools.Create(w.t.Context(), name, pool.Pool{Name: name, Spec: s.WithDefaults()})
	w.must(err)
}

func (w *world) configure(set func(*datastore.Config)) {
	c, err := w.plain.lib.Config(w.t.Context())
	w.must(err)
	set(&c)
	w.must(w.plain.lib.SetConfig(w.t.Context(), c))
}

func (w *world) togglePersistence() {
	w.disabled = !w.disabled
	w.configure(func(c *datastore.Config) { c.KubeVirtVMAddressPersistence = !w.disabled })
}

// process is a plugin in direct mode, a node agent or the collector.
type process struct {
	*vmipam.Client
	lib    *ipam.Client
	store  datastore.Store
	faults *memstore.Faults
	cache  *storecache.Store // of an agent
}

func newProcess(s datastore.Store, f *memstore.Faults, cache *storecache.Store) process {
	var o ipam.Options
	if cache != nil {
		s, o.Warm = cache.Store(), &ipam.Warm{Known: cache.Known}
	}
	lib := ipam.New(s, o)
	return process{vmipam.New(lib, s, nil), lib, s, f, cache}
}

func (w *world) direct() process {
	s, f := w.mem.Client("direct")
	return newProcess(s, f, nil)
}

func (w *world) agent(node string) process {
	s, f := w.mem.Client(node)
	return newProcess(s, f, storecache.New(s, node, storecache.Options{}))
}

// operation is work on the store. It may be repeated after an error.
type operation func(by process) error

// do runs operations that must succeed.
func (w *world) do(ops ...operation) {
	w.t.Helper()
	for _, op := range ops {
		w.must(op(w.plain))
	}
}

// option changes the request of an ADD.
type option = func(*ipam.Request)

// attach is one ADD, of which the oracle learns nothing.
func (w *world) attach(by process, p *pod, network string, options ...option) (addrs []netip.Addr, err error) {
	<-time.After(time.Second)
	r := ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{Num4: 1, Num6: w.num6, Owner: p.owner(network), Host: pool.Node{Name: p.node}}}.ToRequest()
	for _, set := range options {
		set(&r)
	}
	var got ipam.Assigned
	if p.vm == nil {
		got, err = by.lib.AttachInterface(w.t.Context(), r)
	} else {
		got, err = by.Attach(w.t.Context(), w, p.Launcher, r, nil)
	}
	for _, a := range got.All() {
		addrs = append(addrs, a.Addr)
	}
	return addrs, err
}

// add is the ADD of a pod on the given networks, or else on all its networks.
func (w *world) add(p *pod, networks ...string) operation {
	if len(networks) == 0 {
		networks = p.networks()
	}
	return func(by process) error {
		for _, network := range networks {
			judge := w.expect(p, network)
			got, err := w.attach(by, p, network)
			if err != nil {
				return err
			}
			judge(got)
		}
		return nil
	}
}

// del is the DEL of the sandbox that p has now.
func (w *world) del(p *pod) operation {
	was := *p
	return func(by process) (failed error) {
		<-time.After(time.Second)
		for _, network := range was.networks() {
			_, err := by.lib.Detach(w.t.Context(), ipam.DetachRequest{Attachment: was.owner(network).Attachment(), Node: was.node})
			failed = errors.Join(failed, err)
		}
		return failed
	}
}

// monitor is one pass of a node's monitor over a launcher.
func (w *world) monitor(p *pod) operation {
	return func(by process) error {
		ctx := w.t.Context()
		held, err := by.lib.OwnAllocations(ctx, p.node)
		vmi, _ := w.Instance(ctx, p.vm.namespace, p.VMI) // Due accepts the zero Instance
		for _, h := range held {
			switch {
			case h.Alternate.PodUID == p.uid && p.Due(h.Alternate, vmi):
				if e := by.EnsureActiveVMOwnerAttrs(ctx, h.Addr, h.Alternate); !isAny(e, vmipam.ErrNoAlternate, vmipam.ErrOtherAlternate) {
					err = errors.Join(err, e)
				}
			case h.Active.PodUID == p.uid && h.Type == block.Workload:
				err = errors.Join(err, by.Adopt(ctx, w, p.Launcher, h))
			}
		}
		return err
	}
}

// collect is one round of the collector, in which every grace period passes.
func (w *world) collect(by process) error {
	return w.collectAround(by, func(d time.Duration) { <-time.After(d) })
}

// collectAround calls wait after the collector has read the store.
func (w *world) collectAround(by process, wait func(time.Duration)) error {
	return gc.NewRunner(gc.Options{Store: by.store, Client: by.lib, Owners: w, Live: live{&w.cluster}}).Once(w.t.Context(), wait)
}

// run starts v on nodeA and boots the guest.
func (w *world) run(v *vm) *vm {
	w.do(w.add(w.start(v, nodeA)))
	v.boot()
	return v
}

func (w *world) runningVM() *vm { return w.run(w.create("a", "b-c")) }

// olderVM returns a running VM whose launcher has ordinary addresses.
func (w *world) olderVM() *vm {
	w.togglePersistence()
	defer w.togglePersistence()
	return w.runningVM()
}

// switchedVM returns a VM whose guest has arrived on nodeB. No monitor has noticed.
func (w *world) switchedVM() *vm {
	v := w.runningVM()
	w.do(w.add(w.migrate(v, nodeB)))
	v.switchOver()
	return v
}

// stop stops v, and returns the DEL of its pod.
func (w *world) stop(v *vm) operation {
	p := v.guest
	v.deleteInstance()
	w.end(p)
	return w.del(p)
}

func isAny(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}
