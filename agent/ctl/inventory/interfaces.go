// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"cmp"
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file makes the rows of one pod or VM.

// nic is an interface as its user knows it.
type nic struct{ name, mac string }

// nics has the interfaces of a pod or VM by the link of the pod. That of a VM can have two names for its link.
type nics map[string]nic

// isAsked reports whether the question is about an owner with these interfaces and IPs.
func (q Question) isAsked(has nics, places []snapshot.Place) bool {
	for _, n := range has {
		if q.MACs.Has(n.mac) {
			return true
		}
	}
	return slices.ContainsFunc(places, func(at snapshot.Place) bool { return q.Addresses.Has(recordAt(at).Address) })
}

// add adds a row for each interface of an owner. of has the fields that they share, and spaces is a result of readSpaces.
func (r *reader) add(of view.InterfaceRow, has nics, places []snapshot.Place, sources map[record]choice.Source, spaces map[string]string) {
	rows := map[nic]*view.InterfaceRow{}
	findRow := func(n nic) *view.InterfaceRow {
		if rows[n] == nil {
			row := of
			row.Interface, row.MAC = n.name, n.mac
			rows[n] = &row
			if r.q.MACs.Has(n.mac) {
				r.byMAC[n.mac] = append(r.byMAC[n.mac], &row)
			}
		}
		return rows[n]
	}
	for link, n := range has {
		row := findRow(n)
		if space, isKnown := spaces[link]; isKnown {
			r.spaces[row] = space
		}
	}
	for _, at := range places {
		row := findRow(has[nextstart.LinkOf(at)])
		row.Addresses = append(row.Addresses, view.InterfaceAddress{Address: at.Addr, AddressSpace: at.AddressSpace, Source: sources[recordAt(at)]})
		r.byRecord[recordAt(at)], r.spaces[row] = row, at.AddressSpace
	}
}

// readSpaces returns the address spaces of a pod's networks by their links, if a MAC address may be in several spaces.
func (r *reader) readSpaces(ctx context.Context, pod kube.Meta) map[string]string {
	if len(r.q.MACs) == 0 || len(r.finders) == 1 {
		return nil
	}
	spaces := map[string]string{}
	for _, n := range (nextstart.Pod{Meta: pod}).ReadNetworks(ctx, r.sources).Known {
		spaces[n.IfName] = n.AddressSpace
	}
	return spaces
}

func (r *reader) takePlacesOfPod(pod kube.PodState) []snapshot.Place {
	name := ownerName{NamespacedName: types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}}
	return r.takePlaces(name, func(o block.Owner) bool { return pod.Is(o.PodUID) || (o.PodUID == "" && o.Node == pod.Node) })
}

// addPod adds a pod that is no launcher.
func (r *reader) addPod(ctx context.Context, p *corev1.Pod, pod kube.PodState) {
	places := r.takePlacesOfPod(pod)
	if len(places) == 0 && (pod.Terminal || len(r.q.MACs) == 0) {
		return
	}
	reported := kube.ReadReportedMACs(p.Annotations)
	links := append(slices.Collect(maps.Keys(reported)), vmipam.FirstInterface)
	for _, n := range pod.Networks {
		links = append(links, n.Interface)
	}
	for _, at := range places {
		links = append(links, nextstart.LinkOf(at))
	}
	has := nics{}
	for _, link := range links {
		has[link] = nic{link, cmp.Or(podrequest.FindMAC(link, pod.Meta, vmipam.Instance{}), reported[link])}
	}
	if !r.q.isAsked(has, places) {
		return
	}
	sources := r.sources.find(ctx, nextstart.Pod{Namespace: pod.Namespace, Name: pod.Name, Meta: pod.Meta}, places)
	r.add(view.InterfaceRow{Namespace: pod.Namespace, Pod: pod.Name, State: describePhase(string(p.Status.Phase))}, has, places, sources, r.readSpaces(ctx, pod.Meta))
}

// describePhase returns the state of a pod, or of the instance of a VM. Their phases have the same names.
func describePhase(phase string) string {
	switch corev1.PodPhase(phase) {
	case corev1.PodRunning:
		return owners.VMRunning
	case corev1.PodSucceeded, corev1.PodFailed:
		return owners.VMStopped
	case corev1.PodUnknown:
		return owners.VMUnknown
	}
	return owners.VMStarting
}

// addVM adds a VM as it runs, or else as its template describes it. Unless arePodsKnown, launchers may be missing.
func (r *reader) addVM(ctx context.Context, name types.NamespacedName, vm store.VM, launchers []kube.PodState, arePodsKnown bool) {
	state := owners.VMStopped
	if vm.InstanceUID != "" {
		state = describePhase(vm.InstanceStatus.Phase)
	}
	spec, reported := vm.InstanceSpec, map[string]string{}
	if state == owners.VMStopped && vm.UID != "" {
		spec = vm.Template.Spec
	} else {
		for _, i := range vm.InstanceStatus.Interfaces {
			reported[i.Name] = i.MAC
		}
	}
	has, fixed := nics{}, spec.MapMACs()
	for link, name := range spec.MapNames() {
		mac, _ := pool.ParseMAC(cmp.Or(fixed[link], reported[name])) // KubeVirt refuses a malformed one.
		has[link] = nic{name, mac}
	}
	places := r.takePlaces(ownerName{name, true}, func(o block.Owner) bool { return o.VMUID == vm.UID || o.VMUID == vm.InstanceUID })
	for _, pod := range launchers {
		places = append(places, r.takePlacesOfPod(pod)...)
	}
	if !r.q.isAsked(has, places) {
		return
	}

	places = nextstart.FollowRenames(r.sources.reservations.Narrow(nil, places), vm.Template.Spec, places)
	sources, withoutPod := map[record]choice.Source{}, slices.Clone(places)
	addSources := func(podName string, meta kube.Meta, of guest.Spec, places []snapshot.Place) {
		vmi := vmipam.Instance{UID: cmp.Or(vm.InstanceUID, vm.UID), MACs: of.MapMACs()}
		maps.Copy(sources, r.sources.find(ctx, nextstart.Pod{Namespace: name.Namespace, Name: podName, Meta: meta, VMI: vmi}, places))
	}
	for _, pod := range launchers {
		isOfPod := func(at snapshot.Place) bool { return !pod.Terminal && pod.Is(at.Slot.Active.PodUID) }
		addSources(pod.Name, pod.Meta, spec, slices.DeleteFunc(slices.Clone(places), func(at snapshot.Place) bool { return !isOfPod(at) }))
		withoutPod = slices.DeleteFunc(withoutPod, isOfPod)
	}
	if vm.UID != "" && (arePodsKnown || state == owners.VMStopped) {
		addSources(name.Name, nextstart.PredictLauncher(name, vm.Template.Metadata, vm.Template.Spec, withoutPod), vm.Template.Spec, withoutPod)
	}
	spaces := r.readSpaces(ctx, nextstart.PredictLauncher(name, vm.Template.Metadata, spec, nil))
	r.add(view.InterfaceRow{Namespace: name.Namespace, VM: name.Name, State: state}, has, places, sources, spaces)
}
