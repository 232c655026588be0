// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/health/enforcement"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/agent/health/webhooks"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// This file reads the facts for a question about one object. The caller reads the records, before and after.

// partReader reads some Nodes and pods.
type partReader struct {
	HealthFacts
	cluster           *store.Cluster
	seen              *inventory
	errNodes, errPods error
}

func newPartReader(c *store.Cluster, s snapshot.Snapshot, of scope) *partReader {
	return &partReader{HealthFacts: HealthFacts{scope: of}.WithRecords(s), cluster: c, seen: newInventory(s.AllPools())}
}

// WithRecords returns the facts with other records. A pool counts as full only if they show it.
func (f HealthFacts) WithRecords(s snapshot.Snapshot) HealthFacts {
	f.snapshot.value = s
	return f
}

func (r *partReader) readPods(ctx context.Context, options metav1.ListOptions) {
	err := kubewatch.ForEach(ctx, r.cluster.API.Core.Pods(metav1.NamespaceAll).List, options, r.seen.addPod)
	r.errPods = cmp.Or(r.errPods, kubewatch.Advised(err, "the verb list on pods"))
}

// readAsTenant reads the pods of the command's namespace on a node, for an account that may not list all pods.
func (r *partReader) readAsTenant(ctx context.Context, node string) {
	pods := r.cluster.API.Core.Pods(r.cluster.Namespace)
	if err := kubewatch.ForEach(ctx, pods.List, metav1.ListOptions{FieldSelector: ofNode(node)}, r.seen.addPod); err == nil {
		r.onlyNamespace = r.cluster.Namespace
	}
}

// readAllNodes reads all Nodes with their agents and reports.
func (r *partReader) readAllNodes(ctx context.Context) {
	r.scope = allNodes
	r.errNodes = kubewatch.Advised(kubewatch.ForEach(ctx, r.cluster.API.Core.Nodes().List, metav1.ListOptions{}, r.seen.addNode), "the verb list on nodes")
	r.readPods(ctx, metav1.ListOptions{LabelSelector: trust.Selector(nodepod.OfAgent)})
	if len(r.seen.agents) == 0 { // for isUninstalled
		r.readPods(ctx, metav1.ListOptions{LabelSelector: trust.Selector(nodepod.OfCollector)})
	}
	r.reports = sourceOf(agents.Reports(ctx, r.cluster))
}

// finish returns the facts. Of the collector it reads only the Lease.
func (r *partReader) finish(ctx context.Context) HealthFacts {
	r.takeInventory(r.seen, r.errNodes, r.errPods)
	r.collector, r.collectorPods.err = owners.ReadCollector(ctx, r.cluster), errors.ErrUnsupported
	if len(r.foreignPods) > 0 {
		records, err := migration.ReadRecords(ctx, r.cluster.Config)
		r.isMigrating = sourceOf(len(records) > 0, err)
	}
	r.now = r.cluster.Records.Now()
	r.readEvidence(ctx, r.cluster.API.Core)
	r.readDefinitions(ctx, r.cluster)
	r.readVMs(ctx, r.cluster, nil)
	if slices.ContainsFunc(r.pods.value, func(p pendingPod) bool { return ParseSandboxError(p.event).Refusal.Code == problem.WebhookDown }) {
		r.webhooks = sourceOf(webhooks.List(ctx, r.cluster.API.Core))
	}
	return r.HealthFacts
}

// ReadNetwork returns the facts for [HealthFacts.ListTunnels]. s must be whole.
func ReadNetwork(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, p *output.Progress) (HealthFacts, error) {
	r := newPartReader(c, s, allNodes)
	r.setTunnels(tunnels.Read(ctx, c, s, p))
	if r.tunnels.err != nil {
		return HealthFacts{}, r.tunnels.err
	}
	r.readAllNodes(ctx)
	return r.finish(ctx), nil
}

// ReadPools returns the facts for [Report.AboutPool]. The caller adds the records of the pool, and their audit.
func ReadPools(ctx context.Context, c *store.Cluster, s snapshot.Snapshot) (HealthFacts, error) {
	r := newPartReader(c, s, allNodes)
	r.readAllNodes(ctx)
	r.readPods(ctx, metav1.ListOptions{FieldSelector: "status.phase=Pending"})
	return r.finish(ctx), nil
}

// OfHost returns the facts for [Report.AboutPool] of an embedded store.
func OfHost(s snapshot.Snapshot) HealthFacts {
	return HealthFacts{scope: allNodes, isEmbedded: true, now: s.At}.WithRecords(s)
}

// WithAudit returns the facts with findings of check.
func (f HealthFacts) WithAudit(found []audit.Finding) HealthFacts {
	found = audit.WithCollector(found, f.collector.Presence, f.snapshot.value.Settings().LeakGracePeriod)
	f.audit.value = view.NewReport(f.snapshot.value, found)
	return f
}

// ReadService returns the facts about one Service.
func ReadService(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, service *owners.Service) (HealthFacts, error) {
	r := newPartReader(c, s, oneNode)
	r.services.value = []*owners.Service{service}
	for _, selector := range listAnnouncerSelectors() {
		const enough = 20 // Most pods with these labels are on the host's network.
		page, err := r.cluster.API.Core.Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{LabelSelector: selector, Limit: enough})
		if err != nil {
			r.errNodes = err
			break
		}
		for i := range page.Items {
			r.seen.addPod(&page.Items[i])
		}
	}
	return r.finish(ctx), nil
}

// ReadNode returns the facts for [Report.AboutNode] and [HealthFacts.OfNode]. s needs the records of the node. Without
// withPeers it does not search for the probes towards the node. It reads the other nodes only if they can change the verdict.
func ReadNode(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, name string, withPeers bool) (HealthFacts, error) {
	r := newPartReader(c, s, oneNode)
	network, err := tunnels.ReadNode(ctx, c, s, name)
	r.setTunnels(network, err)
	r.tunnels.value = r.tunnels.value.OfNode(name)
	if whole, err := r.cluster.API.Core.Nodes().Get(ctx, name, metav1.GetOptions{}); err == nil {
		r.seen.nodes[name] = describeNode(whole)
	} else if !apierrors.IsNotFound(err) {
		r.errNodes = kubewatch.Advised(err, "the verb get on nodes")
	}
	r.readPods(ctx, metav1.ListOptions{FieldSelector: ofNode(name)})
	r.readReports(ctx, name, withPeers)
	if own := r.reports.value[name]; own != nil && len(r.seen.proxies) == 0 && lacksServices(own) { // Do other nodes have kube-proxy?
		if page, err := r.cluster.API.Core.Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: "k8s-app=kube-proxy", Limit: 1}); err == nil && len(page.Items) > 0 {
			r.seen.addPod(&page.Items[0])
		}
	}
	r.hasPolicies = sourceOf(readHasPolicies(ctx, c))
	if store.IsForbidden(r.errPods) {
		r.readAsTenant(ctx, name)
	} else if r.dependsOnOthers(name) {
		r.setTunnels(tunnels.Read(ctx, c, s, output.NewProgress(io.Discard)))
		r.readAllNodes(ctx)
		r.readPods(ctx, metav1.ListOptions{FieldSelector: "status.phase=Pending,spec.nodeName!=" + fields.EscapeValue(name)})
	}
	return r.finish(ctx), nil
}

func ofNode(name string) string { return fields.OneTermEqualSelector("spec.nodeName", name).String() }

// readReports reads the report of a node. With withPeers it adds those with a path to it, and their agents.
func (r *partReader) readReports(ctx context.Context, name string, withPeers bool) {
	if !withPeers {
		if report, err := agents.Report(ctx, r.cluster, name); err == nil {
			r.reports.value = map[string]*v1alpha1.NodeReport{name: report}
		} else if !apierrors.IsNotFound(err) {
			r.reports.err = err
		}
		return
	}
	r.reports = sourceOf(agents.ReportsAbout(ctx, r.cluster, name))
	for peer, report := range r.reports.value {
		if peer != name {
			report.Status.Paths = slices.DeleteFunc(report.Status.Paths, func(p v1alpha1.PathProbe) bool { return p.Peer != name })
			r.readPods(ctx, metav1.ListOptions{LabelSelector: trust.Selector(nodepod.OfAgent), FieldSelector: ofNode(peer)})
		}
	}
}

// dependsOnOthers reports whether something is amiss on a node whose cause may be on another.
func (r *partReader) dependsOnOthers(name string) bool {
	for _, report := range r.reports.value {
		if slices.ContainsFunc(report.Status.Paths, func(p v1alpha1.PathProbe) bool { return probe.IsFault(p.Result) }) {
			return true
		}
	}
	own := r.reports.value[name]
	mayLackEnforcer := own != nil && r.hasPolicies.value && r.snapshot.value.Settings().NetworkPolicyEnforcer == "" && enforcement.NodeOf(own).Status == ""
	isUnprobed := own != nil && len(own.Status.Paths) == 0 && len(r.tunnels.value.Tunnels) > 0 && len(r.tunnels.value.Tunnels[0].Tunnels) > 0 &&
		slices.Contains(own.Status.Features, v1alpha1.FeatureProbes)
	// A pod that waits on another node without a pool turns the common warning into a failure.
	lacksPool := own != nil && slices.ContainsFunc(r.listDemandsOf(r.seen.nodes[name], r.networkOf(own), r.snapshot.value.AllPools()), func(d demand) bool {
		return len(d.selection.Pools) == 0
	})
	mayBeUninstalled := own != nil && len(r.seen.agents) == 0
	mayBeLeftOut := !r.hasNetwork && len(r.seen.agents) == 0 // see listServedNodes
	return r.seen.nodes[name].isDown || mayBeUninstalled || mayBeLeftOut || lacksPool || hasRival(r.tunnels.value) || mayLackEnforcer || isUnprobed
}
