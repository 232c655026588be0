// SPDX-License-Identifier: Apache-2.0

// Package report publishes the NodeReport of a node agent: its version, its health, the node's CNI
// configuration and the results of its probes.
//
// The report is written only when its content changes, and no agent watches reports. A report that cannot be
// written has no effect on the rest of the agent.
package report

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const (
	// checkInterval is the time between two runs of the checks. They make no call to the API server.
	checkInterval = 5 * time.Second
	// startInterval replaces checkInterval during startWait, so that the first report comes soon.
	startInterval = 100 * time.Millisecond
	// startWait is how long the first report waits for the agent to become ready, and for the first probes. That
	// saves two writes at each start.
	startWait = 5 * time.Second
	// maxPaths is the limit of the CRD.
	maxPaths = 64
)

// Agent has the parts of the node agent that a Reporter uses.
type Agent struct {
	Node, Version, PodUID string
	Features              []string
	// NodeUID returns the UID of the Node, which owns the report.
	NodeUID func(context.Context) (string, error)
	// SeenNodeUID returns that UID without a call, or "".
	SeenNodeUID func() string
	// Checks make AgentHealthy, the conditions of package catalog, and /readyz.
	Checks []Check
	CNI    CNI
	// Networks returns what the checks have found about the secondary networks. It may be nil.
	Networks func() []v1alpha1.NetworkReport
	// Bridges does the same for the bridges.
	Bridges func() *v1alpha1.BridgeReport
	// IgnoredSettings has one warning for each setting that has no effect.
	IgnoredSettings []string
	// Paths returns the latest results of the probes, in a stable order. It must not block. Call
	// [Reporter.Hurry] when they change. If Paths is nil, the agent does not probe.
	Paths func() []v1alpha1.PathProbe
	// AreProbesDue reports whether Paths lacks the results for new peers. It must not block. It may be nil.
	AreProbesDue func() bool
	// Enforcer returns the content of the condition NetworkPolicyEnforced, which is empty if the node has no
	// policy enforcer. It must not block. It may be nil.
	Enforcer func() metav1.Condition
	// StuckPods must not block. Call [Reporter.Hurry] when its result changes. It may be nil.
	StuckPods func() *v1alpha1.StuckPods

	API      *rest.Config
	Registry prometheus.Registerer
	Log      *slog.Logger
}

// Reporter keeps the NodeReport of one node up to date. Call New to make one.
type Reporter struct {
	agent     Agent
	wake      loop.Signal
	health    *health
	publisher *publisher
	gauge     *prometheus.GaugeVec
	runtime   *sweep.Network // the last answer of the container runtime; nil before the first
	wasCalled bool           // for a secondary network, which proves that Multus finds the plugin
	// network is the parsed config of the last report.
	config  string
	network podnetwork.Network
}

// PodNetwork returns the network of the pods' first interface. Only a check with an Interval may call it.
func (r *Reporter) PodNetwork() podnetwork.Network { return r.network }

// New returns a Reporter. It makes no call; Run does.
func New(a Agent) (*Reporter, error) {
	p, err := newPublisher(a)
	if err != nil {
		return nil, err
	}
	return &Reporter{agent: a, wake: loop.NewSignal(), health: newHealth(a.Checks, a.Log), publisher: p, gauge: NewGauge(a.Registry)}, nil
}

// NewGauge registers the gauge of the report's conditions. New calls it.
func NewGauge(registry prometheus.Registerer) *prometheus.GaugeVec {
	gauge := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ipam_node_condition_failed",
		Help: "1 if this condition of the node's NodeReport is False, otherwise 0.",
	}, []string{"condition"})
	registry.MustRegister(gauge)
	for _, name := range append(catalog.ListConditions(),
		v1alpha1.ConditionAgentHealthy, v1alpha1.ConditionCNIConfigured, v1alpha1.ConditionSettingsValid, v1alpha1.ConditionPeersReachable,
	) {
		gauge.WithLabelValues(name)
	}
	return gauge
}

// Hurry makes the Reporter look for changes now. It does not block, and any goroutine may call it.
func (r *Reporter) Hurry() { r.wake.Notify() }

// Run publishes the report until ctx ends. No error ends it.
func (r *Reporter) Run(ctx context.Context) error {
	started := time.Now()
	for {
		pause := checkInterval
		checked := r.health.runChecks(ctx, time.Now())
		if r.isWaitingAtStart(checked, time.Since(started)) {
			pause = startInterval
		} else {
			status := r.collectStatus(ctx, checked)
			r.setGauge(status.Conditions)
			r.publisher.publish(ctx, status, r.agent.SeenNodeUID(), time.Now())
		}
		select {
		case <-time.After(loop.UntilNextBeat(pause)):
		case <-r.wake:
		case <-ctx.Done():
			return nil
		}
	}
}

func (r *Reporter) isWaitingAtStart(checked []metav1.Condition, age time.Duration) bool {
	areProbesDue := r.agent.AreProbesDue != nil && r.agent.AreProbesDue()
	return age < startWait && (checked[0].Reason == reasonStarting || areProbesDue)
}

// collectStatus returns the content of the report. Its conditions have no times yet.
func (r *Reporter) collectStatus(ctx context.Context, checked []metav1.Condition) v1alpha1.NodeReportStatus {
	var paths []v1alpha1.PathProbe
	peersReachable := newCondition(v1alpha1.ConditionPeersReachable, metav1.ConditionUnknown, "ProbesOff", "The probes are turned off by ALLOD_PROBE_INTERVAL.")
	if r.agent.Paths != nil {
		paths = r.agent.Paths()
		peersReachable = judgePaths(paths)
	}
	var networks []v1alpha1.NetworkReport
	if r.agent.Networks != nil {
		networks = r.agent.Networks()
	}
	var bridges *v1alpha1.BridgeReport
	if r.agent.Bridges != nil {
		bridges = r.agent.Bridges()
	}
	r.wasCalled = r.wasCalled || len(networks) > 0
	cni, cniConfigured := r.readCNIFacts(ctx).judge()
	if cni.Config != r.config {
		r.config, r.network = cni.Config, podnetwork.Parse(cni.Config)
	}
	if r.network.Refusal != nil && cniConfigured.Status != metav1.ConditionFalse {
		cniConfigured = podnetwork.DescribeRefusal(r.network, cni.File)
	}
	conditions := slices.Insert(checked, 1, cniConfigured, judgeSettings(r.agent.IgnoredSettings), peersReachable)
	if r.agent.Enforcer != nil {
		if c := r.agent.Enforcer(); c.Status != "" {
			conditions = append(conditions, newCondition(v1alpha1.ConditionNetworkPolicyEnforced, c.Status, c.Reason, c.Message))
		}
	}
	var stuck *v1alpha1.StuckPods
	if r.agent.StuckPods != nil {
		stuck = r.agent.StuckPods()
	}
	return v1alpha1.NodeReportStatus{
		Version: r.agent.Version, PodUID: r.agent.PodUID, Features: r.agent.Features, CNI: cni, Paths: fitPaths(paths),
		Networks: networks, Bridges: bridges, AffectedPods: r.health.listAffectedPods(), StuckPods: stuck, Conditions: conditions,
	}
}

func (r *Reporter) setGauge(conditions []metav1.Condition) {
	if meta.FindStatusCondition(conditions, v1alpha1.ConditionNetworkPolicyEnforced) == nil {
		r.gauge.DeleteLabelValues(v1alpha1.ConditionNetworkPolicyEnforced)
	}
	for _, name := range catalog.ListConditions() {
		if meta.FindStatusCondition(conditions, name) == nil {
			r.gauge.WithLabelValues(name).Set(0)
		}
	}
	for _, c := range conditions {
		var failed float64
		if c.Status == metav1.ConditionFalse {
			failed = 1
		}
		r.gauge.WithLabelValues(c.Type).Set(failed)
	}
}
