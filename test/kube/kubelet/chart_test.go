// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// These specs have the real scheduler and controller manager. To run them with Helm 3, set HELM.

const cloudTaint = "node.cloudprovider.kubernetes.io/uninitialized"

// scheduleWeb starts the node's pod through the scheduler. Like a cloud controller, the pod tolerates the cloud's taint.
func (m *member) scheduleWeb(ctx context.Context) {
	GinkgoHelper()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "web-" + m.net.Name}, Spec: workload()}
	pod.Spec.NodeSelector = map[string]string{corev1.LabelHostname: m.net.Name}
	pod.Spec.Tolerations = []corev1.Toleration{{Key: cloudTaint, Operator: corev1.TolerationOpExists}}
	suite.Must(m.core.CoreV1().Pods(metav1.NamespaceDefault).Create(ctx, pod, metav1.CreateOptions{}))
	m.web = m.awaitStation(pod.Name)
}

// listRecords returns the UIDs of the named CRDs and of pools and blocks, the pools' specs, and the allocated addresses.
func listRecords(ctx context.Context, admin workstation, crds ...string) string {
	GinkgoHelper()
	const identity = " -o custom-columns=NAME:.metadata.name,UID:.metadata.uid,DELETED:.metadata.deletionTimestamp"
	return admin.run(ctx, "kubectl get crd "+strings.Join(crds, " ")+identity,
		"kubectl get ippools,ipamconfigurations"+identity+",SPEC:.spec", "kubectl get ipamblocks"+identity+",SLOTS:.spec.slots")
}

var _ = Describe("One Helm command on a new cloud cluster", Ordered, func() {
	var (
		c        *cluster
		underlay *fixture.Underlay
		a, b     *member
		admin    workstation
	)
	podCIDR := netip.MustParsePrefix("10.244.0.0/16")
	upgrade := func(flags string) string {
		return "helm upgrade allod " + release.chart + " -n kube-system --wait --reset-then-reuse-values " + flags
	}
	joinWithoutPlugins := func(name string) *member {
		m := newMember(c, underlay, name)
		Expect(m.shell("rm " + binDir + "/*")).Error().To(Succeed())
		c.kubectl("wait", "--for=create", "--timeout="+patience.String(), "node/"+name)
		c.kubectl("taint", "node", name, cloudTaint+"=true:NoSchedule")
		return m
	}

	BeforeAll(func(ctx SpecContext) {
		c = newControlPlane(newSpecTB())
		admin, underlay = c.workstation(), suite.Must(workspace.NewUnderlay(ctx, "chart"))
		c.startRealControllers(admin)
		a = joinWithoutPlugins(nodeName)
	})

	It("lets a pod of the only node reach the outside", func(ctx SpecContext) {
		admin.run(ctx, "helm install allod "+release.chart+" -n kube-system --wait --set podCIDR="+podCIDR.String(),
			"kubectl -n kube-system rollout status deployment/allod-gc")
		a.scheduleWeb(ctx)
		Expect(podCIDR.Contains(a.web.IPs[0])).To(BeTrue(), "the pod has %s", a.web.IPs)
		echo(underlay.Outside)
		expectPath(ctx, a.web, underlay.Outside, a.net)
	})

	Context("with a second node", func() {
		BeforeAll(func() { b = joinWithoutPlugins("node-b") })

		It("connects the pods of both", func(ctx SpecContext) {
			b.scheduleWeb(ctx)
			echo(a.web)
			expectPath(ctx, b.web, a.web, b.web)
		})

		It("passes helm test, and keeps no account of the test", func(ctx SpecContext) {
			Expect(admin.run(ctx, "helm test allod -n kube-system --logs")).To(And(ContainSubstring("2/2 ready"), ContainSubstring("2/2 paths work")))
			Expect(c.kubectl("get", "clusterrolebindings,serviceaccounts", "-A", "-o", "name")).NotTo(ContainSubstring("allod-test"))
		})

		It("spreads the collectors at their next start", func(ctx SpecContext) {
			admin.run(ctx, "kubectl -n kube-system rollout restart deployment/allod-gc", "kubectl -n kube-system rollout status deployment/allod-gc")
			Eventually(func() []string {
				return strings.Fields(c.kubectl("-n", "kube-system", "get", "pods", "-l", "app.kubernetes.io/component=gc", "-o", "jsonpath={.items[*].spec.nodeName}"))
			}, patience).Should(ConsistOf(a.net.Name, b.net.Name))
		})

		It("deletes nothing in an upgrade with an invalid value, a rollback and an uninstallation", func(ctx SpecContext) {
			before := listRecords(ctx, admin)
			for _, flags := range []string{"--set podCIDR=10.245.0.0/16", "--set podCIDR= --set podCIDRv6=fd00:64::/104"} {
				_, err := admin.try(ctx, upgrade(flags))
				Expect(err).To(HaveOccurred(), flags)
			}
			Expect(listRecords(ctx, admin)).To(Equal(before))
			admin.run(ctx, upgrade("--set configuration.ipCooldownSeconds=7"))
			Expect(c.kubectl("get", "ipamconfiguration/default", "-o", "jsonpath={.spec}")).To(MatchJSON(`{"ipCooldownSeconds": 7, "nodeNetwork": "Enabled"}`))
			admin.run(ctx, "helm rollback allod 1 -n kube-system --wait")
			// Without --wait, because the enforcers are not ready on a kernel without nft_queue. That would also halt their update.
			admin.run(ctx, "helm upgrade allod "+release.chart+" -n kube-system --reset-then-reuse-values "+
				"--set networkPolicy.enabled=true,networkPolicy.updateStrategy.rollingUpdate.maxUnavailable=2")
			for _, n := range []*member{a, b} {
				Eventually(n.network, patience, time.Second).Should(ContainSubstring(ownPolicyTable))
			}
			admin.run(ctx, "helm uninstall allod -n kube-system --wait")
			for _, n := range []*member{a, b} {
				Eventually(n.network, patience, time.Second).ShouldNot(ContainSubstring(ownPolicyTable))
			}
			Expect(listRecords(ctx, admin)).To(Equal(before), "breaks INV-2")
			Expect(c.kubectl("get", "clusterroles,clusterrolebindings,serviceaccounts,configmaps,jobs", "-A", "-o", "name")).NotTo(ContainSubstring("allod"))
			echo(a.web)
			expectPath(ctx, b.web, a.web, b.web)
		})
	})
})

var _ = It("The manual's change of the pod range drops default-v4 for good", func(ctx SpecContext) {
	c := newControlPlane(newSpecTB())
	admin, underlay := c.workstation(), suite.Must(workspace.NewUnderlay(ctx, "range"))
	c.startRealControllers(admin)
	a := newMember(c, underlay, nodeName)
	admin.run(ctx, "helm install allod "+release.chart+" -n kube-system --wait --set podCIDR=10.64.0.0/16,pools.default-v4.blockSize=24")
	a.scheduleWeb(ctx)
	refusal, _ := admin.try(ctx, "helm upgrade allod "+release.chart+" -n kube-system --reset-then-reuse-values --set podCIDR=10.72.0.0/16")
	Expect(refusal).To(ContainSubstring("podPool"))
	admin.run(ctx, listCommands("pools.md", "Change the pod range")...)
	admin.run(ctx, "kubectl delete pod "+a.web.Name)
	Eventually(ctx, admin.try, patience, time.Second).WithArguments("kubectl allod delete ippool/default-v4").Should(ContainSubstring("default-v4"))
	admin.run(ctx, "helm upgrade allod "+release.chart+" -n kube-system --wait --reset-then-reuse-values")
	Expect(c.kubectl("get", "ippools", "-o", "jsonpath={..metadata.name}")).To(Equal("pods"))
	a.scheduleWeb(ctx)
	Expect(a.web.IPs[0].String()).To(HavePrefix("10.72."))
	echo(underlay.Outside)
	expectPath(ctx, a.web, underlay.Outside, a.net)
})

var _ = It("The chart is the pod network only once a value has asked for it, and then stays so", func(ctx SpecContext) {
	c := newControlPlane(newSpecTB())
	admin := c.workstation()
	c.startRealControllers(admin)
	a := newMember(c, suite.Must(workspace.NewUnderlay(ctx, "role")), nodeName)
	c.kubectl("wait", "--for=create", "--timeout="+patience.String(), "node/"+nodeName)
	helm := func(verb, flags string) (agent string) {
		GinkgoHelper()
		admin.run(ctx, "helm "+verb+" allod "+release.chart+" -n kube-system --wait "+flags, "kubectl -n kube-system rollout status daemonset/allod-agent")
		return c.kubectl("-n", "kube-system", "get", "daemonset/allod-agent", "-o", "jsonpath={.spec.template}")
	}
	const lan = "--set pools.lan.cidr=192.168.10.0/24,pools.lan.gateway=192.168.10.1,pools.lan.ranges[0].addresses[0]=192.168.10.128/25"

	beside := helm("install", "")
	Expect(beside).NotTo(ContainSubstring("NET_ADMIN"))
	Expect(helm("upgrade", "--set podNetwork=false")).To(Equal(beside))
	Expect(helm("upgrade", lan)).To(Equal(beside))
	Expect(a.path(confDir, "10-allod.conflist")).NotTo(BeAnExistingFile())

	asPodNetwork := helm("upgrade", "--reset-then-reuse-values --set podCIDR=10.64.0.0/16")
	a.scheduleWeb(ctx)
	Expect(a.web.IPs[0].String()).To(HavePrefix("10.64."))
	Expect(helm("upgrade", "--reset-values")).To(Equal(asPodNetwork))
})

var _ = It("On Talos the chart refuses a range outside podSubnets before it installs anything", func(ctx SpecContext) {
	c := newControlPlane(newSpecTB())
	admin := c.workstation()
	c.startRealControllers(admin)
	a := newMember(c, suite.Must(workspace.NewUnderlay(ctx, "talos")), nodeName)
	Expect(c.server.Apply(ctx, []byte("{apiVersion: v1, kind: Node, metadata: {name: talos}, spec: {unschedulable: true, taints: [{key: away, effect: NoSchedule}]}}"))).To(Succeed())
	admin.run(ctx, `kubectl patch node talos --subresource status -p '{"status": {"nodeInfo": {"osImage": "Talos (v1.14.0)"}}}'`,
		"kubectl -n kube-system run manager --image none --overrides '{\"spec\": {\"nodeName\": \"talos\"}}' --command -- kube-controller-manager --cluster-cidr=10.244.0.0/16")
	install := "helm install allod " + release.chart + " -n kube-system --set podCIDR="
	out, err := admin.try(ctx, install+"10.64.0.0/16")
	Expect(err).To(HaveOccurred())
	Expect(out).To(ContainSubstring("outside the podSubnets"))
	Expect(c.kubectl("get", "crd,daemonsets", "-A", "-o", "name")).NotTo(ContainSubstring("allod"))
	Expect(a.files()).To(Equal(a.emptyFiles))
	admin.run(ctx, "helm uninstall allod -n kube-system", install+"10.244.0.0/16")
	a.scheduleWeb(ctx)
})

// importUnderTag gives the node the image of another release. That image has the name of today's image, so
// it gets another tag.
func (m *member) importUnderTag(ctx context.Context, archive, tag string) {
	GinkgoHelper()
	repository, _, _ := strings.Cut(release.image, ":")
	m.importImage(archive)
	Expect(m.runtime.Tag(ctx, release.image, repository+":"+tag)).To(Succeed())
	m.importImage(release.archive)
}

var _ = It("An upgrade from the released chart with unchanged values changes no record, nor do a rollback and an uninstallation", func(ctx SpecContext) {
	released := suite.Must(findRelease(os.Getenv("ALLOD_RELEASED_CHART")))
	c := newControlPlane(newSpecTB())
	admin, underlay := c.workstation(), suite.Must(workspace.NewUnderlay(ctx, "upgrade"))
	c.startRealControllers(admin)
	a, b := newMember(c, underlay, nodeName), newMember(c, underlay, "node-b")
	for _, n := range []*member{a, b} {
		n.importUnderTag(ctx, released.archive, "released")
		c.kubectl("wait", "--for=create", "--timeout="+patience.String(), "node/"+n.net.Name)
	}
	awaitPods := []string{"kubectl -n kube-system rollout status daemonset/allod-agent", "kubectl -n kube-system rollout status deployment/allod-gc"}
	const version = "kubectl -n kube-system get daemonset/allod-agent -o jsonpath={.spec.template.spec.containers[0].image}"

	admin.run(ctx, "helm install allod "+released.chart+" -n kube-system --wait --set image.tag=released --set agent.settings.ALLOD_LOG_LEVEL=debug",
		"kubectl apply -f "+filepath.Join(released.dir, "default-pool.yaml"))
	a.scheduleWeb(ctx)
	b.scheduleWeb(ctx)
	echo(a.web)
	expectPath(ctx, b.web, a.web, b.web)
	// An upgrade may add CRDs.
	crds := strings.Fields(admin.run(ctx, "kubectl get crd -o jsonpath={..metadata.name}"))
	before := listRecords(ctx, admin, crds...)
	stream := suite.Must(fixture.StartStream(ctx, b.web.Netns, fixture.EchoAt(a.web.IPs[0])))
	DeferCleanup(stream.Close)

	_, tag, _ := strings.Cut(release.image, ":")
	for _, step := range []struct{ command, tag string }{
		{fmt.Sprintf("helm upgrade allod %s -n kube-system --reset-then-reuse-values --set image.tag=%s", release.chart, tag), tag},
		{"helm rollback allod -n kube-system", "released"},
	} {
		admin.run(ctx, step.command)
		admin.run(ctx, awaitPods...)
		Expect(admin.run(ctx, version)).To(HaveSuffix(":" + step.tag))
		Expect(listRecords(ctx, admin, crds...)).To(Equal(before), "%s breaks INV-2", step.command)
	}
	admin.run(ctx, "helm uninstall allod -n kube-system --wait")
	Expect(listRecords(ctx, admin, crds...)).To(Equal(before), "breaks INV-2")

	for _, n := range []*member{a, b} {
		Expect(n.reported(metav1.NamespaceDefault, n.web.Name)).To(BeEquivalentTo(n.web.IPs))
	}
	sent, lost := fixture.StopStreams(ctx, stream)
	AddReportEntry("figures", fmt.Sprintf("%d packets sent, lost: %v", sent, lost))
	Expect(sent).To(BeNumerically(">", 0))
	Expect(lost).To(BeEmpty())
})
