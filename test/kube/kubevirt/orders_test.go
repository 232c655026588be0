// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// otherOrders returns the timelines in other orders, so that every pair of independent steps is
// swapped at least once. A DEL moves to its first and its last possible place, or to every place.
// A change within a common beginning is made only in the first timeline that has this beginning.
func otherOrders(timelines []timeline, everyPlace bool) []timeline {
	o := orders{seen: sets.New[string]()}
	for _, t := range timelines {
		o.swapNeighbours(t)
		for i, s := range t.Steps {
			if s.Del != "" {
				o.moveDel(t, i, everyPlace)
			}
		}
	}
	return o.all
}

type orders struct {
	all  []timeline
	seen sets.Set[string]
}

// isNew reports whether a change has not been made in these steps before.
func (o *orders) isNew(change string, steps []step) bool {
	key := fmt.Sprint(change, steps)
	defer o.seen.Insert(key)
	return !o.seen.Has(key)
}

func (o *orders) add(t timeline, change string, steps []step) {
	o.all = append(o.all, timeline{name: t.name + ": " + change, Steps: steps})
}

// swapNeighbours adds up to two orders: pairs that do not overlap share an order.
func (o *orders) swapNeighbours(t timeline) {
	for range 2 {
		changed, pairs := t, []string{}
		for i := 2; i < len(t.Steps); i++ {
			if t.independent(i) && o.isNew("swap", t.Steps[:i+1]) {
				changed.Steps, pairs = changed.swapped(i), append(pairs, fmt.Sprintf("%d before %d", i+1, i))
				i++
			}
		}
		if len(pairs) > 0 {
			o.add(t, "step "+strings.Join(pairs, ", "), changed.Steps)
		}
	}
}

func (o *orders) moveDel(t timeline, i int, everyPlace bool) {
	pod, first, last := t.Steps[i].Del, i-t.Steps[i].Early, len(t.Steps)-1
	for to := first; to <= last; to++ {
		switch what := t.Steps[to].What; {
		case !everyPlace && to != first && to != last:
		case to < i && o.isNew(what, t.Steps[:i+1]):
			o.add(t, fmt.Sprintf("DEL of %s before %s, and each DEL twice", pod, what), repeatDels(t.earlyDel(i, to)))
		case to > i:
			o.add(t, fmt.Sprintf("DEL of %s after %s", pod, what), t.lateDel(i, to))
		}
	}
}

// objectsOf returns the aliases of the objects that the steps change.
func objectsOf(steps ...step) sets.Set[string] {
	aliases := sets.New[string]()
	for _, s := range steps {
		aliases.Insert(s.Remove...)
		for _, w := range s.Write {
			aliases.Insert(slices.Collect(maps.Keys(w))...)
		}
	}
	return aliases
}

// independent reports whether step i can come before step i-1. Each kind has its own watch, so an
// agent can see changes of different objects in either order. DELs move by earlyDel and lateDel.
func (t timeline) independent(i int) bool {
	first, second := t.Steps[i-1], t.Steps[i]
	known := objectsOf(t.Steps[:i-1]...)
	for created := range objectsOf(first).Difference(known) {
		if strings.Contains(fmt.Sprintf("%s", second.Write), "$"+created) {
			return false
		}
	}
	replaces := len(first.Remove) > 0 && !known.IsSuperset(objectsOf(second))
	return !replaces && first.Del == "" && second.Del == "" && objectsOf(first).Intersection(objectsOf(second)).Len() == 0
}

// swapped puts step i before step i-1.
func (t timeline) swapped(i int) []step {
	first, second := t.Steps[i-1], t.Steps[i]
	if first.want == second.want && !second.Suffices {
		second.want = t.Steps[i-2].want
	}
	first.want = t.Steps[i].want
	return slices.Replace(slices.Clone(t.Steps), i-1, i+1, second, first)
}

func del(pod string, want expectation) step { return step{What: "DEL of " + pod, Del: pod, want: want} }

// earlyDel moves the DEL of step i before step to. From then on the pod owns nothing.
func (t timeline) earlyDel(i, to int) []step {
	steps, pod := slices.Clone(t.Steps), t.Steps[i].Del
	steps[i].Del = ""
	steps = slices.Insert(steps, to, del(pod, steps[to-1].want))
	for j := to; j <= i; j++ {
		switch want := &steps[j].want; pod {
		case want.Active:
			want.Active, want.Traffic = "", ""
		case want.Alternate:
			want.Alternate = ""
		}
	}
	return steps
}

// lateDel moves the DEL of step i after step to. The pod stays an owner until this DEL, or until
// the ADD of a successor, before which the replay sends the DEL.
func (t timeline) lateDel(i, to int) []step {
	steps := slices.Clone(t.Steps)
	steps[i].Del = ""
	for j := i; j <= to && steps[j].Add == ""; j++ {
		steps[j].want = steps[i-1].want
	}
	return slices.Insert(steps, to+1, del(t.Steps[i].Del, t.Steps[to].want))
}

// repeatDels sends each DEL again at the end, when a successor may have the address.
func repeatDels(steps []step) []step {
	for _, s := range steps {
		if s.Del != "" {
			steps = append(steps, del(s.Del, steps[len(steps)-1].want))
		}
	}
	return steps
}
