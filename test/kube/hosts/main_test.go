// SPDX-License-Identifier: Apache-2.0

//go:build integration

package hosts

import (
	"context"
	"net/netip"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

func TestHosts(t *testing.T) { suite.Run(t, "hosts") }

// The shared cluster has both families. Each spec adds the node that it tests.
var (
	cluster *lab.Lab
	client  *lab.Pod
)

var _ = BeforeSuite(func(ctx SpecContext) {
	suite.BePatient(200 * time.Millisecond)
	programs, remove, err := fixture.FindPrograms(ctx, "test-hosts", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	cluster = must(lab.Start(ctx, lab.Options{Programs: programs}))
	DeferCleanup(cluster.Close)
	const fields = "vxlanMode: Always, natOutgoing: true"
	Expect(cluster.Operator.Apply(ctx, lab.Configuration("nodeNetwork: Enabled")+lab.Pool("v4", "10.64.0.0/16", fields)+lab.Pool("v6", "fd00:64::/104", fields))).To(Succeed())
	client = startPod(ctx, startAllod(ctx, must(cluster.AddNode(ctx, "plain"))))
})

var _ = JustAfterEach(func(ctx SpecContext) {
	if CurrentSpecReport().Failed() {
		GinkgoWriter.Println(cluster.Describe(ctx))
	}
})

// must is short for suite.Must.
func must[T any](value T, err error) T {
	GinkgoHelper()
	return suite.Must(value, err)
}

// startAllod does what the agent's pod does on a node.
func startAllod(ctx context.Context, n *lab.Node) *lab.Node {
	GinkgoHelper()
	Expect(n.Install(ctx, cluster.Bin, "ALLOD_READY_FILE="+n.ReadyFile(), "ALLOD_FAMILIES=IPv4,IPv6")).To(Succeed())
	Expect(n.StartAgentPod(ctx, "--cni-bin-dir", n.BinDir())).To(Succeed())
	return n
}

const hostPort = 30007

// startPod starts the one pod of a node. It has a hostPort.
func startPod(ctx context.Context, n *lab.Node) *lab.Pod {
	GinkgoHelper()
	return must(n.StartPodWithHostPort(ctx, "on-"+n.Name, hostPort))
}

// expectUnharmed asserts that a pod reaches the client and the outside, and is reached, also at its hostPort.
func expectUnharmed(ctx context.Context, pod *lab.Pod) {
	GinkgoHelper()
	Expect(traffic.Between(client.Netns, pod.IPs).Works(ctx)).To(Equal(client.IPs))
	Expect(traffic.Between(pod.Netns, client.IPs).Works(ctx)).To(Equal(pod.IPs))
	traffic.Between(pod.Netns, cluster.Outside.IPs).Works(ctx)
	must(fixture.Small.Reach(ctx, cluster.Outside.Netns, netip.AddrPortFrom(pod.Node.IPs[0], hostPort)))
}
