// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// cluster is a lab whose pods have another network than Allod's.
type cluster struct {
	*lab.Lab
	ctx     context.Context // ends with the spec or its container
	flannel *flannelSetup   // nil: the nodes have host-local alone
	subnet  fixture.Subnet  // of the nodes that are added next
	ledger  fixture.Ledger
	serial  atomic.Int64
	tasks   sync.WaitGroup
	// quiet is held for reading by every ADD and DEL, so that a judge can stop them.
	quiet        sync.RWMutex
	probeTimeout string // of the probe pods
	// breaks reports whether a task on a node dies after its first write.
	breaks atomic.Pointer[func(*node) bool]

	mu    sync.Mutex
	nodes []*node
}

// node is a node with a kubelet.
type node struct {
	*lab.Node
	c        *cluster
	subnets  []netip.Prefix
	runtime  *fixture.Runtime
	cri      *cri
	flanneld atomic.Pointer[fixture.Process]
	// likeCRIO: a DEL has the configuration of its ADD. containerd takes the present one.
	likeCRIO bool
}

// newCluster starts a cluster without nodes. The cluster ends with the spec, or after BeforeAll with the container.
func newCluster(families ...fixture.Family) *cluster {
	GinkgoHelper()
	ctx, cancel := context.WithCancel(context.Background())
	c := &cluster{Lab: must(lab.Start(ctx, lab.Options{Programs: programs, Families: families})), ctx: ctx, probeTimeout: "1m"}
	DeferCleanup(func() error {
		if CurrentSpecReport().Failed() {
			GinkgoWriter.Println(c.Describe(ctx))
		}
		cancel()
		c.tasks.Wait()
		return c.Close()
	})
	Expect(c.Server.ApplyFile(ctx, filepath.Join(c.Root, "manifests", "daemonset.yaml"))).To(Succeed())
	c.runPodsOfMoves()
	return c
}

// background runs fn until the cluster ends.
func (c *cluster) background(fn func()) {
	c.tasks.Go(func() {
		defer GinkgoRecover()
		fn()
	})
}

func (c *cluster) node(name string) *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.Name == name })]
}

// addNode adds the next of node-a, node-b and so on, with its pod CIDRs and a running agent.
func (c *cluster) addNode() *node {
	GinkgoHelper()
	i := len(c.nodes)
	n := &node{c: c, Node: must(c.AddNodeIn(c.ctx, c.subnet, fmt.Sprintf("node-%c", 'a'+i)))}
	for _, f := range c.Families {
		cidr := fmt.Sprintf(map[fixture.Family]string{fixture.IPv4: "10.244.%d.0/24", fixture.IPv6: "fd00:244:0:%d::/64"}[f], i)
		n.subnets = append(n.subnets, netip.MustParsePrefix(cidr))
	}
	n.describe()
	Expect(n.SkipDAD(c.ctx)).To(Succeed())
	// Flannel's directory comes first, for its bridge plugin: see test/tools/flannelcni.
	n.runtime = fixture.NewRuntime(n.Netns, []string{c.Bin, flannelBin, c.Plugins}, n.path("results"), GinkgoWriter)
	n.cri = n.serveCRI()
	n.addAgentPod("allod")
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = append(c.nodes, n)
	return n
}

// describe gives the Node its pod CIDRs, and the label and the annotation that every Node has.
func (n *node) describe() {
	GinkgoHelper()
	n.patch(fmt.Sprintf(`{"metadata": {"labels": {"kubernetes.io/hostname": %q}, "annotations": {"node.alpha.kubernetes.io/ttl": "0"}}, "spec": {"podCIDR": %q, "podCIDRs": %s}}`,
		n.Name, n.subnets[0], must(json.Marshal(n.subnets))))
}

func (n *node) path(parts ...string) string { return filepath.Join(n.Dir(), filepath.Join(parts...)) }

func (n *node) write(file, text string) {
	GinkgoHelper()
	Expect(os.MkdirAll(filepath.Dir(n.path(file)), 0o755)).To(Succeed())
	Expect(os.WriteFile(n.path(file), []byte(text), 0o600)).To(Succeed())
}

func (n *node) patch(patch string, subresource ...string) {
	GinkgoHelper()
	must(n.c.Core.CoreV1().Nodes().Patch(n.c.ctx, n.Name, types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{}, subresource...))
}

func (n *node) sh(script string, args ...string) string {
	GinkgoHelper()
	return must(n.Run(n.c.ctx, script, args...))
}

// addAgentPod creates the Pod object of the agent from its DaemonSet, with the flags of the lab's agent. It
// replaces an earlier one, and starts the agent.
func (n *node) addAgentPod(image string) {
	GinkgoHelper()
	set := must(n.c.Core.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(n.c.ctx, "allod-agent", metav1.GetOptions{}))
	pod := podOf(set, n)
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("DaemonSet"))}
	agent := &pod.Spec.Containers[0]
	agent.Image, agent.Args = image, append(slices.Clone(n.Agent.Args), "--cri-socket", n.path(criSocket), "--direct-kubeconfig", n.DirectKubeconfig())
	pod.Spec.PriorityClassName = ""
	n.c.deletePod(pod.Namespace, pod.Name)
	n.c.setRunning(must(n.c.Core.CoreV1().Pods(pod.Namespace).Create(n.c.ctx, pod, metav1.CreateOptions{})))
	n.restartAgent()
}

// restartAgent starts the agent of the present Pod object. A pool with a feature needs the NodeReport that this pod has written.
func (n *node) restartAgent() {
	GinkgoHelper()
	c := n.c
	uid := string(must(c.Core.CoreV1().Pods(metav1.NamespaceSystem).Get(c.ctx, "allod-agent-"+n.Name, metav1.GetOptions{})).UID)
	Expect(n.StartAgent(c.ctx, "--pod-uid", uid)).To(Succeed())
	Eventually(n.Report).WithArguments(c.ctx).Should(HaveField("Status.PodUID", BeEquivalentTo(uid)))
}

// podOf returns the pod of a DaemonSet for a node.
func podOf(d *appsv1.DaemonSet, n *node) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: d.Spec.Template.ObjectMeta, Spec: *d.Spec.Template.Spec.DeepCopy()}
	pod.Namespace, pod.Name, pod.Spec.NodeName = d.Namespace, d.Name+"-"+n.Name, n.Name
	return pod
}

// objectIn returns the first object of a kind in a manifest.
func objectIn[T any](manifest []byte, kind string) *T {
	GinkgoHelper()
	var typed T
	for _, o := range must(apiserver.Decode(manifest)) {
		if o.GetKind() == kind {
			Expect(runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &typed)).To(Succeed())
			return &typed
		}
	}
	Fail("the manifest has no " + kind)
	return nil
}
