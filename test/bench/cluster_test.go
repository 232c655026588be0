// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"fmt"
	"net/netip"
	"testing"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const namespace = "shop"

// Three pools: one for the whole cluster; one of 128 blocks that all get full; and one with
// blocks of one address, so that every ADD claims another block.
const poolManifest = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: cluster}
spec: {cidr: 10.0.0.0/9}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: full}
spec: {%s, assignmentMode: Manual}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: single}
spec: {cidr: 10.129.0.0/24, blockSize: 32, assignmentMode: Manual}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata: {name: default}
spec: {maxBlocksPerHost: 200}
`

// cluster has the objects that an administrator makes.
type cluster struct {
	*testing.T
	store datastore.Store
	lib   *ipam.Client
	full  int // addresses of the pool of that name
}

// newEmptyCluster makes only the namespace.
func newEmptyCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{T: t}
	store, err := kubestore.New(server.Config(), kubestore.Options{})
	c.must(err)
	t.Cleanup(store.Close)
	c.store = store.Store()
	c.lib = ipam.New(c.store, ipam.Options{Clock: store})
	c.must(server.EnsureNamespace(t.Context(), metav1.ObjectMeta{Name: namespace}))
	return c
}

// newCluster makes the pools, and other nodes with one block each.
func newCluster(t *testing.T, size sizes) *cluster {
	t.Helper()
	c := newEmptyCluster(t)
	c.must(server.Apply(t.Context(), fmt.Appendf(nil, poolManifest, size.full)))
	pools, err := c.lib.ReconcilePools(t.Context())
	c.must(err)
	for _, p := range pools {
		if p.Name == "full" {
			c.full = 1 << (32 - p.Spec.CIDR.Bits())
		}
	}
	c.must(c.others(size.nodes))
	return c
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// others makes that many nodes. Each has the next block, with one address in use, so the collector finds nothing to release.
func (c *cluster) others(nodes int) error {
	var g errgroup.Group
	g.SetLimit(16)
	for i := range nodes {
		g.Go(func() error { return c.otherNode(i) })
	}
	return g.Wait()
}

func (c *cluster) otherNode(i int) error {
	name, seq := fmt.Sprintf("node-%04d.example.internal", i), uint64(1796119320000000000+i)
	if err := c.createNode(name); err != nil {
		return err
	}
	b, err := block.New(nthBlock(i), block.Host(name), seq, epoch)
	if err != nil {
		return err
	}
	request := pod(i)
	request.Owner.Node = name
	b, _ = b.Allocate(request)
	if _, err := c.store.Blocks.Create(c.Context(), b.CIDR, b.Relabel("cluster", nil)); err != nil {
		return err
	}
	_, err = c.store.Affinities.Create(c.Context(), datastore.AffinityKey{Owner: block.Host(name), CIDR: b.CIDR},
		datastore.Affinity{State: datastore.Confirmed, Pool: "cluster", BlockSeq: seq})
	return err
}

// createNode makes a Node without the condition Ready. The collector keeps the addresses of such a node, also if their pods do not exist.
func (c *cluster) createNode(name string) error {
	_, err := server.CreateNode(c.Context(), apiserver.NodeWithoutStatus(name))
	return err
}

// nthBlock returns a block of the pool "cluster".
func nthBlock(i int) netip.Prefix {
	n := i << 6
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), 26)
}

// node makes a Node object and returns a token of an account that is bound to it.
func (c *cluster) node(name, account string) (token string) {
	c.Helper()
	c.must(c.createNode(name))
	token, err := server.NodeToken(c.Context(), "kube-system", account, name)
	c.must(err)
	return token
}

// pods makes pods on a node and returns a sandbox of each pod.
func (c *cluster) pods(node, name string, n int) []fixture.Sandbox {
	c.Helper()
	all := make([]fixture.Sandbox, n)
	for i := range all {
		all[i] = c.pod(node, metav1.ObjectMeta{Name: fmt.Sprintf("%s-%s-%03d", name, node, i)})
	}
	return all
}

// pod makes a pod and returns its sandbox.
func (c *cluster) pod(node string, meta metav1.ObjectMeta) fixture.Sandbox {
	c.Helper()
	meta.Namespace = namespace
	p, err := server.CreatePod(c.Context(), apiserver.Pod(node, meta))
	c.must(err)
	return sandboxOf(p)
}

func (c *cluster) deletePods() {
	c.Helper()
	c.must(server.Core().CoreV1().Pods(namespace).DeleteCollection(c.Context(), *metav1.NewDeleteOptions(0), metav1.ListOptions{}))
}

// statefulSet makes a StatefulSet, without which the collector would release the addresses of its pods. No controller runs.
func (c *cluster) statefulSet(name string, replicas int) types.UID {
	c.Helper()
	labels := map[string]string{"app": name}
	set, err := server.Core().AppsV1().StatefulSets(namespace).Create(c.Context(), &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: appsv1.StatefulSetSpec{
			Replicas: new(int32(replicas)), Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: "none"}}},
			},
		},
	}, metav1.CreateOptions{})
	c.must(err)
	return set.UID
}

func sandboxOf(p *corev1.Pod) fixture.Sandbox {
	return fixture.Sandbox{
		ContainerID: fixture.Digest(string(p.UID)), Netns: "/var/run/netns/" + p.Name, Namespace: namespace, Pod: p.Name, UID: string(p.UID),
	}
}

// fill gives n addresses of a pool to pods that do not exist on the API server.
func (c *cluster) fill(node, in string, n int) []ipam.Assignment {
	c.Helper()
	got, err := c.lib.Attach(c.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: n, Host: pool.Node{Name: node}, Use: pool.UseWorkload, Pools4: []string{in},
		Owner: block.Owner{
			Network: "k8s-pod-network", Namespace: namespace, Pod: "web-7d4b9c6f5d-abcde", PodUID: "95f1c7a2-0d0b-4c1e-9b55-0123456789ab",
			ContainerID: fixture.Digest(node), IfName: "eth0",
		},
	}})
	c.must(err)
	return got.V4
}

// free releases addresses.
func (c *cluster) free(list []ipam.Assignment) {
	c.Helper()
	var rs []ipam.Release
	for _, a := range list {
		rs = append(rs, ipam.Release{Release: block.Release{Addr: a.Addr, Seq: a.Seq}, Block: a.Block})
	}
	out, err := c.lib.ReleaseIPs(c.Context(), rs)
	c.must(err)
	for i, o := range out.Outcomes {
		if o != block.Released {
			c.Fatalf("%s is not released: %v", list[i].Addr, o)
		}
	}
}

// halfFull gives a node four blocks in which every other address is taken.
func (c *cluster) halfFull(node string) {
	c.Helper()
	var odd []ipam.Assignment
	for i, a := range c.fill(node, "cluster", 4*64) {
		if i%2 == 1 {
			odd = append(odd, a)
		}
	}
	c.free(odd)
}
