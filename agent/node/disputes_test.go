// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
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
)

// recordOfSandbox returns a record of 10.0.0.2 for eth0 of the pod u2. Without a sandbox it is a rebuilt one.
func recordOfSandbox(id string) ipam.Holding {
	return with(heldBy("u2", id, "10.0.0.2"), func(h *ipam.Holding) {
		h.State, h.Type, h.Active.IfName, h.Handle = block.Allocated, block.Workload, FirstInterface, "of-an-add"
		if id == "" {
			h.Handle = rebuilt.Handle(h.Active.Namespace, h.Active.Pod)
		}
	})
}

// newLargeCluster returns a large cluster in which the pod u1 reports 10.0.0.2, and the count of reads of all pods.
func newLargeCluster(t *testing.T, entries ...journal.Entry) (*disputes, *neighbours, *int) {
	c, reads := newNeighbours(t), new(int)
	c.isSmall = false
	readJournal := func(context.Context, []netip.Addr) []journal.Entry { return entries }
	c.compareAtStart(t.Context())
	c.startPod()
	return newDisputes(c.otherNodes, "", readJournal, func(_ context.Context, matches func(kube.PodState) bool) ([]kube.PodState, error) {
		*reads++
		return slices.DeleteFunc(slices.Clone(c.pods), func(p kube.PodState) bool { return !matches(p) }), c.errPods
	}), c, reads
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
		"an annotation, for eth0":   {annotated, record, false},
		"an annotation, for net1":   {annotated, with(record, func(h *ipam.Holding) { h.Active.IfName = "net1" }), true},
		"the target of a migration": {reporter, with(record, func(h *ipam.Holding) { h.Type = block.VM }), false},
	} {
		if got := isDisputedBy(tt.pod, addr, tt.record.Slot); got != tt.want {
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
		sandbox                       string
		entries                       []journal.Entry
		isNeeded, isAlone, isDisputed bool
		reads                         int
	}{
		"a lost DEL":                     {sandbox: "c2", entries: []journal.Entry{released, added, elsewhere}, isNeeded: true},
		"restored after its DEL":         {sandbox: "c2", entries: []journal.Entry{added, released}, isAlone: true, isDisputed: true},
		"restored after a later sandbox": {sandbox: "c1", entries: []journal.Entry{added}, isAlone: true, isDisputed: true},
		"no journal":                     {sandbox: "c2", isAlone: true, isDisputed: true},
		"rebuilt":                        {isAlone: true, isDisputed: true},
		"needed":                         {isNeeded: true, isDisputed: true, reads: 1},
		"needed, and nobody else has it": {isNeeded: true, isAlone: true, reads: 1},
	} {
		d, c, reads := newLargeCluster(t, tt.entries...)
		if tt.isAlone {
			c.pods = nil
		}
		if got, err := d.has(t.Context(), recordOfSandbox(tt.sandbox), tt.isNeeded); err != nil || got != tt.isDisputed || *reads != tt.reads {
			t.Errorf("%s: got %t, %v, after %d reads", name, got, err, *reads)
		}
	}
}

// The agent asks every two seconds about a pod that is to become sticky.
func TestLargeClusterIsNotSearchedAgainAtOnce(t *testing.T) {
	for _, errPods := range []error{nil, memstore.ErrUnreachable} {
		synctest.Test(t, func(t *testing.T) {
			d, c, reads := newLargeCluster(t)
			c.errPods = errPods
			for range 2 {
				if !d.mustStay(t.Context(), recordOfSandbox(""), true) || *reads != 1 {
					t.Fatalf("%v: the record may go, or there were %d reads", errPods, *reads)
				}
			}
			c.pods, c.errPods = nil, nil
			<-time.After(searchAgainAfter)
			if d.mustStay(t.Context(), recordOfSandbox(""), true) {
				t.Errorf("%v: the dispute does not end", errPods)
			}
		})
	}
}
