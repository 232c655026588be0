// SPDX-License-Identifier: Apache-2.0

package subnets

import (
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Whatever the others take, a node is left with a block, and with no empty one beside another.
func TestOneBlockIsLeft(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var all []Block
		for i := range rapid.IntRange(1, 4).Draw(rt, "blocks") {
			all = append(all, Block{
				CIDR:      netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, byte(i)}), 24),
				ClaimedAt: time.Unix(rapid.Int64Range(0, 2).Draw(rt, "claimed"), 0), IsInUse: rapid.Bool().Draw(rt, "in use"),
			})
		}
		inUse, kept := 0, 0
		for _, b := range all {
			switch {
			case b.IsInUse:
				inUse++
			case IsKept(b, all):
				kept++
				for _, other := range all {
					if other.ClaimedAt.Before(b.ClaimedAt) {
						rt.Fatalf("%v is kept, but %v is older", b, other)
					}
				}
			}
		}
		if kept != max(0, 1-inUse) {
			rt.Fatalf("%d empty blocks are kept beside %d in use", kept, inUse)
		}
	})
}
