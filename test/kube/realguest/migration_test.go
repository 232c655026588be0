// SPDX-License-Identifier: Apache-2.0

//go:build integration

package realguest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

func TestRealGuest(t *testing.T) { suite.Run(t, "real guest") }

const (
	migrations = 10
	// lanLink is KubeVirt's name for the link of the network "lan".
	lanLink = "pod094a367b026"
)

// bindBridge follows bridgeBindingSpec of KubeVirt 1.8. The link $1 is renamed, and becomes a port of a bridge with the
// tap. A link that is down takes its name and its addresses; KubeVirt uses the type dummy, which not every kernel has.
const bindBridge = `set -e
	addresses=$(ip -brief address show "$1" scope global | awk '{ $1 = $2 = ""; print }'); mtu=$(ip -o link show "$1" | awk '{ print $5 }')
	echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore
	ip link add k6t address "$2" type bridge; ip address add 169.254.75.10/32 dev k6t; ethtool -K k6t tx off; ip link set k6t up
	ip link set "$1" down; ip address flush "$1"; ip link set "$1" name nic address "$2" master k6t
	ip link set nic type bridge_slave learning off; ip link set nic up
	ip tuntap add tap0 mode tap; ip link set tap0 mtu "$mtu" master k6t up
	ip link add name "$1" type bridge; for a in $addresses; do ip address add "$a" dev "$1"; done`

// network is how the guest is connected.
type network struct {
	link string
	spec fixture.Object // of the VMI's network
	// of returns the configuration for the launcher with this number, or nil for the default network.
	of func(number int) *lab.Network
}

// story has a guest, and the launcher in which it runs.
type story struct {
	network
	machine  machine
	vm       *virt.VM
	launcher *lab.Pod
	qemu     *qemu
	stopDHCP func() // of the first launcher; its namespace ends only with its last process
	launched int
}

// launch sends the ADD of a launcher.
func (s *story) launch(ctx context.Context, on *lab.Node, object *corev1.Pod) *lab.Pod {
	GinkgoHelper()
	p := suite.Must(on.Sandbox(ctx, object))
	if configuration := s.of(s.launched); configuration != nil {
		Expect(p.Use(*configuration, s.link)).To(Succeed())
	}
	s.launched++
	Expect(p.Add(ctx)).To(Succeed())
	return p
}

// bind does the work of virt-handler.
func (s *story) bind(ctx context.Context, launcher *lab.Pod) {
	GinkgoHelper()
	suite.Must(launcher.Run(ctx, bindBridge, s.link, fmt.Sprintf("02:00:00:00:99:%02x", s.launched)))
}

// boot starts the guest, and returns its address.
func (s *story) boot(ctx context.Context, on *lab.Node) netip.Addr {
	GinkgoHelper()
	object := suite.Must(s.vm.Start(ctx, on.Name))
	Expect(s.vm.PatchInstance(ctx, fixture.Object{"spec": fixture.Object{
		"networks": []fixture.Object{s.spec},
		"domain":   fixture.Object{"devices": fixture.Object{"interfaces": []fixture.Object{{"name": s.spec["name"], "bridge": fixture.Object{}}}}},
	}})).To(Succeed())
	s.launcher = s.launch(ctx, on, object)
	lease := suite.Must(virt.ReadLease(s.launcher.Netns, s.link))
	s.bind(ctx, s.launcher)
	server := []string{suite.Must(apiserver.Program("VIRT_DHCP", "DHCP server")), "k6t", "169.254.75.10", guestMAC, lease.Address.String(), strconv.Itoa(on.MTU)}
	for _, r := range lease.Routes {
		server = append(server, fmt.Sprintf("%s,%s", r.Dst, r.Via))
	}
	s.stopDHCP = startIn(s.launcher.Netns, server...)
	s.qemu = s.machine.start(ctx, s.launcher.Netns, "tap0", false)
	return lease.Address.Addr()
}

// migrate moves the guest while it is pinged, and returns the longest time without an answer.
func (s *story) migrate(ctx context.Context, to *lab.Node, client *fixture.Netns, guest netip.Addr) time.Duration {
	GinkgoHelper()
	echoesBefore := countEchoes(ctx, client, guest)
	pings := startPinger(client, guest)
	pings.awaitAnswers(ctx, 5, "before the migration")

	m := suite.Must(s.vm.Migrate(ctx, to.Name))
	target := s.launch(ctx, to, m.Target)
	Expect(target.IPs).To(Equal(s.launcher.IPs))
	if s.link == lanLink { // the client asks again who has the address
		suite.Must(client.Run(ctx, "ip neighbour flush all"))
	}
	pings.awaitAnswers(ctx, 150, "beside the idle target") // the kernel's first router solicitation takes up to a second
	if s.link == lanLink {                                 // under ptp, the frames of a pod reach only its node
		sent, _, err := target.Packets(s.link)
		Expect(sent, err).To(BeZero(), "frames of the idle target")
	}
	s.bind(ctx, target)
	next := s.machine.start(ctx, target.Netns, "tap0", true)
	Expect(m.HandOff(ctx)).To(Succeed())
	pings.awaitAnswers(ctx, 20, "beside the target's QEMU")

	s.qemu.run("migrate", fixture.Object{"uri": next.incoming})
	paused := s.qemu.await("STOP")
	next.await("RESUME")
	Expect(m.Ready(ctx)).To(Succeed())
	pings.awaitAnswers(ctx, 20, "after its move")
	s.qemu.stop()
	s.stopDHCP()
	Expect(m.Complete(ctx)).To(Succeed())
	Expect(s.launcher.Delete(ctx)).To(Succeed())
	s.launcher, s.qemu = target, next
	pings.awaitAnswers(ctx, 20, "without the source")

	pings.stop()
	Expect(pings.listLostBefore(paused)).To(BeEmpty(), "pings that were lost before the guest was paused")
	gap, answers := pings.findLongestGap()
	Expect(countEchoes(ctx, client, guest)-echoesBefore).To(BeNumerically(">=", answers), "pings that the guest has counted")
	return gap
}

// connect waits until a port of the guest accepts a connection.
func connect(ctx context.Context, from *fixture.Netns, to netip.AddrPort) (conn net.Conn) {
	GinkgoHelper()
	Eventually(ctx, from.Do).WithArguments(func() (err error) {
		conn, err = net.DialTimeout("tcp", to.String(), time.Second)
		return err
	}).Should(Succeed())
	DeferCleanup(conn.Close)
	return conn
}

var icmpCounters = regexp.MustCompile(`(?m)^Icmp: (.*)\nIcmp: (.*)$`)

// countEchoes returns the number of pings that the guest's kernel has received.
func countEchoes(ctx context.Context, from *fixture.Netns, guest netip.Addr) int {
	GinkgoHelper()
	conn := connect(ctx, from, netip.AddrPortFrom(guest, 8))
	Expect(conn.SetDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
	lines := icmpCounters.FindStringSubmatch(string(suite.Must(io.ReadAll(conn))))
	Expect(lines).NotTo(BeNil())
	return suite.Must(strconv.Atoi(strings.Fields(lines[2])[slices.Index(strings.Fields(lines[1]), "InEchos")]))
}

var _ = Describe("A real guest keeps its connection through live migrations", Ordered, ContinueOnFailure, func() {
	var (
		site     *lab.Lab
		kubevirt *virt.KubeVirt
		image    machine
	)
	BeforeAll(func(ctx SpecContext) {
		suite.BePatient(10 * time.Millisecond)
		programs, remove, err := fixture.FindPrograms(ctx, "test-kubevirt", "ptp", "bridge")
		DeferCleanup(remove)
		Expect(err).NotTo(HaveOccurred())
		site = suite.Must(lab.Start(ctx, lab.Options{Programs: programs}))
		DeferCleanup(site.Close)
		Expect(site.Operator.Apply(ctx, lab.Configuration("nodeNetwork: Enabled")+
			lab.Pool("v4", "10.64.0.0/16", "vxlanMode: Always")+lab.Pool("v6", "fd00:64::/112", "vxlanMode: Always")+
			lab.Pool("lan4", "10.70.0.0/24", "assignmentMode: Manual")+lab.Pool("lan6", "fd00:70::/120", "assignmentMode: Manual"))).To(Succeed())
		kubevirt = suite.Must(virt.Install(ctx, site.Server))
		for _, name := range []string{"node-a", "node-b", "node-c"} {
			Expect(suite.Must(site.AddNode(ctx, name)).StartAgent(ctx)).To(Succeed())
		}
		image = buildMachine(ctx)
	})

	JustAfterEach(func(ctx SpecContext) {
		if CurrentSpecReport().Failed() {
			GinkgoWriter.Println(site.Describe(ctx))
		}
	})

	// tell moves a new guest between the first two nodes.
	tell := func(ctx context.Context, name string, on network, client *fixture.Netns) {
		s := &story{network: on, machine: image, vm: suite.Must(kubevirt.CreateVM(ctx, lab.Namespace, name))}
		guest := s.boot(ctx, site.Nodes[0])
		conn := connect(ctx, client, netip.AddrPortFrom(guest, 7))
		var gaps []time.Duration
		for i := 1; i <= migrations; i++ {
			By(fmt.Sprint("migration ", i))
			gaps = append(gaps, s.migrate(ctx, site.Nodes[i%2], client, guest))
			Expect(conn.SetDeadline(time.Now().Add(fixture.Patience))).To(Succeed())
			echo := make([]byte, suite.Must(fmt.Fprint(conn, "after migration ", i)))
			suite.Must(io.ReadFull(conn, echo))
			Expect(string(echo)).To(Equal(fmt.Sprint("after migration ", i)))
		}
		slices.Sort(gaps)
		AddReportEntry("figures", fmt.Sprintf("%d migrations; the longest gap between two answers: median %d ms, longest %d ms",
			migrations, gaps[migrations/2].Milliseconds(), slices.Max(gaps).Milliseconds()))
	}

	It("on a LAN", func(ctx SpecContext) {
		lan, client := suite.Must(site.NewNetns("lan")), suite.Must(site.NewNetns("lan-client"))
		for port, ns := range map[string]*fixture.Netns{"a": site.Nodes[0].Netns, "b": site.Nodes[1].Netns, "client": client} {
			Expect(fixture.Cable(lan, "to-"+port, ns, "lan")).To(Succeed())
		}
		for _, n := range site.Nodes[:2] {
			Expect(n.Netns.Segment("lan0", "lan")).To(Succeed())
		}
		suite.Must(client.Run(ctx, "ip link set lan up"))
		suite.Must(lan.Run(ctx, "ip link add switch up type bridge; for port in a b client; do ip link set to-$port master switch up; done"))
		Expect(client.AddAddr("lan", netip.MustParsePrefix("10.70.0.1/24"))).To(Succeed())
		tell(ctx, "on-lan", network{lanLink, fixture.Object{"name": "lan", "multus": fixture.Object{"networkName": "lan"}}, func(number int) *lab.Network {
			main := fixture.Object{"type": "bridge", "bridge": "lan0"}
			if number%3 != 2 { // KubeVirt asks for the guest's MAC address only if the VM names it
				main["args"] = fixture.Object{"cni": fixture.Object{"mac": guestMAC}}
			}
			return &lab.Network{Name: "lan", Main: main, IPAM: fixture.Object{"ipv4Pools": []string{"lan4"}, "ipv6Pools": []string{"lan6"}, "routes": []string{}}}
		}}, client)
	})

	It("on the default network", func(ctx SpecContext) {
		client := suite.Must(site.Nodes[2].AddPod(ctx, "client"))
		tell(ctx, "on-default", network{"eth0", fixture.Object{"name": "default", "pod": fixture.Object{}}, func(int) *lab.Network { return nil }}, client.Netns)
	})
})
