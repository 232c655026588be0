// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

const (
	readme     = "../README.md"
	lanSection = "Fixed IPs beside your CNI plugin"
)

var shellExample = regexp.MustCompile("(?s)```(sh|console)\n(.*?)```")

// listCommands returns the commands in the examples of a section of the manual, for the release and the images of the tests.
func listCommands(page, heading string) (commands []string) {
	GinkgoHelper()
	ours := strings.NewReplacer("amd64", runtime.GOARCH, "--image ", "--image-pull-policy Never --image ")
	for _, example := range shellExample.FindAllStringSubmatch(manualSection(page, heading), -1) {
		for line := range strings.Lines(example[2]) {
			if command, hasPrompt := strings.CutPrefix(strings.TrimSpace(line), "$ "); hasPrompt || example[1] == "sh" {
				commands = append(commands, ours.Replace(command))
			}
		}
	}
	Expect(commands).NotTo(BeEmpty())
	return commands
}

// resembleSample matches output that is the last sample of a section, apart from versions, nodes, IPs, ages and spacing.
func resembleSample(page, heading string) types.GomegaMatcher {
	GinkgoHelper()
	varying := regexp.MustCompile(`v\d+\.\d+\.\d+\S*|node-\w|(\d+\.){3}\d+|\b(\d+[ms])+\b`)
	normalize := func(text string) string {
		return strings.Join(strings.Fields(varying.ReplaceAllString(text, "…")), " ")
	}
	sample := regexp.MustCompile("(?s).*\n\\$ [^\n]*\n(.+?)```").FindStringSubmatch(manualSection(page, heading))
	Expect(sample).To(HaveLen(2))
	return WithTransform(normalize, Equal(normalize(sample[1])))
}

func (h kubeadmHost) installPlugins(names ...string) {
	GinkgoHelper()
	for _, plugin := range names {
		h.write(filepath.Join(binDir, plugin), string(suite.Must(os.ReadFile(filepath.Join(programs.Plugins, plugin)))))
	}
}

// installOtherNetwork makes ptp with host-local the pod network of a host.
func (h kubeadmHost) installOtherNetwork(ctx SpecContext, number int, peer kubeadmHost) {
	GinkgoHelper()
	h.installPlugins("ptp", "host-local")
	h.write(filepath.Join(confDir, "10-other.conflist"), strings.Replace(otherNetwork, "10.244.0.", fmt.Sprintf("10.244.%d.", number), 1))
	h.run(ctx, fmt.Sprintf("ip route add 10.244.%d.0/24 via %s", 1-number, peer.net.IPs[0]))
}

// followReadme gives two hosts a LAN and Multus, and runs the README's first installation. It returns the LAN's router and the pod's IP.
func followReadme(ctx SpecContext, admin, worker kubeadmHost) (*fixture.Netns, netip.Addr) {
	hosts, router := []kubeadmHost{admin, worker}, newNetns(newSpecTB(), "lan")
	for _, h := range hosts {
		h.installPlugins("loopback", "macvlan")
		Expect(fixture.Cable(h.net.Netns, "eth1", router, h.net.Name)).To(Succeed())
		h.loadMultusImage(ctx)
	}
	Expect(router.Run(ctx, wireLAN, admin.net.Name, worker.net.Name)).Error().To(Succeed())
	admin.run(ctx, "sed 's,image: .*,image: "+multusImage+",' "+multusPath("multus-daemonset.yml")+" | kubectl apply -f -")
	for _, h := range hosts {
		h.awaitRuntimeNetwork(ctx, "multus-cni-network")
	}

	importRelease(ctx, hosts...)
	build := listCommands(readme, "Build")
	admin.write("/var/lib/release/lan.yaml", strings.Replace(manualExample(readme, lanSection), "image: nginx", "image: nginx, imagePullPolicy: Never", 1))
	admin.run(ctx, build[len(build)-1]) // installs the kubectl plugin
	Expect(admin.run(ctx, "kubectl allod preflight --pod-network=false")).To(ContainSubstring(listCommands(readme, lanSection)[0] + "\n"))
	shown := admin.run(ctx, listCommands(readme, lanSection)...)
	Expect(shown).To(resembleSample(readme, lanSection))
	return router, findLANAddress(shown)
}

func findLANAddress(text string) netip.Addr {
	return netip.MustParseAddr(regexp.MustCompile(`192\.168\.10\.1\d\d`).FindString(text))
}

// deleteAndApplyAgain deletes the README's file, which must not take the grace period of its sticky IP. It returns the IP of the next pod.
func (h kubeadmHost) deleteAndApplyAgain(ctx SpecContext) netip.Addr {
	GinkgoHelper()
	h.run(ctx, "kubectl delete -f lan.yaml --wait=false", "kubectl wait --for delete pod/web-0 --timeout 5m")
	podEnded := time.Now()
	h.run(ctx, "kubectl wait --for delete ippools.ipam.allod.io/lan --timeout 5m")
	AddReportEntry("figures", fmt.Sprintf("the deleted pool ends %.0f s after its pod", time.Since(podEnded).Seconds()))
	return findLANAddress(h.run(ctx, listCommands(readme, lanSection)[1:]...))
}

// `make test-kubeadm` selects this spec by the first word of its name.
var _ = Describe("kubeadm makes a cluster with another CNI plugin, where the README's", func() {
	It("pod keeps its IP on a second network, also on another node, and so does each replica", func(ctx SpecContext) {
		underlay := suite.Must(workspace.NewUnderlay(ctx, "beside"))
		Expect(underlay.CarryPods(ctx, true)).To(Succeed()) // The other plugin has no tunnel.
		admin, worker := newKubeadmHost(ctx, underlay, nodeName), newKubeadmHost(ctx, underlay, "node-b")
		admin.initCluster(ctx, worker)
		admin.installOtherNetwork(ctx, 0, worker)
		worker.installOtherNetwork(ctx, 1, admin)
		router, ip := followReadme(ctx, admin, worker)
		for range 2 {
			ip = admin.deleteAndApplyAgain(ctx)
		}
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

// expectReplicasKeepTheirIPs gives the README's StatefulSet the manual's replicaIPs, and changes it as users do.
func (h kubeadmHost) expectReplicasKeepTheirIPs(ctx SpecContext, worker kubeadmHost, router *fixture.Netns) {
	expectListedIPsOn := func(ifName string) {
		GinkgoHelper()
		h.run(ctx, "kubectl rollout status statefulset/web --timeout 5m")
		for i := range 3 {
			ip := fmt.Sprint("192.168.10.", 21+i)
			h.await(ctx, fmt.Sprintf("kubectl exec web-%d -- /busybox ip address show %s | grep -F ' %s/24 '", i, ifName, ip))
			Eventually(ctx, router.Run, patience).WithArguments("timeout 3 busybox wget -q -O - http://" + ip).Should(ContainSubstring("hello"))
		}
	}
	annotate := func(annotations string) {
		h.run(ctx, `kubectl patch statefulset web -p '{"spec": {"template": {"metadata": {"annotations": {`+annotations+`}}}}}'`)
	}
	h.write("/var/lib/release/replicas.yaml", manualExample("sticky.md", "Choose the IP of each replica"))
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
