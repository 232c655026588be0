// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file reads the interfaces of the running pods that may have a MAC reservation, or a guest without a usable DNS server.

// machine is a running pod that runs a VM, or that names a MAC address.
type machine struct {
	nextstart.Pod
	hasClusterDNS bool
	interfaces    []nextstart.Interface
}

// describeMachine returns what the object of a running pod says.
func describeMachine(pod *corev1.Pod, networks []multus.Network) (m machine, isMachine bool) {
	namesMAC := slices.ContainsFunc(networks, func(n multus.Network) bool { return n.MAC != "" })
	if !isRunning(pod) || (!namesMAC && !vmipam.HasLauncherLabel(pod.Labels)) {
		return m, false
	}
	m.Namespace, m.Name, m.Meta = pod.Namespace, pod.Name, kube.PodStateOf(pod).Meta
	m.hasClusterDNS = DescribeDNS(pod.Spec.DNSPolicy, pod.Spec.DNSConfig).InheritedFrom == ClusterDNS
	return m, true
}

func (m machine) podName() string { return m.Namespace + "/" + m.Name }

// owner returns "VM" or "pod", and the NAMESPACE/NAME of that object.
func (m machine) owner() (kind, name string) {
	if l := m.Meta.Launcher; l != nil {
		return "VM", m.Namespace + "/" + l.VMI
	}
	return "pod", m.podName()
}

// mayLackDNS reports whether only the instance and the records can tell that the guest reaches its DNS server.
func (m machine) mayLackDNS() bool {
	return m.Meta.Launcher != nil && m.hasClusterDNS && len(m.Meta.Networks)+len(m.Meta.FirstNetwork) > 0
}

// selectMachines leaves out the machines for which no rule can have a finding, so that nothing is read for them.
func (f HealthFacts) selectMachines(all []machine) []machine {
	if cmp.Or(f.snapshot.err, f.pods.err, f.definitions.err) != nil {
		return nil
	}
	hasReservations := pool.HasMACReservations(f.snapshot.value.AllReservations())
	return slices.DeleteFunc(all, func(m machine) bool { return !hasReservations && !m.mayLackDNS() })
}

// readMachines returns those of f.machines that have IPs from Allod, with their interfaces. Of the launchers of a VM it keeps the
// one that runs the guest. It reads each of their namespaces once.
func (f HealthFacts) readMachines(ctx context.Context, c *store.Cluster) (all []machine, _ error) {
	if len(f.machines.value) == 0 {
		return nil, nil
	}
	places, namespaces := f.mapPlacesOfMachines(), map[string]kube.Meta{}
	live := listedDefinitions{c.Reader, f.definitions.value}
	reservations := nextstart.NewReservationIndex(f.snapshot.value)
	f.networks = f.parseNetworks()
	for _, m := range f.machines.value {
		own := places[m.runtimeUID()]
		if len(own) == 0 {
			continue
		}
		if l := m.Meta.Launcher; l != nil {
			if f.instances.err != nil {
				return nil, f.instances.err
			}
			m.VMI = f.instances.value[l.VMIUID].Instance
			if m.VMI.Node != m.Meta.Node || m.VMI.Finished {
				continue
			}
		}
		if _, isRead := namespaces[m.Namespace]; !isRead {
			ns, err := c.Reader.Namespace(ctx, m.Namespace)
			if kube.IsMissing(err) { // It was deleted with its pods just now.
				continue
			}
			if err != nil {
				return nil, err
			}
			namespaces[m.Namespace] = ns
		}
		node, _ := f.findNode(m.Meta.Node)
		m.Records, m.NamespaceMeta, m.Node = reservations.NarrowFor(m.Pod, own), namespaces[m.Namespace], pool.Node{Name: node.name, Labels: node.labels}
		if report := f.reports.value[node.name]; report != nil && f.networkOf(report).IsServed() {
			m.PodNetwork = new(f.networkOf(report).Request)
		}
		m.interfaces = m.ReadInterfaces(ctx, live, m.ReadNetworks(ctx, live), own)
		m.interfaces = slices.DeleteFunc(m.interfaces, func(i nextstart.Interface) bool { return i.IsAssumed || i.WhyUnknown != "" })
		all = append(all, m)
	}
	return all, nil
}

func (m machine) runtimeUID() string { return cmp.Or(m.Meta.ConfigHash(), m.Meta.UID) }

// mapPlacesOfMachines returns the addresses of f.machines, by runtimeUID.
func (f HealthFacts) mapPlacesOfMachines() map[string][]snapshot.Place {
	places := map[string][]snapshot.Place{}
	for _, m := range f.machines.value {
		places[m.runtimeUID()] = nil
	}
	isOfMachine := func(o block.Owner) bool {
		_, exists := places[o.PodUID]
		return exists && o.Claim == ""
	}
	for _, at := range f.snapshot.value.WhereInAllSpaces(func(s block.Slot) bool {
		return s.State == block.Allocated && (isOfMachine(s.Active) || isOfMachine(s.Alternate))
	}) {
		for _, o := range []block.Owner{at.Slot.Active, at.Slot.Alternate} {
			if isOfMachine(o) {
				places[o.PodUID] = append(places[o.PodUID], at)
			}
		}
	}
	return places
}

// listedDefinitions answers with the NetworkAttachmentDefinitions that have been listed already.
type listedDefinitions struct {
	podrequest.LiveReader
	all map[string]podnetwork.Network
}

// NetworkConfig implements podrequest.LiveReader.
func (l listedDefinitions) NetworkConfig(_ context.Context, n multus.Network) (string, error) {
	return l.all[n.Definition()].Config, nil
}
