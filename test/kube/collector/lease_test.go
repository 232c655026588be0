// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// Only one of several replicas works. If it was told to end, the next one begins at once. If it
// was killed, the next one begins when the lease has expired.
func TestLease(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	t.Run("told to end while it works", func(t *testing.T) { handedOver(t, c) })
	for name, run := range map[string]func(*testing.T, *cluster, *replica) *replica{
		"killed": killed, "paused for longer than the lease": paused, "cut off from the API server": cutOff,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lease := "lease-" + name[:3]
			c.mayHold(t, lease)
			next := run(t, c, c.start(t, "next", "--lease-name", lease))
			next.awaitLeading()
		})
	}
	t.Run("a right is missing", func(t *testing.T) {
		t.Parallel()
		lacking(t, c)
	})
}

// handedOver: a replica releases its lease after its last write, and not before. The next
// replica does the remaining work.
func handedOver(t *testing.T, c *cluster) {
	c.node(t, "node-a")
	c.node(t, "node-b")
	activator := c.start(t, "activator")
	activator.awaitLeading()
	c.apply(t, v1alpha1.KindPool, "v4", "cidr: 10.3.0.0/24")
	c.awaitConditions(t, "v4", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	activator.End(syscall.SIGTERM) // A replica can release leaks as fast as a busy machine makes them.

	const leaks, together = 230, 100 // together is the number of leaks that are released at once, after a live read of each
	c.leak(t, "v4", leaks)
	first := c.start(t, "first", "--api-rate", "20", "--api-burst", "1")
	first.awaitLeading()
	next := c.start(t, "next")
	must(t, next.AwaitReady(t.Context()))
	if is := next.metric("ipam_gc_leader"); is != "0" {
		t.Errorf("ipam_gc_leader of the one that stands by is %q", is)
	}
	// The replica is stopped while the test looks, so that the signal arrives in the middle of
	// its work, however late.
	fixture.Await(t, "some leaks are released, and some not", func() bool {
		first.Signal(syscall.SIGSTOP)
		left := len(c.held(t, "v4"))
		if left < leaks && left > together { // more leaks than one batch
			return true
		}
		first.Signal(syscall.SIGCONT)
		if left <= together {
			c.leak(t, "v4", leaks) // the replica has released them all
		}
		return false
	}, first.Log)
	first.Signal(syscall.SIGTERM) // only once, because a second signal would end it at once
	if code := first.End(syscall.SIGCONT); code != 0 {
		t.Errorf("it exits with %d", code)
	}
	writes := first.writes()
	const release = "PUT 200 /apis/coordination.k8s.io/v1/namespaces/kube-system/leases/allod-gc"
	if last := writes[len(writes)-1]; !strings.HasPrefix(last, release) || !slices.ContainsFunc(writes, func(w string) bool { return strings.Contains(w, "/ipamblocks/") }) {
		t.Errorf("the last write is %q, want %q, after others of\n%s", last, release, strings.Join(writes, "\n"))
	}
	if len(c.held(t, "v4")) == 0 {
		t.Error("nothing is left to do: it was not told while it worked")
	}
	next.awaitLeading()
	fixture.Await(t, "all leaks are released", func() bool { return len(c.held(t, "v4")) == 0 }, next.Log)
	next.End(syscall.SIGTERM)
}

func killed(t *testing.T, c *cluster, first *replica) *replica {
	first.awaitLeading()
	next := c.start(t, "after", "--lease-name", "lease-kil")
	first.End(syscall.SIGKILL)
	return next
}

// paused: a stopped process does not know that time has passed. It ends when it finds out.
func paused(t *testing.T, c *cluster, first *replica) *replica {
	first.awaitLeading()
	next := c.start(t, "after", "--lease-name", "lease-pau")
	first.Signal(syscall.SIGSTOP)
	next.awaitLeading()
	first.Signal(syscall.SIGCONT)
	first.endsWithout(lost)
	return next
}

// cutOff: a replica that cannot renew its lease ends, although no connection breaks.
func cutOff(t *testing.T, c *cluster, next *replica) *replica {
	next.awaitLeading()
	next.End(syscall.SIGTERM) // it was only needed as a waiting replica
	line, err := c.server.Line(t.Context())
	must(t, err)
	t.Cleanup(line.Close)
	path := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, line.Kubeconfig(path, c.token(t, "allod-gc")))
	first := startAt(t, "cut", path, nil, "--lease-name", "lease-cut")
	first.awaitLeading()
	next = c.start(t, "after", "--lease-name", "lease-cut")
	line.Die()
	first.endsWithout(lost)
	return next
}

// endsWithout fails the test unless the replica ends by itself, with an error that contains
// text.
func (r *replica) endsWithout(text string) {
	r.t.Helper()
	fixture.Await(r.t, r.name+" ends", func() bool {
		select {
		case <-r.Done():
			return true
		default:
			return false
		}
	}, r.Log)
	if code := r.End(syscall.SIGKILL); code != 1 || !strings.Contains(r.Log(), text) {
		r.t.Errorf("it exits with %d; want 1 and %q in\n%s", code, text, r.Log())
	}
}

// mayHold lets the collector's account use another lease than the one in the manifest.
func (c *cluster) mayHold(t *testing.T, lease string) {
	t.Helper()
	role := &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Name: lease}, Rules: []rbacv1.PolicyRule{{
		APIGroups: []string{"coordination.k8s.io"}, Resources: []string{"leases"}, ResourceNames: []string{lease}, Verbs: []string{"get", "update"},
	}}}
	binding := &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: lease}, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: lease},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: "kube-system", Name: "allod-gc"}},
	}
	_, err := c.core.RbacV1().Roles("kube-system").Create(t.Context(), role, metav1.CreateOptions{})
	must(t, err)
	_, err = c.core.RbacV1().RoleBindings("kube-system").Create(t.Context(), binding, metav1.CreateOptions{})
	must(t, err)
	must(t, c.server.AwaitRoles(t.Context()))
}

// lacking: case C6. If a permission is missing, the log and /readyz name its verb, and the
// collector does not ask again and again.
func lacking(t *testing.T, c *cluster) {
	role, err := c.core.RbacV1().ClusterRoles().Get(t.Context(), "allod-gc", metav1.GetOptions{})
	must(t, err)
	rules := slices.DeleteFunc(role.Rules, func(r rbacv1.PolicyRule) bool { return slices.Contains(r.Resources, "ippools/status") })
	must(t, c.server.GrantRules(t.Context(), "kube-system", "lame", rules))
	path := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, c.server.AccountKubeconfig(t.Context(), path, "kube-system", "lame"))
	began := time.Now()
	r := startAt(t, "lame", path, nil, "--lease-name", "lame")
	var status int
	var body string
	fixture.Await(t, "what is missing is named", func() bool {
		status, body, err = r.Get(t.Context(), "/readyz")
		return err == nil && status == http.StatusServiceUnavailable && strings.Contains(body, "patch on ippools/status.ipam.allod.io") &&
			strings.Contains(body, "get, update on leases.coordination.k8s.io lame in namespace kube-system") && strings.Contains(r.Log(), "patch on ippools/status")
	}, func() string { return fmt.Sprint(status, body, err, "\n", r.Log()) })
	text, err := os.ReadFile(r.calls)
	must(t, err)
	// One question covers three namespaces, and follows the last question after a second or
	// more.
	most := 3 * (2 + int(time.Since(began)/time.Second))
	if n := strings.Count(string(text), "/selfsubjectrulesreviews"); n > most {
		t.Errorf("it asked about its rights %d times, and says\n%s", n, r.Log())
	}
}
