// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"iter"
	"net"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const (
	podsPerNode = 30
	networkName = "k8s-pod-network"
	blockSize   = 64
)

func addTo(base string, n int) netip.Addr {
	bytes := netip.MustParseAddr(base).As4()
	binary.BigEndian.PutUint32(bytes[:], binary.BigEndian.Uint32(bytes[:])+uint32(n))
	return netip.AddrFrom4(bytes)
}

// makeUID returns the same UID for the same name, so that records can refer to an object without reading it.
func makeUID(name string) types.UID {
	sum := sha256.Sum256([]byte(name))
	return types.UID(fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16]))
}

func makeMeta(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, UID: makeUID(name), CreationTimestamp: metav1.NewTime(began)}
}

// stamp gives a record the metadata that the API server has given to a real one.
func stamp(o apiserver.Object, model metav1.Object) apiserver.Object {
	o.SetUID(makeUID(o.GetObjectKind().GroupVersionKind().Kind + "/" + o.GetName()))
	o.SetResourceVersion("")
	o.SetGeneration(model.GetGeneration())
	o.SetCreationTimestamp(model.GetCreationTimestamp())
	o.SetManagedFields(model.GetManagedFields())
	return o
}

// nodeNumber identifies a node. Node 0 runs the real agent, and the others are synthetic.
type nodeNumber int

func (n nodeNumber) name() string           { return fmt.Sprintf("node-%05d.example.internal", int(n)) }
func (n nodeNumber) underlayIP() netip.Addr { return addTo("172.16.0.10", int(n)) }
func (n nodeNumber) podName(i int) string   { return fmt.Sprintf("web-7d4b9c6f5d-%05d-%d", int(n), i) }
func (n nodeNumber) agentPodName() string   { return fmt.Sprintf("allod-agent-%05d", int(n)) }

func (n nodeNumber) mac() string {
	sum := sha256.Sum256([]byte(n.name()))
	sum[0] = 0x66 // unicast, locally administered
	return net.HardwareAddr(sum[:6]).String()
}

func (n nodeNumber) makeNode() *corev1.Node {
	node := apiserver.Node(n.name())
	node.TypeMeta, node.ObjectMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, makeMeta("", n.name())
	node.Labels = map[string]string{corev1.LabelHostname: n.name(), corev1.LabelOSStable: "linux"}
	node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: n.underlayIP().String()}}
	return node
}

// makePod returns a pod of a Deployment that waits for its sandbox. It is smaller than most real pods.
func (n nodeNumber) makePod(i int) *corev1.Pod {
	pod := &corev1.Pod{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: makeMeta(namespace, n.podName(i)),
		Spec:   corev1.PodSpec{NodeName: n.name(), Containers: []corev1.Container{{Name: "web", Image: "registry.example/web:1.2.3"}}},
		Status: corev1.PodStatus{Phase: corev1.PodPending},
	}
	pod.GenerateName = "web-7d4b9c6f5d-"
	pod.Labels = map[string]string{"app": "web", "pod-template-hash": "7d4b9c6f5d"}
	pod.OwnerReferences = []metav1.OwnerReference{
		{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web-7d4b9c6f5d", UID: makeUID("web"), Controller: new(true)},
	}
	return pod
}

func makeRunningStatus(ip netip.Addr) corev1.PodStatus {
	return corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: ip.String(), PodIPs: []corev1.PodIP{{IP: ip.String()}},
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
	}
}

func (n nodeNumber) makeAgentPod() *corev1.Pod {
	pod := n.makePod(0)
	pod.ObjectMeta = makeMeta(metav1.NamespaceSystem, n.agentPodName())
	pod.Labels = map[string]string{"app.kubernetes.io/name": "allod", "app.kubernetes.io/component": "node"}
	pod.Spec.HostNetwork, pod.Spec.Containers = true, []corev1.Container{{Name: "agent", Image: "allod"}}
	pod.Status = makeRunningStatus(n.underlayIP())
	return pod
}

// models are the records that the real agent has written for its node and its first pods.
type models struct {
	block    v1alpha1.IPAMBlock
	affinity v1alpha1.BlockAffinity
	endpoint v1alpha1.TunnelEndpoint
	report   v1alpha1.NodeReport
	ownBlock netip.Prefix
}

func (c *cluster) readModels() *models {
	m, name := &models{}, realNode.name()
	var affinities v1alpha1.BlockAffinityList
	c.must(c.read(v1alpha1.KindAffinity, "", &affinities))
	if len(affinities.Items) != 1 {
		c.Fatalf("the real node has %d affinities instead of one", len(affinities.Items))
	}
	m.affinity = affinities.Items[0]
	key, _, err := m.affinity.Affinity()
	c.must(err)
	m.ownBlock = key.CIDR
	c.must(c.read(v1alpha1.KindBlock, v1alpha1.BlockName(key.CIDR), &m.block))
	c.must(c.read(v1alpha1.KindTunnelEndpoint, name, &m.endpoint))
	fixture.Await(c.T, "the agent has written its NodeReport", func() bool {
		return c.read(v1alpha1.KindNodeReport, name, &m.report) == nil && len(m.report.Status.Conditions) > 0
	}, nil)
	return m
}

// chooseBlock returns the nth block of the pool, or a distant one if the real node has claimed that.
func (m *models) chooseBlock(n nodeNumber) netip.Prefix {
	cidr := netip.PrefixFrom(addTo("10.128.0.0", int(n)*blockSize), 26)
	if cidr == m.ownBlock {
		return m.chooseBlock(n + 100_000)
	}
	return cidr
}

func (m *models) makeAffinity(owner block.Affinity, cidr netip.Prefix, pool string) apiserver.Object {
	confirmed := datastore.Affinity{State: datastore.Confirmed, Pool: pool, BlockSeq: uint64(began.UnixNano())}
	return stamp(v1alpha1.FromAffinity(datastore.AffinityKey{Owner: owner, CIDR: cidr}, confirmed), &m.affinity)
}

// giveToNode turns a copy of the real node's object into that of another node.
func giveToNode(o *metav1.ObjectMeta, n nodeNumber) {
	o.Name = n.name()
	for i := range o.OwnerReferences {
		o.OwnerReferences[i].Name, o.OwnerReferences[i].UID = n.name(), makeUID(n.name())
	}
}

func (m *models) makeEndpoint(n nodeNumber) apiserver.Object {
	e := m.endpoint.DeepCopy()
	giveToNode(&e.ObjectMeta, n)
	e.Spec.NodeUID, e.Spec.UnderlayAddress = string(makeUID(n.name())), n.underlayIP().String()
	e.Spec.VTEPMAC, e.Spec.VXLANTunnelAddress = n.mac(), m.chooseBlock(n).Addr().String()
	return stamp(e, &m.endpoint)
}

func (m *models) makeReport(n nodeNumber) apiserver.Object {
	r := m.report.DeepCopy()
	giveToNode(&r.ObjectMeta, n)
	r.Status.PodUID = string(makeUID(n.agentPodName()))
	// The model is of a node without peers. Among other nodes, a report without probe results is a fault.
	const probedPeers = 8
	for peer := max(n-probedPeers, 0); peer < n; peer++ {
		r.Status.Paths = append(r.Status.Paths, v1alpha1.PathProbe{Peer: peer.name(), Via: "vxlan", Result: v1alpha1.PathOK})
	}
	return stamp(r, &m.report)
}

// makeNetworkRecords returns the records of a node that other agents read.
func (m *models) makeNetworkRecords(n nodeNumber) []apiserver.Object {
	return []apiserver.Object{m.makeEndpoint(n), m.makeAffinity(block.Host(n.name()), m.chooseBlock(n), podPool)}
}

// makeWholeNode returns a Node with its pods and all its records.
func (m *models) makeWholeNode(n nodeNumber) []apiserver.Object {
	objects := append(m.makeNetworkRecords(n), n.makeNode(), n.makeAgentPod(), m.makeReport(n))
	b := newBlock(m.chooseBlock(n), block.Host(n.name()))
	b, _ = b.Allocate(block.Request{
		N: 1, Handle: ipam.TunnelHandle(block.VXLANTunnel, n.name()), Type: block.VXLANTunnel, Now: began,
		Owner: block.Owner{Node: n.name(), NodeUID: string(makeUID(n.name()))},
	})
	for i := range podsPerNode {
		pod := n.makePod(i)
		owner := block.Owner{
			Network: networkName, Namespace: namespace, Pod: pod.Name, PodUID: string(pod.UID),
			ContainerID: fixture.Digest(pod.Name), IfName: "eth0", Node: n.name(),
		}
		var got []block.Allocation
		b, got = b.Allocate(block.Request{N: 1, Handle: block.HandleID(networkName + "." + owner.ContainerID), Type: block.Workload, Owner: owner, Now: began})
		pod.Status = makeRunningStatus(got[0].Addr)
		objects = append(objects, pod)
	}
	return append(objects, stamp(v1alpha1.FromBlock(b.Relabel(podPool, nil)), &m.block))
}

func newBlock(cidr netip.Prefix, owner block.Affinity) block.Block {
	b, err := block.New(cidr, owner, uint64(began.UnixNano()), began)
	if err != nil {
		panic(err) // every CIDR here is a valid block
	}
	return b
}

// generate yields the objects of the numbers from first up to, but not including, end.
func generate[N ~int](first, end N, makeObjects func(N) []apiserver.Object) iter.Seq[apiserver.Object] {
	return func(yield func(apiserver.Object) bool) {
		for n := first; n < end; n++ {
			for _, o := range makeObjects(n) {
				if !yield(o) {
					return
				}
			}
		}
	}
}
