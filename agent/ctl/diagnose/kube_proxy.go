// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"net/netip"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/installation/preflight"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// proxySettings are the settings of kube-proxy.
type proxySettings struct {
	preflight.ClusterFacts
	changed time.Time // the last write of its ConfigMap
}

// addStoppedProxies reports the nodes whose kube-proxy does not run. Their Services work until a rule has to change.
func (f HealthFacts) addStoppedProxies(p *Part) {
	var byState groups[string, string]
	for _, n := range f.nodes.value {
		if pod, hasPod := f.proxyPods[n.name]; hasPod && !pod.Running && !n.isDown && !f.isLeaving(n) && !f.isPodChanging(pod) && f.applies("KubeProxyNotRunning", n) {
			byState.add(pod.State, n.name)
		}
	}
	for state, names := range byState.all {
		pod := f.proxyPods[names[0]]
		found := Finding{
			Code: "KubeProxyNotRunning", Nodes: names,
			Cause:    fmt.Sprintf("kube-proxy is not running (%s) on %s, so Services there are outdated or do not work.", cmp.Or(state, "Pending"), nameAll("node", names)),
			Evidence: []string{fmt.Sprintf("Pod %s has not been ready since %s.", pod.Pod, f.timeAndAge(pod.Since))},
		}
		found.Next, found.Command = adviseStoppedPod(pod)
		p.add(found)
	}
}

// completeKubeProxy adds the verdict. Only the agents' connections through a ClusterIP are evidence that Services work.
func (f HealthFacts) completeKubeProxy(p *Part) {
	if f.IsBeside() {
		p.Summary = "not checked"
		return
	}
	working, failure := 0, summarizeFailures(p.findings)
	for _, n := range f.nodes.value {
		if meta.IsStatusConditionTrue(f.listConditions(n), nodecheck.ServicesReachable) {
			working++
		}
	}
	if f.scope == everything {
		p.Summary = f.compareProxySettings(p)
	}
	f.addNodesWithoutProxy(p)
	switch {
	case failure != "":
		p.Summary = failure
	case working > 0:
		p.worsen(OK)
		p.Summary = fmt.Sprintf("Services work on %d/%d nodes", working, len(f.nodes.value))
	}
}

// addNodesWithoutProxy warns of the nodes that lack both a pod of kube-proxy, which other nodes have, and working Services.
func (f HealthFacts) addNodesWithoutProxy(p *Part) {
	var names []string
	for _, n := range f.nodes.value {
		_, hasPod := f.proxyPods[n.name]
		report := f.currentReport(n)
		if len(f.proxyPods) > 0 && !hasPod && report != nil && lacksServices(report) && !f.hasJustStarted(n.name) {
			names = append(names, n.name)
		}
	}
	if len(names) > 0 {
		p.Summary = "missing on " + output.Count(len(names), "node")
		p.add(Finding{
			Code: "KubeProxyMissing", Nodes: names,
			Cause:   fmt.Sprintf("kube-proxy has no pod on %s, and no connection to a Service has worked there.", nameAll("node", names)),
			Command: problem.KubectlCommand("-n kube-system describe daemonset kube-proxy"),
		})
	}
}

// lacksServices reports whether an agent has never seen Services work.
func lacksServices(report *v1alpha1.NodeReport) bool {
	return meta.FindStatusCondition(report.Status.Conditions, nodecheck.ServicesReachable) == nil
}

// compareProxySettings checks that kube-proxy recognizes the packets of pods, and returns a summary. Only the pools that
// pods get by default can make that fail. Another pool with a tunnel is also part of the pod network, and gets a warning.
func (f HealthFacts) compareProxySettings(p *Part) (summary string) {
	if f.kubeProxy.err != nil {
		return p.addUnread("kube-proxy's settings", f.kubeProxy.err)
	}
	if f.snapshot.err != nil {
		return p.addUnread(theRecords, f.snapshot.err)
	}
	isDefault := map[string]bool{}
	for _, d := range f.listDemands() {
		for _, selected := range d.selection.Pools {
			isDefault[selected.Name] = true
		}
	}
	var defaults, others []netip.Prefix
	for _, p := range f.snapshot.value.Pools {
		if isDefault[p.Name] {
			defaults = append(defaults, p.Spec.CIDR)
		} else if isTunnelledPodPool(p) {
			others = append(others, p.Spec.CIDR)
		}
	}

	settings, isFound := f.kubeProxy.value.DescribeKubeProxy()
	switch {
	case !isFound:
		return "not found"
	case len(defaults)+len(others) == 0:
		return "no pod pool to compare"
	}
	for i, cidrs := range [][]netip.Prefix{defaults, others} {
		if len(cidrs) == 0 {
			continue
		}
		for _, problem := range f.kubeProxy.value.CheckKubeProxy(cidrs) {
			found := Finding{Code: string(problem.Code), State: []State{Failed, Warning}[i], Cause: problem.What, Next: problem.Action}
			if problem.Severity == preflight.Warning { // its configuration file is on the nodes
				found.State, found.Tolerated = Unknown, true
			}
			p.add(found)
		}
	}
	f.addUnappliedSettings(p)
	return "settings only: " + settings
}

// addUnappliedSettings notes that kube-proxy may not have read its new settings yet. It restarts by itself when the
// kubelet updates its file, unless the edit has left that file as it was.
func (f HealthFacts) addUnappliedSettings(p *Part) {
	var names []string
	for _, n := range f.nodes.value {
		if pod := f.proxyPods[n.name]; pod.Running && pod.Started.Before(f.kubeProxy.value.changed) {
			names = append(names, n.name)
		}
	}
	if len(names) > 0 && f.isWithin(arrivalPatience, f.kubeProxy.value.changed) {
		p.add(Finding{
			Code:    "KubeProxyOutdated",
			Cause:   fmt.Sprintf("kube-proxy on %s has started before its ConfigMap was changed, so it may still use the former settings.", nameAll("node", names)),
			Command: problem.KubectlCommand("-n kube-system rollout restart daemonset kube-proxy"),
		})
	}
}

func isTunnelledPodPool(p pool.Pool) bool {
	hasTunnel := p.Spec.HasTunnel()
	return hasTunnel && p.Spec.Allows(pool.UseWorkload)
}
