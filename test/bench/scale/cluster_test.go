// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"encoding/json"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const (
	namespace = "shop"
	podPool   = "pods"
)

// baseManifest is the default pool of the manifests with a larger CIDR.
const baseManifest = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata: {name: default}
spec: {nodeNetwork: Enabled, maxBlocksPerHost: 200}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: pods}
spec: {cidr: 10.128.0.0/9, gateway: 10.128.0.1, vxlanMode: Always, natOutgoing: true}
`

// cluster is an API server with Allod's manifests and an active pool.
type cluster struct {
	*testing.T
	server *apiserver.Server
	core   *kubernetes.Clientset
	work   *fixture.Workspace
}

func newCluster(t *testing.T) *cluster {
	printProgress("%s: starting an API server", t.Name())
	// No Node has an address of this type, so the API server refuses logs and exec without dialling a kubelet.
	c := &cluster{T: t, server: apiserver.New(t, "--profiling", "--kubelet-preferred-address-types=ExternalDNS")}
	var err error
	c.work, err = fixture.OpenWorkspace()
	c.must(err)
	t.Cleanup(func() { c.must(c.work.Close()) })
	c.core = c.server.Core()
	for _, name := range []string{"crds", "rbac", "daemonset.yaml", "collector.yaml"} {
		c.must(c.server.ApplyFile(t.Context(), filepath.Join(programs.Root, "manifests", name)))
	}
	c.must(c.server.EnsureNamespace(t.Context(), metav1.ObjectMeta{Name: namespace}))
	c.must(c.server.GrantRole(t.Context(), metav1.NamespaceSystem, "operator", "allod-operator"))
	c.must(c.server.Apply(t.Context(), []byte(baseManifest)))
	collector := c.startCollector()
	c.awaitActivePool(collector, podPool)
	collector.stop()
	return c
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// writeKubeconfig returns the path of a kubeconfig for an account of kube-system.
func (c *cluster) writeKubeconfig(account string) string {
	path := filepath.Join(c.work.Dir, account)
	c.must(c.server.AccountKubeconfig(c.Context(), path, metav1.NamespaceSystem, account))
	return path
}

func (c *cluster) startCollector() process {
	return c.startProcess(fixture.Here, "gc", "--kubeconfig", c.writeKubeconfig("allod-gc"))
}

func (c *cluster) awaitActivePool(collector process, name string) {
	collector.await("the pool "+name+" is active", 100*time.Millisecond, func() bool {
		var p v1alpha1.IPPool
		return c.read(v1alpha1.KindPool, name, &p) == nil && meta.IsStatusConditionTrue(p.Status.Conditions, "Allocatable")
	})
}

// forKind directs a request to one of Allod's kinds. An empty name means the whole kind.
func forKind(request *rest.Request, kind, name string) *rest.Request {
	return request.AbsPath("apis", v1alpha1.APIVersion, v1alpha1.Resource(kind).Resource, name)
}

// read decodes one of Allod's objects, or their list if the name is empty.
func (c *cluster) read(kind, name string, into any) error {
	text, err := forKind(c.core.RESTClient().Get(), kind, name).DoRaw(c.Context())
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// create creates one of Allod's objects through the API server.
func (c *cluster) create(o apiserver.Object) {
	kind := o.GetObjectKind().GroupVersionKind().Kind
	c.must(forKind(c.core.RESTClient().Post(), kind, "").Body(c.encode(o)).Do(c.Context()).Error())
}

func (c *cluster) encode(o apiserver.Object) []byte {
	text, err := json.Marshal(o)
	c.must(err)
	return text
}

// fill writes objects into etcd, and returns when the API server's caches have them.
func (c *cluster) fill(what string, objects iter.Seq[apiserver.Object]) {
	printProgress("filling etcd: %s", what)
	lists := map[string]bool{"/api/v1/nodes": true, "/api/v1/pods": true, "/api/v1/services": true}
	c.must(c.server.Fill(c.Context(), func(yield func(apiserver.Object) bool) {
		for o := range objects {
			if kind := o.GetObjectKind().GroupVersionKind(); kind.GroupVersion().String() == v1alpha1.APIVersion {
				lists["/apis/"+v1alpha1.APIVersion+"/"+v1alpha1.Resource(kind.Kind).Resource] = true
			}
			if !yield(o) {
				return
			}
		}
	}))
	// While a cache is loading, the API server refuses lists with a selector.
	for path := range lists {
		fixture.Await(c.T, "the API server has cached "+path, func() bool {
			list := c.core.RESTClient().Get().AbsPath(path).Param("resourceVersion", "0").Param("labelSelector", "none")
			return list.Do(c.Context()).Error() == nil
		}, nil)
	}
}

// writeFile writes a file below the workspace, and returns its directory.
func (c *cluster) writeFile(name, text string) string {
	path := filepath.Join(c.work.Dir, name)
	c.must(os.MkdirAll(filepath.Dir(path), 0o700))
	c.must(os.WriteFile(path, []byte(strings.TrimSpace(text)), 0o600))
	return filepath.Dir(path)
}

// count formats a size as the documents do.
func count(n int) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", count(n/1000), n%1000)
}

// reportTo makes a subtest the one that fails, until restore is called.
func (c *cluster) reportTo(t *testing.T) (restore func()) {
	parent := c.T
	c.T = t
	return func() { c.T = parent }
}
