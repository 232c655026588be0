// SPDX-License-Identifier: Apache-2.0

//go:build integration

package whereabouts

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// measured runs the command while pods come and go, and reports its figures. New pods wait from the first
// write to the resource closes until the end.
func (c *cluster) measured(what, closes string, flags ...string) {
	GinkgoHelper()
	var closed time.Time
	start, pods := time.Now(), len(c.ledger.Held())
	r := c.mustRun(run{before: func(write string) {
		if closed.IsZero() && (is(write, "PUT", closes) || is(write, "PATCH", closes)) {
			closed = time.Now()
		}
	}}, flags...)
	AddReportEntry("figures", fmt.Sprintf("%s of %d nodes and %d pods: %.1f s, %d writes; new pods waited for at most %.1f s",
		what, len(c.nodes), pods, time.Since(start).Seconds(), len(r.writes), time.Since(closed).Seconds()))
}

const (
	theirPools = "whereabouts.cni.cncf.io/v1alpha1/namespaces/kube-system/ippools"
	ourPools   = "ipam.allod.io/v1alpha1/ippools"
)

// lateAdd begins an ADD on a node without an agent, and holds its first write with this method and resource.
// finish lets the write pass, and returns the result of the ADD.
func (c *cluster) lateAdd(n network, method, resource string) (finish func() error) {
	GinkgoHelper()
	held, pass, result := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	hold, release := sync.OnceFunc(func() { close(held) }), sync.OnceFunc(func() { close(pass) })
	proxy := c.server.Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if is(writeOf(r), method, resource) {
			hold()
			<-pass
			r = r.WithContext(context.WithoutCancel(r.Context()))
		}
		server.ServeHTTP(w, r)
	})
	DeferCleanup(proxy.Close)
	DeferCleanup(release)
	p := c.newPod(c.nodes[2], n)
	token := c.server.AdminToken()
	c.installWhereabouts("late.conf", c.path("late"))
	p.config, p.files = c.configOf(n), object{"configuration_path": c.path("late.conf")}
	if p.ofAllod() {
		token, p.files = c.nodeToken("allod-node", p.node), object{"datastore": object{"kubeconfig": c.path("late")}}
	}
	Expect(proxy.Kubeconfig(c.path("late"), token)).To(Succeed())
	go func() {
		defer GinkgoRecover()
		defer close(result)
		err := c.add(p)
		p.files = nil
		result <- err
	}()
	Eventually(held).Should(BeClosed())
	return func() error {
		release()
		return <-result
	}
}

// beforeFirst returns a run that calls do before its first write with this method and resource.
func beforeFirst(method, resource string, do func()) run {
	do = sync.OnceFunc(do)
	return run{before: func(write string) {
		if is(write, method, resource) {
			do()
		}
	}}
}

func moveSpecs(c *cluster) {
	var old []*pod // from before the first move

	It("moves while pods come and go, and a second run writes nothing: case X9", func() {
		old = c.running()
		Expect(c.operator.Must(c.ctx, "", "migrate", "status", "whereabouts")).To(And(ContainSubstring("waiting"), Not(ContainSubstring("moved"))))
		c.whileReplacing(func() { c.measured("move", theirPools) })
		c.judgeAllod()
		Expect(c.operator.Must(c.ctx, "", "migrate", "status")).To(And(ContainSubstring("is in progress"), Not(ContainSubstring("waiting"))))
		Expect(c.operator.Run(c.ctx, "", "check")).To(HaveField("Stdout", And(ContainSubstring("it is not finished"), Not(ContainSubstring("MoveConflict")))))
		c.whileReplacing(func() { Expect(c.mustRun(run{}).writes).To(BeEmpty()) })
	})

	It("keeps whereabouts from a slice that had no IPPool: case X22", func() {
		p := c.newPod(c.nodes[len(c.nodes)-1], networks[2])
		p.config = p.network.config
		Expect(c.call("ADD", p, p.config).Err()).To(MatchError(ContainSubstring("moved to Allod")), "breaks INV-1")
		c.end(p)
	})

	It("gives every node addresses of every network, with the gateway, routes and DNS of whereabouts", func() {
		for _, n := range networks {
			was := old[slices.IndexFunc(old, func(p *pod) bool { return p.network.name == n.name })].result
			for _, node := range c.nodes {
				got := c.mustStart(node, n).result
				Expect([]any{got.IPs[0].Gateway, got.Routes, got.DNS}).To(Equal([]any{was.IPs[0].Gateway, was.Routes, was.DNS}))
			}
		}
		c.judgeAllod()
	})

	It("leaves an old pod its address when its sandbox restarts", func() {
		p := c.running()[0]
		was := p.result.Addrs()
		c.stopSandbox(p)
		p.ContainerID = fixture.Digest("again")
		Expect(c.add(p)).To(Succeed())
		Expect(p.ofAllod()).To(BeTrue())
		Expect(p.result.Addrs()).To(Equal(was))
		c.judgeAllod()
	})

	It("rolls back although it is killed after each write: case X4, case X10", func() {
		c.cleanUp = true
		c.killAtEachWrite(40, "--rollback")
		c.judgeWhereabouts()
		Expect(c.mustRun(run{}, "--rollback").writes).To(BeEmpty())
		for _, n := range networks {
			c.mustStart(c.nodes[1], n)
		}
		c.judgeWhereabouts()
	})

	It("rolls back a move that was killed half-way", func() {
		c.killAt("PUT", theirPools)
		c.end(c.running()[1])
		c.mustRun(run{}, "--rollback")
		c.judgeWhereabouts()
	})

	It("moves although it is killed after each write: case X4", func() {
		c.killAtEachWrite(40)
		c.judgeAllod()
	})

	It("moves again after a rollback that was killed half-way", func() {
		c.mustStart(c.nodes[0], networks[0])
		c.killAt("DELETE", "ipamblocks", "--rollback")
		c.mustRun(run{})
		c.judgeAllod()
	})

	It("hands back an address that Allod gives during the rollback", func() {
		c.mustStart(c.nodes[2], networks[0])
		finish := c.lateAdd(networks[0], "PUT", "ipamblocks")
		c.mustRun(beforeFirst("DELETE", "ipamblocks", func() {
			// In a large or slow cluster the ADD has given up by now. Its write is stored all the same.
			Expect(finish()).To(Or(Succeed(), MatchError(ContainSubstring("the outcome of a write is unknown"))))
		}), "--rollback")
		c.judgeWhereabouts()
	})

	It("books an address that whereabouts gives just before the close, and fails an ADD that writes later", func() {
		var finish func() error
		ended := c.mustStart(c.nodes[3], networks[0])
		c.mustRun(beforeFirst("PUT", theirPools, func() {
			c.end(c.running()[1])
			for _, n := range networks {
				c.mustStart(c.nodes[0], n)
			}
			c.end(ended)
			finish = c.lateAdd(networks[0], "PATCH", theirPools)
		}))
		Expect(finish()).NotTo(Succeed(), "breaks INV-1")
		c.judgeAllod()
		Expect(c.operator.Allocations(c.ctx)).NotTo(ContainElement(And(HaveField("ContainerID", ended.ContainerID), HaveField("State", fixture.Allocated))), "breaks INV-3")
	})

	It("fails an ADD of Allod that writes after the rollback", func() {
		c.mustStart(c.nodes[2], networks[0])
		finish := c.lateAdd(networks[0], "PUT", "ipamblocks")
		c.measured("rollback", ourPools, "--rollback")
		Expect(finish()).NotTo(Succeed(), "breaks INV-1")
		c.judgeWhereabouts()
	})

	It("finishes although it is killed after each write, and the collector frees the addresses of old pods", func() {
		var ending []*pod
		for _, n := range networks {
			ending = append(ending, c.mustStart(c.nodes[0], n))
		}
		c.mustRun(run{})
		c.cleanUp = false
		for _, p := range ending {
			c.end(p)
		}
		c.startCollector()
		c.killAtEachWrite(300, "--finish")
		c.judgeAllod()
		c.expectNoAnnotations()
		Expect(c.list(theirs, "overlappingrangeipreservations")).To(BeEmpty())
		for _, flags := range [][]string{nil, {"--finish"}} {
			Expect(c.mustRun(run{}, flags...).writes).To(BeEmpty())
		}
		Expect(c.run(run{}, "--rollback").Stdout).To(ContainSubstring("cannot be rolled back"))
		for _, n := range networks {
			p := c.newPod(c.nodes[0], n)
			p.config = n.config
			Expect(c.call("ADD", p, p.config).Err()).To(MatchError(ContainSubstring("moved to Allod")), "breaks INV-1")
			c.end(p)
			c.mustStart(c.nodes[1], n)
		}
		var faults fixture.Faults
		Eventually(func() error {
			faults = c.ledger.Judge(suite.Must(c.operator.Allocations(c.ctx)))
			return faults.Err()
		}).WithPolling(time.Second).Should(Succeed())
		restarted := c.restarted()
		Expect(restarted).To(BeZero())
		AddReportEntry("figures", fmt.Sprintf("%d nodes, %d pods, %d ADDs, %d refused while closed, %d kills: %d addresses changed, %d pods restarted, %d duplicates, %d leaks",
			len(c.nodes), len(c.running()), c.added.Load(), c.refused.Load(), c.kills, len(faults.LiveFrees), restarted, len(faults.Duplicates), len(faults.Leaks)))
	})
}
