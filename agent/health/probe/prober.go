// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

const (
	// A result is replaced after roundsToChange rounds in a row have differed from it. A fault also needs
	// roundsToBlame faulty rounds in a row.
	roundsToChange = 4
	roundsToBlame  = 3
	// A new path is probed every newPathDelay until it works, for newPathPeriod. The peer needs a moment for its routes.
	newPathDelay  = time.Second
	newPathPeriod = 5 * time.Second
)

// Prober probes the peers of a node in rounds. Set all exported fields, and call Run.
type Prober struct {
	Interval time.Duration // between two rounds; 0 turns the probes off
	Wire     Wire
	Topology func() Topology      // must take constant time
	Changed  func()               // is called when Results has changed
	Gauge    *prometheus.GaugeVec // see NewGauge
	Log      *slog.Logger

	version Version
	paths   []*path
	results atomic.Pointer[[]v1alpha1.PathProbe]
	probed  atomic.Pointer[Version] // of the topology whose paths are in results
}

// NewGauge registers the metric of a Prober.
func NewGauge(registry *prometheus.Registry) *prometheus.GaugeVec {
	gauge := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "ipam_peer_paths",
		Help: "Paths to other nodes that this node probes, by result: OK, Unknown, TunnelBlocked, MTUTooSmall, NoRoute or Unreachable. Unknown is not a fault.",
	}, []string{"result"})
	registry.MustRegister(gauge)
	setGauge(gauge, nil)
	return gauge
}

func setGauge(gauge *prometheus.GaugeVec, results []v1alpha1.PathProbe) {
	counts := map[v1alpha1.PathResult]float64{
		v1alpha1.PathOK: 0, v1alpha1.PathUnknown: 0, v1alpha1.PathTunnelBlocked: 0,
		v1alpha1.PathMTUTooSmall: 0, v1alpha1.PathNoRoute: 0, v1alpha1.PathUnreachable: 0,
	}
	for _, r := range results {
		counts[r.Result]++
	}
	for result, count := range counts {
		gauge.WithLabelValues(string(result)).Set(count)
	}
}

// Run probes until ctx ends.
func (p *Prober) Run(ctx context.Context) error {
	if p.Interval == 0 {
		return nil
	}
	rounds := time.NewTicker(p.Interval)
	defer rounds.Stop()
	newPaths := time.NewTimer(loop.UntilNextBeat(newPathDelay))
	defer newPaths.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-rounds.C:
			p.runRound(ctx)
		case <-newPaths.C:
			if t := p.Topology(); t.Version != p.version {
				p.chooseTargets(t)
			}
			p.probePaths(ctx, func(to *path) bool { return to.isNew() || to.isRecovering() })
			newPaths.Reset(loop.UntilNextBeat(newPathDelay))
		}
	}
}

// runRound probes all paths. It chooses the targets again only if the cluster has changed, or if a route has just
// been found missing.
func (p *Prober) runRound(ctx context.Context) {
	t := p.Topology()
	mayBeOutdated := t.Version != p.version
	for _, to := range p.paths {
		if to.differing > 0 && to.last.Unrouted.IsValid() {
			mayBeOutdated = true
		}
	}
	if mayBeOutdated {
		p.chooseTargets(t)
	}
	p.probePaths(ctx, func(*path) bool { return true })
}

// chooseTargets replaces the paths. A path between the same node IPs in the same family keeps its history.
func (p *Prober) chooseTargets(t Topology) {
	type key struct {
		peer   string
		family pool.Family
	}
	known := map[key]*path{}
	for _, to := range p.paths {
		known[key{to.target.Peer, to.target.Type.Family}] = to
	}
	p.version, p.paths = t.Version, nil
	for _, target := range ChooseTargets(t) {
		to := known[key{target.Peer, target.Type.Family}]
		if to == nil || to.target.Local != target.Local || to.target.Remote != target.Remote {
			to = &path{created: time.Now()}
		}
		to.target = target
		p.paths = append(p.paths, to)
	}
}

// probePaths probes the selected paths at the same time, and publishes the results of all paths.
func (p *Prober) probePaths(ctx context.Context, isSelected func(*path) bool) {
	patience := min(DefaultPatience, p.Interval/2)
	var probes sync.WaitGroup
	for _, to := range p.paths {
		if !isSelected(to) {
			continue
		}
		probes.Go(func() {
			if to.isNew() { // its early probes do not add up to a fault
				to.differing, to.faulty = 0, 0
			}
			to.last = Measure(ctx, p.Wire, to.target, to.last.Largest, patience)
			if ctx.Err() == nil && to.record(Classify(to.last, problem.KubectlPlugin)) {
				p.logChange(ctx, to.result)
			}
		})
	}
	probes.Wait()
	if ctx.Err() != nil {
		return
	}
	var results []v1alpha1.PathProbe
	for _, to := range p.paths {
		results = append(results, to.result)
	}
	defer p.probed.Store(new(p.version))
	if !slices.Equal(results, p.Results()) {
		p.results.Store(&results)
		setGauge(p.Gauge, results)
		p.Changed()
	}
}

// Results returns the result of each path. Any goroutine may call it, and none may change the slice.
func (p *Prober) Results() []v1alpha1.PathProbe {
	if results := p.results.Load(); results != nil {
		return *results
	}
	return nil
}

// IsBehind reports whether the topology has changed since the last probes. Any goroutine may call it.
func (p *Prober) IsBehind() bool {
	return p.Interval != 0 && *cmp.Or(p.probed.Load(), &Version{}) != p.Topology().Version
}

func (p *Prober) logChange(ctx context.Context, r v1alpha1.PathProbe) {
	log := p.Log.With("peer", r.Peer, "via", r.Via, "result", string(r.Result))
	switch {
	case IsFault(r.Result):
		log.WarnContext(ctx, "pod traffic to another node is broken", "cause", r.Cause, "remedy", r.Remedy)
	case r.Result == v1alpha1.PathUnknown:
		log.InfoContext(ctx, "the probes cannot tell whether pod traffic reaches another node", "cause", r.Cause, "remedy", r.Remedy)
	default:
		log.InfoContext(ctx, "pod traffic reaches another node again")
	}
}

// path is a target with the history of its probes.
type path struct {
	target      Target
	created     time.Time
	last        Observation
	result      v1alpha1.PathProbe // as published; zero before the first probe
	isConfirmed bool               // result is more than a placeholder
	// differing counts the rounds in a row that have differed from result, and faulty those that found a fault.
	differing, faulty int
}

func (p *path) isNew() bool {
	isUnprobed := p.result.Result == ""
	return isUnprobed || (!p.isConfirmed && time.Since(p.created) < newPathPeriod)
}

// isRecovering reports whether the published result is not OK, and the last probe has worked. The next ones then come sooner.
func (p *path) isRecovering() bool {
	return p.result.Result != v1alpha1.PathOK && Classify(p.last, problem.KubectlPlugin).Result == v1alpha1.PathOK
}

// record takes the result of one round, and reports whether the published result has changed in a way that is
// worth a log line. Only a path that was never found broken or unknown becomes OK at once.
func (p *path) record(latest v1alpha1.PathProbe) (isNews bool) {
	p.faulty++
	if !IsFault(latest.Result) {
		p.faulty = 0
	}
	hadNoProblem := !p.isConfirmed || p.result.Result == v1alpha1.PathOK
	isStillFine := hadNoProblem && latest.Result == v1alpha1.PathOK
	if isStillFine || latest == p.result {
		p.result, p.isConfirmed, p.differing = latest, true, 0
		return false
	}
	p.differing++
	isDoubtfulFault := IsFault(latest.Result) && p.faulty < roundsToBlame
	if p.differing >= roundsToChange && !isDoubtfulFault {
		p.result, p.isConfirmed, p.differing = latest, true, 0
		return true
	}
	if !p.isConfirmed {
		p.result = v1alpha1.PathProbe{
			Peer: latest.Peer, Via: latest.Via, Result: v1alpha1.PathUnknown, Pending: true,
			// Released commands know such a path by the first four words.
			Cause: "The path is new, and its first probes have not succeeded yet.", Remedy: "Wait a minute for the result.",
		}
	}
	return false
}
