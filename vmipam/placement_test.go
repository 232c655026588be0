// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

func setStrictAffinity(w *world) {
	w.configure(func(c *datastore.Config) { c.StrictAffinity = true })
}

// registerAgain does what the collector does after the deletion of the Node nodeA.
func registerAgain(w *world) {
	w.must(w.plain.lib.ReleaseHostAffinities(w.t.Context(), nodeA, false))
}

func changePool(set func(*pool.Spec)) func(*world) {
	return func(w *world) {
		e, err := w.plain.store.Pools.Get(w.t.Context(), "v4")
		w.must(err)
		set(&e.Value.Spec)
		_, err = w.plain.store.Pools.Update(w.t.Context(), e)
		w.must(err)
	}
}

func selectNodes(selector string) func(*world) {
	return changePool(func(s *pool.Spec) { s.NodeSelector = selector })
}

func selectNamespaces(selector string) func(*world) {
	return changePool(func(s *pool.Spec) { s.NamespaceSelector, s.AllowedUses = selector, []pool.Use{pool.UseWorkload} })
}

func withLabels(r *ipam.Request) {
	node := r.Node.Name
	r.NodeLabels = func(context.Context) (map[string]string, error) { return map[string]string{"name": node}, nil }
	r.Namespace.Name = "shop"
	r.NamespaceLabels = func(context.Context) (map[string]string, error) { return map[string]string{"team": "web"}, nil }
}

// TestWhereAnAddressWorks gives an owner an address on nodeA, stops it, and starts it again. All kinds of
// owners keep the address in the same cases. In the other cases a pod is refused and a VM gets a new address.
func TestWhereAnAddressWorks(t *testing.T) {
	type changes = []func(*world)
	bridge := func(r *ipam.Request) { r.BlockMask, r.Segment = true, true }
	ptp := func(r *ipam.Request) { r.BlockMask = true }
	needGateway := func(r *ipam.Request) { r.NeedGateway = true }
	addNeighbour := func(w *world) { w.do(w.add(w.newPod(nodeA))) }
	forbidNewBlocks := func(w *world) {
		_, _, err := w.plain.lib.ClaimAffinity(w.t.Context(), pool.Node{Name: nodeA}, netip.MustParsePrefix("10.1.0.0/26"))
		w.must(err)
		w.configure(func(c *datastore.Config) { c.AutoAllocateBlocks = false })
	}
	cases := []struct {
		name    string
		changes changes
		network option
		node    string
		refusal string // in the error of a pod; "" if the address works
	}{
		{name: "same node", node: nodeA},
		{name: "other node", node: nodeB},
		{name: "block without a node", changes: changes{registerAgain}, node: nodeB},
		{name: "strictAffinity, same node", changes: changes{setStrictAffinity}, node: nodeA},
		{name: "strictAffinity, other node", changes: changes{setStrictAffinity}, node: nodeB, refusal: "set strictAffinity to false"},
		{name: "strictAffinity, node registered again", changes: changes{setStrictAffinity, registerAgain}, node: nodeA},
		{name: "strictAffinity, node registered again with a pod", changes: changes{addNeighbour, setStrictAffinity, registerAgain}, node: nodeA},
		{name: "strictAffinity, block without a node", changes: changes{setStrictAffinity, registerAgain}, node: nodeB},
		{name: "strictAffinity, block in use elsewhere", changes: changes{addNeighbour, setStrictAffinity, registerAgain}, node: nodeB, refusal: "set strictAffinity to false"},
		{name: "strictAffinity, no new blocks", changes: changes{setStrictAffinity, registerAgain, forbidNewBlocks}, node: nodeA, refusal: "autoAllocateBlocks"},
		{name: "mask block on a bridge, same node", network: bridge, node: nodeA},
		{name: "mask block on a bridge, other node", network: bridge, node: nodeB, refusal: `set mask "pool"`},
		{name: "mask block on a bridge, node registered again", changes: changes{registerAgain}, network: bridge, node: nodeA},
		{name: "mask block under ptp, other node", network: ptp, node: nodeB},
		{name: "nodeSelector matches", changes: changes{selectNodes("name=" + nodeB)}, node: nodeB},
		{name: "nodeSelector does not match", changes: changes{selectNodes("name=" + nodeA)}, node: nodeB, refusal: "spec.nodeSelector"},
		{name: "namespaceSelector matches", changes: changes{selectNamespaces("team=web")}, node: nodeB},
		{name: "namespaceSelector does not match", changes: changes{selectNamespaces("team=db")}, node: nodeA, refusal: "spec.namespaceSelector"},
		{name: "no gateway", network: needGateway, node: nodeA, refusal: "set spec.gateway"},
		{name: "disabled pool", changes: changes{changePool(func(s *pool.Spec) { s.Disabled = true })}, node: nodeB},
	}
	kinds := []struct {
		name   string
		keeper block.Keeper
		isVM   bool
	}{
		{"sticky pod", block.NewKeeper("StatefulSet", "db"), false},
		{"pod with a claim", block.NewKeeper(block.ClaimKind, "db"), false},
		{"VM", "", true},
		{"VM with a claim", block.NewKeeper(block.ClaimKind, "db"), true},
	}
	for _, tt := range cases {
		for _, kind := range kinds {
			t.Run(tt.name+"/"+kind.name, func(t *testing.T) {
				inWorld(t, func(w *world) {
					w.num6 = 0
					v := w.create("shop", "db")
					start := func(node string) *pod {
						if kind.isVM {
							return w.start(v, node)
						}
						return w.newPod(node)
					}
					options := []option{withLabels, func(r *ipam.Request) {
						r.Owner.Keeper = kind.keeper
						if !kind.isVM {
							r.Owner.Pod, r.Sticky = "db-0", &ipam.Sticky{Pinned: true}
						}
					}}
					first := start(nodeA)
					had, err := w.attach(w.plain, first, podNet, options...)
					w.must(err)
					v.deleteInstance()
					w.end(first)
					w.do(w.del(first))

					w.pool("other", pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/24"), Gateway: pool.Gateway{Second: true}, AssignmentMode: pool.Manual})
					for _, change := range tt.changes {
						change(w)
					}
					options = append(options, func(r *ipam.Request) { r.V4.Pools = []string{"other", "v4"} })
					if tt.network != nil {
						options = append(options, tt.network)
					}
					got, err := w.attach(w.plain, start(tt.node), podNet, options...)
					switch {
					case tt.refusal == "":
						if err != nil || !slices.Equal(got, had) {
							w.t.Errorf("got %v, %v; want %v again", got, err, had)
						}
					case kind.isVM:
						if err != nil || len(got) != 1 || got[0] == had[0] {
							w.t.Errorf("got %v, %v; want another address than %v", got, err, had)
						}
					case err == nil || !strings.Contains(err.Error(), tt.refusal):
						w.t.Errorf("got %v, %v; want a refusal with %q", got, err, tt.refusal)
					}
				})
			})
		}
	}
}

// The guest still uses its address on the source, so the target's node must not get the block.
func TestMigrationDoesNotAcquireABlock(t *testing.T) {
	inWorld(t, func(w *world) {
		v := w.runningVM()
		registerAgain(w)
		_, err := w.attach(w.plain, w.migrate(v, nodeB), podNet, func(r *ipam.Request) { r.BlockMask, r.Segment = true, true })
		if !errors.Is(err, vmipam.ErrCannotMigrate) {
			w.t.Errorf("got %v, want %v", err, vmipam.ErrCannotMigrate)
		}
	})
}

// Every launcher has an address of the pod network, which cannot leave a node's subnet.
func TestMigrationLeavesAnAddressThatTheGuestLacks(t *testing.T) {
	for _, lacksPodIP := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.pool("subnets", pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/26"), BlockSize: 28, NodeSubnets: true, AssignmentMode: pool.Manual})
			inSubnet := func(r *ipam.Request) { r.V4.Pools, r.V6.Count = []string{"subnets"}, 0 }
			v := w.create("a", "b-c")
			source := w.start(v, nodeA)
			v.vmi.LacksPodIP = lacksPodIP
			had, err := w.attach(w.plain, source, podNet, inSubnet)
			w.must(err)
			v.boot()
			target := w.migrate(v, nodeB)
			got, err := w.attach(w.plain, target, podNet, inSubnet)
			if !lacksPodIP {
				if !errors.Is(err, vmipam.ErrCannotMigrate) {
					t.Errorf("got %v, %v; want %v", got, err, vmipam.ErrCannotMigrate)
				}
				return
			}
			w.must(err)
			again, err := w.attach(w.plain, target, podNet, inSubnet)
			w.must(err)
			w.must(w.collect(w.plain))
			if s := w.read(); !slices.Equal(again, got) || s.slots[had[0]].Active.PodUID != source.uid || s.slots[got[0]].Active.PodUID != target.uid {
				t.Fatalf("the source has %v, and the target %v, then %v\n%s", had, got, again, s)
			}
			v.switchOver()
			v.complete()
			w.end(source)
			w.must(w.del(source)(w.plain))
			w.must(w.collect(w.plain))
			if s := w.read(); len(s.slots) != 1 || s.slots[got[0]].Active.PodUID != target.uid {
				t.Errorf("breaks INV-3: want only %v\n%s", got, s)
			}
		})
	}
}

func TestPinnedInABlockWithoutANode(t *testing.T) {
	stopped := ipam.Located{Pool: pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}}}
	running := stopped
	running.Active = block.Owner{Pod: "launcher", PodUID: "u1", ContainerID: "c1", Node: nodeA}
	for _, tt := range []struct {
		name   string
		addr   ipam.Located
		node   string
		pinned bool
	}{
		{"stopped", stopped, nodeB, false},
		{"running, on its node", running, nodeA, false},
		{"running, on another node", running, nodeB, true},
	} {
		if why := vmipam.Pinned(tt.addr, pool.Node{Name: tt.node}, true); (why != "") != tt.pinned {
			t.Errorf("%s: %q; want an obstacle: %v", tt.name, why, tt.pinned)
		}
	}
}
