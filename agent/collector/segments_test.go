// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"math/big"
	"net/netip"
	"testing"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/ipam/pool"
)

func TestOnlyASegmentIsFullWithItsEndsLeft(t *testing.T) {
	lan := pool.Pool{Name: "lan", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28")}.WithDefaults()}
	for _, tt := range []struct {
		isOnSegment bool
		left, want  int64
	}{{true, 2, 0}, {false, 2, 2}, {true, 3, 3}} {
		use := gc.PoolUse{Pool: lan, Usage: pool.Usage{Available: big.NewInt(tt.left), Reserved: new(big.Int)}}
		got := reserveEnds([]gc.PoolUse{use}, func(string) bool { return tt.isOnSegment })[0].Usage
		if got.Available.Int64() != tt.want || got.Reserved.Int64() != tt.left-tt.want {
			t.Errorf("%+v: %v are available, and %v reserved", tt, got.Available, got.Reserved)
		}
	}
}
