// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

const (
	flannelNamespace = "kube-flannel"
	flannelImage     = "allod.test/flannel:1"
	flannelRun       = "/run/flannel"
	flannelConflist  = confDir + "/10-flannel.conflist"
	movedConflist    = confDir + "/10-flannel-moved.conflist"
)

func (m *member) flannelPod() string { return "kube-flannel-" + m.net.Name }

// applyFlannel applies Flannel's manifest, and returns the directory of its programs.
func (c *cluster) applyFlannel() (bin string) {
	GinkgoHelper()
	bin = suite.Must(apiserver.Program("FLANNEL_BIN", "flannel"))
	c.kubectl("apply", "-f", filepath.Join(bin, "kube-flannel.yml"))
	c.kubectl("-n", flannelNamespace, "create", "configmap", "kube-root-ca.crt", "--from-literal", "ca.crt="+string(c.server.Config().CAData))
	return bin
}

// startFlannel does the work of the init containers of Flannel's pod, and creates the pod without them.
// The pod gets the machine's iptables, of the kind "nft" or "legacy".
func (m *member) startFlannel(ctx context.Context, bin, podCIDR, iptables string) {
	GinkgoHelper()
	Eventually(func() (string, error) {
		return m.server.Kubectl(ctx, "patch", "node", m.net.Name, "-p", fmt.Sprintf(`{"spec":{"podCIDR":%q}}`, podCIDR))
	}, patience, time.Second).Should(ContainSubstring("patched"), "the kubelet registers the Node")
	Expect(m.runtime.LoadImage(ctx, flannelImage, map[string][]byte{"opt/bin/flanneld": suite.Must(os.ReadFile(filepath.Join(bin, "flanneld")))})).To(Succeed())
	out, err := m.shell(fmt.Sprintf(`cp %s/flannel %s/bridge %s; mkdir -p %s/bin
for name in iptables iptables-save iptables-restore; do ln -s /usr/sbin/xtables-%s-multi %[4]s/bin/$name; done`, bin, programs.Plugins, binDir, flannelRun, iptables))
	Expect(err).NotTo(HaveOccurred(), out)
	config := suite.Must(m.core.CoreV1().ConfigMaps(flannelNamespace).Get(ctx, "kube-flannel-cfg", metav1.GetOptions{}))
	conflist := strings.Replace(config.Data["cni-conf.json"], "1.0.0", "0.3.1", 1) // the plugin of the tests knows no 1.0.0
	Expect(os.WriteFile(m.path(flannelConflist), []byte(conflist), 0o600)).To(Succeed())

	pod := suite.Must(m.core.AppsV1().DaemonSets(flannelNamespace).Get(ctx, "kube-flannel-ds", metav1.GetOptions{})).Spec.Template
	pod.Spec.InitContainers = nil
	c := &pod.Spec.Containers[0]
	c.Image, c.Env = flannelImage, append(c.Env, corev1.EnvVar{Name: "PATH", Value: flannelRun + "/bin"})
	for _, dir := range append(suite.Must(filepath.Glob("/lib*")), "/usr") {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: dir[1:], VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: dir}}})
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: dir[1:], MountPath: dir, ReadOnly: true})
	}
	m.create(m.flannelPod(), flannelNamespace, pod)
}

// stopFlannelOnLabel does the work of the controller of DaemonSets during a finish.
func (m *member) stopFlannelOnLabel(ctx context.Context) error {
	if err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, patience, true, func(ctx context.Context) (bool, error) {
		n, err := m.core.CoreV1().Nodes().Get(ctx, m.net.Name, metav1.GetOptions{})
		return err == nil && n.Labels["ipam.allod.io/flannel"] == "stopping", err
	}); err != nil {
		return err
	}
	return m.core.CoreV1().Pods(flannelNamespace).Delete(ctx, m.flannelPod(), metav1.DeleteOptions{})
}

// firewalls returns the rules of nftables and of iptables-legacy.
func (m *member) firewalls(ctx context.Context) (nft, legacy string) {
	GinkgoHelper()
	return suite.Must(m.net.Run(ctx, "nft list ruleset 2>&1")), suite.Must(m.net.Run(ctx, "iptables-legacy-save"))
}

// The pods of the move run with their own capabilities here. test/kube/movein runs their programs as root.
var _ = Describe("A move from Flannel on two nodes", Ordered, func() {
	var (
		a, b      *member
		nodes     []*member
		outside   fixture.Station
		admin     fixture.Agent
		sandboxes = map[*member]map[string]fixture.Sandbox{} // of the old pods
	)
	migrate := func(ctx context.Context, args ...string) string {
		GinkgoHelper()
		out := suite.Must(admin.Must(ctx, "", append([]string{"migrate"}, args...)...))
		GinkgoWriter.Printf("migrate %s:\n%s", strings.Join(args, " "), out)
		Expect(a.kubectl("get", "pods", "-A", "-l", "app.kubernetes.io/component=migrate", "-o", "name")).To(BeEmpty())
		return out
	}
	// startPod checks that a new pod reaches the old pods, and reports whether Allod has its address.
	startPod := func(ctx SpecContext, n *member, name string) (ofAllod bool) {
		GinkgoHelper()
		n.run(name)
		pod := n.awaitStation(name)
		expectPath(ctx, pod, a.web, pod)
		expectPath(ctx, pod, b.web, pod)
		expectPath(ctx, pod, outside, n.net)
		for _, h := range suite.Must(n.slots()) {
			ofAllod = ofAllod || h.Pod == name && h.Address == pod.IPs[0]
		}
		return ofAllod
	}
	conflists := func(n *member) []string {
		GinkgoHelper()
		return strings.Fields(suite.Must(n.shell("ls " + confDir + "/*.conflist")))
	}

	BeforeAll(func(ctx SpecContext) {
		c := newControlPlane(newSpecTB())
		u := suite.Must(workspace.NewUnderlay(ctx, "site"))
		a, b = newMember(c, u, nodeName), newMember(c, u, "node-b")
		nodes, outside = []*member{a, b}, u.Outside
		admin = fixture.Agent{Binary: filepath.Join(programs.Bin, "allod-agent"), Kubeconfig: filepath.Join(GinkgoT().TempDir(), "kubeconfig")}
		Expect(c.server.Kubeconfig(admin.Kubeconfig, c.server.AdminToken())).To(Succeed())

		bin := c.applyFlannel()
		a.startFlannel(ctx, bin, "10.244.0.0/24", "nft")
		b.startFlannel(ctx, bin, "10.244.1.0/24", "legacy")
		c.kubectl("apply", "-k", filepath.Join(programs.Root, "manifests"))
		Expect(c.server.AwaitRoles(ctx)).To(Succeed())
		b.startAgent()
		a.install()
		b.awaitRunning(metav1.NamespaceSystem, b.agentPod())
		for _, n := range nodes {
			Eventually(n.path(flannelRun, "subnet.env"), patience).Should(BeAnExistingFile())
			n.run("web-" + n.net.Name)
		}
		for _, n := range nodes {
			n.web = n.awaitStation("web-" + n.net.Name)
			echo(n.web)
			sandboxes[n] = suite.Must(n.sandboxes())
		}
		echo(outside)
	})

	AfterEach(func(ctx SpecContext) {
		for n, old := range sandboxes {
			for id := range old {
				Expect(n.sandboxes()).To(HaveKey(id))
			}
			Expect(n.reported(metav1.NamespaceDefault, n.web.Name)).To(ConsistOf(n.web.IPs))
			Expect(suite.Must(n.pod(metav1.NamespaceDefault, n.web.Name)).Status.ContainerStatuses).To(ConsistOf(HaveField("RestartCount", BeZero())))
		}
		expectPath(ctx, a.web, b.web, a.web)
		expectPath(ctx, b.web, a.web, b.web)
	})

	It("changes nothing in a dry run", func(ctx SpecContext) {
		Expect(migrate(ctx, "flannel", "--dry-run")).To(And(ContainSubstring(a.net.Name), ContainSubstring(b.net.Name)))
		Expect(a.slots()).To(BeEmpty())
		for _, n := range nodes {
			Expect(conflists(n)).To(ConsistOf(flannelConflist))
		}
	})

	It("moves the nodes", func(ctx SpecContext) {
		migrate(ctx, "flannel")
		Expect(migrate(ctx, "status", "flannel")).To(MatchRegexp(`node-a +moved .*\nnode-b +moved `))
		Expect(startPod(ctx, a, "moved")).To(BeTrue())
	})

	It("rolls back", func(ctx SpecContext) {
		migrate(ctx, "flannel", "--rollback")
		Expect(startPod(ctx, a, "back")).To(BeFalse())
		Expect(a.slots()).To(BeEmpty())
	})

	It("moves the nodes again", func(ctx SpecContext) {
		migrate(ctx, "flannel")
		for _, n := range nodes {
			Expect(conflists(n)).To(ConsistOf(movedConflist, flannelConflist))
		}
	})

	It("finishes, and removes Flannel's rules from both kinds of iptables (case X2)", func(ctx SpecContext) {
		nft, _ := a.firewalls(ctx)
		_, legacy := b.firewalls(ctx)
		Expect([]string{nft, legacy}).To(HaveEach(ContainSubstring("FLANNEL-POSTRTG")))
		var controller errgroup.Group
		for _, n := range nodes {
			controller.Go(func() error { return n.stopFlannelOnLabel(ctx) })
		}
		migrate(ctx, "flannel", "--finish")
		Expect(controller.Wait()).To(Succeed())
		for _, n := range nodes {
			nft, legacy := n.firewalls(ctx)
			Expect(n.network() + nft + legacy).To(And(ContainSubstring("allod-vxlan"), Not(MatchRegexp("(?i)flannel"))))
		}
		Expect(startPod(ctx, b, "finished")).To(BeTrue())
	})

	It("keeps the moved network when the agent's pod restarts", func(ctx SpecContext) {
		a.restartAgent()
		Expect(conflists(a)).To(ConsistOf(movedConflist))
		Expect(startPod(ctx, a, "last")).To(BeTrue())
		Expect(admin.Must(ctx, "", "check")).To(HavePrefix("0 problems"))
	})
})
