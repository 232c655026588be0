// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// plainNode is a node with one address space.
type plainNode struct {
	IPAM        *ipam.Client
	Node        pool.Node
	Timeout     time.Duration
	WithTimeout timeLimiter
}

func (n *plainNode) space() *serve.Space {
	return &serve.Space{Self: n.Node, IPAM: n.IPAM, Pods: serve.Containers{IPAM: n.IPAM}, Ledger: noLedger{}}
}

// Add serves an ADD without any lock.
func (n *plainNode) Add(ctx context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	space := n.space()
	pod, _ := space.Pods.Read(ctx, r)
	outcome, err := space.Allocate(ctx, pod, serve.Terms{})
	return outcome.Reply, err
}

// withoutAgent returns a direct mode that keeps no ledger, with the files of a node in dir.
func (n *plainNode) withoutAgent(dir string) *serve.Server {
	return &serve.Server{
		Node: n.Node.Name, Locks: serve.Exclusive{Host: serve.HostLock{Path: filepath.Join(dir, "host.lock")}}, Ledger: noLedger{},
		Spaces: oneSpace{n.space()}, Queue: delqueue.New(serve.QueueDir(dir), n.Node.Name, slog.New(slog.DiscardHandler)),
		Timeout: n.Timeout, WithTimeout: n.WithTimeout,
	}
}

type oneSpace struct{ space *serve.Space }

func (o oneSpace) Open(string) *serve.Space { return o.space }

func (oneSpace) ListUsed(context.Context, *agentapi.DelRequest) ([]string, error) {
	return []string{""}, nil
}

type noLedger struct{}

func (noLedger) FindNetwork(r agentapi.DelRequest) string { return r.Network }

func (noLedger) BeginDel(context.Context, agentapi.DelRequest) (bool, error)           { return false, nil }
func (noLedger) FinishDel(agentapi.DelRequest, []netip.Addr, error)                    {}
func (noLedger) IsStillUsed(context.Context, ipam.DetachRequest, ipam.Allocation) bool { return false }

func (noLedger) BeginGC(context.Context, agentapi.GCRequest) ([]block.Attachment, error) {
	return nil, nil
}

// service returns a node on a store in memory. The store has one pool of 16 addresses.
func service(t *testing.T) (*plainNode, *memstore.Store, *memstore.Faults) {
	t.Helper()
	mem := memstore.New(memstore.Options{})
	s := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), Gateway: pool.Gateway{First: true}, BlockSize: 30}
	if _, err := mem.Store().Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: s.WithDefaults()}); err != nil {
		t.Fatal(err)
	}
	store, faults := mem.Client("service")
	return &plainNode{IPAM: ipam.New(store, ipam.Options{}), Node: pool.Node{Name: "node-a"}}, mem, faults
}

func attachment(id string) agentapi.Attachment {
	return agentapi.Attachment{Network: "net", ContainerID: id, IfName: "eth0"}
}

// podOf returns a pod of its own for a container, as a runtime without UIDs names it.
func podOf(id string) agentapi.Pod { return agentapi.Pod{Namespace: "shop", Name: "pod-" + id} }

func add(t *testing.T, s *plainNode, id string) {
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
