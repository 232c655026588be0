// SPDX-License-Identifier: Apache-2.0

package preflight

// This file checks what policy engines and the authors of networks have put into the cluster.

import (
	"fmt"
	"maps"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/webhooks"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/plaintext"
)

func (f ClusterFacts) checkWebhooks(isPodNetwork bool) (found []Finding) {
	needsAllod := func(pod *corev1.Pod) bool {
		return isPodNetwork || slices.ContainsFunc(multus.ParseNetworks(pod.Annotations[multus.NetworksKey], pod.Namespace), func(n multus.Network) bool {
			return f.Networks[n.Definition()].IPAM == podnetwork.Allod
		})
	}
	for _, w := range f.Webhooks {
		if w.CanDeadlock(needsAllod) {
			found = append(found, Finding{Code: webhooks.Code, Severity: Warning, What: w.Describe(), Action: catalog.Find(webhooks.Code).Remedy + " " + w.Exempt().String()})
		}
	}
	return found
}

// checkNetworkPaths names the paths that only a node's own files or settings could allow.
func (f ClusterFacts) checkNetworkPaths(d distribution) (found []Finding) {
	node := hostpaths.Installation{ConfDir: d.confDir, Own: []hostpaths.Path{
		{Key: hostpaths.AgentBinary, Value: path.Join(d.binDir, "allod-agent")},
		{Key: hostpaths.Kubeconfig, Value: path.Join(d.confDir, "allod.d/kubeconfig")},
		{Key: hostpaths.ReadyFile, Value: "/run/allod/network-ready"},
	}}
	node.Allowed, _ = hostpaths.ParseSetting(f.ConfigMaps["allod"][hostpaths.Setting]) // the installation refuses an invalid one
	for _, name := range slices.Sorted(maps.Keys(f.Networks)) {
		for _, s := range f.Networks[name].Paths {
			for _, p := range slices.DeleteFunc(slices.Clone(s.Paths), node.Allows) {
				code, effect := codeNetworkPathReplaced, "Allod uses its own path instead"
				if s.IsEmbedded && p.Key == hostpaths.Store {
					code, effect = codeNetworkStoreRefused, "its pods get no IP"
				}
				found = append(found, Finding{
					Code: code, Severity: Warning,
					What:   fmt.Sprintf("Network %s sets ipam.%s. Unless a node's CNI directory or settings name that path, %s.", name, p.Key, effect),
					Action: fmt.Sprintf("Remove the key. Only if every network may use the path as root, add %s to the agents' setting %s.", plaintext.Argument(p.String()), hostpaths.Setting),
				})
			}
		}
	}
	return found
}
