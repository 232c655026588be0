// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"testing"

	"github.com/allod/allod/internal/fixtures/tunneltest"
)

func TestBlackholesInPoolOfOneNode(t *testing.T) {
	const block = "172.16.0.0/26"
	for name, tt := range map[string]struct {
		required   bool
		pool, node string
		want       []string // routes into the pool
	}{
		"own block":                       {pool: "172.16.0.0/24", node: "node-0"},
		"own block is the pool":           {pool: block, node: "node-0"},
		"block of another node":           {pool: "172.16.0.0/24", node: "node-1", want: []string{"route " + block + " via 192.0.2.12"}},
		"Required":                        {required: true, pool: "172.16.0.0/24", node: "node-0", want: []string{"blackhole 172.16.0.0/24"}},
		"Required, own block is the pool": {required: true, pool: block, node: "node-0", want: []string{"blackhole " + block}},
	} {
		t.Run(name, func(t *testing.T) {
			in := newInput()
			if tt.required {
				in = inMode(tunneltest.Required)
			}
			p := tunneltest.Pool("bridge", tt.pool)
			p.Spec.NodeSelector = "kubernetes.io/hostname=" + tt.node
			in.Pools = append(in.Pools, p)
			in.Affinities = append(in.Affinities, tunneltest.Affinity(tt.node, block, 1))
			var got []string
			for _, r := range in.plan().Routes {
				if r.Dst.Overlaps(p.Spec.CIDR) {
					got = append(got, r.String())
				}
			}
			wantSame(t, "routes", got, tt.want)
		})
	}
}
