// SPDX-License-Identifier: Apache-2.0

// Package snapshottest has a small [snapshot.Snapshot], and pods and nodes that fit it, for the tests
// of other packages. It must not be linked into a program.
package snapshottest

import (
	"iter"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// Lines of blocks: the address .1 is allocated to a pod, .4 is cooling.
const (
	LineWeb0  = "1 allocated net.3f9c 1020 type=workload since=2026-12-01T10:02:00Z net=net pod=shop/web-0 uid=95f1 cid=3f9c if=eth0 node=node-a"
	LineCold  = "4 cooling - 1010 type=workload released=2026-12-01T10:03:11Z last=net.77aa net=net pod=shop/web-9 uid=c20b cid=77aa if=eth0 node=node-a"
	LineOther = "1 allocated net.beef 2020 type=workload net=net pod=shop/web-1 uid=77 cid=beef if=eth0 node=node-b"
)

// Wire returns the block 10.64.0.64/29 of node-a, with one address allocated and one cooling.
// edit may change it.
func Wire(edit func(*block.Wire)) block.Wire {
	w := block.Wire{
		Format: 1, CIDR: "10.64.0.64/29", Affinity: "host:node-a", ClaimedAt: "2026-12-01T10:00:00Z",
		Sequence: "1020", Queue: "0,2-3,5-7", Slots: []string{LineWeb0, LineCold},
	}
	if edit != nil {
		edit(&w)
	}
	return w
}

// Stored returns a block with the labels that belong to its content and these reservations.
func Stored(t testing.TB, w block.Wire, rs ...pool.Reservation) snapshot.Block {
	t.Helper()
	b, err := block.Decode(w)
	if err != nil {
		t.Fatal(err)
	}
	u := pool.NewUnassignable(Pool(), rs)
	b = b.Relabel("default-v4", func(a netip.Addr) bool { return !u.Contains(a) })
	return snapshot.Block{Block: b, Labels: v1alpha1.FromBlock(b).Labels}
}

// Pool returns the pool default-v4, 10.64.0.0/16 in blocks of /29.
func Pool() pool.Pool {
	return pool.Pool{
		Name: "default-v4", UID: "p1", Generation: 1,
		Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.64.0.0/16"), BlockSize: 29}.WithDefaults(),
	}
}

// Claim returns an affinity of a host, in the pool default-v4.
func Claim(owner, cidr string, state datastore.AffinityState, seq uint64) snapshot.Affinity {
	return snapshot.Affinity{
		Key:      datastore.AffinityKey{Owner: block.Host(owner), CIDR: netip.MustParsePrefix(cidr)},
		Affinity: datastore.Affinity{State: state, Pool: "default-v4", BlockSeq: seq},
	}
}

// Sound returns a snapshot in which nothing is wrong: [Pool], the block of [Wire] and its affinity.
func Sound(t testing.TB) snapshot.Snapshot {
	return snapshot.Snapshot{
		Pools:  pool.Admit([]pool.Pool{Pool()}, nil),
		Blocks: []snapshot.Block{Stored(t, Wire(nil))},
		Affinities: []snapshot.Affinity{
			Claim("node-a", "10.64.0.64/29", datastore.Confirmed, 1000),
		},
	}
}

// Cast are the pods and nodes of a test: its audit.Facts.
type Cast struct {
	Nodes    []string       // the nodes that exist
	NodesAre owner.Presence // of these nodes; the zero value stands for Present
	Pods     []kubefacts.Pod
	// Is has the presence of pods by UID. Without an entry the pods in Pods are Present, and all
	// others Absent.
	Is map[string]owner.Presence
	// End has the time at which a pod ended, by UID.
	End map[string]time.Time
	// Reports makes a pod Unreported for addresses that it does not report.
	Reports bool
	// Live has the UIDs of the pods that exist, instead of Pods. It is fast for many pods, and
	// makes every node exist.
	Live map[string]bool

	// VMUID and VMI are the VirtualMachine and the instance that have the name of every VM. Zero: none.
	VMUID string
	VMI   vmipam.Instance
	// NoKubeVirt makes every VM unknown.
	NoKubeVirt error
}

// Node implements gc.Facts.
func (c Cast) Node(name string) owner.Presence {
	switch {
	case c.Live == nil && !slices.Contains(c.Nodes, name):
		return owner.Absent
	case c.NodesAre != owner.Unknown:
		return c.NodesAre
	}
	return owner.Present
}

// Owners implements gc.Facts.
func (c Cast) Owners(of ...owner.Holder) []owner.Presence { return gc.Each(of, c.owner) }

func (c Cast) owner(h owner.Holder) owner.Presence {
	if is, ok := c.Is[h.PodUID]; ok {
		return is
	}
	if c.Live != nil {
		return map[bool]owner.Presence{true: owner.Present, false: owner.Absent}[c.Live[h.PodUID]]
	}
	i := slices.IndexFunc(c.Pods, func(p kubefacts.Pod) bool { return p.UID == h.PodUID })
	switch {
	case i < 0:
		return owner.Absent
	case c.Reports && !slices.Contains(c.Pods[i].Addrs, h.Addr):
		return owner.Unreported
	}
	return owner.Present
}

// Used implements audit.Facts.
func (c Cast) Used() iter.Seq[kubefacts.Pod] { return slices.Values(c.Pods) }

// Ended returns when a pod ended.
func (c Cast) Ended(h owner.Holder) time.Time { return c.End[h.PodUID] }

// Running returns a pod of node-a that reports addr.
func Running(name, uid, addr string) kubefacts.Pod {
	return kubefacts.Pod{Namespace: "shop", Name: name, UID: uid, Node: "node-a", Addrs: []netip.Addr{netip.MustParseAddr(addr)}}
}
