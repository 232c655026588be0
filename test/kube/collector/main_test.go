// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// TestMain prepares these once for all tests.
var (
	moduleRoot string
	agentPath  string // the built allod-agent
)

func TestMain(m *testing.M) {
	programs, remove, err := fixture.FindPrograms(context.Background(), "test-kube")
	if err != nil {
		remove()
		fmt.Fprintln(os.Stderr, "test/kube/collector:", err)
		os.Exit(1)
	}
	moduleRoot, agentPath = programs.Root, filepath.Join(programs.Bin, "allod-agent")
	code := m.Run()
	servers.Close()
	remove()
	os.Exit(code)
}

var servers = &apiserver.Pool{Prepare: install}

// install applies the CRDs, the collector's permissions, and the account that pods need.
func install(ctx context.Context, s *apiserver.Server) error {
	if err := s.ApplyFile(ctx, filepath.Join(moduleRoot, "manifests", "crds"), rbacFile()); err != nil {
		return err
	}
	return s.EnsureAccount(ctx, "default", "default")
}

// cluster is an API server with the manifests of the collector, for one test.
type cluster struct {
	env     []string // of the replicas
	server  *apiserver.Server
	core    kubernetes.Interface // the administrator
	raw     dynamic.Interface    // the same client, without our types
	store   *kubestore.Store
	library *ipam.Client // as a node's
	space   string       // the address space of library and held
	only    *replica     // unless nil, await starts it again after it has ended
}

// newCluster starts a cluster in which leaked addresses are released soon.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{server: servers.Use(t)}
	c.core = c.server.Core()
	var err error
	c.raw, err = dynamic.NewForConfig(c.server.Config())
	must(t, err)
	c.store, err = kubestore.New(c.server.Config(), kubestore.Options{})
	must(t, err)
	t.Cleanup(c.store.Close)
	c.library = ipam.New(c.store.Store(), ipam.Options{Clock: c.store})
	c.grace(t, "1s")
	return c
}

// grace sets the grace period for leaked addresses.
func (c *cluster) grace(t *testing.T, period string) {
	t.Helper()
	c.apply(t, v1alpha1.KindConfiguration, datastore.DefaultConfig, "leakGracePeriod: "+period)
}

func rbacFile() string { return filepath.Join(moduleRoot, "manifests", "rbac", "collector.yaml") }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// await waits for a condition, and starts the only replica again if it has lost its lease.
func (c *cluster) await(t *testing.T, what string, is func() bool, why func() string) {
	t.Helper()
	fixture.Await(t, what, func() bool {
		if c.only != nil {
			c.only.revive()
		}
		return is()
	}, why)
}

// apply applies an object as kubectl does, without the checks of allod-agent.
func (c *cluster) apply(t *testing.T, kind, name, spec string) {
	t.Helper()
	must(t, c.server.Apply(t.Context(), []byte(apiserver.Manifest(kind, name, spec))))
}

func (c *cluster) remove(t *testing.T, kind, name string) {
	t.Helper()
	must(t, c.raw.Resource(v1alpha1.Resource(kind)).Delete(t.Context(), name, metav1.DeleteOptions{}))
}

// replica is a process of the collector, with its successors after a lost lease.
type replica struct {
	*fixture.Mode
	t     *testing.T
	name  string
	calls string // path of the log of its calls
	run   func() (*fixture.Mode, error)
	runs  int
}

// lost is the last message of a replica that could not renew its lease. A busy machine can
// cause that.
const lost = "allod-agent gc: the lease could not be renewed"

func (r *replica) start() {
	r.t.Helper()
	var err error
	r.Mode, err = r.run()
	must(r.t, err)
	r.runs++
}

// revive starts the replica again after it has lost its lease, as the kubelet does.
func (r *replica) revive() {
	r.t.Helper()
	select {
	case <-r.Done():
		if !strings.Contains(r.Log(), lost) {
			return
		}
		r.t.Logf("%s has lost its lease", r.name)
		r.start()
	default:
	}
}

// token returns a token of a service account in kube-system.
func (c *cluster) token(t *testing.T, account string) string {
	t.Helper()
	token, err := c.server.Token(t.Context(), "kube-system", account)
	must(t, err)
	return token
}

// start starts a replica with the account of the manifests. It ends with the test.
func (c *cluster) start(t *testing.T, name string, args ...string) *replica {
	t.Helper()
	path := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, c.server.AccountKubeconfig(t.Context(), path, "kube-system", "allod-gc"))
	return startAt(t, name, path, c.env, args...)
}

func startAt(t *testing.T, name, kubeconfig string, env []string, args ...string) *replica {
	t.Helper()
	r := &replica{t: t, name: name, calls: filepath.Join(t.TempDir(), "calls")}
	r.run = func() (*fixture.Mode, error) {
		return fixture.StartMode(agentPath, append([]string{"ALLOD_CALL_LOG=" + r.calls}, env...), "gc",
			append([]string{"--kubeconfig", kubeconfig, "--identity", name, "--http-address", "127.0.0.1:0"}, args...)...)
	}
	r.start()
	t.Cleanup(func() {
		late := time.AfterFunc(fixture.Patience, func() { r.Signal(syscall.SIGKILL) })
		r.End(syscall.SIGTERM) // so that the next one need not wait for the lease
		late.Stop()
		if t.Failed() {
			t.Logf("log of %s:\n%s", name, r.Log())
		}
	})
	return r
}

// metric returns the value of a series, "" if the series does not exist.
func (r *replica) metric(series string) string {
	r.t.Helper()
	_, body, err := r.Get(context.WithoutCancel(r.t.Context()), "/metrics")
	if err != nil {
		return ""
	}
	_, rest, _ := strings.Cut(body, "\n"+series+" ")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

func (r *replica) awaitMetric(series, want string) {
	r.t.Helper()
	fixture.Await(r.t, r.name+" has "+series+" "+want, func() bool {
		r.revive()
		return r.metric(series) == want
	}, func() string { return r.metric(series) })
}

func (r *replica) awaitLeading() {
	r.t.Helper()
	r.awaitMetric("ipam_gc_leader", "1")
}

// writes returns the calls of a replica that change the store, in order.
func (r *replica) writes() []string {
	r.t.Helper()
	text, err := os.ReadFile(r.calls)
	must(r.t, err)
	var out []string
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "GET ") && !strings.Contains(line, "/selfsubject") {
			out = append(out, strings.TrimSpace(line))
		}
	}
	return out
}

// node makes a Node.
func (c *cluster) node(t *testing.T, name string) {
	t.Helper()
	_, err := c.server.CreateNode(t.Context(), apiserver.Node(name))
	must(t, err)
}

// pod makes a pod that runs on a node and has an address.
func (c *cluster) pod(t *testing.T, node, name, of string) ipam.Assignment {
	t.Helper()
	p, err := c.server.CreatePod(t.Context(), apiserver.Pod(node, metav1.ObjectMeta{Name: name}))
	must(t, err)
	return c.attach(t, node, name, string(p.UID), of)
}

func podOwner(node, name, uid string) block.Owner {
	return block.Owner{Network: "net", Namespace: "default", Pod: name, PodUID: uid, ContainerID: name, IfName: "eth0", Node: node}
}

// attach gives an address of a pool to a pod, even if the pod does not exist.
func (c *cluster) attach(t *testing.T, node, name, uid, of string) ipam.Assignment {
	t.Helper()
	got, err := c.library.Attach(t.Context(), ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Num4: 1, Host: pool.Node{Name: node}, Use: pool.UseWorkload, Owner: podOwner(node, name, uid), Pools4: []string{of},
	}})
	must(t, err)
	return got.V4[0]
}

// held returns the owner of each address of a pool.
func (c *cluster) held(t *testing.T, of string) map[string]string {
	t.Helper()
	blocks, err := c.store.Store().Spaces.Open(c.space).Blocks.List(t.Context(), datastore.Query{Pool: of, Strict: true})
	must(t, err)
	out := map[string]string{}
	for _, b := range blocks {
		for a, s := range b.Value.All() {
			if s.State == block.Allocated {
				out[a.String()] = s.Active.Pod
			}
		}
	}
	return out
}
