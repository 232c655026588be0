// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// modelKernel keeps what is written, and treats WireGuard's prefixes and a table's senders as the real kernel does.
type modelKernel struct{ tunnel.State }

func (k *modelKernel) Read(tunnel.State) (tunnel.State, error) { return k.State, nil }

// applyTo returns a copy of all with the change c.
func applyTo[T tunnel.Object](all []T, c tunnel.Change) []T {
	all = slices.DeleteFunc(slices.Clone(all), func(o T) bool { return reflect.DeepEqual(tunnel.Object(o), c.Old) })
	if o, ok := c.New.(T); ok {
		all = append(all, o)
	}
	return all
}

func (k *modelKernel) Write(c tunnel.Change) error {
	switch o := c.Object().(type) {
	case tunnel.Link:
		k.Links = applyTo(k.Links, c)
	case tunnel.Sysctl:
		k.Sysctls = append(slices.DeleteFunc(slices.Clone(k.Sysctls), func(s tunnel.Sysctl) bool { return s.Path == o.Path }), o)
	case tunnel.Address:
		k.Addresses = applyTo(k.Addresses, c)
	case tunnel.FDBEntry:
		k.FDB = applyTo(k.FDB, c)
	case tunnel.Neighbour:
		k.Neighbours = applyTo(k.Neighbours, c)
	case tunnel.Route:
		k.Routes = applyTo(k.Routes, c)
	case tunnel.RoutingRule:
		k.RoutingRules = applyTo(k.RoutingRules, c)
	case tunnel.Table:
		k.writeTable(c)
	case tunnel.Firewall:
		k.Firewalls = applyTo(k.Firewalls, c)
	case tunnel.StrayPrefix:
		k.takePrefixes([]netip.Prefix{o.Prefix})
	case tunnel.Peer:
		k.writePeer(o, c.New != nil)
	}
	return nil
}

func (k *modelKernel) writeTable(c tunnel.Change) {
	if added, removed, ok := c.SenderChanges(); ok {
		had := k.Tables[slices.IndexFunc(k.Tables, func(t tunnel.Table) bool { return t.Family == c.New.(tunnel.Table).Family })]
		t := had
		t.Senders = nil
		for _, a := range slices.SortedFunc(slices.Values(slices.Concat(had.Senders, added)), netip.Addr.Compare) {
			if !slices.Contains(removed, a) {
				t.Senders = append(t.Senders, a)
			}
		}
		c = tunnel.Change{Old: had, New: t}
	}
	k.Tables = applyTo(k.Tables, c)
}

func (k *modelKernel) takePrefixes(prefixes []netip.Prefix) {
	k.Peers = slices.Clone(k.Peers)
	for i, p := range k.Peers {
		k.Peers[i].Allowed = slices.DeleteFunc(slices.Clone(p.Allowed), func(a netip.Prefix) bool { return slices.Contains(prefixes, a) })
	}
}

func (k *modelKernel) writePeer(p tunnel.Peer, stays bool) {
	if stays {
		k.takePrefixes(p.Allowed)
	}
	if i := slices.IndexFunc(k.Peers, func(had tunnel.Peer) bool { return had.Key == p.Key }); i >= 0 {
		p.Allowed = slices.SortedFunc(slices.Values(slices.Concat(p.Allowed, k.Peers[i].Allowed)), tunnel.ComparePrefixes)
		k.Peers = slices.Delete(slices.Clone(k.Peers), i, i+1)
	}
	if stays {
		k.Peers = append(k.Peers, p)
	}
}

// tracked is node 0 with a Tracker, and with plain maps of the same objects for the whole plan.
type tracked struct {
	tunnel.Tracker
	kernel     modelKernel
	reconciler tunnel.Reconciler
	shared     tunnel.ClusterFacts
	node       tunnel.NodeFacts
	endpoints  map[string]tunnel.Endpoint
	affinities map[datastore.AffinityKey]datastore.Affinity
}

func newTracked(c tunnel.ClusterFacts) *tracked {
	w := &tracked{
		shared: tunnel.ClusterFacts{Config: c.Config, Pools: c.Pools}, node: tunneltest.Node(0),
		endpoints: map[string]tunnel.Endpoint{}, affinities: map[datastore.AffinityKey]datastore.Affinity{},
	}
	w.reconciler.Kernel = &w.kernel
	for _, e := range c.Endpoints {
		w.putEndpoint(e)
	}
	for _, a := range c.Affinities {
		w.putAffinity(a)
	}
	return w
}

func (w *tracked) putEndpoint(e tunnel.Endpoint) {
	w.endpoints[e.Node] = e
	w.SetEndpoint(e.Node, &e)
}

func (w *tracked) putAffinity(a tunnel.Affinity) {
	w.affinities[a.Key] = a.Value
	w.SetAffinity(a.Key, &a.Value)
}

func (w *tracked) follow(resync bool) (*tunnel.Desired, tunnel.Outcome) {
	return w.Follow(&w.reconciler, w.shared, w.node, resync)
}

func (w *tracked) wholeCluster() tunnel.ClusterFacts {
	c := w.shared
	c.Endpoints = slices.Collect(maps.Values(w.endpoints))
	for key, a := range w.affinities {
		c.Affinities = append(c.Affinities, tunnel.Affinity{Key: key, Value: a})
	}
	return c
}

const trackedNodes = 7

var (
	anyNodeIndex = rapid.IntRange(0, trackedNodes-1)
	// anyPodAddress is one of few addresses, so that nodes often contend for one.
	anyPodAddress = rapid.Custom(func(t *rapid.T) string {
		return fmt.Sprintf("10.64.%d.%d", rapid.IntRange(0, 3).Draw(t, "block"), rapid.IntRange(9, 10).Draw(t, "ordinal"))
	})
	anySeq = rapid.Uint64Range(1, 3)
)

// changeEndpoint changes one field of an endpoint, often to the value of another node.
func (w *tracked) changeEndpoint(t *rapid.T, original []tunnel.Endpoint) {
	mine, other := original[anyNodeIndex.Draw(t, "node")], original[anyNodeIndex.Draw(t, "other")]
	e, exists := w.endpoints[mine.Node]
	if !exists {
		e = mine
	}
	fields := []string{"restore", "restore", "restore", "delete", "host route", "host route", "underlay", "public", "MAC", "key", "MTU", "not ready", "networks", "tunnels"}
	switch rapid.SampledFrom(fields).Draw(t, "field") {
	case "restore":
		e = mine
	case "delete":
		delete(w.endpoints, e.Node)
		w.SetEndpoint(e.Node, nil)
		return
	case "host route":
		e.HostRoutes = []tunnel.HostRoute{{Addr: netip.MustParseAddr(anyPodAddress.Draw(t, "address")), Seq: anySeq.Draw(t, "seq")}}
	case "underlay":
		choices := []tunnel.Pair{other.Underlay, other.Underlay, other.Underlay, {V6: mine.Underlay.V6}, pair("10.64.1.9")}
		e.Underlay = rapid.SampledFrom(choices).Draw(t, "underlay")
	case "public":
		e.Private, e.Internal = tunnel.Pair{V4: mine.Underlay.V4}, tunnel.Pair{V4: other.Underlay.V4}
	case "MAC":
		e.MAC = other.MAC
	case "key":
		e.PublicKey = other.PublicKey
	case "MTU":
		e.MTU -= 10
	case "not ready":
		e.NotReady = !e.NotReady
	case "networks":
		e.Networks = nil
	case "tunnels":
		choices := []tunnel.Set{0, mine.Active &^ tunnel.WireGuard.Types(), mine.Active | tunnel.IPIP.Types()}
		e.Active = rapid.SampledFrom(choices).Draw(t, "active")
	}
	w.putEndpoint(e)
}

func (w *tracked) changeAffinity(t *rapid.T) {
	blocks := []string{"10.64.0.0/26", "10.64.1.0/26", "10.64.2.0/26", "10.64.9.0/26", "fd00:64::100/122", "10.64.1.9/32", "10.200.0.0/26"}
	a := tunneltest.Affinity(fmt.Sprint("node-", anyNodeIndex.Draw(t, "node")), rapid.SampledFrom(blocks).Draw(t, "block"), anySeq.Draw(t, "seq"))
	if _, exists := w.affinities[a.Key]; exists && rapid.Bool().Draw(t, "delete") {
		delete(w.affinities, a.Key)
		w.SetAffinity(a.Key, nil)
		return
	}
	a.Value.State = rapid.SampledFrom([]datastore.AffinityState{datastore.Confirmed, datastore.Confirmed, datastore.Pending}).Draw(t, "state")
	w.putAffinity(a)
}

// changeAllocation gives the node an address or takes it away, and returns that allocation.
func (w *tracked) changeAllocation(t *rapid.T) tunnel.Allocation {
	addr, seq := anyPodAddress.Draw(t, "address"), anySeq.Draw(t, "seq")
	pod := tunneltest.PodAddress(addr, seq)
	held := slices.Clone(w.node.Held)
	if i := slices.IndexFunc(held, func(a tunnel.Allocation) bool { return a.Addr == pod.Addr }); i >= 0 {
		lost := held[i]
		w.node.Held = slices.Delete(held, i, i+1)
		return lost
	}
	choices := []tunnel.Allocation{pod, pod, pod, tunneltest.VMAddress(addr, seq, "node-0", ""), tunneltest.VMAddress(addr, seq, "node-1", "node-0")}
	w.node.Held = append(held, rapid.SampledFrom(choices).Draw(t, "allocation"))
	return w.node.Held[len(held)]
}

func (w *tracked) changeHandshake(t *rapid.T) {
	key := tunneltest.Node(anyNodeIndex.Draw(t, "node")).Key.Public()
	shaken := map[tunnel.PublicKey]bool{}
	maps.Copy(shaken, w.node.Host.WireGuard.Handshaken)
	shaken[key] = !shaken[key]
	w.node.Host.WireGuard.Handshaken = shaken
	w.SetSessions(w.node.Host.WireGuard)
}

// lastingProblems returns the problems of a plan after all its waits have lasted.
func lastingProblems(d tunnel.Desired) []tunnel.Problem {
	var h tunnel.History
	d.Endpoint.Problems = slices.Clone(d.Endpoint.Problems)
	h.Record(&d, nil, time.Unix(1, 0))
	h.Record(&d, nil, time.Unix(1000, 0))
	return d.Endpoint.Problems
}

// wantWholePlan makes a pass, and compares the kernel and the plan with those of Plan for the whole cluster.
func (w *tracked) wantWholePlan(t *rapid.T, resync bool) *tunnel.Desired {
	c := w.wholeCluster()
	wantNeeds, _ := c.Needs(w.node)
	needs := w.Needs(w.shared, w.node)
	want := tunnel.Plan(c, w.node)
	got, o := w.follow(resync)
	if missed := tunnel.Diff(w.kernel.State, want.State); len(missed) > 0 || o.Failed != nil || len(o.Repaired) > 0 {
		t.Fatalf("the kernel still needs %v; failed: %v; counted as repairs: %v", missed, o.Failed, o.Repaired)
	}
	if !w.reconciler.Masquerades(got.State) {
		t.Fatal("the masquerade counts as missing")
	}
	describe := func(d *tunnel.Desired) string {
		text := fmt.Sprintln(d.Endpoint, d.Outranked, d.Reached, d.Unreachable, d.RouteCounts, lastingProblems(*d))
		for i := range 8 {
			a := tunneltest.PodAddress(fmt.Sprintf("10.64.%d.%d", i/2, 9+i%2), 2)
			text += fmt.Sprintln(a.Addr, d.Covers(a.Addr, a.Block), d.Leads(a, true), d.DependsOn(a))
		}
		return text
	}
	if describe(got) != describe(want) || !reflect.DeepEqual(needs, wantNeeds) {
		t.Fatalf("got %v and\n%s\nwant %v and\n%s", needs, describe(got), wantNeeds, describe(want))
	}
	return got
}

// Whatever changes, the kernel and the endpoint are those of a plan for the whole cluster. An allocation on which
// the plan does not depend changes neither.
func TestTrackerEqualsWholePlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := anyMode.Draw(t, "mode").Cluster(trackedNodes)
		inactive := tunneltest.Pool("inactive", "10.200.0.0/16")
		inactive.Status = pool.Status{}
		c.Pools = append(c.Pools, inactive)
		w := newTracked(c)
		if rapid.Bool().Draw(t, "nodes in other subnets") {
			w.node.Host.Segments[0].Network = prefix("192.0.2.8/30")
		}
		plan := w.wantWholePlan(t, false)
		isPlanned := true
		for range rapid.IntRange(10, 40).Draw(t, "steps") {
			steps := []string{"endpoint", "endpoint", "endpoint", "affinity", "affinity", "allocation", "allocation", "handshake", "publish", "pool"}
			switch rapid.SampledFrom(steps).Draw(t, "step") {
			case "endpoint":
				w.changeEndpoint(t, c.Endpoints)
			case "affinity":
				w.changeAffinity(t)
			case "allocation":
				if !plan.DependsOn(w.changeAllocation(t)) && isPlanned {
					whole := tunnel.Plan(w.wholeCluster(), w.node)
					if len(tunnel.Diff(w.kernel.State, whole.State)) > 0 || !whole.Endpoint.Equal(plan.Endpoint) {
						t.Fatal("the plan depends on the allocation after all")
					}
				}
			case "handshake":
				w.changeHandshake(t)
			case "publish":
				w.putEndpoint(plan.Endpoint)
			case "pool":
				w.shared.Pools = slices.Clone(w.shared.Pools)
				w.shared.Pools[0].Deleting = !w.shared.Pools[0].Deleting
			}
			pass := rapid.SampledFrom([]string{"pass", "pass", "pass", "pass", "none", "none", "resync"}).Draw(t, "then")
			if isPlanned = pass != "none"; isPlanned {
				plan = w.wantWholePlan(t, pass == "resync")
			}
		}
	})
}

// One change costs the same allocations and writes in a cluster of 20 nodes and of 200, and no read of the kernel.
func TestCostOfOneChange(t *testing.T) {
	const newNode = 999
	for name, m := range map[string]mode{"VXLAN": tunneltest.VXLAN, "direct": tunneltest.CrossSubnet, "WireGuard": tunneltest.Required} {
		joined := m.Cluster(0)
		tunneltest.Join(&joined, tunneltest.Node(newNode))
		joinAt := func(underlay tunnel.Pair) func(*tracked, bool) {
			e := joined.Endpoints[0]
			e.Underlay = underlay
			return func(w *tracked, add bool) {
				if add {
					w.SetEndpoint(e.Node, &e)
				} else {
					w.SetEndpoint(e.Node, nil)
				}
			}
		}
		events := map[string]func(w *tracked, add bool){
			"a node joins and leaves":                   joinAt(joined.Endpoints[0].Underlay),
			"a node in another subnet joins and leaves": joinAt(pair("203.0.113.9")),
			"another node claims a block": func(w *tracked, add bool) {
				a := tunneltest.Affinity("node-3", "10.100.0.0/26", 1)
				if !add {
					a.Value.State = datastore.PendingDeletion
				}
				w.putAffinity(a)
			},
			"this node borrows an address": func(w *tracked, add bool) {
				w.node.Held = tunneltest.Node(0).Held
				if add {
					w.node.Held = append(w.node.Held, tunneltest.PodAddress("10.64.3.9", 1))
				}
			},
		}
		small, large := newTracked(m.Cluster(20)), newTracked(m.Cluster(200))
		small.follow(true)
		large.follow(true)
		for event, happen := range events {
			measure := func(w *tracked) (allocations float64, writes int) {
				w.reconciler.Kernel = writeOnlyKernel{t}
				allocations = testing.AllocsPerRun(3, func() {
					for _, add := range []bool{true, false} {
						happen(w, add)
						w.Needs(w.shared, w.node)
						_, o := w.follow(false)
						w.Successors(w.node.Name, 16)
						writes += len(o.Written)
					}
				})
				return allocations, writes
			}
			fewAllocations, fewWrites := measure(small)
			allocations, writes := measure(large)
			if allocations > 1.1*fewAllocations || writes != fewWrites {
				t.Errorf("%s, %s: %v allocations and %d writes with 200 nodes, %v and %d with 20", name, event, allocations, writes, fewAllocations, fewWrites)
			}
			if plan, _ := large.follow(false); len(plan.Routes) > 10 {
				t.Errorf("%s, %s: a pass plans %d routes", name, event, len(plan.Routes))
			}
		}
	}
}

// writeOnlyKernel accepts every write, and fails the test at a read.
type writeOnlyKernel struct{ t *testing.T }

func (writeOnlyKernel) Write(tunnel.Change) error { return nil }

func (k writeOnlyKernel) Read(want tunnel.State) (tunnel.State, error) {
	k.t.Error("the kernel was read")
	return want, nil
}

func TestSuccessorsFollowTheRingOfNames(t *testing.T) {
	w := newTracked(tunneltest.Cluster(4))
	for node, want := range map[string]string{"node-2": "[node-3 node-0]", "node-0a": "[node-1 node-2]", "z": "[node-0 node-1]"} {
		var got []string
		for _, e := range w.Successors(node, 2).Endpoints {
			got = append(got, e.Node)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: %v, want %s", node, got, want)
		}
	}
	if got := len(w.Successors("node-1", 16).Endpoints); got != 3 {
		t.Errorf("%d successors among 4 nodes", got)
	}
}
