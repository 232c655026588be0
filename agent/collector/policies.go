// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/collector/metrics"
	"github.com/allod/allod/agent/health/enforcement"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

var policyResource = networkingv1.SchemeGroupVersion.WithResource("networkpolicies")

const (
	policyPause = time.Second
	// policyTick is the longest time between two passes. A pass reads only memory.
	policyTick = time.Minute
	// policiesUnchecked tells the reader of the log the effect of a failed watch.
	policiesUnchecked = "until they are, the collector cannot warn about NetworkPolicies that are not enforced"
)

// policy identifies a NetworkPolicy.
type policy struct {
	namespace, name string
	uid             types.UID
	created         int64 // in seconds since 1970
}

// policyChecker warns with a metric, the log and Events if NetworkPolicies are not enforced. It watches the
// metadata of the policies. It watches the NodeReports only while a policy exists and no other enforcer is named.
type policyChecker struct {
	task
	policies    *kubewatch.Objects[string, policy]
	newReports  func() *kubewatch.Objects[string, enforcement.NodeFacts]
	configTable datastore.Table[string, datastore.Config]
	cache       *ownerlookup.Cache
	events      *policyEvents
	gauge       prometheus.Gauge
	metrics     *metrics.Metrics
	log         *slog.Logger

	config      mirror[datastore.Config]
	reports     *kubewatch.Objects[string, enforcement.NodeFacts] // nil while they are not watched
	stopReports func()
	observed    map[string]enforcement.NodeFacts // at the last pass, by name
	logged      string                           // the codes of the gaps in the last line of the log
	lastFailure time.Time
}

// newPolicyChecker returns a policyChecker. It makes no API call.
func (c *Collector) newPolicyChecker(cfg *rest.Config, config datastore.Table[string, datastore.Config], events *eventWriter) (*policyChecker, error) {
	metadata, err := apiclient.Metadata(cfg)
	if err != nil {
		return nil, err
	}
	own, err := apiclient.AllodREST(cfg)
	if err != nil {
		return nil, err
	}
	p := &policyChecker{
		task: newTask(policyPause), configTable: config, cache: c.cache, events: newPolicyEvents(events.write, c.report.warn),
		gauge: enforcement.NewGauge(c.registry), metrics: c.metrics, log: c.log,
	}
	api := metadata.Resource(policyResource)
	p.policies = kubewatch.New(kubewatch.Source[string, policy]{
		Resource: policyResource.Resource, Latest: true, Otherwise: policiesUnchecked, Log: c.log, Changed: p.wake,
		Trim: func(o metav1.Object) (string, policy, bool) {
			return o.GetNamespace() + "/" + o.GetName(), policy{o.GetNamespace(), o.GetName(), o.GetUID(), o.GetCreationTimestamp().Unix()}, true
		},
		Same: func(before, after policy) bool { return before == after },
		Server: &cache.ListWatch{
			ListWithContextFunc:  func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return api.List(ctx, o) },
			WatchFuncWithContext: api.Watch,
		},
	})
	resource := v1alpha1.Resource(v1alpha1.KindNodeReport).Resource
	p.newReports = func() *kubewatch.Objects[string, enforcement.NodeFacts] {
		return kubewatch.New(kubewatch.Source[string, enforcement.NodeFacts]{
			Resource: resource, Group: v1alpha1.Group, Latest: true, Otherwise: policiesUnchecked, Log: c.log, Changed: p.wake,
			Trim: trimReport,
			Same: func(before, after enforcement.NodeFacts) bool {
				before.Since = after.Since // It moves with each write of a report that lacks the condition.
				return before == after
			},
			Server: cache.NewListWatchFromClient(own, resource, metav1.NamespaceAll, fields.Everything()),
		})
	}
	return p, nil
}

func trimReport(o metav1.Object) (string, enforcement.NodeFacts, bool) {
	report, ok := o.(*v1alpha1.NodeReport)
	if !ok {
		return "", enforcement.NodeFacts{}, false
	}
	return report.Name, enforcement.NodeOf(report), true
}

// run works until ctx ends.
func (p *policyChecker) run(ctx context.Context) error {
	var watches sync.WaitGroup
	watches.Go(func() { p.policies.Run(ctx) })
	watches.Go(func() { p.config.follow(ctx, p.configTable, "the configuration", p.log, p.wake) })
	watches.Go(func() {
		ticker := time.NewTicker(policyTick)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				p.wake()
			case <-ctx.Done():
				return
			}
		}
	})
	if p.cache.WaitNodes(ctx) == nil {
		p.repeat(ctx, p.check)
	}
	p.setReportWatch(ctx, false)
	watches.Wait()
	p.gauge.Set(0)
	return nil
}

// check judges the cluster once, and reports whether nothing is left to retry. While a watch is broken, the metric
// keeps its value.
func (p *policyChecker) check(ctx context.Context) (done bool) {
	configs, isConfigKnown := p.config.list()
	if !isCurrent(p.policies) || !isConfigKnown {
		p.countFailure(p.policies.Fault())
		return false
	}
	policies := p.policies.All()
	known := enforcement.PolicyFacts{HasPolicies: len(policies) > 0, Now: time.Now()}
	if len(configs) > 0 { // The CRD allows only one.
		known.Config = configs[0]
	}
	p.setReportWatch(ctx, known.HasPolicies && known.Config.NetworkPolicyEnforcer == "")
	if p.reports != nil {
		if !isCurrent(p.reports) {
			p.countFailure(p.reports.Fault())
			return false
		}
		known.Nodes = p.observeNodes()
	}

	v := enforcement.Judge(known)
	p.gauge.Set(float64(v.CountUnenforced()))
	if gaps := v.Gaps(); joinCodes(gaps) != p.logged {
		p.logged = joinCodes(gaps)
		if len(gaps) > 0 {
			p.log.WarnContext(ctx, "NetworkPolicies are not enforced", "nodes", v.CountUnenforced(), "details", describeGaps(gaps))
		}
	}
	areEventsWritten := p.events.report(ctx, policies, v, known.Now)
	return areEventsWritten && !v.Has(enforcement.Starting)
}

func isCurrent[V any](objects *kubewatch.Objects[string, V]) bool {
	_, current := objects.GetAll(nil)
	return current
}

// countFailure counts the fault of a watch, at most once per policyTick. The watch has logged it.
func (p *policyChecker) countFailure(fault error) {
	if fault != nil && time.Since(p.lastFailure) >= policyTick {
		p.lastFailure = time.Now()
		p.metrics.Failed(opPolicies)
	}
}

// setReportWatch starts or stops the watch of the NodeReports.
func (p *policyChecker) setReportWatch(ctx context.Context, isNeeded bool) {
	switch isRunning := p.reports != nil; {
	case isNeeded && !isRunning:
		p.reports = p.newReports()
		p.stopReports = startUntilStopped(ctx, p.reports.Run)
	case !isNeeded && isRunning:
		p.stopReports()
		p.reports, p.observed = nil, nil
	}
}

// observeNodes returns the Ready nodes that have a report, and remembers them for the next pass.
func (p *policyChecker) observeNodes() (nodes []enforcement.NodeFacts) {
	before := p.observed
	p.observed = make(map[string]enforcement.NodeFacts, len(before))
	for _, node := range p.cache.Nodes() {
		n, hasReport, _ := p.reports.Get(node.Name)
		if !hasReport || node.Is != owner.Present {
			continue
		}
		if earlier, isKnown := before[n.Name]; isKnown {
			n = n.After(earlier)
		}
		p.observed[n.Name] = n
		nodes = append(nodes, n)
	}
	return nodes
}
