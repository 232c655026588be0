// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"cmp"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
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

// LinkOf returns the link of the pod that has an address, or has had it last.
func LinkOf(at snapshot.Place) string { return cmp.Or(at.Slot.Active.IfName, vmipam.FirstInterface) }

// FollowRenames returns the addresses of a VM with the links that will have them. If the template has lost the interface of
// a reserved IP, the next start gives that interface's addresses to the one with the reserved MAC address.
func FollowRenames(records snapshot.Snapshot, template guest.Spec, places []snapshot.Place) []snapshot.Place {
	names, renamed := template.MapNames(), map[string]string{}
	for _, at := range places {
		if _, exists := names[LinkOf(at)]; exists || len(at.Slot.Sandboxes()) > 0 {
			continue
		}
		entries := pool.ListEntriesOfAddr(records.In(at.AddressSpace).Reservations, at.Addr)
		links := template.ListLinks(func(i guest.Interface) bool {
			mac, _ := pool.ParseMAC(i.MACAddress) // KubeVirt refuses a malformed one.
			return i.State != "absent" && slices.ContainsFunc(entries, func(e pool.MACEntry) bool { return e.MAC == mac })
		})
		hasOwnAddress := slices.ContainsFunc(places, func(other snapshot.Place) bool { return slices.Contains(links, LinkOf(other)) })
		if len(links) > 0 && !hasOwnAddress {
			renamed[LinkOf(at)] = links[0]
		}
	}
	places = slices.Clone(places)
	for n, at := range places {
		places[n].Slot.Active.IfName = cmp.Or(renamed[LinkOf(at)], at.Slot.Active.IfName)
	}
	return places
}
