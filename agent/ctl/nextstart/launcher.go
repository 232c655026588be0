// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/vmipam"
)

// PredictLauncher returns the pod that KubeVirt would create from the template of a stopped VM, which has these addresses.
func PredictLauncher(vm types.NamespacedName, template metav1.ObjectMeta, spec guest.Spec, places []snapshot.Place) kube.Meta {
	pod := kube.Meta{Annotations: template.Annotations, Labels: map[string]string{"kubevirt.io": "virt-launcher"}, Launcher: &vmipam.Launcher{VMI: vm.Name}}
	maps.Copy(pod.Labels, template.Labels)
	for _, n := range spec.Networks {
		links := spec.ListLinks(func(i guest.Interface) bool { return i.Name == n.Name && i.State != "absent" })
		if n.Multus == nil || len(links) == 0 {
			continue
		}
		for _, selected := range multus.ParseNetworks(n.Multus.NetworkName, vm.Namespace) {
			selected.Interface = links[0]
			if i := slices.IndexFunc(places, func(at snapshot.Place) bool { return slices.Contains(links, at.Slot.Active.IfName) }); i >= 0 {
				selected.Interface = places[i].Slot.Active.IfName
			}
			if n.Multus.Default {
				pod.FirstNetwork = append(pod.FirstNetwork, selected)
			} else {
				pod.Networks = append(pod.Networks, selected)
			}
		}
	}
	return pod
}
