// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// testNode is a host with one address space, and without an agent. It is the Spaces and the Pods of its own Server.
type testNode struct {
	*Server
	*Space
	lock   HostLock
	queue  *delqueue.Queue
	ledger *fakeLedger
	// attach, unless nil, stands in for the library.
	attach func(context.Context, ipam.Request) (ipam.Assigned, error)
}

func newTestNode(t *testing.T, name string, lib *ipam.Client) *testNode {
	dir := t.TempDir()
	n := &testNode{
		lock: HostLock{Path: filepath.Join(dir, "host.lock")}, queue: delqueue.New(QueueDir(dir), name, slog.New(slog.DiscardHandler)), ledger: &fakeLedger{},
	}
	n.Space = &Space{Self: pool.Node{Name: name}, IPAM: lib, Pods: n, Ledger: n.ledger, IsDelQueued: n.queue.Has}
	n.Server = &Server{Node: name, Locks: Exclusive{n.lock}, Ledger: n.ledger, Spaces: n, Queue: n.queue, Lacks: func(context.Context) error { return nil }}
	return n
}

func (n *testNode) Open(string) *Space { return n.Space }

func (n *testNode) ListUsed(context.Context, *agentapi.DelRequest) ([]string, error) {
	return []string{n.Name}, nil
}

func (*testNode) AreInCluster() bool { return false }

func (n *testNode) Read(ctx context.Context, r agentapi.AddRequest) (Pod, error) {
	pod, err := Containers{n.IPAM}.Read(ctx, r)
	if n.attach != nil {
		pod = fakePod{pod.Input(), n.attach}
	}
	return pod, err
}

type fakePod struct {
	input  AddInput
	attach func(context.Context, ipam.Request) (ipam.Assigned, error)
}

func (p fakePod) Input() AddInput { return p.input }

func (p fakePod) Attach(ctx context.Context, r ipam.Request) (ipam.Assigned, []agentapi.OldLink, error) {
	got, err := p.attach(ctx, r)
	return got, nil, err
}

type fakeLedger struct {
	network string // of every interface, unless it is ""
	used    []block.Attachment
	err     error
	// begun and finished count the calls of BeginDel and FinishDel.
	begun, finished int
}

func (l *fakeLedger) FindNetwork(r agentapi.DelRequest) string { return cmp.Or(l.network, r.Network) }

func (l *fakeLedger) BeginDel(context.Context, agentapi.DelRequest) (bool, error) {
	l.begun++
	return false, l.err
}

func (l *fakeLedger) FinishDel(agentapi.DelRequest, []netip.Addr, error) { l.finished++ }

func (*fakeLedger) IsStillUsed(context.Context, ipam.DetachRequest, ipam.Allocation) bool {
	return false
}

func (l *fakeLedger) BeginGC(context.Context, agentapi.GCRequest) ([]block.Attachment, error) {
	return l.used, l.err
}
