// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// Case X23.
func TestNetworkUnavailableIsClearedOnlyIfTheNetworkIsUp(t *testing.T) {
	withTunnel := func(e *tunnel.Endpoint) {
		e.Active = tunnel.SetOf(tunnel.Type{Encap: tunnel.VXLAN, Family: pool.V4})
		e.Addresses[tunnel.VXLAN] = tunnel.PairOf(netip.MustParseAddr("10.64.0.2"))
	}
	for name, tt := range map[string]struct {
		change  func(*ownerlookup.NodeSummary, *tunnel.Endpoint)
		cleared bool
	}{
		"left by a CNI plugin":       {func(*ownerlookup.NodeSummary, *tunnel.Endpoint) {}, true},
		"the condition is not true":  {func(n *ownerlookup.NodeSummary, _ *tunnel.Endpoint) { n.NetworkUnavailable = "" }, false},
		"the node is not Ready":      {func(n *ownerlookup.NodeSummary, _ *tunnel.Endpoint) { n.Is = owner.Silent }, false},
		"the node has no endpoint":   {func(_ *ownerlookup.NodeSummary, e *tunnel.Endpoint) { e.Node = "other" }, false},
		"an earlier Node's endpoint": {func(n *ownerlookup.NodeSummary, _ *tunnel.Endpoint) { n.UID = "new" }, false},
		"the network has a fault": {func(_ *ownerlookup.NodeSummary, e *tunnel.Endpoint) {
			e.Problems = []tunnel.Problem{{Reason: tunnel.KernelRefused}}
		}, false},
		"the network has a warning": {func(_ *ownerlookup.NodeSummary, e *tunnel.Endpoint) {
			e.Problems = []tunnel.Problem{{Reason: tunnel.HostFirewall}}
		}, true},
		"pods need the cloud's route": {func(n *ownerlookup.NodeSummary, _ *tunnel.Endpoint) { n.NetworkUnavailable = reasonNoRoute }, false},
		"a tunnel replaces the cloud's route": {func(n *ownerlookup.NodeSummary, e *tunnel.Endpoint) {
			n.NetworkUnavailable = reasonNoRoute
			withTunnel(e)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			n := ownerlookup.NodeSummary{Name: "a", UID: "uid", Is: owner.Present, NetworkUnavailable: "CalicoIsDown"}
			e := tunnel.Endpoint{Node: "a", NodeUID: "uid"}
			tt.change(&n, &e)
			cleared := false
			j := &endpointJanitor{
				endpoints: fakeEndpoints{e.Node: e}, nodes: func() []ownerlookup.NodeSummary { return []ownerlookup.NodeSummary{n} },
				markAvailable: func(context.Context, ownerlookup.NodeSummary) error {
					cleared = true
					return nil
				},
			}
			j.reconcile(t.Context())
			if cleared != tt.cleared {
				t.Errorf("cleared: %t", cleared)
			}
		})
	}
}

func TestARefusedConditionIsReportedAndWrittenAgain(t *testing.T) {
	endpoints := fakeEndpoints{}
	endpoints.add("a", "192.0.2.1", false)
	refusal := errors.New("forbidden")
	var reported error
	j := &endpointJanitor{
		endpoints: endpoints,
		nodes: func() []ownerlookup.NodeSummary {
			return []ownerlookup.NodeSummary{{Name: "a", UID: "uid", Is: owner.Present, NetworkUnavailable: "CalicoIsDown"}}
		},
		markAvailable: func(context.Context, ownerlookup.NodeSummary) error { return refusal },
		failed:        func(_ context.Context, _ string, err error) { reported = err },
	}
	if done := j.reconcile(t.Context()); done || !errors.Is(reported, refusal) {
		t.Errorf("done: %t, reported: %v", done, reported)
	}
}
