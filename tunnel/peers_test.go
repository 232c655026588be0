// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/tunnel"
)

// Case T68: machines pass one underlay address on, whatever the age of their endpoints.
func TestWhoWinsAnUnderlayAddress(t *testing.T) {
	c := tunneltest.Cluster(3)
	shared := c.Endpoints[2].Underlay
	take := func(i int) {
		n, created := tunneltest.Node(i), c.Endpoints[i].Created
		n.Host.Addrs = shared
		c.Endpoints[i] = tunnel.EndpointOf(stored(tunnel.Plan(c, n).Endpoint))
		c.Endpoints[i].Created = created
	}
	wantRefused := func(when string, nodes ...string) {
		t.Helper()
		_, refused := tunnel.Peers(c.Endpoints)
		wantSame(t, when, slices.Sorted(maps.Keys(refused)), nodes)
	}
	take(1)
	wantRefused("an older node takes the address", "node-2")
	take(2)
	wantRefused("the loser's agent plans again", "node-2")
	take(0)
	wantRefused("the oldest node takes the address", "node-1", "node-2")
	c.Endpoints[0].NotReady, c.Endpoints[1].NotReady = true, true
	wantRefused("only the first claim is of a Ready node", "node-0", "node-1")
	c.Endpoints[2].NotReady = true
	wantRefused("no node is Ready", "node-1", "node-2")
}
