// SPDX-License-Identifier: Apache-2.0

package status

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/internal/preflight"
	"github.com/allod/allod/ipam/pool"
)

// judgeKubeProxy checks that kube-proxy recognizes the packets of pods. Only the pools that pods get by default can
// make that fail. Another pool with a tunnel is also part of the pod network, and gets a warning.
func judgeKubeProxy(f facts) Part {
	if f.kubeProxy.err != nil {
		return unreadPart(KubeProxy, "kube-proxy's settings", f.kubeProxy.err)
	}
	if f.snapshot.err != nil {
		return unreadPart(KubeProxy, theRecords, f.snapshot.err)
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

	p := Part{Name: KubeProxy, State: OK}
	settings, isFound := f.kubeProxy.value.DescribeKubeProxy()
	switch {
	case !isFound:
		return Part{Name: KubeProxy, State: Unused, Summary: "not found"}
	case len(defaults)+len(others) == 0:
		return Part{Name: KubeProxy, State: Unused, Summary: "no pod pool to compare"}
	}
	p.Summary = settings
	for state, cidrs := range map[State][]netip.Prefix{Failed: defaults, Warning: others} {
		if len(cidrs) == 0 {
			continue
		}
		for _, problem := range f.kubeProxy.value.CheckKubeProxy(cidrs) {
			found := Finding{Code: problem.Code, State: state, Cause: problem.What, Next: problem.Action}
			if problem.Severity == preflight.Warning { // its configuration file is on the nodes
				found.State, found.Tolerated = Unknown, true
			}
			p.add(found)
		}
	}
	slices.SortStableFunc(p.findings, func(a, b *Finding) int { return b.State.severity() - a.State.severity() })
	return p
}

func isTunnelledPodPool(p pool.Pool) bool {
	hasTunnel := p.Spec.HasTunnel()
	return hasTunnel && p.Spec.Allows(pool.UseWorkload)
}
