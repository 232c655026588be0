// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
)

// embedded returns Allod on one host without a cluster, with 256 addresses in one file. Half of
// the addresses are taken.
func embedded(t *testing.T, pods []fixture.Sandbox) *contender {
	t.Helper()
	dir := t.TempDir()
	path := filepath.Join(dir, "ipam.db")
	if err := boltstore.Create(t.Context(), path); err != nil {
		t.Fatal(err)
	}
	store, err := boltstore.OpenStore(t.Context(), path, boltstore.Options{}, kv.Options{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = store.Pools.Create(t.Context(), "lan", pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.201.0.0/24")}})
	lib := ipam.New(store, ipam.Options{SoleHost: true})
	for i := range 2 {
		r := ipam.AutoAssignRequest{Num4: 64, Host: pool.Node{Name: "one-host"}, Use: pool.UseWorkload}
		r.Owner.Network, r.Owner.ContainerID, r.Owner.IfName = "k8s-pod-network", fixture.Digest(fmt.Sprint(i)), "eth0"
		_, taken := lib.Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: r})
		err = errors.Join(err, taken)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &contender{
		name: "embedded store", pods: pods, state: dir, plugin: fixture.Plugin{Binary: filepath.Join(programs.Bin, "allod")},
		config: network(t, object{
			"type": "allod", "nodeName": "one-host", "lockFile": filepath.Join(dir, "host.lock"),
			"datastore": object{"type": "bolt", "path": path},
		}),
	}
}

// TestOneHost compares ADD and DEL on the embedded store with host-local. Both keep their
// records on the host's disk. Like TestNode it prints its budgets in a table.
func TestOneHost(t *testing.T) {
	size := sized()
	pods := make([]fixture.Sandbox, size.bursts[len(size.bursts)-1])
	for i := range pods {
		pods[i] = fixture.Sandbox{ContainerID: fixture.Digest(fmt.Sprint("pod", i)), Netns: "/run/netns/none"}
	}
	own, other := embedded(t, pods), hostLocal(t, pods)
	all := measured{}
	for range *rounds {
		for _, n := range size.bursts {
			for i := range 4 * size.singles {
				if n > 1 && i > 0 {
					break
				}
				all.pair(t, own, n)
				all.pair(t, other, n)
			}
		}
	}
	both := func(c *contender, n int) time.Duration {
		return all[key(c, "ADD", n)].wall() + all[key(c, "DEL", n)].wall()
	}
	var found budgets
	tab := table{{"at once", "by", "ADD", "DEL", "ADD + DEL", "against host-local"}}
	for _, n := range size.bursts {
		for _, c := range []*contender{own, other} {
			tab.row(n, c.name, milliseconds(all[key(c, "ADD", n)].wall()), milliseconds(all[key(c, "DEL", n)].wall()),
				milliseconds(both(c, n)), figure(ratio(both(c, n), both(other, n)))+"×")
		}
	}
	tab.print(t.Output())
	found.add("ADD + DEL on the embedded store against host-local", ratio(both(own, 1), both(other, 1)), 1.5, "×")
	found.print(t)
}
