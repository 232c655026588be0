// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

// cluster is a dual-stack API server with pools for Services. Only the goroutine of a spec may use it.
type cluster struct {
	ctx      context.Context // ends with the cluster, which outlives a spec
	server   *apiserver.Server
	core     kubernetes.Interface // as the administrator
	operator fixture.Agent
	token    string // of the collector's account
	ledger   *ledger
	traffic  traffic

	replicas  []*replica
	takeovers int // by the replica that stood by

	marker, probe service // for catchUp and awaitPass
}

// probes is the namespace of the fixture's own Services.
const probes = "probes"

func newCluster() *cluster {
	ctx, cancel := context.WithCancel(context.Background())
	dir := GinkgoT().TempDir()
	c := &cluster{ctx: ctx, ledger: newLedger()}
	c.server = suite.Must(apiserver.Start(ctx, dir, "--service-cluster-ip-range=10.96.0.0/16,fd00:96::/112"))
	DeferCleanup(c.server.Stop)
	DeferCleanup(cancel)
	Expect(c.server.ApplyFile(ctx, filepath.Join(programs.Root, "manifests", "crds"), rbacFile())).To(Succeed())

	cfg := c.server.Config()
	cfg.ContentType = runtime.ContentTypeProtobuf
	c.core = suite.Must(kubernetes.NewForConfig(cfg))
	c.token = suite.Must(c.server.Token(ctx, metav1.NamespaceSystem, "allod-gc"))
	c.operator = fixture.Agent{Binary: filepath.Join(programs.Bin, "allod-agent"), Kubeconfig: filepath.Join(dir, "admin")}
	Expect(c.server.Kubeconfig(c.operator.Kubeconfig, c.server.AdminToken())).To(Succeed())
	c.apply(pool("v4", "10.200.0.0/21"), pool("v6", "fd00:200::/116"), pool("fixed", "10.201.0.0/20", manual))

	go c.followServices()
	own := c.namespace(metav1.ObjectMeta{Name: probes})
	c.marker, c.probe = own.create("marker", clusterIP), own.create("probe", fromPool("missing"))
	c.catchUp()
	return c
}

func rbacFile() string { return filepath.Join(programs.Root, "manifests", "rbac", "collector.yaml") }

const manual = "assignmentMode: Manual"

// pool returns the manifest of a pool for Services, with further fields.
func pool(name, cidr string, fields ...string) string {
	return apiserver.Manifest("IPPool", name, fmt.Sprintf("cidr: %q, allowedUses: [LoadBalancer], %s", cidr, strings.Join(fields, ", ")))
}

// apply runs allod-agent apply, which also admits a pool.
func (c *cluster) apply(manifests ...string) {
	GinkgoHelper()
	Expect(c.operator.Apply(c.ctx, strings.Join(manifests, ""))).To(Succeed())
}

// namespace is a namespace of a cluster.
type namespace struct {
	c    *cluster
	name string
}

func (c *cluster) namespace(meta metav1.ObjectMeta) namespace {
	return namespace{c, suite.Must(c.core.CoreV1().Namespaces().Create(c.ctx, &corev1.Namespace{ObjectMeta: meta}, metav1.CreateOptions{})).Name}
}

func (c *cluster) newNamespace() namespace {
	return c.namespace(metav1.ObjectMeta{GenerateName: "team-"})
}

// empty deletes all Services of the namespace.
func (n namespace) empty() {
	GinkgoHelper()
	Expect(n.c.core.CoreV1().RESTClient().Delete().Namespace(n.name).Resource("services").Do(n.c.ctx).Error()).To(Succeed())
}

// dropBlocks deletes all blocks with their cooling addresses. Otherwise the collector would free these
// minutes later, in a spec that expects no write.
func (c *cluster) dropBlocks() {
	for _, resource := range []string{"ipamblocks", "blockaffinities"} {
		request := c.core.CoreV1().RESTClient().Delete().AbsPath("/apis/ipam.allod.io/v1alpha1", resource).SetHeader("Accept", "application/json")
		suite.Must(request.DoRaw(c.ctx))
	}
}

// withReplica gives a spec a namespace of the small cluster and a replica. The ledger judges the spec,
// and the deletion of its Services.
func withReplica(flags ...string) namespace {
	n := small.newNamespace()
	DeferCleanup(small.dropBlocks)
	DeferCleanup(small.stop)
	DeferCleanup(func() {
		n.empty()
		if len(small.replicas) == 0 {
			small.start(1)
		}
		small.settle()
	})
	small.start(1, flags...)
	return n
}
