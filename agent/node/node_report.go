// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/agent/health/probe/sockets"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/hostcheck"
	"github.com/allod/allod/agent/node/hostlink"
	"github.com/allod/allod/agent/node/networkpolicy"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/install"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// buildReporter makes the publisher of the node's NodeReport.
func (a *Agent) buildReporter(version string) (err error) {
	a.prober = &probe.Prober{
		Interval: a.settings.Network.ProbeInterval, Wire: sockets.Wire{}, Topology: a.network.Topology,
		Changed: a.notePathChange, Gauge: probe.NewGauge(a.registry), Log: a.log,
	}
	a.enforcer = &networkpolicy.Observer{Cache: a.cache, Changed: func() { a.reporter.Hurry() }, Log: a.log}
	features := []string{nodecheck.Feature}
	for _, f := range pool.KnownFeatures() {
		features = append(features, string(f))
	}
	var paths func() []v1alpha1.PathProbe
	if a.prober.Interval != 0 {
		features, paths = append(features, v1alpha1.FeatureProbes), a.prober.Results
	}
	var stuckPods func() *v1alpha1.StuckPods
	if a.sweeper != nil {
		features, stuckPods = append(features, v1alpha1.FeatureStuckPods), a.describeStuckPods
		a.sweeper.StuckPodsChanged = func() { a.reporter.Hurry() }
	}
	networks := &hostcheck.Networks{
		Entries: a.backend.ledger.Select, Pods: a.cache.Pods, Pools: a.spaces.ListAllPools, FindIndex: hostlink.FindIndex, ReadState: hostlink.ReadState,
		ListSubnets: hostlink.ListSubnets, ListBridgesWithUplink: hostlink.ListBridgesWithUplink,
	}
	a.reporter, err = report.New(report.Agent{
		Node: a.settings.Name, Version: version, PodUID: a.settings.PodUID,
		Features: features, Paths: paths, AreProbesDue: a.prober.IsBehind, StuckPods: stuckPods,
		Enforcer: func() metav1.Condition {
			s := a.enforcer.State()
			return metav1.Condition{Status: s.Status, Reason: s.Reason, Message: s.Message}
		},
		NodeUID:         a.readNodeUID,
		SeenNodeUID:     func() string { return a.cache.SeenNodeUID(a.settings.Name) },
		Checks:          a.listChecks(networks),
		Networks:        networks.List,
		Bridges:         networks.DescribeBridges,
		CNI:             a.describeCNISources(),
		IgnoredSettings: config.UnknownVariables(),

		API: a.cfg, Registry: a.registry, Log: a.log,
	})
	return err
}

// describeStuckPods returns nil if no pod is stuck, or if the agent's own pod is gone: nobody could then tell that it runs.
func (a *Agent) describeStuckPods() *v1alpha1.StuckPods {
	uids := a.sweeper.ListStuckPods()
	if len(uids) == 0 {
		return nil
	}
	stuck := &v1alpha1.StuckPods{UIDs: uids[:min(len(uids), v1alpha1.MaxStuckPods)]}
	if a.settings.PodUID == "" {
		return stuck
	}
	own := a.cluster.SelectPods(func(p kube.PodState) bool { return p.Is(a.settings.PodUID) })
	if len(own) == 0 {
		return nil
	}
	stuck.AgentPod = own[0].Namespace + "/" + own[0].Name
	return stuck
}

// describeCNISources returns the sources of the condition CNIConfigured.
func (a *Agent) describeCNISources() report.CNI {
	sources := report.CNI{
		Host:        install.Dirs{BinDir: a.settings.BinDir, ConfDir: a.settings.ConfDir},
		IsSecondary: config.InstallsNoNetwork(),
		HasRunningPods: func() bool {
			return slices.ContainsFunc(a.cache.Pods(), func(p kube.PodState) bool { return len(p.ListReported()) > 0 })
		},
	}
	if a.sweeper != nil {
		sources.AskRuntime = a.sweeper.Network
	}
	return sources
}

// notePathChange publishes the results of the probes, and has the network look for the cause of any but OK. A wrong
// neighbour entry, for example, gives Unknown, because the peer still answers ARP.
func (a *Agent) notePathChange() {
	a.reporter.Hurry()
	if slices.ContainsFunc(a.prober.Results(), func(p v1alpha1.PathProbe) bool { return p.Result != v1alpha1.PathOK }) {
		a.network.NoteFailedProbe()
	}
}
