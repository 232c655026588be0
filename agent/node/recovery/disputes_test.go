// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/direct/journal"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/vmipam"
)

// recordOfSandbox returns a record of 10.0.0.2 for eth0 of the pod u2. Without a sandbox it is a rebuilt one.
func recordOfSandbox(id string) ipam.Holding {
	return with(heldBy("u2", id, "10.0.0.2"), func(h *ipam.Holding) {
		h.Active.Node, h.Active.IfName, h.Handle = "node-a", vmipam.FirstInterface, "of-an-add"
		if id == "" {
			h.Handle = rebuilt.Handle(h.Active.Namespace, h.Active.Pod)
		}
	})
}

// newDisputes returns the disputes of a cluster in which the pod u1 reports 10.0.0.2, and the count of searches. Each
// takes searchTime. It needs a bubble of synctest.
func newDisputes(t *testing.T, isSmall bool, searchTime time.Duration, entries ...journal.Entry) (disputes, *neighbours, *int) {
	c, searches := newNeighbours(t), new(int)
	c.isSmall = isSmall
	c.startPod()
	search := &podSearch{
		listOwn: func() []netip.Addr { return []netip.Addr{netip.MustParseAddr("10.0.0.3")} }, takeLoss: c.takeLoss, questions: make(chan question),
		findPods: func(_ context.Context, matches func(kube.PodState) bool) ([]kube.PodState, error) {
			*searches++
			<-time.After(searchTime)
			return slices.DeleteFunc(slices.Clone(c.pods), func(p kube.PodState) bool { return !matches(p) }), c.errPods
		},
	}
	go func() { _ = search.run(t.Context()) }()
	c.compareAtStart(t.Context())
	return disputes{c.otherNodes, Doubts{"node-a", "", func(context.Context, []netip.Addr) []journal.Entry { return entries }}, search}, c, searches
}

func TestWhoDisputesARecord(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.2")
	reporter := adoptPod("u1", "10.0.0.2", func(*kube.PodState) {})
	annotated := adoptPod("u1", "10.9.0.1", func(p *kube.PodState) { p.Secondary = []kubefacts.ReportedAddress{{Addr: addr, Interface: "net1"}} })
	record := recordOfSandbox("c2")
	for name, tt := range map[string]struct {
		pod    kube.PodState
		record ipam.Holding
		want   bool
	}{
		"another pod":               {reporter, record, true},
		"its own pod":               {adoptPod("u2", "10.0.0.2", func(*kube.PodState) {}), record, false},
		"a pod that has ended":      {with(reporter, func(p *kube.PodState) { p.Terminal = true }), record, false},
		"a pod without a sandbox":   {with(reporter, func(p *kube.PodState) { p.LacksSandbox = true }), record, false},
		"an annotation, for eth0":   {annotated, record, false},
		"an annotation, for net1":   {annotated, with(record, func(h *ipam.Holding) { h.Active.IfName = "net1" }), true},
		"the target of a migration": {reporter, with(record, func(h *ipam.Holding) { h.Type = block.VM }), false},
	} {
		if got := slices.ContainsFunc(listSightings([]kube.PodState{tt.pod}), func(s sighting) bool { return s.Addr == addr && s.disputes(tt.record.Slot) }); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// A large cluster is read only for a doubtful record whose pod needs just this address (INV-1).
func TestDisputesInALargeCluster(t *testing.T) {
	added := journal.Entry{Event: journal.Allocated, Addr: netip.MustParseAddr("10.0.0.2"), Holder: journal.Holder{ContainerID: "c2"}}
	released := with(added, func(e *journal.Entry) { e.Event = journal.Released })
	elsewhere := with(released, func(e *journal.Entry) { e.AddressSpace = "blue" })
	for name, tt := range map[string]struct {
		sandbox, node                 string
		entries                       []journal.Entry
		isNeeded, isAlone, isDisputed bool
		reads                         int
	}{
		"a lost DEL":                     {sandbox: "c2", entries: []journal.Entry{released, added, elsewhere}, isNeeded: true},
		"restored after its DEL":         {sandbox: "c2", entries: []journal.Entry{added, released}, isAlone: true, isDisputed: true},
		"restored after a later sandbox": {sandbox: "c1", entries: []journal.Entry{added}, isAlone: true, isDisputed: true},
		"of another node":                {sandbox: "c2", node: "node-b", isNeeded: true},
		"no journal":                     {sandbox: "c2", isAlone: true, isDisputed: true},
		"rebuilt":                        {isAlone: true, isDisputed: true},
		"needed":                         {isNeeded: true, isDisputed: true, reads: 1},
		"needed, and nobody else has it": {isNeeded: true, isAlone: true, reads: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, c, reads := newDisputes(t, false, 0, tt.entries...)
			if tt.isAlone {
				c.pods = nil
			}
			record := with(recordOfSandbox(tt.sandbox), func(h *ipam.Holding) { h.Active.Node = cmp.Or(tt.node, h.Active.Node) })
			if got, err := d.has(t.Context(), record, tt.isNeeded); err != nil || got != tt.isDisputed || *reads != tt.reads {
				t.Errorf("%s: got %t, %v, after %d reads", name, got, err, *reads)
			}
		})
	}
}

// A sticky record that has lost its sandbox would go to the next pod at once (INV-1). But a pod that only reports an
// old address must not keep the sticky pod from its own.
func TestOnlyADoubtfulStickyRecordStays(t *testing.T) {
	added := journal.Entry{Event: journal.Allocated, Holder: journal.Holder{ContainerID: "c2"}}
	for sandbox, want := range map[string]bool{"c1": true, "c2": false, "": false} {
		synctest.Test(t, func(t *testing.T) {
			d, _, _ := newDisputes(t, true, 0, added)
			record := with(recordOfSandbox(sandbox), func(h *ipam.Holding) { h.Type, h.Active.Keeper = block.Sticky, "StatefulSet.apps/db" })
			if got := d.mustStay(t.Context(), record, false); got != want {
				t.Errorf("the record of the sandbox %q stays: %t", sandbox, got)
			}
		})
	}
}

// A search can take longer than an ADD, and the agent asks every two seconds about a pod that is to become sticky.
func TestOneSearchServesTheNode(t *testing.T) {
	for _, errPods := range []error{nil, memstore.ErrUnreachable} {
		synctest.Test(t, func(t *testing.T) {
			d, c, searches := newDisputes(t, false, 10*ReadyTimeout)
			c.errPods = errPods
			ask := func(addr string) error {
				ctx, cancel := context.WithTimeout(t.Context(), ReadyTimeout)
				defer cancel()
				_, err := d.search.findReporters(ctx, netip.MustParseAddr(addr))
				return err
			}
			expectSearches := func(addr string, want int) {
				t.Helper()
				err := ask(addr)
				for errors.Is(err, errSearching) {
					err = ask(addr)
				}
				if !errors.Is(err, errPods) || *searches != want {
					t.Fatalf("got %v after %d searches, want %v after %d", err, *searches, errPods, want)
				}
			}
			expectSearches("10.0.0.2", 1)
			expectSearches("10.0.0.3", 1)
			expectSearches("10.0.0.4", 2)
			c.suspectLoss()
			expectSearches("10.0.0.4", 3)
			<-time.After(searchHoldsFor)
			expectSearches("10.0.0.4", 4)
		})
	}
}
