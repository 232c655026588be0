// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// pendingService names no pool, and has an annotation that Allod ignores.
const pendingService = `
apiVersion: v1
kind: Service
metadata: { name: shop, annotations: { metallb.io/loadBalancerIPs: 192.168.10.240 } }
spec: { type: LoadBalancer, loadBalancerClass: ipam.allod.io/loadbalancer, ports: [{ port: 80 }] }
`

// expectLANIP checks that a workload's pod has an IP that matches, and that the router reaches it there. It returns the IP.
func (h kubeadmHost) expectLANIP(ctx SpecContext, router *fixture.Netns, workload, pattern string) string {
	GinkgoHelper()
	h.run(ctx, "kubectl rollout status --timeout 5m "+workload)
	link := h.await(ctx, "kubectl exec "+workload+" -- /busybox ip -4 address show net1")
	ip := regexp.MustCompile(`inet (\S+)/24`).FindStringSubmatch(link)[1]
	Expect(ip).To(MatchRegexp("^" + pattern + "$"))
	Eventually(ctx, router.Run, patience).WithArguments("timeout 3 busybox wget -q -O - http://" + ip).Should(ContainSubstring("hello"))
	return ip
}

// `make test-kubeadm` selects this spec by the first word of its name.
var _ = Describe("kubeadm makes a cluster with the tutorial's LAN, where", func() {
	It("the recipes for everyday changes work as printed", func(ctx SpecContext) {
		const web, dns = "statefulset/web", "deployment/dns"
		underlay := suite.Must(workspace.NewUnderlay(ctx, "recipes"))
		Expect(underlay.CarryPods(ctx, true)).To(Succeed()) // The other plugin has no tunnel.
		admin, worker := newKubeadmHost(ctx, underlay, nodeName), newKubeadmHost(ctx, underlay, "node-b")
		admin.initCluster(ctx, worker)
		installOtherNetwork(ctx, admin, worker)
		router, first := beginLANTutorial(ctx, admin, worker)
		expectHealthy := func() {
			GinkgoHelper()
			admin.await(ctx, "kubectl allod status >status.txt && kubectl allod check && ! grep WARN status.txt")
		}

		By("choosing a static IP")
		admin.addStaticRange(ctx)
		free := readCommands("static-ips.md", "Choose an IP")[0]
		Expect(admin.run(ctx, free.Line)).To(suite.ResembleSample(free.Sample))
		admin.write("/var/lib/release/dns.yaml", forTests.Replace(manualExample("static-ips.md", "A Deployment with a static IP")))
		admin.run(ctx, "kubectl apply -f dns.yaml")
		admin.expectLANIP(ctx, router, dns, "192.168.10.53")

		By("giving an IP to another workload")
		const handOver = "Give an IP to another workload"
		withOwnIP := strings.NewReplacer("192.168.10.100", first.String())
		admin.write("/var/lib/release/keep.yaml", withOwnIP.Replace(manualExample("static-ips.md", handOver)))
		for _, line := range listCommands("static-ips.md", handOver) {
			admin.run(ctx, withOwnIP.Replace(line))
		}
		admin.expectLANIP(ctx, router, web, "192.168.10.61")
		admin.expectLANIP(ctx, router, dns, first.String())
		expectHealthy()

		By("renaming the pool, and renaming it back as a tool for GitOps does")
		admin.run(ctx, `kubectl patch statefulset web -p '{"spec":{"template":{"metadata":{"annotations":{"ipam.allod.io/replicaIPs":null}}}}}'`)
		admin.expectLANIP(ctx, router, web, "192.168.10.61")
		admin.follow(ctx, "pools.md", "Rename a pool")
		admin.run(ctx, "kubectl rollout restart "+web)
		admin.expectLANIP(ctx, router, web, "192.168.10.61")
		expectHealthy()
		admin.write("/var/lib/release/back.yaml", manualExample("pod-lan.md", "2. Create the pool and the network"))
		admin.run(ctx, "kubectl apply -f back.yaml", "kubectl apply -f ranges.yaml", "kubectl delete ippools.ipam.allod.io office --timeout 2m", "kubectl rollout restart "+web)
		admin.expectLANIP(ctx, router, web, "192.168.10.61")
		expectHealthy()

		By("moving the LAN to another subnet")
		suite.Must(router.Run(ctx, "ip address add 192.168.20.1/24 dev lan"))
		admin.follow(ctx, "pools.md", "Move a LAN to another subnet")
		admin.expectLANIP(ctx, router, web, `192.168.20.1\d\d`)
		admin.expectLANIP(ctx, router, dns, "192.168.20.53")
		admin.run(ctx, "kubectl delete -f keep.yaml")
		expectHealthy()

		By("following the advice for a pending Service")
		const services = `{"name": "services", "addresses": ["192.168.20.240/29"], "allowedUses": ["LoadBalancer"]}`
		admin.write("/var/lib/release/service.yaml", pendingService)
		admin.run(ctx, `kubectl patch ippools.ipam.allod.io lan20 --type json -p '[{"op": "add", "path": "/spec/ranges/-", "value": `+services+`}]'`,
			"kubectl apply -f service.yaml")
		admin.await(ctx, "kubectl allod explain service shop | tr -s ' \\n' ' ' | grep -F 'ipam.allod.io/ipv4pools: lan20/services'")
		admin.run(ctx, "kubectl annotate service shop ipam.allod.io/ipv4pools=lan20/services")
		admin.await(ctx, "kubectl allod explain service shop | grep -F 192.168.20.24")
		Expect(admin.run(ctx, "kubectl allod explain service shop")).To(ContainSubstring("metallb.io/loadBalancerIPs"))
	})
})
