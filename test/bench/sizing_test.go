// SPDX-License-Identifier: Apache-2.0

package bench

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

const podsPerNode = 30

// growing is a cluster of its own.
type growing struct {
	*testing.T
	server *apiserver.Server
	core   *kubernetes.Clientset
	store  datastore.Store
}

// The test grows a cluster, and starts a collector at each size. It prints the collector's memory and the
// bytes of Allod's records.
func TestSizing(t *testing.T) {
	c := growing{T: t, server: apiserver.New(t)}
	c.must(installOn(t.Context(), c.server))
	c.must(c.server.Apply(t.Context(), fmt.Appendf(nil, poolManifest, "cidr: 10.128.0.0/24")))
	store, err := kubestore.New(c.server.Config(), kubestore.Options{})
	c.must(err)
	defer store.Close()
	c.store = store.Store()
	c.core, err = kubernetes.NewForConfig(c.server.Config())
	c.must(err)

	steps := []int{2}
	if *long {
		steps = []int{10, *largest / 10, *largest}
	}
	tab, have := table{{"nodes", "pods", "collector, peak", "collector, RssAnon", "records"}}, 0
	for _, nodes := range steps {
		var g errgroup.Group
		g.SetLimit(16)
		for ; have < nodes; have++ {
			i := have
			g.Go(func() error { return c.addNode(i) })
		}
		c.must(g.Wait())
		peak, anon := c.collect(nodes)
		tab.row(strconv.Itoa(nodes), strconv.Itoa(nodes*podsPerNode),
			fmt.Sprintf("%.0f MiB", peak), fmt.Sprintf("%.0f MiB", anon), fmt.Sprintf("%.1f MB", float64(c.records())/1e6))
	}
	tab.print(t.Output())
}

func (c growing) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// addNode adds a node with its pods, and the block with their addresses.
func (c growing) addNode(i int) error {
	ctx, name := c.Context(), fmt.Sprintf("node-%04d.example.internal", i)
	if _, err := c.core.CoreV1().Nodes().Create(ctx, apiserver.Node(name), metav1.CreateOptions{}); err != nil {
		return err
	}
	b, err := block.New(nthBlock(i), block.Host(name), 1, epoch)
	if err != nil {
		return err
	}
	for k := range podsPerNode {
		r := pod(i*podsPerNode + k)
		p, err := c.core.CoreV1().Pods(namespace).Create(ctx, &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: r.Owner.Pod},
			Spec:       corev1.PodSpec{NodeName: name, Containers: []corev1.Container{{Name: "c", Image: "none"}}},
		}, metav1.CreateOptions{})
		if err != nil {
			return err
		}
		r.Owner.Node, r.Owner.PodUID = name, string(p.UID)
		b, _ = b.Allocate(r)
	}
	if _, err := c.store.Blocks.Create(ctx, b.CIDR, b.Relabel("cluster", nil)); err != nil {
		return err
	}
	_, err = c.store.Affinities.Create(ctx, datastore.AffinityKey{Owner: b.Affinity, CIDR: b.CIDR},
		datastore.Affinity{State: datastore.Confirmed, Pool: "cluster", BlockSeq: b.Seq})
	return err
}

// nthBlock returns a block of the pool "cluster".
func nthBlock(i int) netip.Prefix {
	n := i << 6
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), 26)
}

var nodeInUse = regexp.MustCompile(fmt.Sprintf(`(?m)^ipam_allocations_in_use\{.*\} %d$`, podsPerNode))

// collect runs a collector until it has counted the addresses of all nodes, and returns its memory in MiB.
func (c growing) collect(nodes int) (peak, anon float64) {
	token, err := c.server.NodeToken(c.Context(), "kube-system", "allod-gc", "node-0000.example.internal")
	c.must(err)
	kubeconfig := filepath.Join(c.TempDir(), "kubeconfig")
	c.must(c.server.Kubeconfig(kubeconfig, token))
	m, err := fixture.StartMode(filepath.Join(programs.Bin, "allod-agent"), nil, "gc", "--kubeconfig", kubeconfig, "--http-address=127.0.0.1:0")
	c.must(err)
	defer m.End(syscall.SIGTERM)
	c.must(m.AwaitReady(c.Context()))
	fixture.Await(c.T, "the collector counts the addresses of all nodes", func() bool {
		_, metrics, err := m.Get(c.Context(), "/metrics")
		return err == nil && len(nodeInUse.FindAllString(metrics, -1)) == nodes
	}, m.Log)
	return memory(c.T, m.PID(), peakRSS), memory(c.T, m.PID(), rssAnon)
}

// records returns the bytes of all blocks and affinities, as JSON, in which etcd has them.
func (c growing) records() (n int) {
	for _, kind := range []string{v1alpha1.KindBlock, v1alpha1.KindAffinity} {
		text, err := c.core.RESTClient().Get().AbsPath("apis", v1alpha1.APIVersion, v1alpha1.Resource(kind).Resource).DoRaw(c.Context())
		c.must(err)
		n += len(text)
	}
	return n
}
