// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/tunnel"
)

func TestSilentPeer(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes     int
		keepalive time.Duration
		step      tunnel.Traffic // to and from node 1 in ten seconds
		silent    int
		problems  []tunnel.Reason
	}{
		"an idle peer":                 {nodes: 3},
		"packets that need no reply":   {nodes: 3, step: tunnel.Traffic{Sent: 1e6, Received: 32}},
		"keepalives alone":             {nodes: 3, keepalive: time.Second, step: tunnel.Traffic{Sent: 320}},
		"handshakes without an answer": {nodes: 3, step: tunnel.Traffic{Sent: 296}, silent: 1, problems: []tunnel.Reason{tunnel.PeerSilent}},
		"one peer of many":             {nodes: 20, step: tunnel.Traffic{Sent: 296}, silent: 1},
	} {
		c, n := tunneltest.Required.Cluster(tt.nodes), tunneltest.Node(0)
		n.Keepalive, n.Host.WireGuard.Handshaken = tt.keepalive, map[tunnel.PublicKey]bool{}
		for _, e := range c.Endpoints {
			n.Host.WireGuard.Handshaken[e.PublicKey] = true
		}
		var h tunnel.History
		var d *tunnel.Desired
		for i := range int64(13) {
			n.Host.WireGuard.Traffic = map[tunnel.PublicKey]tunnel.Traffic{c.Endpoints[1].PublicKey: {Sent: i * tt.step.Sent, Received: i * tt.step.Received}}
			d = tunnel.Plan(c, n)
			wantSame(t, name+": unsettled", h.Record(d, nil, time.Unix(10*i, 0)), false)
		}
		wantSame(t, name, []any{d.Silent, reasons(d.Endpoint.Problems)}, []any{tt.silent, tt.problems})
	}
}

func TestRequiredKeepsALastingWait(t *testing.T) {
	c, n := tunneltest.Preferred.Cluster(3), tunneltest.Node(0)
	var h tunnel.History
	h.Record(tunnel.Plan(c, n), nil, time.Unix(0, 0))
	c.Config.WireGuard = datastore.WireGuardRequired
	d := tunnel.Plan(c, n)
	h.Record(d, nil, time.Unix(60, 0))
	if p := d.Endpoint.Problems; len(p) != 1 || p[0].Reason != tunnel.PeerCutOff || !strings.Contains(p[0].Message, "no other node answers either") {
		t.Errorf("problems: %v", p)
	}
}

// Every change of a message is a write of each node, and an event for all.
func TestNodesAreMendedInOrder(t *testing.T) {
	c, n := tunneltest.Cluster(200), tunneltest.Node(0)
	c.Config.WireGuard = datastore.WireGuardPreferred
	slices.SortFunc(c.Endpoints, func(a, b tunnel.Endpoint) int { return strings.Compare(a.Node, b.Node) })
	var h tunnel.History
	h.Record(tunnel.Plan(c, n), nil, time.Unix(0, 0))
	messages := map[tunnel.Problem]bool{}
	for ; len(c.Endpoints) > 0; c.Endpoints = c.Endpoints[1:] {
		d := tunnel.Plan(c, n)
		h.Record(d, nil, time.Unix(60, 0))
		messages[d.Endpoint.Problems[0]] = true
	}
	if len(messages) > 15 {
		t.Errorf("%d messages", len(messages))
	}
}
