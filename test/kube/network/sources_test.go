// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"time"

	"github.com/containernetworking/plugins/pkg/netlinksafe"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// sendFrom sends one UDP packet from a pod. The source can be an address that the pod does not have.
func sendFrom(ctx context.Context, pod *lab.Pod, source netip.Addr, to net.Addr) error {
	level, option := unix.IPPROTO_IP, unix.IP_TRANSPARENT
	if source.Is6() {
		level, option = unix.IPPROTO_IPV6, unix.IPV6_TRANSPARENT
	}
	dialer := net.Dialer{
		LocalAddr: net.UDPAddrFromAddrPort(netip.AddrPortFrom(source, 0)),
		Control: func(_, _ string, raw syscall.RawConn) error {
			var refused error
			err := raw.Control(func(fd uintptr) { refused = unix.SetsockoptInt(int(fd), level, option, 1) })
			return errors.Join(err, refused)
		},
	}
	return pod.Do(func() error {
		conn, err := dialer.DialContext(ctx, "udp", to.String())
		if err != nil {
			return err
		}
		defer conn.Close()
		_, err = conn.Write([]byte("hello"))
		return err
	})
}

// firstToArrive sends a packet from source, then one from the pod's own address, and returns the source of the
// first that the receiver gets. An echo would not do, because the answer to a forged packet goes elsewhere.
// The second packet shows that the path works, and ends the wait for a packet that was dropped.
func firstToArrive(ctx context.Context, pod *lab.Pod, source netip.Addr, receiver fixture.Station) (netip.Addr, error) {
	family := fixture.FamilyOf(source)
	var conn *net.UDPConn
	err := receiver.Do(func() (err error) {
		conn, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(receiver.IP(family), 0)))
		return err
	})
	if err != nil {
		return netip.Addr{}, err
	}
	defer conn.Close()
	for _, from := range []netip.Addr{source, pod.IP(family)} {
		if err := sendFrom(ctx, pod, from, conn.LocalAddr()); err != nil {
			return netip.Addr{}, err
		}
	}
	if err := conn.SetReadDeadline(time.Now().Add(2 * time.Second)); err != nil {
		return netip.Addr{}, err
	}
	_, from, err := conn.ReadFromUDPAddrPort(make([]byte, 16))
	return from.Addr().Unmap(), err
}

// awaitDelivered waits until each receiver gets the packets that a pod sends from the sources.
func awaitDelivered(ctx context.Context, pod *lab.Pod, sources fixture.IPs, receivers ...fixture.Station) {
	GinkgoHelper()
	for _, receiver := range receivers {
		for _, source := range sources {
			Eventually(ctx, firstToArrive).WithArguments(pod, source, receiver).Should(Equal(source),
				"%s on %s sends from %s to %s", pod.Name, pod.Node.Name, source, receiver.Name)
		}
	}
}

// awaitDropped waits until each receiver gets the packets from a pod's own addresses, but none from the sources.
func awaitDropped(ctx context.Context, pod *lab.Pod, sources fixture.IPs, receivers ...fixture.Station) {
	GinkgoHelper()
	for _, receiver := range receivers {
		for _, source := range sources {
			Eventually(ctx, firstToArrive).WithArguments(pod, source, receiver).MustPassRepeatedly(2).Should(Equal(pod.IP(fixture.FamilyOf(source))),
				"%s on %s sends from %s to %s", pod.Name, pod.Node.Name, source, receiver.Name)
		}
	}
}

// wrapForTunnel makes a pod wrap its IPv4 packets from source in VXLAN, and send them to the tunnel of a node.
func wrapForTunnel(ctx context.Context, pod *lab.Pod, source netip.Addr, n *lab.Node) {
	GinkgoHelper()
	var tunnel *netlink.Vxlan
	Expect(n.Do(func() error {
		link, err := netlinksafe.LinkByName(n.Tunnel)
		tunnel, _ = link.(*netlink.Vxlan)
		return err
	})).To(Succeed())
	must(pod.Run(ctx, `
		ip link add wrap up type vxlan id $1 dstport $2 remote $3
		ip neighbour add 172.21.0.1 dev wrap lladdr $4
		ip route add default via 172.21.0.1 dev wrap onlink table 9
		ip rule add from $5 lookup 9`,
		strconv.Itoa(tunnel.VxlanId), strconv.Itoa(tunnel.Port), n.IP(fixture.IPv4).String(), tunnel.HardwareAddr.String(), source.String()))
}

// These specs need no packet queue, so they run on every kernel. test/kernel/policy tests the policies.
var _ = Describe("the enforcer's source filter", Ordered, func() {
	const (
		hostPort = 8007
		always   = "ALLOD_ENFORCE=true"
		grant    = "ALLOD_ALLOWED_SOURCES=routers=172.20.0.0/24,routers=fd00:20::/64"
	)
	var (
		c                         cluster
		a, b                      *lab.Node
		forger, router, neighbour *lab.Pod          // on a
		victim, remote            *lab.Pod          // on b
		receivers                 []fixture.Station // a pod of each node, and node-a itself

		granted    = fixture.IPs{netip.MustParseAddr("172.20.0.9"), netip.MustParseAddr("fd00:20::9")}
		wrapped    = fixture.IPs{netip.MustParseAddr("172.20.2.9")} // forger sends it inside VXLAN
		notGranted = fixture.IPs{netip.MustParseAddr("172.20.1.9"), netip.MustParseAddr("fd00:20:0:1::9")}
	)
	startPod := func(ctx context.Context, n *lab.Node, namespace, name string) *lab.Pod {
		GinkgoHelper()
		p := must(n.NewPod(ctx, metav1.ObjectMeta{Namespace: namespace, Name: name}))
		Expect(p.Add(ctx)).To(Succeed())
		Expect(p.PublishIPs(ctx)).To(Succeed())
		return p
	}
	BeforeAll(func(ctx SpecContext) {
		c = newCluster(ctx)
		Expect(c.Server.Apply(ctx, []byte(lab.NamespaceManifest("routers")))).To(Succeed())
		a, b = c.node(ctx, "node-a"), c.node(ctx, "node-b")
		forger, router, neighbour = startPod(ctx, a, lab.Namespace, "forger"), startPod(ctx, a, "routers", "router"), startPod(ctx, a, lab.Namespace, "neighbour")
		victim, remote = startPod(ctx, b, lab.Namespace, "victim"), startPod(ctx, b, lab.Namespace, "remote")
		receivers = []fixture.Station{neighbour.Station, remote.Station, a.Station}
		wrapForTunnel(ctx, forger, wrapped[0], a)
		// Namespaces inherit the machine's rp_filter, which would drop forged IPv4 packets without Allod.
		for _, s := range []*fixture.Netns{a.Netns, b.Netns, neighbour.Netns, remote.Netns} {
			must(s.Run(ctx, "for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$file; done"))
		}
	})

	It("is off while the enforcer is idle, so an upgrade drops nothing", func(ctx SpecContext) {
		Expect(c.InstallEnforcer(ctx)).To(Succeed())
		Expect(a.StartEnforcer(ctx)).To(Succeed())
		Eventually(ctx, a.PolicyCondition).Should(HaveField("Reason", "Idle"))
		for _, sources := range []fixture.IPs{router.IPs, victim.IPs, granted} {
			awaitDelivered(ctx, forger, sources, receivers...)
		}
		awaitDelivered(ctx, router, notGranted, receivers...)
		// The node's filter of senders would drop the wrapped packet first, and hide what the enforcer does with it.
		must(a.Run(ctx, `nft add element ip allod nodes "{ $1 }"`, forger.IP(fixture.IPv4).String()))
		awaitDelivered(ctx, forger, wrapped, neighbour.Station, remote.Station)
	})

	It("drops packets from the address of a pod on the same node, on another node, or of no pod", func(ctx SpecContext) {
		Expect(a.StartEnforcer(ctx, always)).To(Succeed())
		Expect(b.StartEnforcer(ctx, always)).To(Succeed())
		for _, sources := range []fixture.IPs{router.IPs, victim.IPs, granted} {
			awaitDropped(ctx, forger, sources, receivers...)
		}
	})

	It("drops a forged packet that a pod wraps for the tunnel of its node", func(ctx SpecContext) {
		awaitDropped(ctx, forger, wrapped, neighbour.Station, remote.Station)
	})

	It("has the NodeReport name the forging pod, or the module that the kernel lacks", func(ctx SpecContext) {
		_, err := must(c.NewNetns("queue")).Run(ctx, `nft "add table inet t; add chain inet t c; add rule inet t c queue num 1"`)
		want := And(HaveField("Status", metav1.ConditionTrue), HaveField("Reason", "ForgedSource"), HaveField("Message", ContainSubstring("default/forger")))
		if err != nil {
			want = And(HaveField("Status", metav1.ConditionFalse), HaveField("Reason", "KernelUnsupported"), HaveField("Message", ContainSubstring("nft_queue")))
		}
		Eventually(ctx, a.PolicyCondition).Should(want)
	})

	It("passes a pod's own addresses and neighbour discovery", func(ctx SpecContext) {
		for _, s := range []*fixture.Netns{a.Netns, forger.Netns, neighbour.Netns} {
			must(s.Run(ctx, "ip neighbour flush all"))
		}
		for _, receiver := range receivers {
			Expect(traffic.Between(forger.Netns, receiver.IPs).Carries(ctx, a.MTU)).To(Equal(forger.IPs))
		}
		traffic.Between(forger.Netns, c.Outside.IPs).Carries(ctx, a.MTU)
	})

	It("passes a hostPort, from outside, from another pod and from the pod itself", func(ctx SpecContext) {
		p := must(a.NewPod(ctx, metav1.ObjectMeta{Name: "host-port"}))
		Expect(p.MapHostPort(hostPort)).To(Succeed())
		Expect(p.Add(ctx)).To(Succeed())
		Expect(p.PublishIPs(ctx)).To(Succeed())
		for _, from := range []*fixture.Netns{c.Outside.Netns, neighbour.Netns, remote.Netns, p.Netns} {
			traffic.Path{From: from, To: a.IPs, Port: hostPort}.Works(ctx)
		}
	})

	It("passes both pods of a KubeVirt VM in migration, although the route leads to only one", func(ctx SpecContext) {
		v := startVM(ctx, must(virt.Install(ctx, c.Server)), "migrant", a)
		Expect(v.source.PublishIPs(ctx)).To(Succeed())
		clients := []*lab.Pod{neighbour, remote}
		awaitBothSend := func() {
			GinkgoHelper()
			for _, l := range []launcher{v.source, v.target} {
				awaitDelivered(ctx, l.Pod, l.IPs, neighbour.Station, remote.Station)
			}
		}
		v.addTarget(ctx, b)
		Expect(v.target.PublishIPs(ctx)).To(Succeed())
		v.source.awaitAnswers(ctx, clients)
		awaitBothSend()
		awaitDropped(ctx, forger, v.source.IPs, receivers...)
		v.switchOver(ctx)
		v.target.awaitAnswers(ctx, clients)
		awaitBothSend()
		v.complete(ctx)
		v.source.awaitAnswers(ctx, clients)
	})

	It("lets a namespace send from the ranges of ALLOD_ALLOWED_SOURCES, and from no others", func(ctx SpecContext) {
		awaitDropped(ctx, router, granted, receivers...)
		Expect(a.StartEnforcer(ctx, always, grant)).To(Succeed())
		awaitDelivered(ctx, router, granted, receivers...)
		awaitDropped(ctx, router, notGranted, receivers...)
		awaitDropped(ctx, router, victim.IPs, receivers...)
		awaitDropped(ctx, forger, granted, receivers...)
	})

	It("passes a pod's packets through a Service to itself", func(ctx SpecContext) {
		service := must(forger.Expose(ctx))
		Expect(a.StartProxy()).To(Succeed())
		traffic.Between(forger.Netns, service.IPs).Carries(ctx, a.MTU)
	})

	It("is off with ALLOD_ENFORCE=false, which removes the rules of the last run", func(ctx SpecContext) {
		Expect(a.StartEnforcer(ctx, "ALLOD_ENFORCE=false")).To(Succeed())
		Eventually(ctx, a.PolicyCondition).Should(HaveField("Reason", "TurnedOff"))
		Expect(a.Run(ctx, "nft list tables")).NotTo(ContainSubstring("allod-policy"))
		Expect(a.StartEnforcer(ctx, always)).To(Succeed())
		awaitDropped(ctx, forger, granted, receivers...)
	})

	It("is off with ALLOD_SOURCE_FILTER=false", func(ctx SpecContext) {
		Expect(a.StartEnforcer(ctx, always, "ALLOD_SOURCE_FILTER=false")).To(Succeed())
		for _, sources := range []fixture.IPs{router.IPs, victim.IPs, granted} {
			awaitDelivered(ctx, forger, sources, receivers...)
		}
	})
})
