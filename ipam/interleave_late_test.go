// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"

	"github.com/allod/allod/ipam/datastore/memstore"
)

// TestFaultInterleavingsLate loses one write of the first operation, or the reply to it. The second
// operation runs before one of the calls that the first one makes from then on, or after its end, and the
// lost write lands right after the second operation. Live pods must keep their addresses at any time; all
// else must be in order after one repair by the collector.
//
// Late writes of every operation meet every removing one. The other pairs are drawn.
//
// The test guards two rules: addresses are taken only from the block object that was acquired, and an
// affinity is confirmed only if it is still the object that existed before the pool was read. Without
// either rule two pods get one address. To see the test fail, remove the comparison of the UIDs from Made.apply in
// ipam/internal/take, or that with the pending affinity from ipam/internal/home/affinity.go.
func TestFaultInterleavingsLate(t *testing.T) {
	var tally lateTally
	t.Cleanup(func() { tally.report(t) })
	for s, st := range stages() {
		t.Run(st.name, func(t *testing.T) {
			t.Parallel()
			for i, first := range slices.Concat(st.ops, []string{"split pool", "reclaim b"}) {
				for j, second := range slices.Concat(removing, []string{st.ops[(i*5+3+s)%len(st.ops)]}) {
					always := first == "attach a" && (second == "replace pool" || second == "narrow") // can give an address twice
					if !always && (i+j+s)%(every()*every()) != 0 || first == "restart" && second == "restart" {
						continue
					}
					st.explore(t, first+"/"+second, func(x *explorer) { x.late(first, second, &tally) })
				}
			}
		})
	}
}

// longestAdd is after how many calls the rest of a first operation, which is one of several steps then,
// makes no difference to the lost write. never is a call that no operation comes to.
const longestAdd, never = 14, 1 << 20

// late loses each write of first in turn, and has second meet it before each later call of first. It
// reports every kind of fault once.
func (x *explorer) late(first, second string, tally *lateTally) {
	seen := map[string]int{}
	for write := 1; ; write++ {
		for _, fault := range x.mishaps {
			for calls := 0; ; calls++ { // until the first operation has ended before
				m := x.lose(first, second, write, fault, calls)
				if !m.lost {
					x.report(seen)
					return
				}
				tally.add(second, m)
				for _, wrong := range m.faults {
					if seen[wrong]++; seen[wrong] == 1 {
						x.t.Errorf("write %d: %s, %s comes %d calls later, %s says %v: %s", write, fault, second, calls, first, m.err, wrong)
					}
				}
				if !m.met {
					break
				}
				if calls == longestAdd {
					calls = never
				}
			}
		}
	}
}

func (x *explorer) report(seen map[string]int) {
	for _, wrong := range slices.Sorted(maps.Keys(seen)) {
		x.t.Logf("%d times: %s", seen[wrong], wrong)
	}
}

// meeting is how one run went.
type meeting struct {
	lost   bool  // the first operation made the write that was to be lost
	met    bool  // the second one ran before the end of the first
	late   bool  // the write was on its way while the second one ran
	landed bool  // and landed afterwards
	err    error // of the first
	faults []string
}

// lose has the write of first with this number fail. Second runs before the call of first that comes the
// given number of calls later, 0 being the write itself.
func (x *explorer) lose(first, second string, write int, fault memstore.Fault, calls int) (m meeting) {
	p := x.world()
	q, _ := p.process("second", nil)
	var f *memstore.Faults
	meet := func() {
		_ = x.ops[second].run(p, q, "second")
		for _, err := range f.Deliver() {
			m.late, m.landed = true, err == nil
		}
	}
	at := 0 // the call that second runs before
	c, f := p.process("first", func(op memstore.Op) {
		if op.Write == write {
			m.lost, at = true, op.Index+calls
		}
		if op.Index == at && second != "rename a" { // nothing of a node runs while it is renamed
			m.met = true
			meet()
		}
	})
	f.Plan(write, fault)
	m.err = x.ops[first].run(p, c, "first")
	if !m.lost {
		return m
	}
	if !m.met {
		meet()
	}
	f.Deliver()
	m.faults = x.judge(p)
	return m
}

// lateTally counts what late writes have met.
type lateTally struct {
	mu   sync.Mutex
	rows map[string]*lateCount // by the second operation
}

type lateCount struct{ runs, late, landed int }

func (l *lateTally) add(second string, m meeting) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rows == nil {
		l.rows = map[string]*lateCount{}
	}
	c := l.rows[second]
	if c == nil {
		c = new(lateCount)
		l.rows[second] = c
	}
	c.runs++
	if m.late {
		c.late++
	}
	if m.landed {
		c.landed++
	}
}

// report fails the test if late writes have not met, or never survived, one of the removing operations.
func (l *lateTally) report(t *testing.T) {
	var sb strings.Builder
	w := tabwriter.NewWriter(&sb, 0, 8, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(w, "operation\truns\tmet a late write\twhich then landed\t\n")
	for _, name := range removing {
		c := l.rows[name]
		if c == nil {
			c = new(lateCount)
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t\n", name, c.runs, c.late, c.landed)
		partly := every() > 4 || strings.Contains(flag.Lookup("test.run").Value.String(), "/")
		if c.landed == 0 && !partly {
			t.Errorf("no late write has landed after %q", name)
		}
	}
	_ = w.Flush() // to a Builder
	t.Logf("late writes:\n%s", sb.String())
}
