// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"fmt"
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Machine is a VM or a pod on the network shop/lan, whose pool is 192.168.0.0/16.
type Machine struct {
	Name string
	IsVM bool
	// IsStopped says that the VM has no instance.
	IsStopped bool
	// MAC is the fixed MAC address, and ReportedMAC the one in the status.
	MAC, ReportedMAC string
	// IP is recorded for the machine, in a block of its own, unless it is "".
	IP          string
	Annotations map[string]string
}

// PutFleetLAN adds the pool and the network "lan", and the IPReservation "fleet". Each host is "NAME MAC IP".
func (s *Server) PutFleetLAN(hosts ...string) {
	s.putPool("lan", "192.168.0.0/16", pool.Spec{BlockSize: 32, AssignmentMode: pool.Manual})
	s.PutNetwork("lan", "bridge", "lan")
	r := pool.Reservation{Name: "fleet"}
	for _, host := range hosts {
		words := strings.Fields(host)
		r.Hosts = append(r.Hosts, pool.MACReservation{Name: words[0], MAC: words[1], Addrs: []netip.Addr{netip.MustParseAddr(words[2])}})
	}
	if len(hosts) > 0 {
		s.Put(v1alpha1.FromReservation(r))
	}
}

// PutMachine stores the objects and the record of a machine on node n0.
func (s *Server) PutMachine(m Machine) { s.putMachine("", "lan", m) }

// putMachine is PutMachine for a network and its pool of the same name.
func (s *Server) putMachine(space, network string, m Machine) {
	podName, link := m.Name, "net1"
	if m.IsVM {
		podName, link = "virt-launcher-"+m.Name, LinkOfLAN
	}
	pod := newPod(podName, "n0", "", func(p *corev1.Pod) {
		p.Status.Phase, p.Annotations = corev1.PodRunning, map[string]string{
			multus.NetworksKey: fmt.Sprintf(`[{"name":%q,"interface":%q,"mac":%q}]`, network, link, m.MAC),
			multus.StatusKey:   fmt.Sprintf(`[{"name":"shop/%s","interface":%q,"mac":%q,"ips":[%q]}]`, network, link, m.ReportedMAC, m.IP),
		}
		for key, value := range m.Annotations {
			p.Annotations[key] = value
		}
	})
	line := strings.NewReplacer("net=net", "net="+network, "eth0", link).Replace(podLine(0, podName, "n0"))
	if m.IsVM {
		s.putVMObjects(network, m, pod)
		line = strings.Replace(line, "type=workload", fmt.Sprintf("type=vm vm=%s vmuid=vm-%[1]s vmi=vmi-%[1]s", m.Name), 1)
	}
	if m.IsStopped {
		line = fmt.Sprintf("0 allocated lan.shop-%s 5 type=vm net=lan pod=shop/ if=%s vm=%[1]s vmuid=vm-%[1]s", m.Name, link)
	} else {
		s.Put(pod)
	}
	if m.IP != "" {
		s.putBlock(space, network, m.IP+"/32", block.Host("n0"), line)
	}
}

// putVMObjects stores the VirtualMachine and its instance, and makes pod their launcher.
func (s *Server) putVMObjects(network string, m Machine, pod *corev1.Pod) {
	var annotations []string
	for key, value := range m.Annotations {
		annotations = append(annotations, fmt.Sprintf("%q: %q", key, value))
	}
	spec := fmt.Sprintf(`{networks: [{name: lan, multus: {networkName: %s}}], domain: {devices: {interfaces: [{name: lan, bridge: {}, macAddress: %q}]}}}`, network, m.MAC)
	s.PutYAML(fmt.Sprintf(`apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: %s, uid: vm-%[1]s},
		spec: {template: {metadata: {annotations: {%s}}, spec: %s}}`, m.Name, strings.Join(annotations, ", "), spec))
	if m.IsStopped {
		return
	}
	s.PutYAML(fmt.Sprintf(`apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, metadata: {namespace: shop, name: %s, uid: vmi-%[1]s,
		ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachine, name: %[1]s, uid: vm-%[1]s, controller: true}]},
		spec: %s, status: {phase: Running, nodeName: n0, interfaces: [{name: lan, mac: %q}]}`, m.Name, spec, m.ReportedMAC))
	launcher := NewLauncher(pod.Name, "n0", "")
	pod.Labels, pod.OwnerReferences = launcher.Labels, launcher.OwnerReferences
	pod.Labels[guest.InstanceLabel] = "vmi-" + m.Name
	pod.OwnerReferences[0].Name, pod.OwnerReferences[0].UID = m.Name, types.UID("vmi-"+m.Name)
}

// PutGuestInSpace adds a running VM whose network and pool 10.80.0.0/24 are named after an address space. It has 10.80.0.100 there.
// A stopped one has no record.
func (s *Server) PutGuestInSpace(space string, m Machine) {
	s.putPool(space, "10.80.0.0/24", pool.Spec{BlockSize: 32, AssignmentMode: pool.Manual, AddressSpace: space})
	s.PutBridge(space, fmt.Sprintf(`"ipam":{"type":"allod","addressSpace":%q,"ipv4Pools":[%[1]q]}`, space))
	m.IsVM, m.IP = true, ""
	if !m.IsStopped {
		m.IP = "10.80.0.100"
	}
	s.putMachine(space, space, m)
}
