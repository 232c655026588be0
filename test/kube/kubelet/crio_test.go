// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"fmt"
	"regexp"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
)

// takeOverByGuest does to a pod what KubeVirt's bridge binding does. A bridge stands in for the dummy link, which not
// every kernel has.
const takeOverByGuest = `ip link set eth0 down
ip address flush dev eth0
ip link set eth0 name eth0-nic
ip link add k6t-eth0 up type bridge
ip link set eth0-nic master k6t-eth0 up
ip link add eth0 type bridge
ip address add "$1" dev eth0`

// `make test-crio` selects these specs by the first word of their name.
var _ = Describe("CRI-O with Allod as the pod network", Ordered, ContinueOnFailure, func() {
	var c *crioCluster
	lastByte := 20
	nextPod := func() (name, ip string) {
		lastByte++
		return fmt.Sprint("static-", lastByte), fmt.Sprint("192.168.10.", lastByte)
	}

	BeforeAll(func(ctx SpecContext) {
		c = newCRIOCluster(ctx, "crio")
		followPodNetworkTutorial(ctx, c.admin, c.worker)
		c.admin.run(ctx, "kubectl delete pod shell --now")
		c.admin.startProbedPods(ctx)
		c.router = cableLAN(ctx, c.admin, c.worker)
	})

	It("serves DNS, a NodePort and a hostPort after the tutorial", func(ctx SpecContext) {
		expectProbedPodsServe(ctx, c.underlay.Outside, c.admin, c.worker)
		c.expectSound(ctx)
	})

	It("keeps the sandboxes in a restart, also that of a VM, whose CHECK would fail", func(ctx SpecContext) {
		ip := c.admin.run(ctx, "kubectl get pod web -o jsonpath={.status.podIP}")
		eth0 := regexp.MustCompile(`(/run/netns/\S+) .* (` + regexp.QuoteMeta(ip) + `/\d+)`).FindStringSubmatch(c.worker.describeInterfaces(ctx))
		Expect(eth0).To(HaveLen(3))
		vm := fixture.Netns{Name: "web", Path: c.worker.path(eth0[1])}
		suite.Must(vm.Run(ctx, takeOverByGuest, eth0[2]))

		c.restartCRIO(ctx)
		Expect(c.admin.run(ctx, "kubectl get pod web -o jsonpath='{.status.podIP} {..restartCount}'")).To(Equal(ip + " 0"))
		c.admin.run(ctx, "kubectl delete pod web")
		c.expectSound(ctx)
	})

	It("keeps the network of older pods in a restart after Multus is installed", func(ctx SpecContext) {
		installMultus(ctx, kubeadm.ThinMultus, c.admin, c.worker)
		c.admin.startTutorialPod(ctx)
		c.admin.addStaticRange(ctx)
		c.restartCRIO(ctx)
		c.expectSound(ctx)
	})

	// The agent waits for minutes until it gives such a sandbox up, so the other specs run before the last one sees that.
	const abandonedIP = "192.168.10.20"
	It("withholds the IPs of a pod that is deleted between a kill and its next sandbox", func(ctx SpecContext) {
		c.createPausedPod(ctx, c.admin, "abandoned", abandonedIP, addPoint{"after", "multus", "eth0"})
		c.withheld = listAllodIPs(c.admin.run(ctx, "kubectl allod show addresses | grep default/abandoned"))
		c.admin.run(ctx, "kubectl delete --wait=false pod abandoned")
		c.killCRIO(ctx, c.admin, "abandoned", pluginsDie)
		c.admin.run(ctx, "kubectl wait --for delete --timeout 3m pod/abandoned")
		Expect(listAllodIPs(c.admin.describeInterfaces(ctx))).To(ContainElements(c.withheld))
		Expect(listAllodIPs(c.admin.run(ctx, "kubectl allod show addresses | grep default/abandoned"))).To(And(HaveLen(2), Equal(c.withheld)))
	})

	// CRI-O forgets the half-made sandbox. It sends no DEL, and leaves the namespace pinned.
	survivesKill := func(ctx SpecContext, at addPoint, state pluginState) {
		pod, ip := nextPod()
		c.createPausedPod(ctx, c.worker, pod, ip, at)
		c.killCRIO(ctx, c.worker, pod, state)
		c.awaitReady(ctx, pod)
		c.expectSound(ctx)
	}
	describeKill := func(at addPoint, state pluginState) string {
		return fmt.Sprintf("%s %s for %s, and the plugins %s", at.when, at.plugin, at.ifName, state)
	}
	survivesKillInWait := func(ctx SpecContext) {
		pod, ip := nextPod()
		c.killCRIOWhilePodWaits(ctx, pod, ip)
		c.awaitReady(ctx, pod)
		c.expectSound(ctx)
	}

	DescribeTable("and thin Multus leaves no IP twice, no pod unreachable and no leak if it is killed", survivesKill, describeKill,
		Entry(nil, addPoint{"after", "allod", "eth0"}, pluginsDie),
		Entry(nil, addPoint{"after", "ptp", "eth0"}, pluginsDie),
		Entry(nil, addPoint{"after", "allod", "net1"}, pluginsGoOn),
		Entry(nil, addPoint{"after", "multus", "eth0"}, pluginsDie),
	)

	It("and thin Multus does the same if it is killed while an ADD waits for its IP", survivesKillInWait)

	It("gives the pods their sticky and static IPs again after a power cut", func(ctx SpecContext) {
		listLANIPs := "kubectl allod show addresses --pool lan | awk '/node-b/ { print $1, $2, $3 }'"
		before := c.admin.run(ctx, listLANIPs)
		c.worker.reboot(ctx)
		expectProbedPodsServe(ctx, c.underlay.Outside, c.admin, c.worker)
		c.expectSound(ctx)
		Expect(c.admin.run(ctx, listLANIPs)).To(Equal(before))
	})

	Context("and thick Multus", func() {
		BeforeAll(func(ctx SpecContext) {
			c.admin.run(ctx, "kubectl delete pods -l app=static")
			c.useThickMultus(ctx)
		})

		DescribeTable("leaves no IP twice, no pod unreachable and no leak if it is killed", survivesKill, describeKill,
			Entry(nil, addPoint{"before", "ptp", "eth0"}, pluginsGoOn),
			Entry(nil, addPoint{"before", "macvlan", "net1"}, pluginsGoOn),
			Entry(nil, addPoint{"before", "allod", "net1"}, pluginsGoOnLate),
			Entry(nil, addPoint{"after", "multus-shim", "eth0"}, pluginsDie),
		)

		It("does the same if it is killed while an ADD waits for its IP", survivesKillInWait)
	})

	It("releases the IPs of the deleted pod, and leaves nothing of any killed ADD", func(ctx SpecContext) {
		c.admin.run(ctx, "kubectl delete pods -l app=static")
		c.createLANPod(ctx, "successor", abandonedIP, c.admin, "")
		c.admin.run(ctx, "kubectl wait --for condition=Ready --timeout 7m pod/successor")
		c.withheld = nil
		c.expectSound(ctx)
		c.admin.run(ctx, "kubectl allod status --wait", "kubectl allod check")
	})
})

// `make test-crio` selects these specs by the first word of their name.
var _ = Describe("CRI-O with another CNI plugin", Ordered, func() {
	var c *crioCluster

	BeforeAll(func(ctx SpecContext) {
		c = newCRIOCluster(ctx, "crio-beside")
		Expect(c.underlay.CarryPods(ctx, true)).To(Succeed()) // The other plugin has no tunnel.
		installOtherNetwork(ctx, c.admin, c.worker)
		c.router, _ = beginLANTutorial(ctx, c.admin, c.worker)
		c.admin.addStaticRange(ctx)
	})

	It("runs the tutorial's example, whose pod keeps its network in a restart", func(ctx SpecContext) {
		c.restartCRIO(ctx)
		c.expectSound(ctx)
	})

	It("moves a static IP from node to node", func(ctx SpecContext) {
		for i, node := range []kubeadmHost{c.worker, c.admin, c.worker} {
			pod := fmt.Sprint("moved-", i)
			c.admin.run(ctx, "kubectl delete pods -l app=static --wait=false")
			c.createLANPod(ctx, pod, "192.168.10.53", node, "")
			c.awaitReady(ctx, pod)
			c.expectSound(ctx)
		}
		Expect(c.admin.run(ctx, "kubectl get events --field-selector reason=FailedCreatePodSandBox")).NotTo(ContainSubstring("moved-"))
	})

	It("leaves no IP twice if it is killed at the end of an ADD", func(ctx SpecContext) {
		c.createPausedPod(ctx, c.worker, "killed", "192.168.10.54", addPoint{"after", "macvlan", "net1"})
		c.killCRIO(ctx, c.worker, "killed", pluginsDie)
		c.awaitReady(ctx, "killed")
		c.expectSound(ctx)
		c.admin.run(ctx, "kubectl allod status --wait", "kubectl allod check")
	})
})
