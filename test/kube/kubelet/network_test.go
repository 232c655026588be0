// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

const (
	// nicMTU differs from the MTU that Allod assumes for an unknown network card.
	nicMTU = 1400
	podMTU = nicMTU - 60

	uninstall    = binDir + "/allod-agent uninstall"
	keyFile      = "/var/lib/allod/wireguard.key"
	unprivileged = "setpriv --bounding-set=-all --inh-caps=-all "
)

// member is a node of a cluster with several nodes.
type member struct {
	*cluster

	web fixture.Station // the node's pod, which answers probes

	// The host before the installation.
	emptyNetwork string
	emptyFiles   []string
}

func newMember(c *cluster, u *fixture.Underlay, name string) *member {
	GinkgoHelper()
	s, err := u.Join(c.t.Context(), newNetns(c.t, name))
	Expect(err).NotTo(HaveOccurred())
	// The agent must loosen the strict filter, through its mount of the host's sysctls.
	Expect(s.Run(c.t.Context(), `ip link set eth0 mtu "$1"; echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter`, fmt.Sprint(nicMTU))).Error().To(Succeed())
	m := &member{cluster: c.join(s, "/run/containerd")}
	m.emptyNetwork, m.emptyFiles = m.network(), m.files()
	return m
}

// awaitStation waits until a pod of the node runs, and returns its namespace and addresses.
func (m *member) awaitStation(pod string) (s fixture.Station) {
	GinkgoHelper()
	m.awaitRunning(metav1.NamespaceDefault, pod)
	Expect(m.look()).To(Succeed())
	for _, sandbox := range m.known {
		if sandbox.Pod == pod {
			s = fixture.Station{Netns: &fixture.Netns{Name: pod, Path: sandbox.Netns}, IPs: m.reported(metav1.NamespaceDefault, pod)}
		}
	}
	Expect(s.IPs).To(HaveLen(1), "addresses of %s", pod)
	return s
}

func echo(s fixture.Station) {
	GinkgoHelper()
	stop, err := s.Echo(s.IPs...)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(stop)
}

// expectPath sends small and large packets, which must arrive with the address of seenAs.
func expectPath(ctx SpecContext, from, to, seenAs fixture.Station) {
	GinkgoHelper()
	for _, p := range fixture.Probes(podMTU) {
		Expect(p.Reach(ctx, from.Netns, fixture.EchoAt(to.IP(fixture.IPv4)))).To(Equal(seenAs.IP(fixture.IPv4)), "%s from %s to %s", p, from.Name, to.Name)
	}
}

// overlay returns a directory whose kustomization gives the manifests the release's image. The pods of an
// uninstallation take their image from the DaemonSet.
func overlay(manifests string) string {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	name, tag, _ := strings.Cut(release.image, ":")
	text := fmt.Appendf(nil, "resources: [%q]\nimages: [{name: allod, newName: %s, newTag: %s}]\n", suite.Must(filepath.Rel(dir, manifests)), name, tag)
	Expect(os.WriteFile(filepath.Join(dir, "kustomization.yaml"), text, 0o600)).To(Succeed())
	return dir
}

// The specs follow docs/install.md and docs/upgrade.md#uninstall from the first command to the last.
var _ = Describe("The default installation on two nodes", Ordered, func() {
	var (
		a, b      *member
		nodes     []*member
		outside   fixture.Station
		manifests string
		dir       string // the operator's kustomization
		admin     workstation
		before    inventory
	)
	timeout := "--timeout=" + patience.String()

	BeforeAll(func(ctx SpecContext) {
		c := newControlPlane(newSpecTB())
		u, err := workspace.NewUnderlay(ctx, "cloud")
		Expect(err).NotTo(HaveOccurred())
		a, b = newMember(c, u, nodeName), newMember(c, u, "node-b")
		nodes, outside, manifests = []*member{a, b}, u.Outside, filepath.Join(programs.Root, "manifests")
		admin, before = c.workstation(), firstInventory(ctx, nodes)

		dir = overlay(manifests)
		c.kubectl("apply", "-k", dir)
		b.startAgent()
		a.startAgent()
		a.startCollector()
		for _, n := range nodes {
			Eventually(n.path(readyFile), patience).Should(BeAnExistingFile())
			Expect(n.network()).To(Equal(n.emptyNetwork), "the kustomization alone must leave the kernel untouched")
			Expect(n.path(confDir, "10-allod.conflist")).NotTo(BeAnExistingFile(), "no pool is made for the pod network yet")
			n.run("web-" + n.net.Name) // like CoreDNS, the pod is older than the pool
		}

		c.kubectl("wait", "--for=condition=Established", "-f", filepath.Join(manifests, "crds"), timeout)
		c.kubectl("apply", "-f", filepath.Join(manifests, "default-pool.yaml"))
		for _, n := range nodes {
			n.web = n.awaitStation("web-" + n.net.Name)
			echo(n.web)
		}
		echo(outside)
	})

	It("connects pods across nodes", func(ctx SpecContext) {
		expectPath(ctx, a.web, b.web, a.web)
		expectPath(ctx, b.web, a.web, b.web)
	})

	It("lets pods reach the outside with the address of their node", func(ctx SpecContext) {
		for _, n := range nodes {
			expectPath(ctx, n.web, outside, n.net)
		}
	})

	It("gives pods the MTU of the node's interface, less the largest tunnel header (case T40)", func(ctx SpecContext) {
		for _, n := range nodes {
			Expect(n.web.Run(ctx, "ip link show eth0")).To(ContainSubstring(" mtu %d ", podMTU))
		}
	})

	It("gives the agents the privileges that they need", func(ctx SpecContext) {
		for _, n := range nodes {
			n.kubectl("wait", "--for=condition=Ready", "tunnelendpoints.ipam.allod.io/"+n.net.Name, timeout)
			Expect(n.net.Run(ctx, "cat /proc/sys/net/ipv4/conf/allod-vxlan/rp_filter")).To(HavePrefix("2"))
		}
	})

	It("lets the agents save their WireGuard keys on the host (case T50)", func() {
		a.kubectl("patch", "ipamconfigurations.ipam.allod.io", "default", "--type", "merge", "-p", `{"spec":{"wireguard":"Preferred"}}`)
		for _, n := range nodes { // an agent makes its key also on a kernel without WireGuard
			Eventually(n.path(keyFile), patience).Should(BeAnExistingFile())
		}
		a.kubectl("patch", "ipamconfigurations.ipam.allod.io", "default", "--type", "merge", "-p", `{"spec":{"wireguard":"Disabled"}}`)
		for _, n := range nodes {
			Eventually(n.network, patience, time.Second).ShouldNot(ContainSubstring("allod-wireguard"))
		}
	})

	It("starts and connects a pod while the agent is away (case T19)", func(ctx SpecContext) {
		b.stopAgent()
		b.run("direct")
		pod := b.awaitStation("direct")
		expectPath(ctx, pod, a.web, pod)
	})

	It("holds pods back after a boot, until the agent has set up the node", func(ctx SpecContext) {
		Expect(os.Remove(b.path(readyFile))).To(Succeed())
		Expect(b.net.Run(ctx, "ip link delete allod-vxlan; nft delete table ip allod")).Error().To(Succeed())
		b.run("early")
		Eventually(b.events, patience, time.Second).Should(MatchRegexp("early FailedCreatePodSandBox: .*has not set up this node's network"))

		b.startAgent()
		pod := b.awaitStation("early")
		Expect(b.network()).To(ContainSubstring("masquerade"))
		expectPath(ctx, pod, outside, b.net)
		expectPath(ctx, pod, a.web, pod)
	})

	It("is removed by uninstall from a node whose network is still on (case T57)", func() {
		b.kubectl("delete", "pods", "--all", timeout)
		b.stopAgent()
		network, files := b.network(), b.files()

		Expect(b.shell(uninstall + " --dry-run")).To(ContainSubstring("would remove link allod-vxlan\n"))
		Expect(b.files()).To(ConsistOf(files))
		out, err := b.shell(unprivileged + uninstall)
		Expect(err).To(HaveOccurred(), out)
		Expect(out).To(ContainSubstring("needs root"))
		Expect(b.network()).To(Equal(network))

		Expect(b.shell(uninstall)).To(ContainSubstring("removed link allod-vxlan\n"))
		Expect(b.path(keyFile)).NotTo(BeAnExistingFile())
		Expect(b.network()).To(Equal(b.emptyNetwork))
		Expect(b.files()).To(ConsistOf(b.emptyFiles))
	})

	It("can be installed on that node again", func() {
		b.startAgent()
		Eventually(b.path(readyFile), patience).Should(BeAnExistingFile())
		Expect(b.network()).To(ContainSubstring("dev allod-vxlan"))
	})

	It("changes nothing in a dry run of the uninstallation", func(ctx SpecContext) {
		b.awaitRunning(metav1.NamespaceSystem, b.agentPod())
		Expect(admin.run(ctx, "kubectl allod uninstall-cluster --dry-run")).To(And(
			ContainSubstring("node node-a: would remove link allod-vxlan\n"), ContainSubstring("node node-b: would remove /run/allod\n"),
			ContainSubstring("would delete CRD ippools.ipam.allod.io\n")))
		Expect(a.network()).To(ContainSubstring("allod-vxlan"))
		Expect(a.kubectl("get", "ippools.ipam.allod.io", "default-v4", "-o", "jsonpath={.spec.disabled}")).NotTo(Equal("true"))
	})

	It("leaves nothing after an uninstallation that was killed on its way (case T57)", func(ctx SpecContext) {
		a.runControllers()
		a.awaitRollout()
		for _, line := range []string{"stopped DaemonSet", "removed /run/allod", "deleted CRD"} {
			admin.killAt(ctx, "kubectl allod uninstall-cluster", line)
		}
		for _, step := range uninstallSteps("kustomize") {
			admin.run(ctx, strings.ReplaceAll(step, "DIRECTORY", dir))
		}
		Eventually(changesSince(ctx, before, nodes), patience, time.Second).Should(BeEmpty())
	})
})
