// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"fmt"
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// PutVM adds the VM "db" to a healthy cluster. It runs on node n0 and has 10.64.99.2. PutVM returns its launcher, which
// a test can change and put again.
func (s *Server) PutVM() *corev1.Pod {
	s.PutYAML("apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: db, uid: vm-db}")
	s.PutInstance("masquerade: {}", `nodeName: n0, conditions: [{type: LiveMigratable, status: "True"}]`)
	pod := NewLauncher("virt-launcher-db-a", "n0", "10.64.99.2")
	s.Put(pod)
	s.Put(v1alpha1.FromHandle("net.shop-db", datastore.Handle{Addrs: []netip.Addr{netip.MustParseAddr(pod.Status.PodIP)}}))
	line := strings.NewReplacer("net.c-"+pod.Name, "net.shop-db", "type=workload", "type=vm vm=db vmuid=vm-db vmi=vmi-db").Replace(podLine(2, pod.Name, "n0"))
	s.putBlock("", "v4", "10.64.99.0/28", block.Host("n0"), line)
	return pod
}

// PutInstance stores the instance of the VM "db", with these fields of its only interface and of its status.
func (s *Server) PutInstance(ofInterface, status string) {
	s.PutYAML(fmt.Sprintf(`apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, metadata: {namespace: shop, name: db, uid: vmi-db,
		ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachine, name: db, uid: vm-db, controller: true}]},
		spec: {networks: [{name: default, pod: {}}], domain: {devices: {interfaces: [{name: default, %s}]}}}, status: {phase: Running, %s}`, ofInterface, status))
}

// NewLauncher returns a pod of the VM "db". Without an address it is pending.
func NewLauncher(name, node, address string) *corev1.Pod {
	return newPod(name, node, address, func(p *corev1.Pod) {
		p.Labels = map[string]string{"kubevirt.io": "virt-launcher", "kubevirt.io/created-by": "vmi-db", "app": "db"}
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "kubevirt.io/v1", Kind: "VirtualMachineInstance", Name: "db", UID: "vmi-db", Controller: new(true)}}
	})
}
