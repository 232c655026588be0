// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const namespace = "shop" // the namespace of the pods, unless a test names another

// deleteNow deletes without a grace period.
var (
	deleteNow  = metav1.DeleteOptions{GracePeriodSeconds: new(int64)}
	everything = metav1.ListOptions{}
)

// cluster has the calls of an administrator on an API server.
type cluster struct {
	t      *testing.T
	server *apiserver.Server
	core   *kubernetes.Clientset
	kinds  dynamic.Interface // for our kinds, as plain objects
	store  *kubestore.Store
}

// newCluster returns the shared API server without any record.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := clusterOn(t, shared)
	c.empty()
	return c
}

// newParallelCluster runs the test in parallel with others, on an API server of its own. It is for
// tests that mostly wait for timeouts. These run after all other tests of the package.
func newParallelCluster(t *testing.T) *cluster {
	t.Helper()
	t.Parallel()
	return clusterOn(t, servers.Use(t))
}

// clusterOn returns a cluster on a server with Allod installed. It does not change the server.
func clusterOn(t *testing.T, s *apiserver.Server) *cluster {
	t.Helper()
	c := &cluster{t: t, server: s, core: s.Core()}
	var err error
	c.kinds, err = dynamic.NewForConfig(s.Config())
	must(t, err)
	c.store, err = kubestore.New(s.Config(), kubestore.Options{})
	must(t, err)
	t.Cleanup(c.store.Close)
	c.namespace(namespace, nil, nil)
	return c
}

// in returns the same cluster for a subtest.
func (c *cluster) in(t *testing.T) *cluster {
	sub := *c
	sub.t = t
	return &sub
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// empty deletes every record, and every pod and node.
func (c *cluster) empty() {
	c.t.Helper()
	ctx := c.t.Context()
	must(c.t, c.server.DeleteRecords(ctx,
		v1alpha1.KindPool, v1alpha1.KindReservation, v1alpha1.KindConfiguration, v1alpha1.KindBlock, v1alpha1.KindAffinity, v1alpha1.KindHandle,
		v1alpha1.KindSpaceBlock, v1alpha1.KindSpaceAffinity, v1alpha1.KindSpaceHandle, v1alpha1.KindNodeReport,
	))
	namespaces, err := c.core.CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
	must(c.t, err)
	for _, ns := range namespaces.Items {
		must(c.t, c.core.CoreV1().Pods(ns.Name).DeleteCollection(ctx, deleteNow, everything))
	}
	must(c.t, c.core.CoreV1().Nodes().DeleteCollection(ctx, deleteNow, everything))
}

// apply applies a manifest.
func (c *cluster) apply(manifest string) {
	c.t.Helper()
	must(c.t, c.server.Apply(c.t.Context(), []byte(manifest)))
}

// pools applies pools and admits them.
func (c *cluster) pools(manifest string) {
	c.t.Helper()
	c.apply(manifest)
	c.activate()
}

// activate decides about the present pools, as `allod-agent apply` does.
func (c *cluster) activate() {
	c.t.Helper()
	all, err := c.library().ReconcilePools(c.t.Context())
	must(c.t, err)
	for _, p := range all {
		if !p.Status.Allocatable {
			c.t.Fatalf("pool %s hands out nothing: %s", p.Name, p.Status.Message)
		}
	}
	c.cached()
}

// cached returns when stale lists have the present configuration. The plugin reads such lists,
// and would read again if something were missing.
func (c *cluster) cached() {
	c.t.Helper()
	must(c.t, c.server.AwaitCaches(c.t.Context(),
		v1alpha1.Resource(v1alpha1.KindPool), v1alpha1.Resource(v1alpha1.KindReservation), v1alpha1.Resource(v1alpha1.KindConfiguration)))
}

// library returns the library with the administrator's permissions.
func (c *cluster) library() *ipam.Client { return c.libraryOf("") }

func (c *cluster) libraryOf(space string) *ipam.Client {
	return ipam.New(c.store.Store().Spaces.Open(space), ipam.Options{Clock: c.store})
}

// object reads a stored object from the API server.
func (c *cluster) object(kind, name string) *unstructured.Unstructured {
	c.t.Helper()
	o, err := c.kinds.Resource(v1alpha1.Resource(kind)).Get(c.t.Context(), name, metav1.GetOptions{})
	if err != nil {
		c.t.Fatalf("%s %s: %v", kind, name, err)
	}
	return o
}

// write stores an object as another writer does.
func (c *cluster) write(kind string, o *unstructured.Unstructured) {
	c.t.Helper()
	_, err := c.kinds.Resource(v1alpha1.Resource(kind)).Update(c.t.Context(), o, metav1.UpdateOptions{})
	must(c.t, err)
}

// patch changes an object as `kubectl patch --type merge` does.
func (c *cluster) patch(kind, name, merge string) {
	c.t.Helper()
	_, err := c.kinds.Resource(v1alpha1.Resource(kind)).Patch(
		c.t.Context(), name, "application/merge-patch+json", []byte(merge), metav1.PatchOptions{})
	must(c.t, err)
}

// namespace makes a namespace, or gives an existing one these labels and annotations.
func (c *cluster) namespace(name string, labels, annotations map[string]string) {
	c.t.Helper()
	meta := metav1.ObjectMeta{Name: name, Labels: labels, Annotations: annotations}
	must(c.t, c.server.EnsureNamespace(c.t.Context(), meta))
	_, err := c.core.CoreV1().Namespaces().Update(c.t.Context(), &corev1.Namespace{ObjectMeta: meta}, metav1.UpdateOptions{})
	must(c.t, err)
}

// pod makes a pod and returns a sandbox of it.
func (c *cluster) pod(name string, annotations map[string]string) fixture.Sandbox {
	c.t.Helper()
	return c.podIn(namespace, name, annotations)
}

func (c *cluster) podIn(ns, name string, annotations map[string]string) fixture.Sandbox {
	c.t.Helper()
	return c.podOn("", ns, name, annotations)
}

// podOn makes a pod that is scheduled on a node, or on none if node is "".
func (c *cluster) podOn(node, ns, name string, annotations map[string]string) fixture.Sandbox {
	c.t.Helper()
	p, err := c.server.CreatePod(c.t.Context(), apiserver.Pod(node, metav1.ObjectMeta{Namespace: ns, Name: name, Annotations: annotations}))
	must(c.t, err)
	return sandboxOf(p)
}

// sandboxOf returns the first sandbox of a pod.
func sandboxOf(p *corev1.Pod) fixture.Sandbox {
	return fixture.Sandbox{
		ContainerID: fixture.Digest("container of " + string(p.UID)), Netns: "/var/run/netns/" + fixture.Digest(p.Name)[:12],
		Namespace: p.Namespace, Pod: p.Name, UID: string(p.UID),
	}
}

func (c *cluster) deletePod(s fixture.Sandbox) {
	c.t.Helper()
	must(c.t, c.server.DeletePod(c.t.Context(), s.Namespace, s.Pod))
}

func (c *cluster) nodeObject(name string, labels map[string]string) {
	c.t.Helper()
	object := apiserver.NodeWithoutStatus(name)
	object.Labels = labels
	_, err := c.server.CreateNode(c.t.Context(), object)
	must(c.t, err)
}

// blocks reads every block. Each block must be valid (INV-4).
func (c *cluster) blocks() []datastore.Entry[netip.Prefix, block.Block] {
	c.t.Helper()
	list, err := c.store.Store().Blocks.List(context.WithoutCancel(c.t.Context()), datastore.Query{})
	must(c.t, err)
	for _, e := range list {
		if err := e.Value.Check(); err != nil {
			c.t.Errorf("block %s: %v", e.Key, err)
		}
		for _, p := range e.Value.Problems() {
			c.t.Errorf("block %s: %s", e.Key, p)
		}
	}
	return list
}

// allocations returns the addresses in the blocks, with their owners.
func (c *cluster) allocations() []fixture.Allocation {
	c.t.Helper()
	var out []fixture.Allocation
	for _, e := range c.blocks() {
		for a, slot := range e.Value.All() {
			if o := slot.Active; slot.State == block.Allocated {
				out = append(out, fixture.Allocation{
					Address: a, State: fixture.Allocated, Network: o.Network, Pod: o.Pod, ContainerID: o.ContainerID, IfName: o.IfName, Node: o.Node,
				})
			}
		}
	}
	return out
}

// agrees compares a ledger with the blocks.
func (c *cluster) agrees(l *fixture.Ledger) {
	c.t.Helper()
	if err := l.Judge(c.allocations()).Err(); err != nil {
		c.t.Error(err)
	}
}

// held returns allocations in short: addresses and container IDs.
func (c *cluster) held() map[netip.Addr]string {
	c.t.Helper()
	held := map[netip.Addr]string{}
	for _, h := range c.allocations() {
		held[h.Address] = h.ContainerID
	}
	return held
}

// counts compares the number of allocated addresses.
func (c *cluster) counts(want int) {
	c.t.Helper()
	if held := c.held(); len(held) != want {
		c.t.Errorf("%d addresses are allocated, want %d: %v", len(held), want, held)
	}
}

// affinities returns all affinities.
func (c *cluster) affinities() map[datastore.AffinityKey]datastore.Affinity {
	c.t.Helper()
	list, err := c.store.Store().Affinities.List(c.t.Context(), datastore.Query{})
	must(c.t, err)
	all := map[datastore.AffinityKey]datastore.Affinity{}
	for _, e := range list {
		all[e.Key] = e.Value
	}
	return all
}

// settled checks that every affinity agrees with its block: it is confirmed, names the block's
// owner, and is the only one. Every block with an owner has one (INV-6).
func (c *cluster) settled() {
	c.t.Helper()
	c.settledBut("")
}

// settledBut also allows affinities in one state without a block, or with an empty one. A crash leaves
// them pending. Then they have no effect. Their node completes them when it needs a block, or the
// collector removes them.
func (c *cluster) settledBut(left datastore.AffinityState) {
	c.t.Helper()
	claims := c.affinities()
	for _, e := range c.blocks() {
		key := datastore.AffinityKey{Owner: e.Value.Affinity, CIDR: e.Key}
		a, ok := claims[key]
		cutShort := left != "" && e.Value.Empty() && (!ok || a.State == left)
		if !e.Value.Affinity.IsZero() && (!ok || a.State != datastore.Confirmed) && !cutShort {
			c.t.Errorf("block %s is of %s, whose affinity is %q", e.Key, e.Value.Affinity, a.State)
		}
		delete(claims, key)
	}
	for key, a := range claims {
		if a.State != left {
			c.t.Errorf("%s has an affinity (%s) for %s, which is not its block", key.Owner, a.State, key.CIDR)
		}
	}
}

// poolManifest is a manifest of a pool with these fields of its spec, in YAML flow style.
func poolManifest(name, spec string) string {
	return apiserver.Manifest(v1alpha1.KindPool, name, strings.TrimSpace(spec))
}
