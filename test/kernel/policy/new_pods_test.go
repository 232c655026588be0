// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// createNewcomerPolicy lets newcomers accept only stranger-a, and connect only to stranger-b. It returns when
// both nodes know the policy.
func (c *cluster) createNewcomerPolicy(ctx context.Context) (remove func(context.Context)) {
	GinkgoHelper()
	v := c.localVerdicts()
	v.awaitAllOpen(ctx)
	remove = c.createPolicy(ctx, lab.Namespace, "podSelector: {matchLabels: {role: newcomer}}, "+
		"ingress: [{from: [{podSelector: {matchLabels: {name: stranger-a}}}]}], "+
		"egress: [{to: [{podSelector: {matchLabels: {name: stranger-b}}}]}]")
	// An enforcer that has these later policies has the first one too.
	c.createUsualPolicies(ctx)
	v.await(ctx)
	return remove
}

func (c *cluster) newcomerVerdicts(p *lab.Pod) verdicts {
	return verdicts{
		allowed: []traffic.Path{to(p, c.strangerB.IPs), to(c.strangerA, p.IPs)},
		denied:  []traffic.Path{to(p, c.strangerA.IPs), to(p, c.Outside.IPs), to(p, p.Node.IPs), to(c.strangerB, p.IPs)},
	}
}

// openConnections opens a UDP flow and a TCP connection to each address of the paths. The result checks, once,
// that all of them still work.
func openConnections(ctx context.Context, paths []traffic.Path) (expectStillWork func()) {
	GinkgoHelper()
	var flows []func() bool
	var conns []net.Conn
	for _, p := range paths {
		for _, a := range p.To {
			isAnswered := traffic.UDPFlow(p.From, a)
			Eventually(ctx, isAnswered).Should(BeTrue(), "UDP from %s to %s", p.From.Name, a)
			flows = append(flows, isAnswered)
			conns = append(conns, traffic.Dial(p.From, "tcp", fixture.EchoAt(a).String()))
		}
	}
	return func() {
		GinkgoHelper()
		for _, conn := range conns {
			Expect(conn.SetDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
			sent := must(conn.Write(make([]byte, 100)))
			Expect(conn.(*net.TCPConn).CloseWrite()).To(Succeed())
			Expect(io.ReadAll(conn)).To(HaveLen(sent))
		}
		for _, isAnswered := range flows {
			Eventually(ctx, isAnswered).MustPassRepeatedly(3).Should(BeTrue())
		}
	}
}

func (c *cluster) itCoversNewPods() {
	It("cover a pod from its first packet on, and keep its allowed early connections", func(ctx SpecContext) {
		remove := c.createNewcomerPolicy(ctx)
		p := c.a.startSandbox(ctx, withRole("newcomer", "newcomer"))
		v := c.newcomerVerdicts(p)
		Expect(v.check(ctx)).To(Succeed(), "before the status has an address")
		expectStillWork := openConnections(ctx, v.allowed)

		Expect(p.PublishIPs(ctx)).To(Succeed())
		Eventually(ctx, func() (bool, error) {
			Expect(v.check(ctx)).To(Succeed(), "while the pod counts as new")
			return isSettled(ctx, p)
		}).Should(BeTrue())
		Expect(v.check(ctx)).To(Succeed(), "when the pod is no longer new")
		expectStillWork()

		remove(ctx)
		v.awaitAllOpen(ctx)
	})
}

func (c *cluster) itCoversNewPodsLateWithoutNRI() {
	It("cover a pod when its status has the address, and warn, on a node without NRI", func(ctx SpecContext) {
		c.b.nri.Stop()
		Expect(c.b.StartEnforcer(ctx, failClosed)).To(Succeed())
		c.b.awaitReady(ctx)
		Eventually(ctx, c.b.PolicyCondition).Should(And(HaveField("Status", BeEquivalentTo("True")), HaveField("Reason", "NoNRI")))

		remove := c.createNewcomerPolicy(ctx)
		p := c.b.startSandbox(ctx, withRole("unannounced", "newcomer"))
		v := c.newcomerVerdicts(p)
		v.awaitAllOpen(ctx) // the manual warns of this
		outside := c.Outside.IP(fixture.IPv4)
		escapedFlow := traffic.UDPFlow(p.Netns, outside)
		Eventually(ctx, escapedFlow).Should(BeTrue())

		stopProbing := probeSteadily(ctx, p, outside)
		began := time.Now()
		Expect(p.PublishIPs(ctx)).To(Succeed())
		written := time.Since(began)
		Eventually(ctx, escapedFlow).MustPassRepeatedly(6).Should(BeFalse())
		cut := time.Since(began)
		lastEscape := stopProbing().Sub(began)
		v.await(ctx)
		AddReportEntry("figures", fmt.Sprintf("without NRI, from the start of a status write of %d ms: "+
			"the last new connection escapes after %d ms, and an escaped flow is cut within %.0f s", written.Milliseconds(), lastEscape.Milliseconds(), cut.Seconds()))

		remove(ctx)
		v.awaitAllOpen(ctx)
	})
}

// probeSteadily starts a new UDP flow every 20 ms. stop returns the start of the last one that got an answer.
func probeSteadily(ctx context.Context, from *lab.Pod, target netip.Addr) (stop func() time.Time) {
	ctx, cancel := context.WithCancel(ctx)
	var (
		wg   sync.WaitGroup
		mu   sync.Mutex // guards last
		last = time.Now()
	)
	probe := func() {
		began := time.Now()
		if !fixture.Small.Answers(ctx, from.Netns, fixture.EchoAt(target)) {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if began.After(last) {
			last = began
		}
	}
	wg.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(20 * time.Millisecond):
				wg.Go(probe)
			}
		}
	})
	return func() time.Time {
		cancel()
		wg.Wait()
		return last
	}
}
