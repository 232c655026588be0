// SPDX-License-Identifier: Apache-2.0

//go:build integration

package whereabouts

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
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

type object = fixture.Object

var (
	theirs      = schema.GroupVersion{Group: "whereabouts.cni.cncf.io", Version: "v1alpha1"}
	ours        = schema.GroupVersion{Group: "ipam.allod.io", Version: "v1alpha1"}
	definitions = schema.GroupVersionResource{Group: "k8s.cni.cncf.io", Version: "v1", Resource: "network-attachment-definitions"}
)

// network is a NetworkAttachmentDefinition in the namespace of the pods.
type network struct {
	name, config string
	cidr         netip.Prefix
	hands        func(netip.Addr) bool // whether the configuration allows the address
}

func between(a netip.Addr, first, last string) bool {
	return a.Compare(netip.MustParseAddr(first)) >= 0 && a.Compare(netip.MustParseAddr(last)) <= 0
}

var networks = []network{
	{
		name: "lan", cidr: netip.MustParsePrefix("10.10.0.0/21"),
		config: `{"cniVersion": "1.0.0", "name": "office", "plugins": [{"type": "macvlan", "master": "eth1", "mtu": 9000, "ipam": {
  "type": "whereabouts", "range": "10.10.0.60-10.10.5.9/21", "exclude": ["10.10.0.65/30", "10.10.3.0/24"], "gateway": "10.10.0.1",
  "routes": [{"dst": "192.0.2.0/24"}], "dns": {"nameservers": ["10.10.0.2"]}}}, {"type": "tuning"}]}`,
		hands: func(a netip.Addr) bool {
			return between(a, "10.10.0.60", "10.10.5.9") && !between(a, "10.10.0.64", "10.10.0.67") && !between(a, "10.10.3.0", "10.10.3.255")
		},
	},
	{
		name: "six", cidr: netip.MustParsePrefix("fd00:10::/64"),
		config: `{"cniVersion": "0.3.1", "type": "ipvlan", "ipam": {"type": "whereabouts", "ipRanges": [{"range": "fd00:10::/64"}]}}`,
		hands:  func(a netip.Addr) bool { return between(a, "fd00:10::1", "fd00:10::7fff:ffff:ffff:ffff") },
	},
	{
		name: "fast", cidr: netip.MustParsePrefix("10.30.0.0/20"),
		config: `{"cniVersion": "1.0.0", "name": "fast", "type": "macvlan", "ipam": {"type": "whereabouts", "range": "10.30.0.0/20", "network_name": "fast", "node_slice_size": "/26"}}`,
		hands:  func(a netip.Addr) bool { return between(a, "10.30.0.1", "10.30.15.254") },
	},
}

const basics = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: network-attachment-definitions.k8s.cni.cncf.io}
spec:
  group: k8s.cni.cncf.io
  scope: Namespaced
  names: {plural: network-attachment-definitions, kind: NetworkAttachmentDefinition}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {config: {type: string}}}}}}
`

// cluster has whereabouts and Allod. The first two nodes run an agent of Allod, the others use direct mode.
type cluster struct {
	ctx         context.Context
	dir         string
	server      *apiserver.Server
	core        kubernetes.Interface
	api         dynamic.Interface
	operator    fixture.Agent
	bin         string
	whereabouts string
	nodes       []string

	ledger  fixture.Ledger
	serial  atomic.Int64
	mu      sync.Mutex
	pods    []*pod
	cleanUp bool // the fixture does the work of the control loop of whereabouts

	added, refused atomic.Int64 // ADDs
	kills          int
}

func (c *cluster) start() {
	ctx, cancel := context.WithCancel(context.Background())
	programs, remove, err := fixture.FindPrograms(ctx, "test-migrations")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	c.ctx, c.dir, c.bin = ctx, suite.Must(os.MkdirTemp("", "move-")), programs.Bin
	DeferCleanup(os.RemoveAll, c.dir)
	c.whereabouts = suite.Must(apiserver.Program("WHEREABOUTS", "whereabouts"))
	c.server = suite.Must(apiserver.Start(ctx, c.dir))
	DeferCleanup(c.server.Stop)
	DeferCleanup(cancel)
	suite.BePatient(200 * time.Millisecond)
	manifests := programs.Root + "/manifests"
	protection := manifests + "/protect-blocks.yaml" // a rollback deletes blocks in use
	Expect(c.server.ApplyFile(ctx, protection, manifests+"/crds", manifests+"/rbac", filepath.Dir(c.whereabouts)+"/../crds")).To(Succeed())
	Expect(c.server.EnsureAccount(ctx, lab.Namespace, "default")).To(Succeed())
	Expect(c.server.EnsureAccount(ctx, metav1.NamespaceSystem, "default")).To(Succeed())
	Expect(c.server.Apply(ctx, []byte(basics))).To(Succeed())
	c.core, c.api = c.server.Core(), suite.Must(dynamic.NewForConfig(c.server.Config()))
	c.operator = fixture.Agent{Binary: filepath.Join(c.bin, "allod-agent"), Kubeconfig: c.path("admin")}
	Expect(c.server.Kubeconfig(c.operator.Kubeconfig, c.server.AdminToken())).To(Succeed())
	Expect(c.operator.Apply(ctx, lab.Configuration("leakGracePeriod: 1s"))).To(Succeed())
	c.installWhereabouts("whereabouts.conf", c.operator.Kubeconfig)
	for i := range byForm(4, 50) {
		c.addNode(fmt.Sprintf("node-%d", i), i < 2)
	}
	for _, n := range networks {
		c.define(n.name, n.config)
	}
	c.slice()
	c.fill(3)
	c.seed(byForm(0, 9))
}

func (c *cluster) path(parts ...string) string {
	return filepath.Join(c.dir, filepath.Join(parts...))
}

func encode(v any) []byte { return suite.Must(json.Marshal(v)) }

// installWhereabouts writes a whereabouts.conf. The plugin asks for its lease more often than by default.
func (c *cluster) installWhereabouts(file, kubeconfig string) {
	Expect(os.WriteFile(c.path(file), encode(object{
		"kubernetes": object{"kubeconfig": kubeconfig}, "leader_retry_period": 50,
	}), 0o600)).To(Succeed())
}

func (c *cluster) nodeToken(account, node string) string {
	return suite.Must(c.server.NodeToken(c.ctx, metav1.NamespaceSystem, account, node))
}

func (c *cluster) addNode(name string, withAgent bool) {
	suite.Must(c.server.CreateNode(c.ctx, apiserver.Node(name)))
	c.nodes = append(c.nodes, name)
	podUID := c.addAgentPod(name)
	Expect(os.Mkdir(c.path(name), 0o700)).To(Succeed())
	Expect(c.server.Kubeconfig(c.path(name, "direct"), c.nodeToken("allod-node", name))).To(Succeed())
	if withAgent {
		Expect(c.server.Kubeconfig(c.path(name, "agent"), c.nodeToken("allod-agent", name))).To(Succeed())
		c.daemon("node", "--node-name", name, "--pod-uid", podUID, "--kubeconfig", c.path(name, "agent"), "--socket", c.path(name, "socket"),
			"--lock-file", c.path(name, "lock"), "--state-dir", c.path(name, "state"), "--cri-socket", "off", "--cni-conf-dir", c.path(name))
	}
}

var agentLabels = map[string]string{"app.kubernetes.io/name": "allod", "app.kubernetes.io/component": "node"}

// addAgentPod makes the pod of an agent and its report, and returns the UID of the pod.
func (c *cluster) addAgentPod(node string) string {
	pod := apiserver.Pod(node, metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "allod-" + node, Labels: agentLabels})
	pod.Spec.HostNetwork = true
	o := suite.Must(c.server.CreatePod(c.ctx, pod))
	Expect(c.server.SetPodStatus(c.ctx, o.Namespace, o.Name, corev1.PodRunning)).To(Succeed())
	Expect(c.server.Apply(c.ctx, encode(object{
		"apiVersion": ours.String(), "kind": "NodeReport", "metadata": object{"name": node},
		"status": object{"podUID": o.UID, "features": []string{"AddressSpaces", "Ranges"}},
	}))).To(Succeed())
	return string(o.UID)
}

func (c *cluster) daemon(mode string, args ...string) {
	d := suite.Must(fixture.StartMode(c.operator.Binary, []string{}, mode, append(args, "--http-address", "127.0.0.1:0")...))
	DeferCleanup(func() { d.End(syscall.SIGKILL) })
	Expect(d.AwaitReady(c.ctx)).To(Succeed())
}

// startCollector starts a collector for the rest of the spec.
func (c *cluster) startCollector() {
	Expect(c.server.AccountKubeconfig(c.ctx, c.path("collector"), metav1.NamespaceSystem, "allod-gc")).To(Succeed())
	c.daemon("gc", "--kubeconfig", c.path("collector"))
}

func (c *cluster) definitions() dynamic.ResourceInterface {
	return c.api.Resource(definitions).Namespace(lab.Namespace)
}

func (c *cluster) define(name, config string) {
	suite.Must(c.definitions().Create(c.ctx, &unstructured.Unstructured{Object: object{
		"apiVersion": "k8s.cni.cncf.io/v1", "kind": "NetworkAttachmentDefinition", "metadata": object{"name": name}, "spec": object{"config": config},
	}}, metav1.CreateOptions{}))
}

func (c *cluster) configOf(n network) string {
	text, _, _ := unstructured.NestedString(suite.Must(c.definitions().Get(c.ctx, n.name, metav1.GetOptions{})).Object, "spec", "config")
	return text
}

func (c *cluster) list(group schema.GroupVersion, resource string) []unstructured.Unstructured {
	return suite.Must(c.api.Resource(group.WithResource(resource)).List(c.ctx, metav1.ListOptions{})).Items
}

// slice does the work of the node slice controller.
func (c *cluster) slice() {
	var allocations []any
	for i, node := range slices.Concat(c.nodes, make([]string, 64-len(c.nodes))) {
		allocations = append(allocations, object{"nodeName": node, "sliceRange": fmt.Sprintf("10.30.%d.%d/26", i/4, i%4*64)})
	}
	suite.Must(c.api.Resource(theirs.WithResource("nodeslicepools")).Namespace(metav1.NamespaceSystem).Create(c.ctx, &unstructured.Unstructured{Object: object{
		"apiVersion": theirs.String(), "kind": "NodeSlicePool", "metadata": object{"name": "fast"},
		"spec": object{"range": "10.30.0.0/20", "sliceSize": "/26"}, "status": object{"allocations": allocations},
	}}, metav1.CreateOptions{}))
}

// fill starts pods on each node, in turn on each network. The last node gets none on the network with slices,
// so its IPPool does not exist (case X22).
func (c *cluster) fill(each int) {
	var g errgroup.Group
	g.SetLimit(2)
	for i := range each * len(c.nodes) {
		node, n := i%len(c.nodes), i/len(c.nodes)%len(networks)
		if node == len(c.nodes)-1 {
			n %= 2
		}
		g.Go(func() error {
			defer GinkgoRecover()
			return fixture.Retry(c.ctx, func(context.Context) error {
				_, err := c.startPod(c.nodes[node], networks[n])
				return err
			})
		})
	}
	Expect(g.Wait()).To(Succeed())
}
