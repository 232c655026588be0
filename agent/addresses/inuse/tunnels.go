// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// This file is the source for the addresses of tunnels. They belong to the default address space.

// listLinkAddresses returns the addresses on the node's tunnel links.
func listLinkAddresses(ctx context.Context, n NodeSources) (uses []usage.Use, err error) {
	uid, err := n.ReadUID(ctx)
	if err != nil {
		return nil, err
	}
	for addr, t := range n.LinkAddresses() {
		uses = append(uses, useOfTunnel(tunnel.NodeFacts{Name: n.Name, UID: uid}, t, addr))
	}
	return uses, nil
}

// listEndpointAddresses returns the addresses in the TunnelEndpoints whose Node exists, or none without
// the CRD or the permission. An installation without a pod network lacks that permission.
func listEndpointAddresses(ctx context.Context, api *rest.Config, pools []pool.Pool, nodeUID func(name string) string) ([]usage.Use, error) {
	if !slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.Spec.HasTunnel() }) {
		return nil, nil
	}
	endpoints, err := kube.NewEndpoints(api, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	err = endpoints.Fill(ctx, func(int) {})
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
		return nil, nil
	}
	return usesOfEndpoints(endpoints.All(), nodeUID), err
}

func usesOfEndpoints(endpoints []tunnel.Endpoint, nodeUID func(string) string) (uses []usage.Use) {
	for _, e := range endpoints {
		if e.NodeUID != nodeUID(e.Node) {
			continue
		}
		var seen []netip.Addr // two tunnels can share an address
		for t := range e.Tunnels().All {
			if addr := e.Addresses[t.Encap].Of(t.Family); !slices.Contains(seen, addr) {
				seen = append(seen, addr)
				uses = append(uses, useOfTunnel(tunnel.NodeFacts{Name: e.Node, UID: e.NodeUID}, t, addr))
			}
		}
	}
	return uses
}

func useOfTunnel(n tunnel.NodeFacts, t tunnel.Type, addr netip.Addr) usage.Use {
	kind := t.AddressType()
	return usage.Use{Addr: addr, Owner: n.AddressOwner(t), Type: kind, Handle: ipam.TunnelHandle(kind, n.Name)}
}
