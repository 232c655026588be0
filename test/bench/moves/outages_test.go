// SPDX-License-Identifier: Apache-2.0

//go:build integration

package moves

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// pair is a set of two workloads, one for each peer.
type pair struct {
	bed
	network network
	set     string
	ips     [2]netip.Addr
	minTTL  int // of an answer that counts
}

func (b bed) listPodUIDs(ctx context.Context, set string) []string {
	GinkgoHelper()
	return strings.Fields(b.run(ctx, "kubectl get pods -l set="+set+" -o jsonpath={.items[*].metadata.uid}"))
}

// awaitReplaced waits until the two pods run, and none of the old ones is left. It looks rarely, because kubectl takes CPU from them.
func (p pair) awaitReplaced(ctx context.Context, old []string) {
	GinkgoHelper()
	Eventually(ctx, func(g Gomega) {
		pods := strings.Fields(p.run(ctx, "kubectl get pods -l set="+p.set+` -o jsonpath='{range .items[*]}{.metadata.uid}={.status.phase} {end}'`))
		g.Expect(pods).To(HaveLen(len(peers)))
		for _, pod := range pods {
			uid, phase, _ := strings.Cut(pod, "=")
			g.Expect(old).NotTo(ContainElement(uid))
			g.Expect(phase).To(Equal("Running"))
		}
	}, 2*fixture.Patience, 2*time.Second).Should(Succeed())
}

// countFailedSandboxes returns the failures of the pods whose names contain a text.
func (b bed) countFailedSandboxes(ctx context.Context, name string) (failed int) {
	GinkgoHelper()
	const events = `kubectl get events --field-selector reason=FailedCreatePodSandBox -o jsonpath='{range .items[*]}{.involvedObject.name}={.count} {end}'`
	for _, event := range strings.Fields(b.run(ctx, events)) {
		if pod, count, _ := strings.Cut(event, "="); strings.Contains(pod, name) {
			failed += suite.Must(strconv.Atoi(count))
		}
	}
	return failed
}

// describeFailedSandboxes returns the Events of those failures.
func (b bed) describeFailedSandboxes(ctx context.Context, name string) string {
	GinkgoHelper()
	return b.run(ctx, "kubectl get events --field-selector reason=FailedCreatePodSandBox | grep "+name+"; true")
}

// measureOutages lets a command line replace both workloads at once, and prints how long their IPs do not answer the router.
func (p pair) measureOutages(ctx context.Context, way, line string) {
	GinkgoHelper()
	var outages [2][]time.Duration
	var failed [2]int
	for i, peer := range peers {
		failed[i] = -p.countFailedSandboxes(ctx, p.set+"-"+peer)
	}
	for range *moves {
		var pingers [2]*suite.Pinger
		for i, ip := range p.ips {
			pingers[i] = suite.StartPinger(p.Router.Netns, ip, p.minTTL)
			pingers[i].AwaitAnswers(ctx, 5, "before the move")
		}
		old := p.listPodUIDs(ctx, p.set)
		p.run(ctx, line)
		p.awaitReplaced(ctx, old)
		for i, pinger := range pingers {
			pinger.AwaitAnswers(ctx, 5, "after the move")
			pinger.Stop()
			outages[i] = append(outages[i], pinger.FindLongestGap())
		}
	}
	fmt.Printf("%-13s %-18s", p.network, way)
	for i, peer := range peers {
		failed[i] += p.countFailedSandboxes(ctx, p.set+"-"+peer)
		fmt.Printf(" | %s: median %5.2f s, longest %5.2f s, %2d failed sandboxes", peer, suite.Median(outages[i]).Seconds(), slices.Max(outages[i]).Seconds(), failed[i])
	}
	fmt.Println()
	Expect(failed[0]).To(BeZero(), p.describeFailedSandboxes(ctx, p.set+"-allod"))
}
