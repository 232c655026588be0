// SPDX-License-Identifier: Apache-2.0

package storecache

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// The list of the node's own affinities looks at no other node's, and follows the watch.
func TestOwnAffinities(t *testing.T) {
	for _, nodes := range []int{50, 5000} {
		table := New(memstore.New(memstore.Options{}).Store(), "node-0", Options{}).affinities
		affinityOf := func(node, cidr int) affinityEntry {
			prefix := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(cidr >> 8), byte(cidr), 0}), 24)
			return affinityEntry{Key: datastore.AffinityKey{Owner: block.Host(fmt.Sprint("node-", node)), CIDR: prefix}}
		}
		lookedAt := 0
		table.selects = func(q datastore.Query, e affinityEntry) bool {
			lookedAt++
			return selectsAffinity(q, e)
		}
		wantOwn := func(when string, want int) {
			t.Helper()
			lookedAt = 0
			list, err := table.List(t.Context(), datastore.Query{Owner: block.Host("node-0"), MayBeStale: true})
			if err != nil || len(list) != want || lookedAt != want {
				t.Errorf("%d nodes, %s: %d affinities after a look at %d, %v; want %d", nodes, when, len(list), lookedAt, err, want)
			}
		}
		table.applyChange(affinityChange{})
		for i := range nodes {
			table.applyChange(affinityChange{Kind: datastore.Put, Entry: affinityOf(i, i)})
		}
		table.applyChange(affinityChange{Kind: datastore.Synced})
		wantOwn("at first", 1)
		table.applyChange(affinityChange{Kind: datastore.Put, Entry: affinityOf(0, nodes)})
		wantOwn("after a creation", 2)
		table.applyChange(affinityChange{})
		table.applyChange(affinityChange{Kind: datastore.Put, Entry: affinityOf(0, nodes+1)})
		wantOwn("while the watch starts again", 2)
		table.applyChange(affinityChange{Kind: datastore.Synced})
		wantOwn("with the new copy", 1)
		table.applyChange(affinityChange{Kind: datastore.Deleted, Entry: affinityOf(0, nodes+1)})
		wantOwn("after a deletion", 0)
	}
}
