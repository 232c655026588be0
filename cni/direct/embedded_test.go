// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"testing"

	"github.com/allod/allod/cni/internal/agentapi"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
)

// embeddedWith returns a backend whose store has n addresses of a network in an address space.
func embeddedWith(t *testing.T, space, network string, n int) *embeddedBackend {
	t.Helper()
	dir := t.TempDir()
	c := plugin.Conf{NodeName: "one-host", LockFile: filepath.Join(dir, "host.lock")}
	c.Datastore.Path = filepath.Join(dir, "ipam.db")
	if err := boltstore.Create(t.Context(), c.Datastore.Path); err != nil {
		t.Fatal(err)
	}
	store := kv.New(boltstore.New(c.Datastore.Path, boltstore.Options{}), kv.Options{}).Spaces.Open(space)
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.201.0.0/24"), AddressSpace: space, AssignmentMode: pool.Manual}
	_, err := store.Pools.Create(t.Context(), "lan", pool.Pool{Spec: spec})
	r := ipam.AutoAssignRequest{Num4: n, Pools4: []string{"lan"}, Host: pool.Node{Name: c.NodeName}, Use: pool.UseWorkload}
	r.Owner.Network, r.Owner.ContainerID, r.Owner.IfName = network, "c", "eth0"
	_, errAttach := ipam.New(store, ipam.Options{SoleHost: true}).Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: r})
	if err := errors.Join(err, errAttach); err != nil {
		t.Fatal(err)
	}
	return Embedded(c).(*embeddedBackend)
}

func TestMayHaveRecovered(t *testing.T) {
	for _, space := range []string{"", "blue"} {
		for network, want := range map[string]bool{"podman": false, recoveredNetwork: true} {
			t.Run(fmt.Sprintf("network %s in space %q", network, space), func(t *testing.T) {
				if got, err := mayHaveRecovered(t.Context(), embeddedWith(t, space, network, 1).db); got != want || err != nil {
					t.Errorf("got %t, %v", got, err)
				}
			})
		}
	}
}

// Before a DEL, a store without recovered addresses has none of its blocks decoded.
func TestLookForRecoveredDecodesNoBlock(t *testing.T) {
	allocations := func(held int) float64 {
		b := embeddedWith(t, "", "podman", held)
		del := agentapi.DelRequest{Attachment: agentapi.Attachment{Network: "podman", ContainerID: "c", IfName: "eth0"}}
		return testing.AllocsPerRun(10, func() {
			if err := b.assignRecovered(t.Context(), del); err != nil {
				t.Fatal(err)
			}
		})
	}
	if few, many := allocations(1), allocations(60); many > few+30 {
		t.Errorf("%.0f allocations with 60 addresses, and %.0f with one", many, few)
	}
}
