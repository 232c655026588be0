// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"slices"
	"testing"
)

func TestSelectCopiesOnlyMatches(t *testing.T) {
	for _, size := range []int{10, 1000} {
		items := map[int]int{}
		for i := range size {
			items[i] = i
		}
		w := New(Source[int, int]{})
		w.replace(items)
		if got := w.Select(func(v int) bool { return v == 7 }); !slices.Equal(got, []int{7}) {
			t.Errorf("%d objects: got %v, want [7]", size, got)
		}
		if allocations := testing.AllocsPerRun(10, func() { w.Select(func(v int) bool { return v < 0 }) }); allocations > 0 {
			t.Errorf("%d objects: %v allocations without a match", size, allocations)
		}
	}
}
