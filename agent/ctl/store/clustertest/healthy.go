// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// NodeObjects has the objects of one node. A test changes them, or sets some to nil, before it puts them.
type NodeObjects struct {
	Node         *corev1.Node
	Agent, Proxy *corev1.Pod
	Report       *v1alpha1.NodeReport
	Endpoint     *v1alpha1.TunnelEndpoint
}

// PodNetwork is the network configuration in the reports of healthy nodes.
const PodNetwork = `{"name":"net","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"type":"allod"}}]}`

// NewHealthyCluster returns a server with the pools v4 and tiny, and a collector. Each of the nodes n0, n1 and so on
// probes all others, and has a block with the address of its pod web-0, web-1 and so on. The test must put the nodes.
func NewHealthyCluster(t testing.TB, count int) (s *Server, nodes []*NodeObjects) {
	s = NewServer(t)
	s.Put(&corev1.Namespace{TypeMeta: coreType("Namespace"), ObjectMeta: metav1.ObjectMeta{Name: "shop"}})
	settings := datastore.ConfigDefaults()
	settings.NodeNetwork = datastore.NetworkEnabled
	s.Put(v1alpha1.FromConfig(settings))
	s.PutPool("v4", func(*pool.Spec) {})
	s.putPool("tiny", "10.66.0.0/30", pool.Spec{BlockSize: 30, Gateway: pool.Gateway{First: true}, AssignmentMode: pool.Manual})
	s.PutCollector(time.Now())
	for i := range count {
		name := fmt.Sprint("n", i)
		n := &NodeObjects{Agent: newAgent(name), Proxy: newAgent(name)}
		n.Node, n.Endpoint = newNode(name, i)
		n.Proxy.ObjectMeta = metaOf(metav1.NamespaceSystem, "proxy-"+name)
		n.Proxy.Labels = map[string]string{"k8s-app": "kube-proxy"}
		n.Report = &v1alpha1.NodeReport{
			TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.APIVersion, Kind: v1alpha1.KindNodeReport}, ObjectMeta: metaOf("", name),
			Status: v1alpha1.NodeReportStatus{PodUID: string(n.Agent.UID), Features: []string{v1alpha1.FeatureProbes}, CNI: v1alpha1.CNIReport{Config: PodNetwork}},
		}
		for _, condition := range []string{v1alpha1.ConditionAgentHealthy, v1alpha1.ConditionCNIConfigured} {
			n.Report.Status.Conditions = append(n.Report.Status.Conditions, metav1.Condition{Type: condition, Status: metav1.ConditionTrue})
		}
		for peer := range count {
			if peer != i {
				n.Report.Status.Paths = append(n.Report.Status.Paths, v1alpha1.PathProbe{Peer: fmt.Sprint("n", peer), Via: "vxlan", Result: v1alpha1.PathOK})
			}
		}
		pod := fmt.Sprint("web-", i)
		s.putPod(pod, name, fmt.Sprintf("10.64.%d.2", i), nil)
		s.putBlock("", "v4", fmt.Sprintf("10.64.%d.0/28", i), block.Host(name), podLine(2, pod, name))
		nodes = append(nodes, n)
	}
	return s, nodes
}

// PutNodes stores the objects of the nodes.
func (s *Server) PutNodes(nodes []*NodeObjects) {
	for _, n := range nodes {
		for _, o := range []metav1.Object{n.Node, n.Agent, n.Proxy, n.Report, n.Endpoint} {
			if !reflect.ValueOf(o).IsNil() {
				s.Put(o)
			}
		}
	}
}

// PutPool stores a changed default pool of a healthy cluster.
func (s *Server) PutPool(name string, change func(*pool.Spec)) {
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.64.0.0/16"), BlockSize: 28, Gateway: pool.Gateway{First: true}, VXLANMode: pool.Always, NATOutgoing: true}
	change(&spec)
	s.putPool(name, spec.CIDR.String(), spec)
}

// PutBlock stores a block of node n0 with these slots.
func (s *Server) PutBlock(poolName, cidr string, lines ...string) {
	s.putBlock("", poolName, cidr, block.Host("n0"), lines...)
}

// FillTinyPool gives the addresses of the pool tiny to two pods of node n0.
func (s *Server) FillTinyPool() {
	s.putPod("a", "n0", "10.66.0.1", nil)
	s.putPod("b", "n0", "10.66.0.2", nil)
	s.putBlock("", "tiny", "10.66.0.0/30", block.Host("n0"), podLine(1, "a", "n0"), podLine(2, "b", "n0"))
}

// Withhold lets the pod "reporter" on node n1 report addresses, each on a network of its own, and withholds them. The pods "unscheduled"
// and "unstarted" have copies of its annotation.
func (s *Server) Withhold(addresses ...string) {
	r := pool.Reservation{Name: withheld.ReservationName("")}
	var networks, status []string
	for i, a := range addresses {
		networks = append(networks, "lan")
		status = append(status, fmt.Sprintf(`{"name":"shop/lan","interface":"net%d","ips":[%q]}`, i+1, a))
		r.CIDRs = append(r.CIDRs, netip.MustParsePrefix(a+"/32"))
	}
	s.Put(v1alpha1.FromReservation(r))
	annotate := func(p *corev1.Pod) {
		p.Annotations = map[string]string{multus.NetworksKey: strings.Join(networks, ","), multus.StatusKey: "[" + strings.Join(status, ",") + "]"}
	}
	s.putPod("reporter", "n1", "198.51.100.1", annotate)
	s.putPod("unscheduled", "", "", annotate)
	s.putPod("unstarted", "n0", "", func(p *corev1.Pod) {
		annotate(p)
		p.CreationTimestamp = metav1.Now()
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, Status: corev1.ConditionFalse}}
	})
}

// PutPodOn stores a running pod of node n1 that has address on a secondary network. For "" that is its first interface.
func (s *Server) PutPodOn(network, name, address string) {
	if network == "" {
		s.putPod(name, "n1", address, nil)
		return
	}
	s.putPod(name, "n1", "", func(p *corev1.Pod) {
		status := fmt.Sprintf(`[{"name":"shop/%s","interface":"net1","ips":[%q]}]`, network, address)
		p.Status.Phase, p.Annotations = corev1.PodRunning, map[string]string{multus.NetworksKey: network, multus.StatusKey: status}
	})
}

// PutVLANs adds the address space blue, in which the pod "owner" has 192.168.10.2. Allod serves the network "blue" in
// that space, and another plugin serves "apart".
func (s *Server) PutVLANs() {
	s.putPool("blue", "192.168.10.0/24", pool.Spec{BlockSize: 28, AddressSpace: "blue"})
	s.PutPodOn("blue", "owner", "192.168.10.2")
	s.putBlock("blue", "blue", "192.168.10.0/28", block.Host("n1"), strings.Replace(podLine(2, "owner", "n1"), "eth0", "net1", 1))
	for name, section := range map[string]string{"blue": `{"type":"allod","addressSpace":"blue","routes":[]}`, "apart": `{"type":"host-local"}`} {
		s.PutYAML(`apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: ` + name +
			`}, spec: {config: '{"cniVersion":"1.0.0","type":"macvlan","ipam":` + section + `}'}`)
	}
}

// PutNetwork stores the NetworkAttachmentDefinition shop/NAME, which names a pool for a main plugin.
func (s *Server) PutNetwork(name, plugin, poolName string) {
	s.PutYAML(fmt.Sprintf(`apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: %s},
		spec: {config: '{"cniVersion":"1.0.0","type":%q,"ipam":{"type":"allod","ipv4Pools":[%q],"routes":[]}}'}`, name, plugin, poolName))
}

// PutCollector stores the Lease of a collector outside the cluster.
func (s *Server) PutCollector(renewed time.Time) {
	s.Put(&coordinationv1.Lease{
		TypeMeta: metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"}, ObjectMeta: metaOf(config.DefaultLeaseNamespace, config.DefaultLeaseName),
		Spec: coordinationv1.LeaseSpec{HolderIdentity: new("gc"), RenewTime: &metav1.MicroTime{Time: renewed}},
	})
}

// PutWaitingPod stores a pod that was created some time ago, and has no IP. Its Event is left out if the reason is "".
func (s *Server) PutWaitingPod(name, node string, age time.Duration, reason, message string) {
	s.putPod(name, node, "", func(p *corev1.Pod) { p.CreationTimestamp.Time = time.Now().Add(-age) })
	if reason != "" {
		s.Put(&corev1.Event{
			TypeMeta: coreType("Event"), ObjectMeta: metaOf("shop", name+".1"), Type: corev1.EventTypeWarning, Reason: reason, Message: message, LastTimestamp: metav1.Now(),
			InvolvedObject: corev1.ObjectReference{Kind: "Pod", Name: name, UID: uidOf(name)},
		})
	}
}
