// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"log/slog"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/collector/metrics"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// serveServices gives addresses to Services until ctx ends. If the collector lacks the permissions
// for Services, it waits, and garbage collection continues.
func (c *Collector) serveServices(ctx context.Context) error {
	if err := c.services.WaitSynced(ctx); err != nil {
		return err
	}
	return c.balancer.Run(ctx)
}

// serviceReporter turns the results of the work for Services into metrics and Events.
type serviceReporter struct {
	metrics *metrics.Metrics
	events  *eventWriter
	log     *slog.Logger
}

// Planned implements loadbalancer.Observer.
func (r serviceReporter) Planned(p plan.Plan) {
	byReason := map[string]int{}
	for reason, n := range p.Services {
		byReason[string(reason)] = n
	}
	r.metrics.Services(byReason)
}

// logChange logs an allocation or a release of a LoadBalancer IP. Package gc logs the releases of leaked IPs.
func (r serviceReporter) logChange(ctx context.Context, c ipam.Change) {
	message, slot := "IP allocated", c.After
	switch {
	case c.After.State != block.Allocated:
		message, slot = "IP released", c.Before
	case c.Before.State == block.Allocated:
		message = "IP reassigned"
	}
	if slot.OfService() {
		r.log.InfoContext(ctx, message, "addr", c.Addr, "pool", c.Pool, "owner", slot.Owner().String(), "why", "LoadBalancer")
	}
}

// Failed implements loadbalancer.Observer.
func (r serviceReporter) Failed() { r.metrics.Failed(opServices) }

// Event implements loadbalancer.Observer. A lost Event is not repeated: the condition says the same.
func (r serviceReporter) Event(ctx context.Context, s *plan.Service, c plan.Condition) {
	kind := corev1.EventTypeNormal
	if c.Waits() && c.Reason != plan.Terminating {
		kind = corev1.EventTypeWarning
		r.log.InfoContext(ctx, "IP refused", "owner", "Service "+s.String(), "why", string(c.Reason), "err", c.Message)
	}
	about := corev1.ObjectReference{APIVersion: "v1", Kind: "Service", Namespace: s.Namespace, Name: s.Name, UID: types.UID(s.UID)}
	err := r.events.write(ctx, about, kind, string(c.Reason), c.Message)
	if err == nil || ctx.Err() != nil {
		return
	}
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return // A namespace that is being deleted accepts no new Events.
	}
	r.metrics.Failed(opEvent)
	r.log.WarnContext(ctx, "an Event about a Service is not written", "namespace", s.Namespace, "service", s.Name, "err", err)
}
