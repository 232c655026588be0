// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"pgregory.net/rapid"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/ipam/block"
)

var addr = netip.MustParseAddr("10.0.0.7")

func minute(n int) time.Time { return time.Date(2026, 12, 1, 10, n, 0, 0, time.UTC) }

func slotOf(pod, node string, since int) block.Slot {
	o := block.Owner{Namespace: "shop", Pod: pod, PodUID: pod, ContainerID: pod, Node: node}
	return block.Slot{State: block.Allocated, Type: block.Workload, Handle: "h", Since: minute(since), Active: o}
}

func cooled(s block.Slot, released int) block.Slot {
	s.State, s.Since, s.Released = block.Cooling, time.Time{}, minute(released)
	return s
}

// cluster is a set of journals. A node with an error in down does not answer.
type cluster struct {
	journals map[string]journal.Extract
	down     map[string]error
	asked    atomic.Int32
}

// newCluster returns the nodes n0, n1 and so on, whose journals begin at minute 0.
func newCluster(nodes int) *cluster {
	c := &cluster{journals: map[string]journal.Extract{}, down: map[string]error{}}
	for i := range nodes {
		c.journals[fmt.Sprint("n", i)] = journal.Extract{Begins: minute(0)}
	}
	return c
}

func (c *cluster) edit(node string, change func(*journal.Extract)) {
	x := c.journals[node]
	change(&x)
	c.journals[node] = x
}

func (c *cluster) record(node string, event journal.Event, s block.Slot, at int) {
	c.edit(node, func(x *journal.Extract) {
		x.Entries = append(x.Entries, journal.Entry{Time: minute(at), Event: event, Addr: addr, Holder: journal.HolderOf(s), Since: s.Since})
	})
}

// live records the allocation and the release of a pod's address.
func (c *cluster) live(pod, node string, from, until int) {
	c.record(node, journal.Allocated, slotOf(pod, node, from), from)
	c.record(node, journal.Released, slotOf(pod, node, from), until)
}

func (c *cluster) answer(at time.Time, record block.Slot, only ...string) Answer {
	answers, _ := Search{
		At: at, Only: only, Progress: output.NewProgress(io.Discard),
		ListNodes: func(context.Context) ([]string, error) { return slices.Collect(maps.Keys(c.journals)), nil },
		Ask: func(_ context.Context, node string, _ []netip.Addr) (journal.Extract, error) {
			c.asked.Add(1)
			return c.journals[node], c.down[node]
		},
	}.Run(context.Background(), []Subject{{Addr: addr, Record: record, BlockNode: "n0"}})
	return answers[0]
}

func TestSearch(t *testing.T) {
	var last time.Time
	forbidden := fmt.Errorf("no pods/exec: %w", apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no")))
	for _, tt := range []struct {
		name      string
		nodes     int
		setUp     func(*cluster)
		at        time.Time
		record    block.Slot
		only      []string
		result    Result
		owner     string // POD FROM UNTIL
		note      string // "" for no notes
		mostAsked int32
	}{
		{name: "the record is old enough", at: minute(9), record: slotOf("web", "n1", 5), result: Held, owner: "web 10:05 00:00"},
		{
			name: "the block's node knows", setUp: func(c *cluster) { c.live("web", "n0", 5, 10) }, at: minute(7),
			result: Held, owner: "web 10:05 10:10", mostAsked: 1,
		},
		{
			name: "borrowed", nodes: 500, setUp: func(c *cluster) { c.live("web", "n99", 5, 10) }, at: minute(7),
			result: Held, owner: "web 10:05 10:10", mostAsked: 500,
		},
		{
			name: "only the release is left", setUp: func(c *cluster) { c.record("n0", journal.Released, slotOf("web", "n0", -30), 10) }, at: minute(-5),
			result: Held, owner: "web 09:30 10:10", mostAsked: 1,
		},
		{
			name: "free between two pods", setUp: func(c *cluster) { c.live("web", "n0", 5, 10) }, at: minute(12), record: slotOf("db", "n0", 20),
			result: Nobody, note: "deleted nodes", mostAsked: 3,
		},
		{name: "never seen", at: minute(12), result: Unknown, note: "collector", mostAsked: 3},
		{name: "before the journals", at: minute(-1), result: Unknown, note: "does not reach back before 2026-12-01T10:00:00Z", mostAsked: 3},
		{
			name: "a node is down", setUp: func(c *cluster) { c.live("web", "n0", 5, 10); c.down["n2"] = errors.New("timeout") }, at: minute(12),
			result: Unknown, note: "node n2 was not read: timeout", mostAsked: 3,
		},
		{
			name: "narrowed", setUp: func(c *cluster) { c.live("web", "n0", 5, 10) }, at: minute(12), only: []string{"n0"},
			result: Unknown, note: "2 of 3 nodes were not asked", mostAsked: 1,
		},
		{name: "the roles are named", setUp: func(c *cluster) { c.down["n0"] = forbidden }, at: minute(12), result: Unknown, note: "allod-troubleshooter", mostAsked: 1},
		{name: "no permission", nodes: 500, setUp: func(c *cluster) { c.down["n0"] = forbidden }, at: minute(12), result: Unknown, note: "pods/exec", mostAsked: 1},
		{
			name: "released by the collector", setUp: func(c *cluster) { c.record("n0", journal.Allocated, slotOf("web", "n0", 5), 5) }, at: minute(12),
			result: Probably, owner: "web 10:05 00:00", note: "collector", mostAsked: 3,
		},
		{
			name: "released by the collector, and still recorded", setUp: func(c *cluster) { c.record("n1", journal.Allocated, slotOf("web", "n1", 5), 5) },
			at: minute(12), record: cooled(slotOf("web", "n1", 5), 30), result: Held, owner: "web 10:05 10:30", mostAsked: 2,
		},
		{
			name: "sticky, and on another node in between", at: minute(12), result: Held, owner: "web 10:10 10:15", mostAsked: 3,
			setUp: func(c *cluster) {
				s := slotOf("web", "n0", 1)
				s.Type = block.Sticky
				c.record("n0", journal.Allocated, s, 1)
				c.record("n0", journal.Retained, s, 5)
				c.record("n2", journal.Reassigned, s, 10)
				c.record("n2", journal.Retained, s, 15)
				c.record("n0", journal.Released, s, 20)
			},
		},
		{
			name: "last owner in the block", setUp: func(c *cluster) { c.live("web", "n0", 5, 10) }, at: last, record: cooled(slotOf("web", "n0", 5), 10),
			result: Held, owner: "web 10:05 10:10", mostAsked: 1,
		},
		{
			name: "last owner without permission", setUp: func(c *cluster) { c.down["n0"] = forbidden }, at: last, record: cooled(slotOf("web", "n0", 5), 10),
			result: Held, owner: "web 00:00 10:10", note: "pods/exec", mostAsked: 1,
		},
		{
			name: "last owner on another node", setUp: func(c *cluster) { c.live("web", "n0", 5, 10); c.live("db", "n2", 15, 20) }, at: last,
			result: Held, owner: "db 10:15 10:20", mostAsked: 3,
		},
		{
			name: "last owner in a large cluster", nodes: 500, setUp: func(c *cluster) { c.live("web", "n0", 5, 10) }, at: last,
			result: Held, owner: "web 10:05 10:10", note: "499 of 500 nodes were not asked", mostAsked: 1,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(max(tt.nodes, 3))
			if tt.setUp != nil {
				tt.setUp(c)
			}
			a := c.answer(tt.at, tt.record, tt.only...)
			owner := ""
			for _, o := range a.Owners {
				owner += o.Pod + o.From.Format(" 15:04") + o.Until.Format(" 15:04")
			}
			notes := strings.Join(a.Notes, " ")
			if a.Result != tt.result || owner != tt.owner || !strings.Contains(notes, tt.note) || (tt.note == "") != (notes == "") {
				t.Errorf("%s %q %q; want %s %q %q", a.Result, owner, notes, tt.result, tt.owner, tt.note)
			}
			if n := c.asked.Load(); n > tt.mostAsked {
				t.Errorf("%d nodes were asked, want at most %d", n, tt.mostAsked)
			}
		})
	}
}

// Journals are cut short, lose entries or cannot be read. A certain answer must still be the truth.
func TestCertainAnswersAreTrue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := newCluster(3)
		nodes := rapid.SampledFrom([]string{"n0", "n1", "n2"})
		at := rapid.IntRange(0, 50).Draw(t, "at")
		truth := ""
		var record block.Slot
		for i := range rapid.IntRange(0, 5).Draw(t, "pods") {
			from := 10*i + rapid.IntRange(1, 4).Draw(t, "from")
			until := from + rapid.IntRange(0, 5).Draw(t, "duration")
			pod, node := fmt.Sprint("p", i), nodes.Draw(t, "node")
			c.record(node, journal.Allocated, slotOf(pod, node, from), from)
			if rapid.Bool().Draw(t, "has a DEL") {
				c.record(node, journal.Released, slotOf(pod, node, from), until)
			}
			if from <= at && at <= until {
				truth = pod
			}
			record = cooled(slotOf(pod, node, from), until)
		}
		if rapid.Bool().Draw(t, "collected") {
			record = block.Slot{}
		}
		for range rapid.IntRange(0, 3).Draw(t, "mishaps") {
			node := nodes.Draw(t, "node")
			from := minute(rapid.IntRange(0, 50).Draw(t, "when"))
			until := from.Add(10 * time.Minute)
			c.edit(node, func(x *journal.Extract) {
				switch rapid.SampledFrom([]string{"down", "rotated", "gap"}).Draw(t, "mishap") {
				case "down":
					c.down[node] = errors.New("down")
				case "rotated":
					x.Begins = slices.MaxFunc([]time.Time{x.Begins, from}, time.Time.Compare)
					x.Entries = slices.DeleteFunc(x.Entries, func(e journal.Entry) bool { return e.Time.Before(from) })
				case "gap":
					x.Gaps = append(x.Gaps, journal.Period{From: from, Until: until})
					x.Entries = slices.DeleteFunc(x.Entries, func(e journal.Entry) bool { return !e.Time.Before(from) && !e.Time.After(until) })
				}
			})
		}
		switch a := c.answer(minute(at), record); {
		case a.Result == Nobody && truth != "":
			t.Fatalf("nobody, but %s had it: %+v", truth, a)
		case a.Result == Held && (len(a.Owners) != 1 || a.Owners[0].Pod != truth):
			t.Fatalf("%+v, but the owner was %q", a.Owners, truth)
		case a.Result != Held && len(a.Notes) == 0:
			t.Fatalf("no reason is given: %+v", a)
		}
	})
}
