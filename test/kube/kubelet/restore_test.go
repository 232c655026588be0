// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

const (
	// blocksReadMetric is the manual's sign that an agent has seen the restored records.
	blocksReadMetric = "ipam_node_blocks_read_timestamp_seconds"
	// closedServer is where the manual points a kubelet that must run during a restore.
	closedServer = "https://127.0.0.1:1"
	// sandboxStartTimeout is the age at which an agent releases a record whose sandbox the runtime lacks.
	sandboxStartTimeout = 4 * time.Minute
)

// comparedChecks are the lines of /readyz that the manual waits for.
var comparedChecks = []string{"[+] memory", "[+] address-spaces", "[+] addresses"}

func podWithAddress(name string, addr netip.Addr) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, Annotations: map[string]string{"ipam.allod.io/ipAddrs": addr.String()}}
}

// redirectKubelet restarts the kubelet with another server in its kubeconfig.
func (h *host) redirectKubelet(from, to string) {
	GinkgoHelper()
	h.kubelet.Kill()
	path := h.path("/var/lib/kubelet/kubeconfig")
	config := string(suite.Must(os.ReadFile(path)))
	Expect(config).To(ContainSubstring(from))
	Expect(os.WriteFile(path, []byte(strings.ReplaceAll(config, from, to)), 0o600)).To(Succeed())
	h.startKubelet()
}

// startControlPlanePod starts a static pod in the host's network, as kubeadm does for etcd.
func (m *member) startControlPlanePod(ctx SpecContext) {
	GinkgoHelper()
	pod := corev1.Pod{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{Name: "control-plane", Namespace: metav1.NamespaceSystem},
		Spec:       workload(),
	}
	pod.Spec.HostNetwork = true
	Expect(os.WriteFile(m.path(staticDir, "control-plane.yaml"), suite.Must(yaml.Marshal(pod)), 0o600)).To(Succeed())
	Eventually(m.listSandboxesOf, patience, time.Second).WithContext(ctx).WithArguments(pod.Name + "-" + m.net.Name).ShouldNot(BeEmpty())
}

// awaitComparison waits until the agent has read its blocks after since, has compared them, and reports no conflict.
func (m *member) awaitComparison(since time.Time) {
	GinkgoHelper()
	sample := regexp.MustCompile(`(?m)^` + blocksReadMetric + ` (\S+)$`)
	Eventually(func(g Gomega) {
		metrics, err := m.metrics()
		g.Expect(err).NotTo(HaveOccurred())
		match := sample.FindStringSubmatch(metrics)
		g.Expect(match).To(HaveLen(2))
		g.Expect(strconv.ParseFloat(match[1], 64)).To(BeNumerically(">", since.Unix()+1))
		checks, err := m.askAgent("/readyz?verbose")
		g.Expect(strings.Split(checks, "\n"), err).To(ContainElements(comparedChecks))
	}, sandboxStartTimeout+patience, time.Second).Should(Succeed(), "the agent of %s", m.net.Name)
}

// expectNoAddressOf fails if the kernel shows an address both in a pod of the node and in one of others. The others
// can only lose their addresses, and are read last, so an address that has just moved is not seen twice.
func (m *member) expectNoAddressOf(others []attachedPod) {
	GinkgoHelper()
	for _, s := range suite.Must(m.sandboxes()) {
		own, _ := (&fixture.Netns{Name: s.Pod, Path: s.Netns}).Addrs("eth0") // a sandbox that has ended has none
		for _, other := range others {
			theirs, _ := other.Addrs("eth0")
			for _, p := range theirs {
				isShared := slices.ContainsFunc(own, func(q netip.Prefix) bool { return q.Addr() == p.Addr() })
				Expect(isShared).To(BeFalse(), "%s on %s has %s while %s has it: breaks INV-1", s.Pod, m.net.Name, p.Addr(), other.Name)
			}
		}
	}
}

// awaitNewContainer waits until a restored pod runs. Its status from the backup says so too, but names a container
// that the runtime no longer runs. It calls meanwhile at each look.
func (m *member) awaitNewContainer(restored *corev1.Pod, meanwhile func()) {
	GinkgoHelper()
	Eventually(func() (*corev1.Pod, error) {
		meanwhile()
		return m.pod(restored.Namespace, restored.Name)
	}, patience, 200*time.Millisecond).Should(HaveField("Status.ContainerStatuses", ConsistOf(And(
		HaveField("Ready", true), HaveField("ContainerID", Not(Equal(restored.Status.ContainerStatuses[0].ContainerID))),
	))), m.events)
}

// The spec follows "Restore etcd" in docs/recovery.md. Node a stands for a control-plane node, and b for a worker.
var _ = Describe("A restore of etcd", func() {
	It("starts the backup's pods, and gives them no address that a newer pod still has (INV-1, case D11)", func(ctx SpecContext) {
		for _, words := range append([]string{blocksReadMetric, closedServer}, comparedChecks...) {
			Expect(manualSection("recovery.md", "Restore etcd")).To(ContainSubstring(words))
		}
		c := newControlPlane(newSpecTB())
		u := suite.Must(workspace.NewUnderlay(ctx, "restore"))
		a, b := newMember(c, u, nodeName), newMember(c, u, "node-b")
		Expect(c.server.ApplyFile(ctx, resources(c.t)...)).To(Succeed())
		Expect(c.server.ApplyFile(ctx, filepath.Join(programs.Root, "manifests/default-pool.yaml"))).To(Succeed())
		c.kubectl("patch", "ipamconfigurations.ipam.allod.io", "default", "--type", "merge", "-p", `{"spec": {"ipCooldownSeconds": 0}}`)
		b.startAgent()
		a.install()
		b.awaitRunning(metav1.NamespaceSystem, b.agentPod())

		By("backing up an ordinary pod, one with a static address and a sticky one")
		ordinary, static := metav1.ObjectMeta{Name: "ordinary"}, podWithAddress("static", netip.MustParseAddr("10.64.9.9"))
		sticky := c.createStickySet(ctx, "db")
		addrs, backup := map[string]netip.Addr{}, map[string]*corev1.Pod{}
		for _, meta := range []metav1.ObjectMeta{ordinary, static, sticky} {
			addrs[meta.Name] = a.startPod(meta).addrs["eth0"]
			backup[meta.Name] = suite.Must(c.pod(metav1.NamespaceDefault, meta.Name))
		}
		Expect(c.server.Backup(ctx)).To(Succeed())

		By("giving their addresses to pods on the other node")
		a.remove(ordinary.Name, static.Name, sticky.Name)
		a.awaitGone(ordinary.Name, static.Name, sticky.Name)
		var newer []attachedPod
		for name, addr := range addrs {
			meta := podWithAddress("after-"+name, addr)
			if name == sticky.Name {
				meta = sticky
			}
			pod := b.startPod(meta)
			Expect(pod.addrs).To(haveInterfaces(Equal(addr)))
			newer = append(newer, pod)
		}
		for name := range addrs { // the kubelet removes a stopped sandbox within a minute
			Eventually(a.listSandboxesOf, patience, time.Second).WithContext(ctx).WithArguments(name).Should(BeEmpty())
		}
		expectNoDuplicate := func() { a.expectNoAddressOf(newer) }

		By("keeping the kubelets from the API server, and restoring etcd")
		b.kubelet.Kill()
		a.redirectKubelet(c.server.Config().Host, closedServer)
		c.server.Kill()
		stopped := time.Now()
		a.startControlPlanePod(ctx)
		Expect(c.server.Restore(ctx)).To(Succeed())

		By("waiting for the agents")
		a.awaitComparison(stopped)
		b.awaitComparison(stopped)
		AddReportEntry("figures", fmt.Sprintf("the agents report no conflict %.0f s after the API server stopped", time.Since(stopped).Seconds()))

		By("starting the kubelets in the worst order: first that of the restored pods")
		a.redirectKubelet(closedServer, c.server.Config().Host)
		a.awaitNewContainer(backup[ordinary.Name], expectNoDuplicate)
		for _, name := range []string{static.Name, sticky.Name} {
			Eventually(func() string {
				expectNoDuplicate()
				return c.events()
			}, patience, time.Second).Should(MatchRegexp(` %s FailedCreatePodSandBox: .*(in use by|another pod may still use)`, name))
		}
		for _, pod := range newer {
			Expect(pod.Addrs("eth0")).To(HaveLen(1), "addresses of %s", pod.Name)
		}
		b.startKubelet()
		for _, meta := range []metav1.ObjectMeta{static, sticky} {
			a.awaitNewContainer(backup[meta.Name], expectNoDuplicate)
			Expect(a.awaitAttached(meta).addrs).To(haveInterfaces(Equal(addrs[meta.Name])))
			expectNoDuplicate()
		}

		By("checking the records")
		Eventually(b.sandboxes, patience, time.Second).Should(BeEmpty())
		Eventually(c.workstation().try, patience, time.Second).WithContext(ctx).WithArguments("kubectl allod check").Should(MatchRegexp(`(?m)^0 problems`))
	})
})
