// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"log/slog"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// OccupiedAddresses returns the addresses of nodes and Services, as far as the account may read them. The
// collector reserves the others. They are read once, however many pools a command activates.
func (c *Cluster) OccupiedAddresses(ctx context.Context) ([]pool.Occupied, error) {
	if c.occupied != nil {
		return c.occupied, nil
	}
	nodes, err := ownerlookup.ListNodes(ctx, c.Config, func(int) {})
	if err != nil && !IsForbidden(err) {
		return nil, err
	}
	c.nodesErr = err
	services, err := c.ServiceAddresses(ctx)
	if err != nil {
		return nil, err
	}
	ofNodes, err := c.NodeAddresses(ctx, nodes)
	if err != nil {
		return nil, err
	}
	c.occupied = append(append([]pool.Occupied{}, services...), ofNodes...)
	return c.occupied, nil
}

// NodesError returns the refusal because of which OccupiedAddresses has left out the nodes, or nil.
func (c *Cluster) NodesError() error { return c.nodesErr }

// NodeAddresses returns the addresses of the nodes, with those of their endpoints if the account may read them.
func (c *Cluster) NodeAddresses(ctx context.Context, nodes []ownerlookup.NodeSummary) (addrs []pool.Occupied, err error) {
	if len(nodes) == 0 {
		return nil, nil
	}
	endpoints, err := c.ListEndpoints(ctx, func(int) {})
	if err != nil && !IsForbidden(err) && !apierrors.IsNotFound(err) { // preflight runs before the CRD exists
		return nil, c.Diagnose(err)
	}
	for _, n := range ownerlookup.AddEndpoints(nodes, endpoints) {
		addrs = append(addrs, n.Occupied()...)
	}
	return addrs, nil
}

// ServiceAddresses returns the addresses of the cluster's Services, as far as the account may read them.
func (c *Cluster) ServiceAddresses(ctx context.Context) ([]pool.Occupied, error) {
	services, err := kube.NewServices(c.Config)
	if err != nil {
		return nil, err
	}
	of, err := services.Occupied(ctx)
	if err != nil && !IsForbidden(err) { // without the permission, the pool's condition OverlapsCluster still reports them
		return nil, c.Diagnose(err)
	}
	return of, nil
}

// ListEndpoints returns all TunnelEndpoints. It calls progress with the number read so far.
func (c *Cluster) ListEndpoints(ctx context.Context, progress func(n int)) ([]tunnel.Endpoint, error) {
	endpoints, err := kube.NewEndpoints(c.Config, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	err = endpoints.Fill(ctx, progress)
	return endpoints.All(), err
}
