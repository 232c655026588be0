// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

const (
	calicoName  = "Calico"
	ciliumName  = "Cilium"
	flannelName = "Flannel"
)

const adviseKeeping = "To keep it, and use Allod only for secondary networks or Services, run preflight without --pod-network and --pod-cidr."

// knownPlugins has the names by which a CNI plugin's DaemonSet, one of its containers or its image is known.
// The first match counts: Canal contains both Calico and Flannel.
var knownPlugins = []struct {
	plugin string
	names  []string
}{
	{"Canal", []string{"canal", "rke2-canal"}},
	{calicoName, []string{"calico-node"}},
	{flannelName, []string{"flannel", "kube-flannel", "kube-flannel-ds"}},
	{ciliumName, []string{"cilium", "cilium-agent"}},
	{"kindnet", []string{"kindnet", "kindnetd"}},
	{"Weave Net", []string{"weave-net"}},
	{"Antrea", []string{"antrea-agent"}},
	{"kube-router", []string{"kube-router"}},
	{"Kube-OVN", []string{"kube-ovn-cni"}},
	{"OVN-Kubernetes", []string{"ovnkube-node"}},
	{"Amazon VPC CNI", []string{"aws-node"}},
	{"Azure CNI", []string{"azure-cns"}},
}

// auxiliaryPlugins are parts of the names of DaemonSets that mount the CNI directory, but are not the pod network.
var auxiliaryPlugins = []string{"multus", "whereabouts", "istio", "linkerd", "sriov"}

// checkOtherPlugins returns a problem for each CNI plugin that is known to run. Without one it warns of the
// signs of an unknown or a removed plugin.
func (f ClusterFacts) checkOtherPlugins(d distribution) []Finding {
	if plugin := f.findRemovedPlugin(d); plugin != "" {
		return []Finding{newRemovedPluginFinding(plugin, "The command below replaces that configuration. Then reboot each node; see docs/install.md#replace-another-cni-plugin. "+
			"If the plugin runs outside a pod and is to stay, run preflight with --pod-network=false instead.")}
	}
	found, suspects := f.findOtherPlugins(d)
	if len(found) > 0 || f.isInstalled() {
		return found
	}
	return f.checkSignsOfOtherPlugin(suspects)
}

// findOtherPlugins returns a problem for each known CNI plugin, and the names of the DaemonSets that may be an unknown one.
func (f ClusterFacts) findOtherPlugins(d distribution) (found []Finding, suspects []string) {
	if d.hasBuiltInFlannel {
		found = append(found, Finding{
			Code: codeOtherCNIPlugin, Severity: Problem,
			What:   "The Flannel that is built into k3s is on, and pods would keep its network.",
			Action: adviseKeeping + fmt.Sprintf(" To replace it, %s and run preflight again: k3s then uses other CNI directories.", d.disableCNI),
		})
	}
	for _, set := range f.DaemonSets {
		name := set.Namespace + "/" + set.Name
		switch plugin := recognizePlugin(set); {
		case isAllod(set), set.DeletionTimestamp != nil:
		case plugin != "":
			found = append(found, Finding{
				Code: codeOtherCNIPlugin, Severity: Problem,
				What:   fmt.Sprintf("The CNI plugin %s is installed (DaemonSet %s), and pods would keep its network.", plugin, name),
				Action: adviseReplacement(plugin, d, f.Program),
			})
		case mayBePodNetwork(set):
			suspects = append(suspects, name)
		}
	}
	return found, suspects
}

func (f ClusterFacts) hasPlugin(plugin string) bool {
	return slices.ContainsFunc(f.DaemonSets, func(set appsv1.DaemonSet) bool { return recognizePlugin(set) == plugin })
}

// checkSignsOfOtherPlugin warns of an unknown or a removed CNI plugin. suspects are the names of the DaemonSets
// that mount the CNI configuration directory.
func (f ClusterFacts) checkSignsOfOtherPlugin(suspects []string) []Finding {
	const replace = "add --set agent.settings.ALLOD_REPLACE=true, and restart the pods afterwards. " +
		adviseKeeping
	if len(suspects) > 0 {
		return []Finding{{
			Code: codeOtherCNIPlugin, Severity: Warning,
			What:   fmt.Sprintf("The directory of the CNI configurations is mounted by DaemonSet %s, which may be another CNI plugin.", plaintext.FirstFew(suspects)),
			Action: "If it is the pod network, remove it, " + replace,
		}}
	}
	// A kubelet reports Ready only after its container runtime has found a CNI configuration.
	ready := formatNodeNames(f.listLinuxNodes(), isReady)
	if ready != "" {
		return []Finding{{
			Code: codeLeftoverCNIConfiguration, Severity: Warning,
			What:   fmt.Sprintf("These nodes are Ready, so they have a CNI configuration already: %s. If it is that of another CNI plugin, pods would keep using it.", ready),
			Action: "To replace it, " + replace,
		}}
	}
	return nil
}

func adviseReplacement(plugin string, d distribution, program problem.Program) string {
	advice := adviseKeeping + " To replace it, remove it and run preflight with --pod-network."
	if d.disableCNI != "" {
		advice += fmt.Sprintf(" To keep %s from installing a CNI plugin, %s.", d.name, d.disableCNI)
	}
	if plugin == flannelName {
		advice += fmt.Sprintf(` To keep the running pods, use the values below and "%s migrate"; see docs/migrate.md#flannel.`, program)
	}
	return advice
}

// recognizePlugin returns the name of the CNI plugin that a DaemonSet runs, or "".
func recognizePlugin(set appsv1.DaemonSet) string {
	names := []string{set.Name}
	for _, c := range set.Spec.Template.Spec.Containers {
		image, _, _ := strings.Cut(c.Image, "@")
		image, _, _ = strings.Cut(path.Base(image), ":")
		names = append(names, c.Name, image)
	}
	for _, known := range knownPlugins {
		if slices.ContainsFunc(names, func(name string) bool { return slices.Contains(known.names, name) }) {
			return known.plugin
		}
	}
	return ""
}

// mayBePodNetwork reports whether a DaemonSet mounts the CNI configuration directory, and is not one of
// auxiliaryPlugins.
func mayBePodNetwork(set appsv1.DaemonSet) bool {
	isAuxiliary := slices.ContainsFunc(auxiliaryPlugins, func(part string) bool { return strings.Contains(set.Name, part) })
	return !isAuxiliary && len(listConfDirs(set)) > 0
}
