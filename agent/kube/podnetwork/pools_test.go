// SPDX-License-Identifier: Apache-2.0

package podnetwork

import (
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestOnlyAPoolOfThePodNetworkAsksForIt(t *testing.T) {
	for name, tt := range map[string]struct {
		pool pool.Pool
		want bool
	}{
		"marked":        {pool.Pool{Spec: pool.Spec{PodNetwork: true}}, true},
		"a tunnel":      {pool.Pool{Spec: pool.Spec{VXLANMode: pool.Always}}, true},
		"NAT":           {pool.Pool{Spec: pool.Spec{NATOutgoing: true}}, true},
		"plain":         {pool.Pool{}, false},
		"a migration's": {pool.Pool{Spec: pool.Spec{PodNetwork: true, AssignmentMode: pool.Manual}}, false},
		"not for pods":  {pool.Pool{Spec: pool.Spec{VXLANMode: pool.Always, AllowedUses: []pool.Use{pool.UseTunnel}}}, false},
		"being deleted": {pool.Pool{Spec: pool.Spec{PodNetwork: true}, Deleting: true}, false},
	} {
		if got := HasPool([]pool.Pool{{}, tt.pool}); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
