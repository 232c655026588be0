// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"net/netip"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// Two nodes have different spaces for one network, and its first two ADDs overlap.
func TestNetworkStartsInOnlyOneSpace(t *testing.T) {
	spaces := memstore.New(memstore.Options{}).Store().Spaces
	openOn := func(node, space string) *testNode {
		spec := pool.Spec{
			CIDR: netip.MustParsePrefix("10.0.0.0/28"), AddressSpace: space,
			AssignmentMode: pool.Manual, AllowedUses: []pool.Use{pool.UseWorkload},
		}
		if _, err := spaces.Open(space).Pools.Create(t.Context(), space, pool.Pool{Name: space, Spec: spec.WithDefaults()}); err != nil {
			t.Fatal(err)
		}
		access := NewSpaceAccess(spaces)
		n := newTestNode(t, node, ipam.New(access.Store.Open(space), ipam.Options{}))
		n.Name, n.Others = space, access
		return n
	}
	blue, red := openOn("node-a", "blue"), openOn("node-b", "red")

	blue.attach = func(ctx context.Context, r ipam.Request) (ipam.Assigned, error) {
		if _, err := red.Add(ctx, agentapi.AddRequest{Attachment: attachment("c2"), Num4: 1, AddressSpace: "red"}); err != nil {
			t.Fatal(err)
		}
		return blue.IPAM.AttachInterface(ctx, r)
	}
	got, err := blue.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1, AddressSpace: "blue"})
	if err == nil || agentapi.AsError(err).Code != agentapi.CodeBadConfig {
		t.Errorf("the second ADD returned %v, %v; want it refused", got, err)
	}
	if held, err := blue.IPAM.HostAllocations(t.Context(), "node-a"); err != nil || len(held) > 0 {
		t.Errorf("the refused ADD keeps %v, %v", held, err)
	}
}

// A rebuilt record may be in the wrong address space, so it must not stop the network in the right one.
func TestOnlyAnAddPutsANetworkIntoASpace(t *testing.T) {
	owner := block.Owner{Network: "blue", ContainerID: "c1", IfName: "net1", Namespace: "shop", Pod: "web", PodUID: "u1"}
	for handle, want := range map[block.HandleID]bool{"blue.c1": true, "shop.web": false} {
		slot := block.Slot{State: block.Allocated, Type: block.Workload, Handle: handle, Active: owner}
		if got := isOnNetwork(slot, "blue"); got != want {
			t.Errorf("handle %s: %t, want %t", handle, got, want)
		}
	}
}
