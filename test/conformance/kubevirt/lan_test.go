// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// The sections of docs/vm-lan.md.
const (
	stepBridge  = "1. Give each node a bridge"
	stepNetwork = "2. Create the pool and the network"
	stepVM      = "3. Create the VM"
	stepCheck   = "4. Check the VM"
)

const (
	lanLink   = "pod094a367b026" // KubeVirt's name for the link of the network "lan"
	hostIP    = "192.168.10.21"
	farIP     = "172.16.0.2" // of a machine behind the router
	sourceMAC = "00:50:56:aa:bb:01"
)

// wireRouter makes the LAN's switch, with the arguments as its ports, and the router between it and the link "far".
const wireRouter = `echo 1 >/proc/sys/net/ipv4/ip_forward
	ip link add switch address 02:00:00:00:10:01 up type bridge; ip address add 192.168.10.1/24 dev switch
	for port; do ip link set "$port" up master switch; done
	ip address add 172.16.0.1/24 dev far`

// site is the manual's LAN between the first two nodes.
type site struct {
	router, far *fixture.Netns
	source      *fixture.Netns // a machine on the LAN, so far without an IP
	admin       apiserver.Workstation
}

func readStep(step string) string {
	GinkgoHelper()
	return suite.ManualSection(cluster.Root, "vm-lan.md", step)
}

// buildSite wires the LAN, and follows the manual up to the VM.
func buildSite(ctx context.Context) *site {
	s := &site{router: suite.Must(cluster.NewNetns("router")), far: suite.Must(cluster.NewNetns("far")), source: suite.Must(cluster.NewNetns("source"))}
	for port, ns := range map[string]*fixture.Netns{"port-a": nodeA.Netns, "port-b": nodeB.Netns, "port-source": s.source, "far": s.far} {
		Expect(fixture.Cable(s.router, port, ns, "eth1")).To(Succeed())
	}
	suite.Must(s.router.Run(ctx, wireRouter, "port-a", "port-b", "port-source"))
	suite.Must(s.far.Run(ctx, `ip address add "$1/24" dev eth1; ip route add default via 172.16.0.1`, farIP))
	Expect(cluster.InstallMultus(ctx, suite.Must(apiserver.Program("MULTUS_BIN", "Multus")), GinkgoT().TempDir())).To(Succeed())
	s.admin = suite.Must(cluster.Server.Workstation(GinkgoT().TempDir(), map[string]string{"kubectl-allod": cluster.Operator.Binary}))

	for _, node := range []*lab.Node{nodeA, nodeB} {
		suite.Must(node.Run(ctx, suite.ManualBlock(readStep(stepBridge), "sh")))
	}
	removeVMNamespace(ctx)
	s.follow(ctx, stepNetwork, "vm-lan.yaml")
	s.run(ctx, "kubectl wait ippools.ipam.allod.io/lan --for condition=Allocatable --timeout 2m") // a kubelet would repeat the ADD
	return s
}

// removeVMNamespace lets the manual create the namespace that all specs share. No namespace controller runs, so the objects
// in it stay.
func removeVMNamespace(ctx context.Context) {
	GinkgoHelper()
	namespaces := cluster.Core.CoreV1().Namespaces()
	Expect(namespaces.Delete(ctx, vmNamespace, metav1.DeleteOptions{})).To(Succeed())
	ending := suite.Must(namespaces.Get(ctx, vmNamespace, metav1.GetOptions{}))
	ending.Spec.Finalizers = nil
	Expect(namespaces.Finalize(ctx, ending, metav1.UpdateOptions{})).Error().To(Succeed())
}

func (s *site) run(ctx context.Context, script string) string {
	GinkgoHelper()
	out, err := s.admin.Command(ctx, script).CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "%s\n%s", script, out)
	GinkgoWriter.Printf("$ %s\n%s", script, out)
	return string(out)
}

// follow saves the file of a step, and runs its commands. edits are pairs of a text in the file and its replacement.
func (s *site) follow(ctx context.Context, step, file string, edits ...string) {
	GinkgoHelper()
	manifest := suite.ManualBlock(readStep(step), "yaml")
	for edit := range slices.Chunk(edits, 2) {
		Expect(manifest).To(ContainSubstring(edit[0]))
		manifest = strings.ReplaceAll(manifest, edit[0], edit[1])
	}
	Expect(os.WriteFile(filepath.Join(string(s.admin), file), []byte(manifest), 0o600)).To(Succeed())
	for _, command := range suite.ManualCommands(readStep(step)) {
		out := s.run(ctx, command.Line)
		if len(edits) == 0 {
			Expect(out).To(suite.ResembleSample(command.Sample))
		}
	}
}

// createVM follows the manual's step for the VM. usePodNetwork chooses the network of its launchers' eth0.
func (s *site) createVM(ctx context.Context, usePodNetwork func(*lab.Pod), edits ...string) *realGuest {
	GinkgoHelper()
	s.follow(ctx, stepVM, "db.yaml", edits...)
	prepare := func(p *lab.Pod) {
		usePodNetwork(p)
		Expect(p.UseMultus()).To(Succeed())
	}
	return &realGuest{vm: vm{name: "db", handler: handler{vmi: "db"}}, link: lanLink, prepare: prepare, client: s.far, router: s.router}
}

// useAllod keeps the lab's pod network.
func useAllod(*lab.Pod) {}

// useOtherPlugin makes ptp with host-local the pod network.
func useOtherPlugin(p *lab.Pod) {
	Expect(p.Use(lab.Network{Name: "other", Main: fields{"type": "ptp", "ipam": fields{
		"type": "host-local", "dataDir": filepath.Join(p.Node.Dir(), "host-local"), "routes": []fields{{"dst": "0.0.0.0/0"}},
		"subnet": fmt.Sprintf("10.244.%d.0/24", slices.Index(cluster.Nodes, p.Node)),
	}}}, "eth0")).To(Succeed())
}

// expectConfigured asks the guest itself what it has learned, and runs the manual's check.
func (s *site) expectConfigured(ctx context.Context, g *realGuest) {
	GinkgoHelper()
	Expect(g.ip.String()).To(Equal(hostIP))
	Expect(g.run(ctx, "ip address show eth0")).To(ContainSubstring(" " + hostIP + "/24 "))
	Expect(g.run(ctx, "cat /options")).To(Equal("dns 192.168.10.2 192.168.10.3, search example.com, router 192.168.10.1\n"))
	Expect(g.run(ctx, "ping -c 1 -W 30 "+farIP)).To(ContainSubstring("1 packets received"))
	for _, command := range suite.ManualCommands(readStep(stepCheck)) {
		Expect(s.run(ctx, command.Line)).To(suite.ResembleSample(command.Sample))
	}
}

var _ = Describe("A real guest on the manual's LAN", Ordered, func() {
	var s *site
	BeforeAll(func(ctx SpecContext) { s = buildSite(ctx) })

	DescribeTable("has its host's IP, its gateway and its DNS servers, also after live migrations and a restart,",
		func(ctx SpecContext, usePodNetwork func(*lab.Pod), migrations int) {
			g := s.createVM(ctx, usePodNetwork)
			g.boot(ctx, g.schedule(ctx, nodeA))
			s.expectConfigured(ctx, g)
			g.migrateRepeatedly(ctx, migrations)
			s.expectConfigured(ctx, g)
			g.restart(ctx, cluster.Nodes[(migrations+1)%2])
			s.expectConfigured(ctx, g)
			g.deleteAndRelease(ctx)
		},
		Entry("beside another CNI plugin", useOtherPlugin, measuredMigrations),
		Entry("with Allod as the pod network", useAllod, 1),
	)

	It("waits while a machine with another MAC address has its host's IP", func(ctx SpecContext) {
		suite.Must(s.source.Run(ctx, `ip link set eth1 address "$1"; ip address add "$2/24" dev eth1`, sourceMAC, hostIP))
		g := s.createVM(ctx, useOtherPlugin)
		l := g.schedule(ctx, nodeA)
		Expect(l.TryAdd(ctx)).To(MatchError(ContainSubstring(sourceMAC)))
		Expect(l.Del(ctx)).To(Succeed())

		suite.Must(s.source.Run(ctx, "ip link set eth1 down"))
		g.boot(ctx, l)
		s.expectConfigured(ctx, g)
		g.deleteAndRelease(ctx)
	})

	// A clone has no MAC address, so each of its launchers has another one. A target with an IPv6 address has more reasons to send frames.
	It("gets an IP of the range without a MAC address, and migrates on a network with IPv6", func(ctx SpecContext) {
		Expect(cluster.Operator.Apply(ctx, lab.Pool("lan6", "fd00:70::/120", "assignmentMode: Manual"))).To(Succeed())
		s.run(ctx, "kubectl wait ippools.ipam.allod.io/lan6 --for condition=Allocatable --timeout 2m")
		s.follow(ctx, stepNetwork, "vm-lan.yaml", `"ipv4Pools"`, `"families": ["IPv4", "IPv6"], "ipv6Pools": ["lan6"], "ipv4Pools"`)
		g := s.createVM(ctx, useOtherPlugin, `, macAddress: "02:00:00:00:10:21"`, "")
		g.boot(ctx, g.schedule(ctx, nodeA))
		Expect(g.source.Addrs(lanLink)).To(HaveLen(2))
		Expect(g.ip.String()).To(MatchRegexp(`^192\.168\.10\.1\d\d$`))
		g.migrateRepeatedly(ctx, 2)
		g.deleteAndRelease(ctx)
	})
})
