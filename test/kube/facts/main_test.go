// SPDX-License-Identifier: Apache-2.0

//go:build integration

package facts

import (
	"context"
	"crypto/rand"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

var (
	server  *apiserver.Server // shared by most tests
	servers apiserver.Pool    // for the tests that kill, restore or fill their API server
)

func TestMain(m *testing.M) {
	code := apiserver.Main(m, func(_ context.Context, s *apiserver.Server) error {
		server = s
		return nil
	})
	servers.Close()
	os.Exit(code)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster writes objects as the administrator: pods of one node in one namespace. Node and
// namespace belong to the test.
type cluster struct {
	t         testing.TB
	server    *apiserver.Server
	node      string
	namespace string
}

func newCluster(t testing.TB, s *apiserver.Server) *cluster {
	t.Helper()
	name := strings.ToLower(t.Name() + "-" + rand.Text()[:6])
	c := &cluster{t: t, server: s, node: "node-" + name, namespace: name}
	c.addNode()
	must(t, s.EnsureNamespace(t.Context(), metav1.ObjectMeta{Name: c.namespace}))
	return c
}

func (c *cluster) addNode() {
	c.t.Helper()
	n := apiserver.Node(c.node)
	n.Labels = map[string]string{"rack": "r1"}
	_, err := c.server.CreateNode(c.t.Context(), n)
	must(c.t, err)
}

const poolsKey = "ipam.allod.io/ipv4pools"

// pod makes a pod that runs on the node and returns its UID.
func (c *cluster) pod(name string, annotations map[string]string) string {
	c.t.Helper()
	meta := metav1.ObjectMeta{Namespace: c.namespace, Name: name, Annotations: annotations, Labels: map[string]string{"app": name}}
	p, err := c.server.CreatePod(c.t.Context(), apiserver.Pod(c.node, meta))
	must(c.t, err)
	return string(p.UID)
}

func (c *cluster) deletePod(name string) {
	c.t.Helper()
	must(c.t, c.server.DeletePod(c.t.Context(), c.namespace, name))
}

// report sets phase and addresses in the status of a pod.
func (c *cluster) report(name string, phase corev1.PodPhase, ips ...string) {
	c.t.Helper()
	var addrs []netip.Addr
	for _, ip := range ips {
		addrs = append(addrs, netip.MustParseAddr(ip))
	}
	must(c.t, c.server.SetPodStatus(c.t.Context(), c.namespace, name, phase, addrs...))
}

// grant gives a service account exactly these permissions: verbs by resource.
func grant(t testing.TB, name string, rights map[string][]string) {
	t.Helper()
	var rules []rbacv1.PolicyRule
	for resource, verbs := range rights {
		rules = append(rules, rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{resource}, Verbs: verbs})
	}
	must(t, server.GrantRules(t.Context(), "kube-system", name, rules))
}

// keep runs a Cache until the test ends. Then only the connection may remain, which client-go
// keeps for the next client.
func keep(t testing.TB, run func(context.Context) error) {
	t.Helper()
	before := goleak.IgnoreCurrent()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Run: %v", err)
		}
		connection := goleak.IgnoreAnyFunction("golang.org/x/net/http2.(*ClientConn).readLoop")
		restarted := goleak.IgnoreAnyFunction("github.com/allod/allod/test/fixture.LaunchIn.func1")
		log := goleak.IgnoreAnyFunction("os/exec.(*Cmd).writerDescriptor.func1") // of a server that was stopped
		var left error
		for end := time.Now().Add(fixture.Patience); time.Now().Before(end); { // each look takes up to half a second
			if left = goleak.Find(before, connection, restarted, log); left == nil {
				return
			}
		}
		t.Error(left)
	})
}

// toldOnce fails the test if a fault is logged twice without any other message about its
// resource in between. The number of faults is not fixed, because a starting or busy API server
// has faults of its own.
func toldOnce(t testing.TB, log *fixture.Log) {
	t.Helper()
	last := map[string]string{} // by resource
	for line := range strings.Lines(log.String()) {
		_, text, _ := strings.Cut(line, " level=")
		for _, resource := range []string{"pods", "nodes", "namespaces"} {
			if !strings.Contains(text, resource+" are ") {
				continue
			}
			if text == last[resource] {
				t.Errorf("told again: %s", text)
			}
			last[resource] = text
		}
	}
}

// synced returns when wait does. wait must succeed.
func synced(t testing.TB, wait func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), fixture.Patience)
	defer cancel()
	must(t, wait(ctx))
}
