// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"fmt"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// path leads from a namespace to an echo, in every family of the target.
type path struct {
	from *fixture.Netns
	to   fixture.IPs
	port uint16
}

// between returns the path to a pod, a node, a Service or the outside.
func between(from *fixture.Netns, to fixture.IPs) path { return path{from, to, fixture.EchoPort} }

func (p path) targets() (all []netip.AddrPort) {
	GinkgoHelper()
	Expect(p.to).NotTo(BeEmpty(), "targets of the path from %s", p.from.Name)
	for _, a := range p.to {
		all = append(all, netip.AddrPortFrom(a, p.port))
	}
	return all
}

// works waits until a small packet is answered, and returns the source addresses that the echo saw.
func (p path) works(ctx context.Context) (sources fixture.IPs) {
	GinkgoHelper()
	for _, to := range p.targets() {
		sources = append(sources, must(fixture.Small.Reach(ctx, p.from, to)))
	}
	return sources
}

// carries is works, followed by every probe. Each probe must pass at its first try.
func (p path) carries(ctx context.Context, mtu int) (sources fixture.IPs) {
	GinkgoHelper()
	sources = p.works(ctx)
	ctx, cancel := context.WithTimeout(ctx, fixture.Patience)
	defer cancel()
	for i, to := range p.targets() {
		for _, probe := range fixture.Probes(mtu) {
			Expect(probe.Try(ctx, p.from, to)).To(Equal(sources[i]), "source of the %s to %s", probe, to)
		}
	}
	return sources
}

// isCut waits until a small packet gets no answer.
func (p path) isCut(ctx context.Context) {
	GinkgoHelper()
	for _, to := range p.targets() {
		Eventually(ctx, fixture.Small.Answers).WithArguments(p.from, to).Should(BeFalse(), "%s reaches %s", p.from.Name, to)
	}
}

// traffic is a steady stream on each of some paths.
type traffic []*fixture.Stream

func startTraffic(ctx context.Context, paths ...path) (t traffic) {
	GinkgoHelper()
	for _, p := range paths {
		for _, to := range p.targets() {
			s := must(fixture.StartStream(ctx, p.from, to))
			DeferCleanup(s.Close)
			t = append(t, s)
		}
	}
	return t
}

// flows returns when every stream has sent more packets, also on a new connection.
func (t traffic) flows(ctx context.Context) {
	GinkgoHelper()
	Expect(fixture.AwaitSent(ctx, 20, t...)).To(Succeed())
}

// lostNothing ends the streams, and reports their packets.
func (t traffic) lostNothing(ctx context.Context) {
	GinkgoHelper()
	t.flows(ctx)
	sent, lost := fixture.StopStreams(ctx, t...)
	Expect(lost).To(BeEmpty(), "lost packets, of %d in all", sent)
	AddReportEntry("figures", fmt.Sprintf("%d streams, %d packets, 0 lost", len(t), sent))
}
