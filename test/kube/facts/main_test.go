// SPDX-License-Identifier: Apache-2.0

//go:build integration

package facts

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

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
	api       *kubernetes.Clientset
	node      string
	namespace string
}

func newCluster(t testing.TB, s *apiserver.Server) *cluster {
	t.Helper()
	api, err := kubernetes.NewForConfig(s.Config())
	must(t, err)
	name := strings.ToLower(t.Name() + "-" + rand.Text()[:6])
	c := &cluster{t: t, api: api, node: "node-" + name, namespace: name}
	c.addNode()
	c.newNamespace(c.namespace, nil)
	return c
}

func (c *cluster) addNode() {
	c.t.Helper()
	n := apiserver.Node(c.node)
	n.Labels = map[string]string{"rack": "r1"}
	_, err := c.api.CoreV1().Nodes().Create(c.t.Context(), n, metav1.CreateOptions{})
	must(c.t, err)
}

// newNamespace makes a namespace in which pods can be created.
func (c *cluster) newNamespace(name string, annotations map[string]string) {
	c.t.Helper()
	_, err := c.api.CoreV1().Namespaces().Create(c.t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: annotations}}, metav1.CreateOptions{})
	must(c.t, err)
	_, err = c.api.CoreV1().ServiceAccounts(name).Create(c.t.Context(), &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "default"}}, metav1.CreateOptions{})
	must(c.t, err)
}

const poolsKey = "ipam.allod.io/ipv4pools"

// pod makes a pod that runs on the node and returns its UID.
func (c *cluster) pod(name string, annotations map[string]string) string {
	c.t.Helper()
	p, err := c.api.CoreV1().Pods(c.namespace).Create(c.t.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: annotations, Labels: map[string]string{"app": name}},
		Spec: corev1.PodSpec{
			NodeName: c.node, AutomountServiceAccountToken: new(false),
			Containers: []corev1.Container{{Name: "main", Image: "none"}},
		},
	}, metav1.CreateOptions{})
	must(c.t, err)
	return string(p.UID)
}

func (c *cluster) deletePod(name string) {
	c.t.Helper()
	must(c.t, c.api.CoreV1().Pods(c.namespace).Delete(c.t.Context(), name, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}))
}

// report sets phase and addresses in the status of a pod.
func (c *cluster) report(name string, phase corev1.PodPhase, ips ...string) {
	c.t.Helper()
	p, err := c.api.CoreV1().Pods(c.namespace).Get(c.t.Context(), name, metav1.GetOptions{})
	must(c.t, err)
	p.Status = corev1.PodStatus{Phase: phase}
	for _, ip := range ips {
		p.Status.PodIP = ips[0]
		p.Status.PodIPs = append(p.Status.PodIPs, corev1.PodIP{IP: ip})
	}
	_, err = c.api.CoreV1().Pods(c.namespace).UpdateStatus(c.t.Context(), p, metav1.UpdateOptions{})
	must(c.t, err)
}

const account = `
apiVersion: v1
kind: ServiceAccount
metadata: {name: %[1]s, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: %[1]s}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %[1]s}
subjects: [{kind: ServiceAccount, name: %[1]s, namespace: kube-system}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: %[1]s}
rules:
`

// grant gives a service account exactly these permissions: verbs by resource.
func grant(t testing.TB, name string, rights map[string][]string) {
	t.Helper()
	text := fmt.Sprintf(account, name)
	for resource, verbs := range rights {
		text += fmt.Sprintf("- {apiGroups: [\"\"], resources: [%s], verbs: [%s]}\n", resource, strings.Join(verbs, ", "))
	}
	must(t, server.Apply(t.Context(), []byte(text)))
}

// keep runs Facts until the test ends. Then only the connection may remain, which client-go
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
