// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// Pods start and stop on a node with an agent and on one in direct mode, while their pool is edited.
func TestNoAddFailsDuringPoolEdits(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("v4", "cidr: 10.0.0.0/24, blockSize: 28"))
	a := c.node("node-a", nil).startAgent()
	nodes := []*node{a.node, c.node("node-b", nil)}
	kept := a.pod("kept")
	keptAddr := a.add(a.conf(nil, nil), kept).Addrs()[0]

	var workers sync.WaitGroup
	var isDone atomic.Bool
	stop := func() { isDone.Store(true); workers.Wait() }
	defer stop()
	var latest [2]atomic.Pointer[netip.Addr] // the address of each node's last ADD
	for i, n := range nodes {
		conf, s := n.conf(nil, nil), n.pod("on-"+n.name)
		workers.Go(func() {
			for ; !isDone.Load(); s = again(s) {
				answer, err := n.run("ADD", conf, s)
				res, errResult := answer.Result()
				if err != nil || errResult != nil {
					t.Errorf("ADD on %s: %v, %v", n.name, err, errResult)
					continue
				}
				latest[i].Store(&res.Addrs()[0])
				if answer, err := n.run("DEL", conf, s); err != nil || answer.Err() != nil {
					t.Errorf("DEL on %s: %v, %v", n.name, err, answer.Err())
				}
			}
		})
	}
	awaitAddsIn := func(cidr string) {
		t.Helper()
		for i := range latest {
			latest[i].Store(nil)
		}
		for i, n := range nodes {
			fixture.Await(t, n.name+" assigns an address of "+cidr, func() bool {
				addr := latest[i].Load()
				return addr != nil && netip.MustParsePrefix(cidr).Contains(*addr)
			}, nil)
		}
	}
	inEffect := "10.0.0.0/24"
	for _, edit := range []struct{ spec, gives string }{
		{`{"ranges":[{"addresses":["10.0.0.3-10.0.0.60"]}]}`, "10.0.0.0/26"},
		{`{"ranges":[{"addresses":["10.0.0.130-10.0.0.190"]}]}`, "10.0.0.128/26"},
		{`{"cidr":"10.0.0.0/23"}`, "10.0.0.128/26"},
		{`{"cidr":"10.0.0.0/22","ranges":[{"addresses":["10.0.2.0/24"]}]}`, "10.0.2.0/24"},
	} {
		c.patch(v1alpha1.KindPool, "v4", `{"spec":`+edit.spec+`}`)
		c.cached()
		awaitAddsIn(inEffect)
		c.activate()
		inEffect = edit.gives
		awaitAddsIn(inEffect)
	}
	stop()

	if got := c.held()[keptAddr]; got != kept.ContainerID {
		t.Errorf("%s belongs to %q after the edits", keptAddr, got)
	}
	web := a.pod("web")
	a.awaitPods()
	a.add(a.conf(nil, nil), web)
	a.costs("ADD after the edits", 0, 1)
}
