// SPDX-License-Identifier: Apache-2.0

// Package preflight finds obstacles to installing Allod, and proposes chart values
// that fit the cluster. Read gathers facts from the API server and writes nothing. Check is a pure function of
// those facts, so it knows nothing about the nodes beyond their Node objects.
package preflight

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/allod/allod/agent/config"
)

// Severity says whether a finding must be solved before the installation.
type Severity string

// A Problem means that the network would not work as expected. A Warning may not apply, or may apply to
// some nodes only.
const (
	Problem Severity = "problem"
	Warning Severity = "warning"
)

// Finding is one obstacle.
type Finding struct {
	Code     Code     `json:"code"`
	Severity Severity `json:"severity"`
	What     string   `json:"what"`
	Action   string   `json:"action"`
}

// Report is the result of Check.
type Report struct {
	Kubernetes   string         `json:"kubernetes"`
	Distribution string         `json:"distribution"`
	CNIBinDir    string         `json:"cniBinDir"`
	CNIConfDir   string         `json:"cniConfDir"`
	PodCIDRs     []netip.Prefix `json:"podCIDRs"` // beside another CNI plugin, those of that plugin
	PodCIDRsFrom string         `json:"podCIDRsFrom"`
	PoolsExist   bool           `json:"poolsExist"` // the pod CIDRs are those of stored pools
	Findings     []Finding      `json:"findings"`   // problems first
	// Values has the chart values that differ from the defaults, by the names that "helm --set" takes.
	Values map[string]string `json:"values"`
}

// BesideValue is the chart value with which Allod has the privileges of a pod network, but leaves the nodes to the other plugin.
const BesideValue = "agent.settings.ALLOD_CONFLIST"

// replaceValue is the chart value with which Allod takes over a node that has another plugin's configuration.
const replaceValue = "agent.settings.ALLOD_REPLACE"

// Count returns the number of findings with a severity.
func (r Report) Count(s Severity) (n int) {
	for _, f := range r.Findings {
		if f.Severity == s {
			n++
		}
	}
	return n
}

// Check returns the findings and the chart values for a cluster. wanted has the pod CIDRs that the operator
// chose. If it is empty, Check chooses them.
func Check(f ClusterFacts, wanted []netip.Prefix) Report {
	d := f.detectDistribution()
	proxy := f.findKubeProxy(d)
	occupied := f.listOccupied(d)
	pods := f.choosePodRanges(wanted, d, proxy, occupied)
	others := f.checkOtherPlugins(d)
	isBesideOther := slices.ContainsFunc(others, func(o Finding) bool { return o.Severity == Problem })

	r := newReport(f, d, others, f.checkNodes(), f.checkPodRanges(pods, occupied), proxy.check(pods.cidrs), f.checkTalos(pods, !isBesideOther), f.checkWebhooks(true))
	r.PodCIDRs, r.PodCIDRsFrom, r.PoolsExist = pods.cidrs, pods.source, pods.areStored
	if proxy == nil {
		f.addAPIServerValues(d, r.Values)
	}
	if f.findRemovedPlugin(d) != "" {
		r.Values[replaceValue] = "true"
	}
	switch {
	case isBesideOther:
		// The other plugin's pods use the pod CIDR, so propose no pool and leave its network alone.
		// A migration starts with the same values.
		r.Values[BesideValue] = config.NoNetwork
	case !pods.areStored:
		pods.addValues(r.Values)
	}
	return r
}

// newReport returns a report with the findings and values of every installation, and further findings.
func newReport(f ClusterFacts, d distribution, further ...[]Finding) Report {
	r := Report{Kubernetes: f.Version, Distribution: d.name, CNIBinDir: d.binDir, CNIConfDir: d.confDir, Values: map[string]string{}}
	// Findings is never nil, so that JSON shows an empty list.
	r.Findings = append([]Finding{}, slices.Concat(f.checkKubernetesVersion(), f.checkPodSecurity(), slices.Concat(further...), f.checkCollectorTaints(), f.checkNetworkPaths(d))...)
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(a.Severity, b.Severity) })
	d.addValues(r.Values)
	return r
}

var oldestKubernetes = version.MajorMinor(1, 31)

// isVersionBefore reports whether text is a version before oldest. It is false for text that is not a version.
func isVersionBefore(text string, oldest *version.Version) bool {
	v, err := version.ParseGeneric(text)
	return err == nil && v.LessThan(oldest)
}

func (f ClusterFacts) checkKubernetesVersion() []Finding {
	if !isVersionBefore(f.Version, oldestKubernetes) {
		return nil
	}
	return []Finding{{
		Code: codeKubernetesTooOld, Severity: Problem,
		What:   fmt.Sprintf("The API server has version %s, which refuses Allod's CRDs.", f.Version),
		Action: fmt.Sprintf("Upgrade Kubernetes to %s or later.", oldestKubernetes),
	}}
}

const podSecurityLabel = "pod-security.kubernetes.io/enforce"

func (f ClusterFacts) checkPodSecurity() []Finding {
	level := f.NamespaceLabels[podSecurityLabel]
	if level == "" || level == "privileged" {
		return nil
	}
	return []Finding{{
		Code: codePodSecurity, Severity: Problem,
		What:   fmt.Sprintf("The namespace %s enforces the Pod Security level %s, which refuses pods that use the node's network and directories.", Namespace, level),
		Action: fmt.Sprintf("Run: kubectl label --overwrite namespace %s %s=privileged", Namespace, podSecurityLabel),
	}}
}
