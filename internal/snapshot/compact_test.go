// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/block"
)

func podLine(ordinal int, node string) string {
	container := fmt.Sprintf("%064d", ordinal)
	return fmt.Sprintf("%d allocated k8s-pod-network.%s 5 type=workload since=2026-12-01T10:00:00.5Z net=k8s-pod-network pod=shop/web-5d8f7c9b6d-%05d uid=%036d cid=%s if=eth0 node=%s",
		ordinal, container, ordinal, ordinal, container, node)
}

func decodeLines(t *testing.T, lines ...string) Block {
	t.Helper()
	b, err := block.Decode(block.Wire{Format: 1, CIDR: "10.64.0.0/26", Affinity: "host:node-a", Sequence: "9", Queue: "32-63", Slots: lines})
	if err != nil {
		t.Fatal(err)
	}
	return Block{Block: b}
}

func TestCompactLosesNothing(t *testing.T) {
	whole := decodeLines(t,
		podLine(0, "node-a"), podLine(2, "node-b"), podLine(31, "node-a"),
		podLine(3, "node-a")+" future=field",
		strings.Replace(podLine(4, "node-a"), "k8s-pod-network.", "other.x", 1)+" alt-node=node-c",
		strings.Replace(podLine(5, "node-a"), "type=workload", "type=sticky", 1)+" keeper=StatefulSet.apps/web",
		strings.Replace(podLine(6, "node-a"), "shop/", "shop/"+strings.Repeat("x", 70_000), 1),
		"7 allocated mine 5 type=workload cid=longer-than-the-handle",
		"8 allocated mine 5 type=workload cid=else",
		"9 allocated - 5 type=workload",
		"10 cooling - 5 type=workload released=2026-12-01T10:00:00Z last=net.c pod=shop/old",
		"11 nonsense",
	)
	s := Snapshot{Blocks: []Block{whole}}
	s.Compact()
	s.Compact()
	compact := s.Blocks[0]
	if len(compact.pods) != 3 {
		t.Errorf("%d slots are shared, want those of the 3 ordinary pods", len(compact.pods))
	}
	if !reflect.DeepEqual(s.Values(), []block.Block{whole.Block}) {
		t.Error("the whole block has changed")
	}
	if !maps.Equal(maps.Collect(compact.All()), maps.Collect(whole.Block.All())) {
		t.Error("All yields other slots")
	}
	for ordinal := range 65 { // the last address is outside the block
		got, isUsed := compact.Slot(whole.Addr(ordinal))
		if want, wantUsed := whole.Block.Slot(whole.Addr(ordinal)); got != want || isUsed != wantUsed {
			t.Errorf("ordinal %d: got %+v, want %+v", ordinal, got, want)
		}
	}
	if compact.Counts() != whole.Counts() || !reflect.DeepEqual(compact.Block.Labels(), whole.Block.Labels()) || !slices.Equal(compact.Problems(), whole.Problems()) {
		t.Error("the counts, labels or problems have changed")
	}
}

func TestCompactBlocksAreSmall(t *testing.T) {
	const podsPerBlock, mostPerPod = 32, 350
	liveBytes := func() int {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	for _, blocks := range []int{100, 400} {
		before := liveBytes()
		var s Snapshot
		for range blocks {
			var lines []string
			for ordinal := range podsPerBlock {
				lines = append(lines, podLine(ordinal, "node-a"))
			}
			s.Blocks = append(s.Blocks, decodeLines(t, lines...))
			s.Compact()
		}
		if perPod := (liveBytes() - before) / (blocks * podsPerBlock); perPod > mostPerPod {
			t.Errorf("%d blocks take %d bytes for each pod, want at most %d", blocks, perPod, mostPerPod)
		}
		runtime.KeepAlive(s)
	}
}
