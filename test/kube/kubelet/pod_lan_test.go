// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
)

const (
	readme     = "../README.md"
	lanSection = "A static IP beside your CNI plugin"

	lanTutorial = "pod-lan.md"
)

// installOtherNetwork makes ptp with host-local the pod network of two hosts.
func installOtherNetwork(ctx SpecContext, admin, worker kubeadmHost) {
	GinkgoHelper()
	Expect(kubeadm.InstallOtherNetwork(ctx, [2]*kubeadm.Host{admin.machine, worker.machine})).To(Succeed())
}

// connectLAN gives two hosts a LAN, macvlan and Multus. It returns the LAN's router.
func connectLAN(ctx SpecContext, admin, worker kubeadmHost) *fixture.Netns {
	router := cableLAN(ctx, admin, worker)
	installMultus(ctx, kubeadm.ThinMultus, admin, worker)
	return router
}

// cableLAN is [connectLAN] without Multus.
func cableLAN(ctx SpecContext, admin, worker kubeadmHost) *fixture.Netns {
	router := newNetns(newSpecTB(), "lan")
	Expect(kubeadm.ConnectLAN(ctx, router, admin.machine, worker.machine)).To(Succeed())
	return router
}

func installMultus(ctx SpecContext, manifest kubeadm.Multus, admin, worker kubeadmHost) {
	GinkgoHelper()
	Expect(kubeadm.InstallMultus(ctx, manifest, admin.machine, worker.machine)).To(Succeed())
	Expect(kubeadm.AwaitMultus(ctx, admin.machine, worker.machine)).To(Succeed())
}

// beginLANTutorial runs the tutorial on a new LAN, until its pod runs. It returns the LAN's router and the pod's IP.
func beginLANTutorial(ctx SpecContext, admin, worker kubeadmHost) (*fixture.Netns, netip.Addr) {
	router := connectLAN(ctx, admin, worker)
	takeRelease(ctx, admin, worker)
	admin.installAsInLANTutorial(ctx)
	return router, admin.startTutorialPod(ctx)
}

// startTutorialPod creates the tutorial's pool, network and StatefulSet. It returns the pod's IP.
func (h kubeadmHost) startTutorialPod(ctx SpecContext) netip.Addr {
	GinkgoHelper()
	h.follow(ctx, lanTutorial, "2. Create the pool and the network")
	return findLANAddress(h.follow(ctx, lanTutorial, "3. Start a pod"))
}

// addStaticRange gives the tutorial's pool the range from which the manual takes its static IPs.
func (h kubeadmHost) addStaticRange(ctx SpecContext) {
	GinkgoHelper()
	h.write("/var/lib/release/ranges.yaml", manualExample("pools.md", "Use parts of a subnet"))
	h.run(ctx, "kubectl apply -f ranges.yaml")
	h.await(ctx, "kubectl get ippools.ipam.allod.io lan -o jsonpath={.status.activeSpec} | grep -w static")
}

// installAsInLANTutorial runs the first step of the tutorial.
func (h kubeadmHost) installAsInLANTutorial(ctx SpecContext) {
	const install = "1. Install Allod"
	commands := listCommands(lanTutorial, install)
	Expect(h.run(ctx, commands[0])).To(ContainSubstring(commands[1]+"\n"), "preflight must print the page's Helm command")
	h.follow(ctx, lanTutorial, install)
}

// expectResolvesServices checks that a pod on the LAN has left its default route to the pod network.
func (h kubeadmHost) expectResolvesServices(ctx SpecContext, pod string) {
	GinkgoHelper()
	busybox := "kubectl exec " + pod + " -- /busybox "
	Expect(h.run(ctx, busybox+"ip route | grep ^default")).To(And(ContainSubstring("dev eth0"), Not(ContainSubstring("net1"))))
	clusterIP := h.run(ctx, "kubectl get service kubernetes -o jsonpath={.spec.clusterIP}")
	h.await(ctx, busybox+"nslookup -type=a kubernetes.default.svc.cluster.local | grep -x 'Address: "+clusterIP+"'")
}

// followLANTutorial runs the tutorial from its second step to its last command.
func (h kubeadmHost) followLANTutorial(ctx SpecContext, router *fixture.Netns) {
	const page = lanTutorial
	ip := h.startTutorialPod(ctx)
	h.expectResolvesServices(ctx, "web-0")
	ping := readCommands(page, "4. Reach the pod from the LAN")[0]
	ping.Line = strings.Replace(ping.Line, findLANAddress(ping.Line).String(), ip.String(), 1)
	Expect(router.Run(ctx, ping.Line)).To(suite.ResembleSample(ping.Sample))
	Expect(findLANAddress(h.follow(ctx, page, "5. Replace the pod"))).To(Equal(ip))
	Eventually(ctx, router.Run, patience).WithArguments(ping.Line).Should(suite.ResembleSample(ping.Sample))
	h.follow(ctx, page, "Clean up")
}

func findLANAddress(text string) netip.Addr {
	return netip.MustParseAddr(regexp.MustCompile(`192\.168\.10\.1\d\d`).FindString(text))
}

// deleteAndApplyAgain deletes the tutorial's files, which must not take the grace period of its sticky IP. It returns the IP of the next pod.
func (h kubeadmHost) deleteAndApplyAgain(ctx SpecContext) netip.Addr {
	GinkgoHelper()
	h.run(ctx, "kubectl delete -f lan.yaml -f web.yaml --wait=false", "kubectl wait --for delete pod/web-0 --timeout 5m")
	podEnded := time.Now()
	h.run(ctx, "kubectl wait --for delete ippools.ipam.allod.io/lan --timeout 5m")
	AddReportEntry("figures", fmt.Sprintf("the deleted pool ends %.0f s after its pod", time.Since(podEnded).Seconds()))
	return h.startTutorialPod(ctx)
}

// followReadme installs Allod with the README's example, replaces its pod, and deletes the example again.
func (h kubeadmHost) followReadme(ctx SpecContext, router *fixture.Netns) {
	const web, ip = "deployment/web", "192.168.10.53"
	h.follow(ctx, readme, lanSection)
	h.expectLANIP(ctx, router, web, ip)
	h.run(ctx, "kubectl delete pods -l app=web")
	h.expectLANIP(ctx, router, web, ip)
	Expect(h.run(ctx, "kubectl allod status --wait", "kubectl allod check")).NotTo(ContainSubstring("WARN"))
	h.run(ctx, "kubectl delete -f lan.yaml --cascade=foreground --timeout 5m")
}

// `make test-kubeadm` selects this spec by the first word of its name.
var _ = Describe("kubeadm makes a cluster with another CNI plugin, where", func() {
	It("the README and the tutorial work, and a pod keeps its IP on a secondary network, also on another node, and so does each replica", func(ctx SpecContext) {
		underlay := suite.Must(workspace.NewUnderlay(ctx, "beside"))
		Expect(underlay.CarryPods(ctx, true)).To(Succeed()) // The other plugin has no tunnel.
		admin, worker := newKubeadmHost(ctx, underlay, nodeName), newKubeadmHost(ctx, underlay, "node-b")
		admin.initCluster(ctx, worker)
		installOtherNetwork(ctx, admin, worker)
		router := connectLAN(ctx, admin, worker)
		takeRelease(ctx, admin, worker)
		admin.followReadme(ctx, router)
		admin.followLANTutorial(ctx, router)

		admin.startTutorialPod(ctx)
		ip := admin.deleteAndApplyAgain(ctx)
		Expect(admin.run(ctx, "kubectl get events --field-selector type=Warning,involvedObject.kind=Pod --ignore-not-found")).To(BeEmpty())
		explanation := admin.run(ctx, "kubectl allod explain pod web-0")
		Expect(strings.Count(explanation, "\n")).To(BeNumerically("<=", 8), explanation)

		expectServedFrom := func(node string) {
			GinkgoHelper()
			admin.await(ctx, "kubectl get pod web-0 -o wide | grep -E ' Running .* 10\\.244\\..* "+node+" '")
			Eventually(ctx, router.Run, patience).WithArguments("timeout 3 busybox wget -q -O - http://" + ip.String()).Should(ContainSubstring("hello"))
			admin.run(ctx, "kubectl allod status --wait", "kubectl allod check")
			for _, h := range []kubeadmHost{admin, worker} { // The other plugin's network still works.
				h.run(ctx, "ping -c 1 "+admin.run(ctx, "kubectl get pod web-0 -o jsonpath={.status.podIP}"))
			}
		}
		expectServedFrom(worker.net.Name)
		admin.run(ctx, "kubectl taint node "+nodeName+" node-role.kubernetes.io/control-plane-", "kubectl cordon "+worker.net.Name, "kubectl delete pod web-0")
		expectServedFrom(admin.net.Name)

		admin.run(ctx, "kubectl uncordon "+worker.net.Name)
		admin.expectReplicasKeepTheirIPs(ctx, worker, router)
	})
})

// `make test-kubeadm` selects this spec by the first word of its name.
var _ = Describe("kubeadm makes a cluster with Allod as the pod network, where", func() {
	It("the tutorial gives a pod an IP on the LAN", func(ctx SpecContext) {
		underlay := suite.Must(workspace.NewUnderlay(ctx, "both"))
		admin, worker := newKubeadmHost(ctx, underlay, nodeName), newKubeadmHost(ctx, underlay, "node-b")
		admin.initCluster(ctx, worker)
		takeRelease(ctx, admin, worker)
		admin.follow(ctx, readme, "The whole pod network")
		admin.followLANTutorial(ctx, connectLAN(ctx, admin, worker))
		admin.run(ctx, "kubectl allod status --wait", "kubectl allod check")
	})
})

// expectReplicasKeepTheirIPs gives the tutorial's StatefulSet the manual's replicaIPs, and changes it as users do.
func (h kubeadmHost) expectReplicasKeepTheirIPs(ctx SpecContext, worker kubeadmHost, router *fixture.Netns) {
	expectListedIPsOn := func(ifName string) {
		GinkgoHelper()
		h.run(ctx, "kubectl rollout status statefulset/web --timeout 5m")
		for i := range 3 {
			ip := fmt.Sprint("192.168.10.", 61+i)
			h.await(ctx, fmt.Sprintf("kubectl exec web-%d -- /busybox ip address show %s | grep -F ' %s/24 '", i, ifName, ip))
			Eventually(ctx, router.Run, patience).WithArguments("timeout 3 busybox wget -q -O - http://" + ip).Should(ContainSubstring("hello"))
		}
	}
	annotate := func(annotations string) {
		h.run(ctx, `kubectl patch statefulset web -p '{"spec": {"template": {"metadata": {"annotations": {`+annotations+`}}}}}'`)
	}
	h.addStaticRange(ctx)
	h.write("/var/lib/release/replicas.yaml", manualExample("static-ips.md", "Choose the IP of each replica"))
	h.write("/var/lib/release/more.yaml", moreNetworks)
	h.run(ctx, "kubectl apply --server-side -f more.yaml", "kubectl patch statefulset web --patch-file replicas.yaml")
	expectListedIPsOn("net1")

	By("draining a node")
	h.run(ctx, "kubectl get pods -l app=web -o wide | grep "+worker.net.Name,
		"kubectl drain "+worker.net.Name+" --pod-selector app=web", "kubectl uncordon "+worker.net.Name)
	expectListedIPsOn("net1")

	By("scaling down and up")
	h.run(ctx, "kubectl scale statefulset web --replicas 1", "kubectl wait --for delete pod/web-1 --timeout 5m", "kubectl scale statefulset web --replicas 3")
	expectListedIPsOn("net1")

	By("adding a network in front")
	annotate(`"` + multusNetworks + `": "lab, lan"`)
	expectListedIPsOn("net2")

	By("changing the order, without the list")
	annotate(`"` + multusNetworks + `": "lan, lab", "ipam.allod.io/replicaIPs": null`)
	expectListedIPsOn("net1")
	h.run(ctx, "kubectl allod check")
}
