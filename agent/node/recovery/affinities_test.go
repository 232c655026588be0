// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

func TestAffinityStaysUnlessItsBlockIsLostAndUnused(t *testing.T) {
	s := newSpace(t)
	store := s.mem.Store()
	expect := func(when string, wantsAffinity bool) {
		must(t, s.repairAffinities(t.Context()))
		if _, err := store.Affinities.Get(t.Context(), datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: testBlock}); (err == nil) != wantsAffinity {
			t.Fatalf("%s: reading the affinity gives %v", when, err)
		}
	}
	_, _, err := s.operator.ClaimAffinity(t.Context(), pool.Node{Name: "node-a"}, testBlock)
	must(t, err)
	expect("the cache lacks the block", true)

	e, err := store.Blocks.Get(t.Context(), testBlock)
	must(t, err, store.Blocks.Delete(t.Context(), e), s.Cache.Reread(t.Context()))
	s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}
	expect("a pod without an entry runs", true)
	s.pods = nil
	expect("no pod runs", false)
}
