// SPDX-License-Identifier: Apache-2.0

package check

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// Surroundings are the objects of a cluster with which its records are compared.
type Surroundings struct {
	Owners        owners.Lookup
	Endpoints     []tunnel.Endpoint
	EndpointsErr  error // a permission or the CRD is missing
	ServiceRanges []pool.Occupied
	Collector     owners.Collector
	Services      []*owners.Service // of all types

	// Only check has these findings. status finds those about bridges in the NodeReports that it reads anyway.
	bridges, reservations []audit.Finding
}

// ReadSurroundings lists each kind once, and shows the Nodes and pods to visit, unless that is nil. s must have been read
// before. The Nodes come after the endpoints and the records, so the Node of either is missing only if it was deleted
// (case D1). A missing permission is no error.
func ReadSurroundings(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, p *output.Progress, visit func(metav1.Object)) (around Surroundings, err error) {
	around.Endpoints, around.EndpointsErr = c.ListEndpoints(ctx, func(n int) { p.Count("reading tunnel endpoints: %d", n) })
	if err := around.EndpointsErr; err != nil && !store.IsForbidden(err) && !apierrors.IsNotFound(err) {
		return around, c.Diagnose(err)
	}
	if around.Owners, err = owners.ReadAll(ctx, c, s, p, visit); err != nil {
		return around, err
	}
	if around.Owners, around.Services, err = owners.WithAllServices(ctx, c, around.Owners); err != nil {
		return around, err
	}
	around.Collector = owners.ReadCollector(ctx, c)
	around.ServiceRanges, err = c.ServiceAddresses(ctx)
	return around, err
}
