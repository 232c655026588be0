// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fleet

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// maxNodes is the number of machines that a subnet of the underlay holds.
const maxNodes = 240

// cluster is an API server with its nodes and their pod network.
type cluster struct {
	*testing.T
	network network
	size    int // without the nodes that join

	work     *fixture.Workspace
	underlay *fixture.Underlay
	server   *apiserver.Server
	line     *apiserver.Line // the way of the network's programs to the API server
	core     *kubernetes.Clientset
	daemon   *appsv1.DaemonSet

	nodes     []*node
	numbered  int          // the number of nodes so far, including those that have left
	endedCPU  atomic.Int64 // of the network's processes on nodes that have ended, in nanoseconds
	joinTimes []time.Duration
}

// newCluster returns a cluster whose nodes are registered, and wait for their network.
func newCluster(t *testing.T, work *fixture.Workspace, n network, size int) *cluster {
	c := &cluster{T: t, network: n, size: size, work: work, server: apiserver.New(t, "--profiling")}
	var err error
	c.core, err = kubernetes.NewForConfig(c.adminConfig())
	c.must(err)
	c.line, err = c.server.Line(t.Context())
	c.must(err)
	t.Cleanup(c.line.Close)
	c.underlay, err = work.NewUnderlay(t.Context(), c.id())
	c.must(err)
	c.must(c.server.EnsureAccount(t.Context(), metav1.NamespaceDefault, "default"))
	c.daemon = n.install(c)
	for range size {
		c.must(c.bootNode().register())
	}
	return c
}

// adminConfig has the encoding of kubelets and controllers.
func (c *cluster) adminConfig() *rest.Config {
	config := c.server.Config()
	config.ContentType = runtime.ContentTypeProtobuf
	return config
}

func (c *cluster) id() string {
	return fmt.Sprint(strings.ReplaceAll(c.network.name(), " ", "-"), "-", c.size)
}

func (c *cluster) must(err error) {
	c.Helper()
	must(c.T, err)
}

// hasNetwork is false for the cluster whose costs are subtracted.
func (c *cluster) hasNetwork() bool { return c.network != noNetwork{} }

// atOnce calls do for all of these nodes at the same time.
func (c *cluster) atOnce(nodes []*node, do func(*node) error) {
	c.Helper()
	var group errgroup.Group
	for _, n := range nodes {
		group.Go(func() error { return do(n) })
	}
	c.must(group.Wait())
}

// startAll starts the network on all nodes at once, and a pod on each.
func (c *cluster) startAll() {
	printProgress("starting %s", c.id())
	if *profiles != "" && c.hasNetwork() {
		defer c.server.StartProfile(c.T, filepath.Join(*profiles, c.id()+".pprof"), 30*time.Second)()
	}
	c.atOnce(c.nodes, (*node).start)
	c.checkPaths()
}

// join adds a node, and notes the time from its Node object until all nodes reach its first pod.
func (c *cluster) join() {
	n := c.bootNode()
	start := time.Now()
	c.must(n.register())
	c.must(n.start())
	for _, from := range c.nodes {
		c.must(from.awaitPathTo(n))
	}
	c.joinTimes = append(c.joinTimes, time.Since(start))
}

// leave removes the newest node, and returns when no other node has a route to its pod.
func (c *cluster) leave() {
	gone := c.nodes[len(c.nodes)-1]
	c.nodes = c.nodes[:len(c.nodes)-1]
	c.must(gone.remove())
	for _, n := range c.nodes {
		fixture.Await(c.T, n.Name+" has forgotten "+gone.Name, func() bool { return !n.hasRouteTo(gone) }, nil)
	}
}

// restartAll replaces the network's pods, a tenth of them at a time.
func (c *cluster) restartAll() {
	for batch := range slices.Chunk(c.nodes, max(1, len(c.nodes)/10)) {
		c.atOnce(batch, (*node).restart)
	}
	c.checkPaths()
}

// checkPaths waits until each node reaches the pod of the next one.
func (c *cluster) checkPaths() {
	for i, n := range c.nodes {
		c.must(n.awaitPathTo(c.nodes[(i+1)%len(c.nodes)]))
	}
}

// The defaults of the kubelet.
const (
	leaseInterval  = 10 * time.Second
	statusInterval = 5 * time.Minute
)

// sendHeartbeats renews the Leases and reports the status of the Nodes, evenly spread, for the given time.
func (c *cluster) sendHeartbeats(duration time.Duration) {
	start, step := time.Now(), leaseInterval/time.Duration(len(c.nodes))
	const leasesPerStatus = int(statusInterval / leaseInterval)
	for i := range int(duration / step) {
		<-time.After(time.Until(start.Add(time.Duration(i) * step)))
		err := c.nodes[i%len(c.nodes)].renewLease()
		if i%leasesPerStatus == 0 {
			err = errors.Join(err, c.nodes[i/leasesPerStatus%len(c.nodes)].reportStatus())
		}
		if err != nil {
			c.Error(err)
			return
		}
	}
}
