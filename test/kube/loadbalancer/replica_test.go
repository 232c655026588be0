// SPDX-License-Identifier: Apache-2.0

//go:build integration

package loadbalancer

import (
	"crypto/rand"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

// replica is one process of allod-agent gc, behind its own proxy.
type replica struct {
	*fixture.Mode
	name    string
	flags   []string
	proxy   *apiserver.Proxy
	started chan struct{} // closed when Mode is set
	doomed  atomic.Bool   // the proxy kills the process, and passes on no further call
}

// start adds n replicas.
func (c *cluster) start(n int, flags ...string) {
	GinkgoHelper()
	for range n {
		c.replicas = append(c.replicas, c.launch(flags))
	}
}

func (c *cluster) launch(flags []string) *replica {
	r := &replica{name: rand.Text(), flags: flags, started: make(chan struct{})}
	defer close(r.started)
	r.proxy = c.server.Proxy(func(w http.ResponseWriter, request *http.Request, server http.Handler) {
		<-r.started
		c.traffic.serve(r, w, request, server)
	})
	kubeconfig := filepath.Join(filepath.Dir(c.operator.Kubeconfig), r.name)
	Expect(r.proxy.Kubeconfig(kubeconfig, c.token)).To(Succeed())
	r.Mode = suite.Must(fixture.StartMode(c.operator.Binary, []string{}, "gc",
		append([]string{"--kubeconfig", kubeconfig, "--identity", r.name, "--http-address", "127.0.0.1:0"}, flags...)...))
	return r
}

// stop ends all replicas as a kubelet does.
func (c *cluster) stop() {
	for _, r := range c.replicas {
		r.Signal(syscall.SIGTERM)
	}
	for _, r := range c.replicas {
		fixture.Await(GinkgoT(), "the replica ends after SIGTERM", r.ended, r.Log)
		r.proxy.Close()
		c.clearLease(r)
		if CurrentSpecReport().Failed() {
			lines := slices.Collect(strings.Lines(r.Log()))
			GinkgoWriter.Printf("end of the log of a replica:\n%s", strings.Join(lines[max(0, len(lines)-40):], ""))
		}
	}
	c.replicas = nil
}

// restart replaces all replicas by new ones with these flags.
func (c *cluster) restart(flags ...string) {
	n := len(c.replicas)
	c.stop()
	c.start(n, flags...)
}

func (r *replica) ended() bool {
	select {
	case <-r.Done():
		return true
	default:
		return false
	}
}

// revive replaces each ended replica, and reports whether the proxy had killed one.
func (c *cluster) revive() (killed bool) {
	for i, r := range c.replicas {
		if !r.ended() {
			continue
		}
		r.proxy.Close()
		if r.doomed.Load() {
			killed = true
			c.afterKill(r)
		} else { // a busy machine or a missing API server can cause this end
			Expect(r.Log()).To(ContainSubstring("the lease could not be renewed"), "a replica has ended by itself")
			c.clearLease(r)
		}
		c.replicas[i] = c.launch(r.flags)
	}
	return killed
}

// afterKill judges the store as the killed leader left it, and frees the Lease. A new process asks
// for the Lease at once, and a waiting one only every few seconds. So after some kills the new
// process starts only when the waiting one leads.
func (c *cluster) afterKill(r *replica) {
	c.catchUp()
	verdict := c.ledger.judgeUse(c.slots())
	if !c.clearLease(r) {
		return // the Lease ran out, so the next leader may have written between both reads
	}
	kills := c.traffic.killed()
	Expect(verdict).To(Succeed(), "killed %s", kills[len(kills)-1])
	if len(kills)%byForm(16, 4) == 1 {
		fixture.Await(GinkgoT(), "the other replica leads", func() bool {
			return *suite.Must(c.core.CoordinationV1().Leases(metav1.NamespaceSystem).Get(c.ctx, "allod-gc", metav1.GetOptions{})).Spec.HolderIdentity != ""
		}, nil)
		c.takeovers++
	}
}

// clearLease frees the Lease if an ended replica holds it. This saves the wait of 15 s.
func (c *cluster) clearLease(r *replica) (held bool) {
	leases := c.core.CoordinationV1().Leases(metav1.NamespaceSystem)
	Expect(retry.RetryOnConflict(retry.DefaultRetry, func() error {
		lease, err := leases.Get(c.ctx, "allod-gc", metav1.GetOptions{})
		if held = err == nil && strings.HasPrefix(*lease.Spec.HolderIdentity, r.name); held {
			lease.Spec.HolderIdentity = new("")
			_, err = leases.Update(c.ctx, lease, metav1.UpdateOptions{})
		}
		return err
	})).To(Or(Succeed(), MatchError(apierrors.IsNotFound, "no replica has led yet")))
	return held
}
