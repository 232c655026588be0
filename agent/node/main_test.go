// SPDX-License-Identifier: Apache-2.0

package node

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// service returns a Service on a store in memory. The store has one pool of 16 addresses.
func service(t *testing.T) (*serve.Service, *memstore.Store, *memstore.Faults) {
	t.Helper()
	mem := memstore.New(memstore.Options{})
	s := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), Gateway: pool.Gateway{First: true}, BlockSize: 30}
	if _, err := mem.Store().Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: s.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	store, faults := mem.Client("service")
	return &serve.Service{IPAM: ipam.New(store, ipam.Options{}), Node: pool.Node{Name: "node-a"}}, mem, faults
}

func attachment(id string) agentapi.Attachment {
	return agentapi.Attachment{Network: "net", ContainerID: id, IfName: "eth0"}
}

// podOf returns a pod of its own for a container, as a runtime without UIDs names it.
func podOf(id string) agentapi.Pod { return agentapi.Pod{Namespace: "shop", Name: "pod-" + id} }

func add(t *testing.T, s *serve.Service, id string) {
	t.Helper()
	if _, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(id), Pod: podOf(id), Num4: 1}); err != nil {
		t.Fatalf("ADD %s: %v", id, err)
	}
}

func del(id string) agentapi.DelRequest { return agentapi.DelRequest{Attachment: attachment(id)} }

// held lists the containers that have an address.
func held(t *testing.T, mem *memstore.Store) []string {
	t.Helper()
	list, err := ipam.New(mem.Store(), ipam.Options{}).HostAllocations(t.Context(), "node-a")
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, h := range list {
		out = append(out, h.Active.ContainerID)
	}
	slices.Sort(out)
	return out
}

// podOwner returns the owner that an ADD of a pod's sandbox records.
func podOwner(a agentapi.Attachment, p agentapi.Pod) block.Owner {
	return block.Owner{
		Network: a.Network, ContainerID: a.ContainerID, IfName: a.IfName,
		Namespace: p.Namespace, Pod: p.Name, PodUID: p.UID,
	}
}
