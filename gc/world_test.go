// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// cluster has a store, and the pods and nodes of an API server. The ledger has the addresses that
// the test itself attached. It is never read from the store.
type cluster struct {
	t       testing.TB
	mem     *memstore.Store
	clock   *clocktesting.FakePassiveClock
	nodes   map[string]owner.Presence
	pods    map[string]block.Owner // by UID
	ghosts  map[string]ghost       // by UID
	ledger  map[string][]netip.Addr
	virt    virt
	keeping owner.Keeping
	// seen is the cached state of the cluster. It lags until sees is called.
	seen  snapshotOfCluster
	state *State
	n     int
}

type snapshotOfCluster struct {
	nodes map[string]owner.Presence
	pods  map[string]block.Owner
	virt
	keeping owner.Keeping
}

var epoch = time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)

func newCluster(t testing.TB) *cluster {
	t.Helper()
	clock := clocktesting.NewFakePassiveClock(epoch)
	c := &cluster{
		t: t, clock: clock, mem: memstore.New(memstore.Options{Clock: clock, ActivateLater: true}), state: NewState(),
		nodes: map[string]owner.Presence{}, pods: map[string]block.Owner{}, ghosts: map[string]ghost{}, ledger: map[string][]netip.Addr{},
	}
	c.sees()
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) pool(name, cidr string, size int, uses ...pool.Use) {
	c.t.Helper()
	s := pool.Spec{CIDR: netip.MustParsePrefix(cidr), BlockSize: size, AllowedUses: uses, PodNetwork: true}
	_, err := c.mem.Store().Pools.Create(c.t.Context(), name, pool.Pool{Name: name, Spec: s.WithDefaults()})
	c.must(err)
	c.collect() // activates it
}

func (c *cluster) config(set func(*datastore.Config)) {
	c.t.Helper()
	cfg := datastore.ConfigDefaults()
	set(&cfg)
	_, err := c.mem.Store().Config.Create(c.t.Context(), datastore.DefaultConfig, cfg)
	c.must(err)
}

func (c *cluster) client() *ipam.Client {
	return ipam.New(c.mem.Store(), ipam.Options{Clock: c.clock})
}

// run starts a pod on a node. If a pod had the name before, the new pod has another UID.
func (c *cluster) run(node, name string) block.Owner {
	c.t.Helper()
	c.n++
	o := block.Owner{
		Network: "net", Namespace: "shop", Pod: name, PodUID: fmt.Sprintf("uid-%d", c.n), ContainerID: fmt.Sprintf("c%d", c.n), IfName: "eth0", Node: node,
	}
	c.nodes[node], c.pods[o.PodUID] = owner.Present, o
	c.attach(o)
	return o
}

func (c *cluster) attach(o block.Owner) {
	c.t.Helper()
	got, err := c.client().Attach(c.t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Host: pool.Node{Name: o.Node}, Use: pool.UseWorkload, Owner: o,
	}})
	c.must(err)
	for _, a := range got.All() {
		c.ledger[o.PodUID] = append(c.ledger[o.PodUID], a.Addr)
	}
}

// del sends the DEL of the container runtime.
func (c *cluster) del(o block.Owner) {
	c.t.Helper()
	_, err := c.client().Detach(c.t.Context(), ipam.DetachRequest{Attachment: o.Attachment(), Node: o.Node})
	c.must(err)
	delete(c.ledger, o.PodUID)
}

// vanish deletes a pod without a DEL. From now on its address is leaked.
func (c *cluster) vanish(o block.Owner) {
	delete(c.pods, o.PodUID)
	delete(c.ledger, o.PodUID)
}

// lose deletes a node and its pods.
func (c *cluster) lose(node string) {
	delete(c.nodes, node)
	for _, o := range c.pods {
		if o.Node == node {
			c.vanish(o)
		}
	}
	c.bury(func(g ghost) bool { return g.Node == node })
}

// sees updates the caches.
func (c *cluster) sees() {
	c.seen = snapshotOfCluster{map[string]owner.Presence{}, map[string]block.Owner{}, c.virt, c.keeping}
	maps.Copy(c.seen.nodes, c.nodes)
	for uid, o := range c.pods {
		c.seen.pods[uid] = o
	}
}

// Node implements OwnerLookup.
func (s snapshotOfCluster) Node(name string) owner.Presence {
	if is, ok := s.nodes[name]; ok {
		return is
	}
	return owner.Absent
}

// Owners implements OwnerLookup.
func (s snapshotOfCluster) Owners(of ...owner.Holder) []owner.Presence { return Each(of, s.owner) }

func (s snapshotOfCluster) owner(h owner.Holder) owner.Presence {
	if h.Pod == "" {
		return owner.Unknown
	}
	_, ok := s.pods[h.PodUID]
	return presence(ok)
}

func presence(is bool) owner.Presence {
	if is {
		return owner.Present
	}
	return owner.Absent
}

// live answers from the cluster itself, not from the caches.
type live struct{ *cluster }

func (l live) Node(_ context.Context, name string) (owner.Presence, error) {
	return snapshotOfCluster{nodes: l.nodes}.Node(name), nil
}

func (l live) Owner(_ context.Context, h owner.Holder) (owner.Presence, error) {
	return snapshotOfCluster{pods: l.pods}.owner(h), nil
}

// hear loads the store into the State, as a new watch does. It checks the State after every event.
func (c *cluster) hear() {
	c.t.Helper()
	s := c.mem.Store()
	tell(c, s.Pools, c.state.ApplyPool)
	tell(c, s.Reservations, c.state.ApplyReservation)
	tell(c, s.Config, c.state.ApplyConfig)
	tell(c, s.Affinities, c.state.ApplyAffinity)
	tell(c, s.Handles, c.state.ApplyHandle)
	tell(c, s.Blocks, c.state.ApplyBlock)
	c.state.losses = NewState().losses // These lists stand for watches that have never been interrupted.
	c.must(c.state.Synced())
}

func tell[K comparable, V any](c *cluster, t datastore.Table[K, V], apply func(datastore.Change[K, V])) {
	c.t.Helper()
	list, err := t.List(c.t.Context(), datastore.Query{Strict: true})
	c.must(err)
	apply(datastore.Change[K, V]{})
	for _, e := range list {
		apply(datastore.Change[K, V]{Kind: datastore.Put, Entry: e})
		c.must(c.state.Check())
	}
	apply(datastore.Change[K, V]{Kind: datastore.Synced})
	c.must(c.state.Check())
}

// pass runs one pass of a collector that writes to s.
func (c *cluster) pass(s datastore.Store) (Plan, Snapshot) {
	c.t.Helper()
	plan, snapshot := c.state.Scan(c.seen, c.clock.Now())
	c.must(c.state.Check())
	r := NewRunner(Options{Store: s, Client: ipam.New(s, ipam.Options{Clock: c.clock}), Owners: c.seen, Live: live{c}})
	if report := r.carryOut(c.t.Context(), plan); report != nil {
		report(c.state)
		c.must(c.state.Check())
	}
	return plan, snapshot
}

// collect updates the State and the caches, and runs a pass.
func (c *cluster) collect() (Plan, Snapshot) {
	c.t.Helper()
	c.hear()
	c.sees()
	return c.pass(c.mem.Store())
}

// passes runs two passes that are d apart.
func (c *cluster) passes(d time.Duration) (Plan, Snapshot) {
	c.collect()
	c.wait(d)
	return c.collect()
}

func (c *cluster) wait(d time.Duration) {
	c.clock.SetTime(c.clock.Now().Add(d))
	c.bury(func(g ghost) bool { return !g.until.IsZero() && !g.until.After(c.clock.Now()) })
}

// blocks returns all blocks of the store.
func (c *cluster) blocks() []block.Block {
	c.t.Helper()
	list, err := c.mem.Store().Blocks.List(c.t.Context(), datastore.Query{Strict: true})
	c.must(err)
	out := make([]block.Block, 0, len(list))
	for _, e := range list {
		out = append(out, e.Value)
	}
	return out
}

// verify compares the store with the ledger. Live pods must still have all their addresses (INV-2).
// Nothing else may be allocated (INV-3).
func (c *cluster) verify() error {
	held := map[netip.Addr]string{}
	for _, b := range c.blocks() {
		for a, s := range b.All() {
			if s.State == block.Allocated {
				held[a] = s.Active.PodUID
			}
		}
	}
	var errs []error
	for uid, addrs := range c.ledger {
		for _, a := range addrs {
			if held[a] != uid {
				errs = append(errs, fmt.Errorf("%s of live pod %s is of %q: breaks INV-2", a, uid, held[a]))
			}
			delete(held, a)
		}
	}
	if len(held) > 0 {
		errs = append(errs, fmt.Errorf("leaked: %v: breaks INV-3", held))
	}
	return errors.Join(errs...)
}
