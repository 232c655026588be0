// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"fmt"
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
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

// LANGuest describes a VM in the namespace shop, whose interface "lan" is on the network of that name. It runs on node n0.
type LANGuest struct {
	Name, MAC     string
	Addrs         []string // of the pools that PutLAN stores; two guests need different blocks
	HasPodNetwork bool
}

// LinkOfLAN is KubeVirt's name for the launcher's link of the interface "lan".
const LinkOfLAN = "pod094a367b026"

// PutLAN stores the dual-stack bridge network "lan", with the pools "lan", which is 10.1.0.0/24 with this gateway, and "lan6".
func (s *Server) PutLAN(gateway string) {
	s.putPool("lan", "10.1.0.0/24", pool.Spec{BlockSize: 28, AssignmentMode: pool.Manual, Gateway: pool.Gateway{Addr: netip.MustParseAddr(gateway)}})
	s.putPool("lan6", "fd00:1::/120", pool.Spec{BlockSize: 124, AssignmentMode: pool.Manual})
	s.PutBridge("lan", `"ipam":{"type":"allod","ipv4Pools":["lan"],"ipv6Pools":["lan6"]}`)
}

// PutBridge stores a network of the bridge plugin with these further fields.
func (s *Server) PutBridge(name, fields string) {
	s.PutYAML(`apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: ` + name + `},
		spec: {config: '{"cniVersion":"1.0.0","type":"bridge",` + fields + `}'}`)
}

// PutLANGuest stores the VM with its instance, launcher and records. It returns the launcher, which a test can change and put again.
func (s *Server) PutLANGuest(g LANGuest) *corev1.Pod {
	networks, interfaces := "{name: lan, multus: {networkName: lan}}", fmt.Sprintf("{name: lan, bridge: {}, macAddress: %q}", g.MAC)
	if g.HasPodNetwork {
		networks, interfaces = networks+", {name: default, pod: {}}", interfaces+", {name: default, masquerade: {}}"
	}
	spec := "spec: {networks: [" + networks + "], domain: {devices: {interfaces: [" + interfaces + "]}}}"
	pod := NewLauncher("virt-launcher-"+g.Name+"-a", "n0", "172.30.0.2")
	pod.OwnerReferences[0].Name, pod.OwnerReferences[0].UID = g.Name, types.UID("vmi-"+g.Name)
	pod.Annotations = map[string]string{
		multus.NetworksKey: fmt.Sprintf(`[{"name": "lan", "interface": %q, "mac": %q}]`, LinkOfLAN, g.MAC),
		multus.StatusKey:   fmt.Sprintf(`[{"name": "shop/lan", "interface": %q, "ips": ["%s"]}]`, LinkOfLAN, strings.Join(g.Addrs, `", "`)),
	}
	s.Put(pod)
	s.PutYAML(fmt.Sprintf("apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: %s, uid: vm-%[1]s}, spec: {template: {%s}}", g.Name, spec))
	s.PutYAML(fmt.Sprintf(`apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, metadata: {namespace: shop, name: %s, uid: vmi-%[1]s,
		ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachine, name: %[1]s, uid: vm-%[1]s, controller: true}]},
		%s, status: {phase: Running, nodeName: n0, activePods: {%s: n0}}`, g.Name, spec, pod.UID))
	s.PutOnLAN("lan.shop-"+g.Name, fmt.Sprintf("type=vm vm=%s vmuid=vm-%[1]s vmi=vmi-%[1]s net=lan pod=shop/%s uid=%s cid=c if=%s node=n0", g.Name, pod.Name, pod.UID, LinkOfLAN), g.Addrs...)
	return pod
}

// PutOnLAN records addresses of the pools of PutLAN. Each replaces its whole block.
func (s *Server) PutOnLAN(handle, owner string, addrs ...string) {
	var h datastore.Handle
	for _, text := range addrs {
		addr, poolName := netip.MustParseAddr(text), "lan"
		if addr.Is6() {
			poolName = "lan6"
		}
		h.Addrs = append(h.Addrs, addr)
		s.PutBlock(poolName, netip.PrefixFrom(addr, addr.BitLen()-4).Masked().String(), fmt.Sprintf("%d allocated %s 5 %s", addr.As16()[15]%16, handle, owner))
	}
	s.Put(v1alpha1.FromHandle(block.HandleID(handle), h))
}
