// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"context"
	"slices"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/check"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/health/webhooks"
	"github.com/allod/allod/agent/installation/preflight"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// QueueReader is implemented by the embedded store, which has the DEL queue beside its file.
type QueueReader interface {
	ReadQueue() (Queue, error)
}

// JournalReader is implemented by the embedded store, which has the history journal beside its file.
type JournalReader interface {
	ReadJournalHealth(since time.Time) (journal.Health, error)
}

// Reader gathers all facts of one store.
type Reader struct {
	Store    store.Store
	Path     string // of an embedded store
	Host     check.HostChecker
	Progress *output.Progress
	Program  problem.Program // for the advice of a migration
}

// Read returns the facts. A source that fails leaves its error in them. On a cluster it lists each kind once, unless the
// audit has to confirm a finding.
func (r Reader) Read(ctx context.Context) HealthFacts {
	defer r.Progress.Clear()
	cluster, isCluster := r.Store.Cluster()
	f := HealthFacts{storeName: r.Store.String(), now: time.Now(), isEmbedded: !isCluster}
	s, err := store.ReadCompact(ctx, r.Store, r.Progress)
	isRefusal := store.IsForbidden(err) || apierrors.IsNotFound(err)
	if err != nil && !isRefusal {
		f.unreachable = err
		return f
	}
	f.snapshot, f.audit.err = sourceOf(s.AsOf(s.At), err), err
	auditor := check.Auditor{Store: r.Store, Path: r.Path, Host: r.Host, Progress: r.Progress, Program: r.Program, StartsNoPods: true}
	if isCluster {
		f.readCluster(ctx, cluster, s, auditor)
		return f
	}
	if err == nil {
		f.audit = sourceOf(auditor.Audit(ctx, s))
	}
	if embedded, ok := r.Store.(QueueReader); ok {
		f.queue = sourceOf(embedded.ReadQueue())
	}
	if embedded, ok := r.Store.(JournalReader); ok {
		f.journal = sourceOf(embedded.ReadJournalHealth(f.now.Add(-journalMemory)))
	}
	return f
}

// readCluster adds the facts around the records s.
func (f *HealthFacts) readCluster(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, auditor check.Auditor) {
	core := c.API.Core
	seen := newInventory(s.AllPools())
	around, err := check.ReadSurroundings(ctx, c, s, auditor.Progress, seen.visit)
	if err != nil {
		f.unreachable = err
		return
	}
	f.takeInventory(seen, around.Owners.Refusal, around.Owners.Refusal)
	// The reports must be as old as the agents' pods, but are unpacked only when the audit has let go of all pods.
	reports, errReports := agents.PackReports(ctx, c)
	f.now = c.Records.Now() // The audit may take seconds, in which the objects grow old.
	f.collector = around.Collector
	f.services = sourceOf(around.Owners.LoadBalancers.All())
	f.setTunnels(tunnels.NewFacts(f.snapshot.value, around.Endpoints, around.ServiceRanges, around.Owners), around.EndpointsErr)
	settings, configMap, err := preflight.ReadKubeProxy(ctx, core, f.cluster.Nodes, f.cluster.Pods)
	f.kubeProxy = sourceOf(proxySettings{settings, owners.LastWrite(configMap)}, cmp.Or(around.Owners.Refusal, err))
	if seen.hasCalico {
		f.calicoCIDRs = sourceOf(preflight.ReadCalicoCIDRs(ctx, c.API.Dynamic))
	}
	f.hasPolicies = sourceOf(readHasPolicies(ctx, c))
	if f.snapshot.err == nil {
		f.audit = sourceOf(auditor.AuditCluster(ctx, c, s, around))
	}
	if f.reports.err = errReports; errReports == nil {
		f.reports = sourceOf(reports.Unpack())
	}
	f.readEvidence(ctx, core)
	f.readDefinitions(ctx, c)
	f.readNewerPools(ctx, c)
	f.readStatefulSets(ctx, c)
	f.machines.value = f.selectMachines(sortedValues(seen.machines))
	f.readVMs(ctx, c, around.Services)
	f.machines = sourceOf(f.readMachines(ctx, c))
	f.webhooks = sourceOf(webhooks.List(ctx, core))
	isMigrating := slices.ContainsFunc(f.audit.value.Problems, func(p view.Problem) bool { return p.Code == audit.MoveUnderWay })
	f.isMigrating = sourceOf(isMigrating, f.audit.err)
}

func (f *HealthFacts) setTunnels(network tunnels.TunnelFacts, err error) {
	if f.tunnels.err = err; err == nil {
		f.tunnels.value, f.hasNetwork = network.List(), network.View().IsRunning
	}
}

// readHasPolicies reports whether any NetworkPolicy exists. It reads the metadata of at most one.
func readHasPolicies(ctx context.Context, c *store.Cluster) (bool, error) {
	page, err := c.API.Metadata.Resource(networkingv1.SchemeGroupVersion.WithResource("networkpolicies")).List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return false, err
	}
	return len(page.Items) > 0, nil
}
