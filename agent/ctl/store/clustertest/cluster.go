// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Sizes are the numbers of ordinary nodes at which tests compare what a command reads.
var Sizes = [2]int{60, 120}

// NewCluster returns a server with n ordinary nodes. Node "node-I" has the block 10.64.I.0/28, and in it the address
// 10.64.I.2 of its pod "web-I". The odd cases are described where they are added.
func NewCluster(t testing.TB, n int) *Server {
	s := NewServer(t)
	s.Put(&corev1.Namespace{TypeMeta: coreType("Namespace"), ObjectMeta: metav1.ObjectMeta{Name: "shop"}})
	config := datastore.ConfigDefaults()
	config.NodeNetwork, config.IPCooldown = datastore.NetworkEnabled, 20*time.Minute
	s.Put(v1alpha1.FromConfig(config))
	gateway := pool.Gateway{First: true}
	s.putPool("v4", "10.64.0.0/16", pool.Spec{BlockSize: 28, Gateway: gateway, VXLANMode: pool.Always})
	s.putPool("second", "10.65.0.0/24", pool.Spec{BlockSize: 28, AssignmentMode: pool.Manual})
	s.putPool("tiny", "10.66.0.0/30", pool.Spec{BlockSize: 30, Gateway: gateway, AssignmentMode: pool.Manual})
	s.putPool("services", "192.0.2.0/24", pool.Spec{BlockSize: 28, AllowedUses: []pool.Use{pool.UseLoadBalancer}})
	s.putPool("blue", "10.64.0.0/24", pool.Spec{BlockSize: 29, AddressSpace: "blue"})
	for i := range n {
		node, pod := fmt.Sprint("node-", i), fmt.Sprint("web-", i)
		s.PutNode(node, i)
		s.putPod(pod, node, fmt.Sprintf("10.64.%d.2", i), nil)
		s.putBlock("", "v4", fmt.Sprintf("10.64.%d.0/28", i), block.Host(node), podLine(2, pod, node))
	}

	// Addresses in the block of node-1: one is borrowed, one cools down, and one is leaked. The pod "moved" has a
	// leaked one from an earlier pod of its name, and "restarted" one from an earlier sandbox.
	s.putPod("borrower", "node-2", "10.64.200.1", nil)
	s.putPod("moved", "node-2", "10.64.201.1", func(p *corev1.Pod) { p.GenerateName = "" })
	s.putPod("restarted", "node-1", "10.64.202.1", nil)
	s.putBlock("", "v4", "10.64.200.0/28", block.Host("node-1"), podLine(1, "borrower", "node-2"), podLine(3, "leaked", "node-1"),
		strings.Replace(podLine(4, "restarted", "node-1"), " 5 ", " 4 ", 1),
		"2 cooling - 5 type=workload released="+time.Now().UTC().Format(time.RFC3339)+" last=net.c net=net pod=shop/ended node=node-3")
	s.putBlock("", "v4", "10.64.201.0/28", block.Host("node-2"), podLine(1, "moved", "node-2"))
	s.putBlock("", "v4", "10.64.202.0/28", block.Host("node-1"), strings.ReplaceAll(podLine(1, "restarted", "node-1"), "c-restarted", "c-new"))
	s.putBlock("", "v4", "10.64.203.0/28", block.Host("node-3"), strings.Replace(podLine(1, "moved", "node-3"), string(uidOf("moved")), string(uidOf("earlier")), 1))
	// A block of another size overlaps that of node-4, and one block is in no pool.
	s.putBlock("", "v4", "10.64.4.0/26", block.Host("node-5"), podLine(2, "twin", "node-5"), podLine(40, "wide", "node-5"))
	s.putBlock("", "gone", "10.99.0.0/27", block.Host("node-5"), podLine(1, "stray", "node-5"))
	// A deleted node keeps its tunnel address for a pod in another block.
	s.putPod("survivor", "deleted", "10.64.205.1", nil)
	s.putBlock("", "v4", "10.64.204.0/28", block.Host("deleted"), "1 allocated vxlan-tunnel-addr-deleted 5 type=vxlanTunnelAddress node=deleted")
	s.putBlock("", "v4", "10.64.205.0/28", block.Host("node-6"), podLine(1, "survivor", "deleted"))
	// A program has given one handle to a deleted pod and to a running pod on another node.
	s.putPod("sibling", "node-8", "10.65.0.17", nil)
	s.putBlock("", "second", "10.65.0.0/28", block.Host("node-7"), strings.Replace(podLine(1, "dead", "node-7"), "net.c-dead", "shared", 1))
	s.putBlock("", "second", "10.65.0.16/28", block.Host("node-8"), strings.Replace(podLine(1, "sibling", "node-8"), "net.c-sibling", "shared", 1))
	// Two address spaces have the address of web-0 too, and the second has no pool.
	s.putBlock("blue", "blue", "10.64.0.0/29", block.Host("node-9"), podLine(2, "web-9", "node-9"))
	s.putBlock("lost", "lost", "10.64.0.0/28", block.Host("node-9"), podLine(2, "lost", "node-9"))
	// Two pods use an address without a record, and a sticky address waits for its pod.
	s.putPod("squatter", "node-10", "10.64.11.9", nil)
	s.putBlock("", "v4", "10.64.206.0/28", block.Affinity{}, "1 allocated shop.db-0 5 type=sticky net=net pod=shop/db-0 if=eth0 keeper=StatefulSet.apps/db retention=Retain")
	s.putPod("intruder", "node-10", "10.64.11.2", nil)
	// A stopped VM has an address.
	s.putBlock("", "v4", "10.64.207.0/28", block.Host("node-11"), "1 allocated net.shop-guest 5 type=vm net=net pod=shop/ if=eth0 vm=guest vmuid="+string(uidOf("guest")))
	// A block was created by hand, without labels or an affinity. It has a second address of web-15.
	s.Put(&v1alpha1.IPAMBlock{
		TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.APIVersion, Kind: v1alpha1.KindBlock}, ObjectMeta: metaOf("", "10-64-208-0-28"),
		Spec: v1alpha1.IPAMBlockSpec{
			Format: 1, CIDR: "10.64.208.0/28", Affinity: "host:node-15", Sequence: "5", Queue: "1-15", Slots: []string{podLine(0, "web-15", "node-15")},
		},
	})
	// Pods wait: on a node with a block, on a new node, for a used address, and for a full pool.
	s.PutNode("new", 250)
	s.Put(newAgent("new"))
	s.Put(newAgent("node-12"))
	s.putPod("waits", "node-12", "", nil)
	s.putPod("first", "new", "", nil)
	s.putPod("static", "node-12", "", func(p *corev1.Pod) { p.Annotations = map[string]string{annotation.AddrsKey: `["10.64.13.2"]`} })
	s.putPod("crowded", "node-12", "", func(p *corev1.Pod) { p.Annotations = map[string]string{annotation.IPv4PoolsKey: `["tiny"]`} })
	s.putBlock("", "tiny", "10.66.0.0/30", block.Host("node-14"), podLine(1, "a", "node-14"), podLine(2, "b", "node-14"))
	s.putServices()
	return s
}

// putServices adds the Service "front" with 192.0.2.1, and the address 192.0.2.2 of the deleted Service "old".
func (s *Server) putServices() {
	front := &corev1.Service{TypeMeta: coreType("Service"), ObjectMeta: metaOf("shop", "front")}
	front.Spec.Type = corev1.ServiceTypeLoadBalancer
	front.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "192.0.2.1"}}
	s.Put(front)
	var lines []string
	for i, name := range []string{"front", "old"} {
		handle := ipam.ServiceHandle(block.Owner{Namespace: "shop", Service: name, ServiceUID: string(uidOf(name))})
		lines = append(lines, fmt.Sprintf("%d allocated %s 5 type=loadBalancer pod=shop/ svc=%s svcuid=%s", i+1, handle, name, uidOf(name)))
		s.Put(v1alpha1.FromHandle(handle, datastore.Handle{Addrs: []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)})}}))
	}
	s.putBlock("", "services", "192.0.2.0/28", block.Affinity{}, lines...)
}

func coreType(kind string) metav1.TypeMeta { return metav1.TypeMeta{APIVersion: "v1", Kind: kind} }

func uidOf(name string) types.UID {
	sum := sha256.Sum256([]byte(name))
	return types.UID(fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16]))
}

func metaOf(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, UID: uidOf(name)}
}

func podLine(ordinal int, pod, node string) string {
	return fmt.Sprintf("%d allocated net.c-%s 5 type=workload since=2020-01-01T00:00:00Z net=net pod=shop/%[2]s uid=%s cid=c-%[2]s if=eth0 node=%[4]s", ordinal, pod, uidOf(pod), node)
}

func (s *Server) putPool(name, cidr string, spec pool.Spec) {
	spec.CIDR = netip.MustParsePrefix(cidr)
	p := pool.Pool{Name: name, UID: string(uidOf(name)), Generation: 1, Spec: spec.WithDefaults()}
	o := v1alpha1.FromPool(pool.DecideStatus([]pool.Pool{p}, nil)[0])
	o.UID = uidOf(name)
	s.Put(o)
}

// PutNode adds a Node with the address 172.16.0.I, and its TunnelEndpoint, which it returns.
func (s *Server) PutNode(name string, i int) *v1alpha1.TunnelEndpoint {
	node, e := newNode(name, i)
	s.Put(node)
	s.Put(e)
	return e
}

func newNode(name string, i int) (*corev1.Node, *v1alpha1.TunnelEndpoint) {
	address := fmt.Sprint("172.16.0.", i)
	node := &corev1.Node{TypeMeta: coreType("Node"), ObjectMeta: metaOf("", name), Status: corev1.NodeStatus{
		Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: address}},
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
	}}
	e := &v1alpha1.TunnelEndpoint{
		TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.APIVersion, Kind: v1alpha1.KindTunnelEndpoint}, ObjectMeta: metaOf("", name),
		Spec: v1alpha1.TunnelEndpointSpec{NodeUID: string(uidOf(name)), UnderlayAddress: address, Tunnels: []string{"vxlan"}, VTEPMAC: fmt.Sprintf("66:00:00:00:00:%02x", i)},
	}
	return node, e
}

// putPod adds a pod with a generated name. Without an address it is pending.
func (s *Server) putPod(name, node, address string, change func(*corev1.Pod)) {
	s.Put(newPod(name, node, address, change))
}

func newPod(name, node, address string, change func(*corev1.Pod)) *corev1.Pod {
	p := &corev1.Pod{TypeMeta: coreType("Pod"), ObjectMeta: metaOf("shop", name), Spec: corev1.PodSpec{NodeName: node}}
	p.GenerateName, p.Status.Phase = name[:1], corev1.PodPending
	if address != "" {
		p.Status = corev1.PodStatus{Phase: corev1.PodRunning, PodIP: address, PodIPs: []corev1.PodIP{{IP: address}}}
	}
	if change != nil {
		change(p)
	}
	return p
}

// newAgent returns the pod of a running agent.
func newAgent(node string) *corev1.Pod {
	return newPod("agent-"+node, node, "172.16.1.1", func(p *corev1.Pod) {
		p.Labels = map[string]string{nodepod.NameLabel: "allod", nodepod.ComponentLabel: nodepod.OfAgent}
		p.Spec.HostNetwork, p.Spec.Containers = true, []corev1.Container{{Name: "agent"}}
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "agent", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	})
}

// putBlock adds a block whose other addresses are free, and its affinity.
func (s *Server) putBlock(space, poolName, cidr string, owner block.Affinity, lines ...string) {
	prefix := netip.MustParsePrefix(cidr)
	var queue []string
	for ordinal := range 1 << (prefix.Addr().BitLen() - prefix.Bits()) {
		if !strings.Contains("\n"+strings.Join(lines, "\n"), fmt.Sprintf("\n%d ", ordinal)) {
			queue = append(queue, fmt.Sprint(ordinal))
		}
	}
	b, err := block.Decode(block.Wire{Format: 1, CIDR: cidr, Affinity: owner.String(), Sequence: "5", Queue: strings.Join(queue, ","), Slots: lines})
	s.must(err)
	put := func(typeMeta *metav1.TypeMeta, o metav1.Object) {
		o.SetUID(uidOf(space + o.GetName()))
		if space != "" {
			typeMeta.Kind = v1alpha1.KindInSpace(typeMeta.Kind)
			o.SetName(v1alpha1.NameInSpace(space, o.GetName()))
			o.GetLabels()[v1alpha1.LabelAddressSpace] = space
		}
		s.Put(o)
	}
	stored := v1alpha1.FromBlock(b.Relabel(poolName, nil))
	put(&stored.TypeMeta, stored)
	if !owner.IsZero() {
		a := v1alpha1.FromAffinity(datastore.AffinityKey{Owner: owner, CIDR: prefix}, datastore.Affinity{State: datastore.Confirmed, Pool: poolName, BlockSeq: 1})
		put(&a.TypeMeta, a)
	}
}
