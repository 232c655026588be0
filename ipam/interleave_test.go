// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// The tests named Interleavings run operations against each other, in every order of their store calls.
//
//	to add      edit
//	operation   operations, in interleave_operations_test.go
//	situation   stages, in interleave_stages_test.go
//	rule        play.faults, in interleave_judge_test.go

// `make test-fault` passes 4, and `make nightly` passes 1.
var interleaveEvery = flag.Int("interleave.every", 17, "explore every n-th pair of operations")

func every() int {
	if testing.Short() {
		return 4 * *interleaveEvery
	}
	return *interleaveEvery
}

// isInShortForm picks a sixth of the cases, always the same ones.
func isInShortForm(name string) bool { return crc32.ChecksumIEEE([]byte(name))%6 == 0 }

// A stage is a situation in which operations meet. Every run begins from it.
type stage struct {
	name  string
	setup func(*play)
	stale int           // how far back lists may be that allow it
	skew  time.Duration // of the clock of the process that comes between
	ops   []string      // of operations(); all pairs meet
}

// play is a world in which operations are interleaved.
type play struct {
	*world
	dead    map[block.Attachment]bool // sandboxes that are gone, DEL may have come or not
	strict  bool                      // from the beginning
	stale   int
	skew    time.Duration
	claimed bool // two blocks were claimed for node-b by hand: the limit binds what a host claims by itself
	renamed bool // node-a has another name now
}

// TestFaultInterleavings runs every pair of operations, the second one whole before
// each store call of the first. What they say must be what they would say one after
// the other, and the store must agree with it.
func TestFaultInterleavings(t *testing.T) {
	for _, st := range stages() {
		t.Run(st.name, func(t *testing.T) {
			t.Parallel()
			for i, first := range st.ops {
				for j, second := range st.ops {
					always := first == "narrow" && second == "given a"                                           // needs Pool.AcceptsBlock
					if !always && (i+j+len(st.name))%every() != 0 || first == "restart" && second == "restart" { // of two sandboxes of one pod only one is alive
						continue
					}
					st.explore(t, first+"/"+second, func(x *explorer) { x.pair(first, second) })
				}
			}
		})
	}
}

// TestFaultInterleavingsOfThree draws three operations and where they meet.
func TestFaultInterleavingsOfThree(t *testing.T) {
	for i, st := range stages() {
		t.Run(st.name, func(t *testing.T) {
			t.Parallel()
			rnd := rand.New(rand.NewPCG(uint64(i), 7))
			for range 120 / every() {
				var names [3]string
				for j := range names {
					names[j] = st.ops[rnd.IntN(len(st.ops))]
				}
				if i := slices.Index(names[:], "restart"); i >= 0 && slices.Contains(names[i+1:], "restart") {
					continue
				}
				j, k := 1+rnd.IntN(9), 1+rnd.IntN(9)
				st.explore(t, fmt.Sprintf("%s/%s/%s at %d and %d", names[0], names[1], names[2], j, k), func(x *explorer) {
					x.three(names, j, k)
				})
			}
		})
	}
}

// explorer runs operations from one stage again and again.
type explorer struct {
	t     *testing.T
	stage stage
	play  *play
	start memstore.State
	saved map[block.Attachment][]netip.Addr
	dead  map[block.Attachment]bool
	ops   map[string]operation
	// What can happen to a write of the first operation, and what is wrong afterwards; see late.
	mishaps []memstore.Fault
	judge   func(*play) []string
}

// explore is a subtest in which pauses take no time.
func (st stage) explore(t *testing.T, name string, fn func(*explorer)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := st.play(t)
			x := &explorer{t: t, stage: st, play: p, start: p.mem.Snapshot(), saved: p.ledger, dead: p.dead, ops: map[string]operation{}}
			x.mishaps = []memstore.Fault{memstore.LateRequest, memstore.LostReply}
			x.judge = func(p *play) []string { return p.faults(true) }
			for _, o := range append(operations(), operation{"old agent", (*play).oldAttach}) {
				x.ops[o.name] = o
			}
			fn(x)
		})
	})
}

func (st stage) play(t *testing.T) *play {
	t.Helper()
	p := &play{world: newWorld(t), stale: st.stale, skew: st.skew, dead: map[block.Attachment]bool{}}
	st.setup(p)
	c, err := p.c.Config(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p.strict = c.StrictAffinity
	return p
}

// world goes back to the stage.
func (x *explorer) world() *play {
	if x.stage.stale > 0 { // the past of a restored store is what came after
		x.play = x.stage.play(x.t)
		x.play.clock.SetTime(epoch.Add(10 * time.Minute))
		return x.play
	}
	x.play.claimed, x.play.renamed = false, false
	x.play.mem.Restore(x.start)
	x.play.clock.SetTime(epoch.Add(10 * time.Minute))
	x.play.ledger, x.play.dead = maps.Clone(x.saved), maps.Clone(x.dead)
	return x.play
}

// skewed is a clock that is wrong by a constant.
type skewed struct {
	clock.PassiveClock
	by time.Duration
}

func (s skewed) Now() time.Time { return s.PassiveClock.Now().Add(s.by) }

// process is a client in whose calls time passes; at, if not nil, is told of each call before it is
// served.
func (p *play) process(name string, at func(memstore.Op)) (*Client, *memstore.Faults) {
	s, f := p.mem.Client(name)
	c := New(s, Options{Clock: p.clock})
	if name == "second" && p.skew != 0 {
		c = New(s, Options{Clock: skewed{p.clock, p.skew}})
	}
	f.StaleBy(p.stale)
	f.Hook(func(_ context.Context, op memstore.Op) error {
		p.pass(time.Millisecond)
		if at != nil {
			at(op)
		}
		return nil
	})
	return c, f
}

// meet runs second whole before the k-th call of first, or after its end if it has
// fewer: met is false then.
func (x *explorer) meet(p *play, first, second string, k int) (errs [2]error, met bool, at memstore.Op) {
	q, _ := p.process("second", nil)
	c, _ := p.process("first", func(op memstore.Op) {
		if op.Index == k {
			met, at = true, op
			errs[1] = x.ops[second].run(p, q, "second")
		}
	})
	errs[0] = x.ops[first].run(p, c, "first")
	if !met {
		errs[1] = x.ops[second].run(p, q, "second")
	}
	return errs, met, at
}

// inUse accepts that a given address is another's when it is: which addresses the
// other takes may depend on where the two meet.
func (p *play) inUse(err error) bool {
	return errors.Is(err, ErrAddressInUse) && slices.ContainsFunc(slices.Collect(maps.Values(p.ledger)), func(as []netip.Addr) bool {
		return slices.ContainsFunc(as, func(a netip.Addr) bool { return strings.Contains(err.Error(), a.String()+":") })
	})
}

func (x *explorer) pair(first, second string) {
	before, _, _ := x.meet(x.world(), first, second, 1)
	after, _, _ := x.meet(x.world(), first, second, 1000)
	// These are operations in a row, each of which may meet the other one alone.
	several := slices.ContainsFunc([]string{"replace pool", "edit ranges", "widen", "narrow"}, func(op string) bool { return op == first || op == second })
	p := x.world()
	p.stale = 0
	fresh, _, _ := x.meet(p, first, second, 1)
	p.stale = x.stage.stale
	for k := 1; ; k++ {
		p := x.world()
		errs, met, at := x.meet(p, first, second, k)
		for i, name := range []string{first, second} {
			if several && class(errs[i]) != "fault" {
				continue
			}
			if class(errs[i]) != class(before[i]) && class(errs[i]) != class(after[i]) && class(errs[i]) != class(fresh[i]) && !p.inUse(errs[i]) {
				x.t.Errorf("before call %d (%s): %s says %v; alone before or after the other it says %v or %v",
					k, at, name, errs[i], before[i], after[i])
			}
		}
		for _, w := range p.faults(false) {
			x.t.Errorf("before call %d (%s): %s", k, at, w)
		}
		if !met || x.t.Failed() {
			return
		}
	}
}

func (x *explorer) three(names [3]string, j, k int) {
	p := x.world()
	var ran [3]bool
	var errs [3]error
	run := func(i int, at func(memstore.Op)) {
		if ran[i] {
			return
		}
		ran[i] = true
		c, _ := p.process(names[i], at)
		errs[i] = x.ops[names[i]].run(p, c, []string{"first", "second", "third"}[i])
	}
	third := func() { run(2, nil) }
	second := func() {
		run(1, func(op memstore.Op) {
			if op.Index == k {
				third()
			}
		})
	}
	run(0, func(op memstore.Op) {
		if op.Index == j {
			second()
		}
	})
	second()
	third()
	for i, err := range errs {
		if class(err) == "fault" {
			x.t.Errorf("%s says %v", names[i], err)
		}
	}
	for _, w := range p.faults(false) {
		x.t.Error(w)
	}
}

// class is what of an error a caller may rely on.
func class(err error) string {
	if err == nil {
		return "ok"
	}
	for _, e := range []error{
		ErrBlockLimit, ErrStrictAffinity, ErrExhausted, ErrNoPool, ErrAddressInUse, ErrAddressCooling, ErrNotInPool,
		ErrReserved, ErrBlockNotEmpty, ErrStale, ErrNotAllocated, ErrContention, errRefused,
	} {
		if errors.Is(err, e) {
			return e.Error()
		}
	}
	return "fault"
}

// errRefused is the answer to an operator's change that is not possible now.
var errRefused = errors.New("refused")
