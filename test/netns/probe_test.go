// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/containernetworking/cni/libcni"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// lanPools have 20 addresses each: 10 to 29.
var lanPools = poolManifest("lan4", "cidr: 10.141.0.0/24, blockSize: 24, ranges: [{addresses: [10.141.0.10-10.141.0.29]}]") +
	poolManifest("lan6", `cidr: "fd00:141::/120", blockSize: 120, ranges: [{addresses: ["fd00:141::a-fd00:141::1d"]}]`)

const longCooldown = "---\n{apiVersion: ipam.allod.io/v1alpha1, kind: IPAMConfiguration, metadata: {name: default}, spec: {ipCooldownSeconds: 600}}\n"

func lanAddrs(n int) []netip.Addr {
	return []netip.Addr{netip.MustParseAddr(fmt.Sprint("10.141.0.", n)), netip.MustParseAddr(fmt.Sprintf("fd00:141::%x", n))}
}

func lanMAC(n int) string { return fmt.Sprintf("02:00:00:00:41:%02x", n) }

var (
	onBridge  = object{"type": "bridge", "bridge": "br0"}
	onMacvlan = object{"type": "macvlan", "master": "up0"}
	onDevice  = object{"type": "host-device", "device": "up0"}
	bothKinds = []string{"IPv4", "IPv6"}
)

// switchedLAN is a node whose link up0 leads to a switch.
type switchedLAN struct {
	*rig
	node  *node
	hub   *fixture.Netns // has the bridge sw
	main  object
	ports int
}

func newLAN(manifest string, main object) *switchedLAN {
	GinkgoHelper()
	l := &switchedLAN{rig: newRig(manifest), node: newNode(), hub: newNetns(workspace, "switch"), main: main}
	// The first call records the addresses of all namespaces on this machine, so it must come before the neighbours.
	l.ok("DEL", l.conf(nil, nil), pod("nobody"))
	l.settle()
	l.sh(l.hub, "ip link add sw up type bridge")
	l.plug(l.node.net, "up0")
	if main["type"] == "bridge" {
		Expect(l.node.net.Segment("br0", "up0")).To(Succeed())
	}
	return l
}

func (l *switchedLAN) sh(n *fixture.Netns, script string) string {
	GinkgoHelper()
	return suite.Must(n.Run(l.ctx, script))
}

func (l *switchedLAN) plug(n *fixture.Netns, ifName string) {
	GinkgoHelper()
	l.ports++
	port := fmt.Sprint("port", l.ports)
	Expect(fixture.Cable(l.hub, port, n, ifName)).To(Succeed())
	l.sh(l.hub, "ip link set "+port+" master sw")
	Eventually(func() string { return l.sh(l.hub, "bridge link show dev "+port) }).WithTimeout(fixture.Patience).Should(ContainSubstring("forwarding"))
}

// addMachine adds a machine with the MAC address lanMAC(n) and these addresses.
func (l *switchedLAN) addMachine(n int, addrs ...netip.Addr) *fixture.Netns {
	GinkgoHelper()
	m := newNetns(workspace, fmt.Sprint("machine-", n))
	l.plug(m, "eth0")
	l.sh(m, "ip link set eth0 address "+lanMAC(n))
	for _, a := range addrs {
		Expect(m.AddAddr("eth0", netip.PrefixFrom(a, a.BitLen()-8))).To(Succeed())
	}
	return m
}

// probed returns the LAN's network, which implies the probe.
func (l *switchedLAN) probed(ipam object) *libcni.NetworkConfigList {
	return l.network("lan", l.main, fixture.Merge(object{"families": bothKinds, "routes": []object{}}, ipam))
}

func (l *switchedLAN) newPod(name string) (fixture.Sandbox, *fixture.Netns) {
	GinkgoHelper()
	s, n := pod(name), newNetns(workspace, name)
	s.Netns = n.Path
	return s, n
}

// startPods sends the ADDs of n new pods at once.
func (l *switchedLAN) startPods(prefix string, n int, network *libcni.NetworkConfigList) (addrs []netip.Addr, errs []error) {
	GinkgoHelper()
	var all errgroup.Group
	got, errs := make([][]netip.Addr, n), make([]error, n)
	for i := range n {
		s, _ := l.newPod(fmt.Sprint(prefix, i))
		all.Go(func() error {
			res, err := l.node.Add(l.ctx, network, s)
			if errs[i] = err; err == nil {
				got[i] = resultAddrs(res)
			}
			return nil
		})
	}
	Expect(all.Wait()).To(Succeed())
	return slices.Concat(got...), errs
}

func (l *switchedLAN) command(args ...string) string {
	GinkgoHelper()
	return suite.Must(l.agent.Must(l.ctx, "", args...))
}

// question is an ARP or neighbour discovery packet on the switch.
type question struct {
	mac            string
	sender, target netip.Addr
}

// capture returns a function that returns the packets since its last call.
func (l *switchedLAN) capture() func() []question {
	GinkgoHelper()
	var fd int
	Expect(l.hub.Do(func() (err error) {
		all := binary.NativeEndian.Uint16([]byte{0, unix.ETH_P_ALL})
		if fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, int(all)); err != nil {
			return err
		}
		port, err := net.InterfaceByName("port1") // the node's
		if err != nil {
			return err
		}
		return unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: all, Ifindex: port.Index})
	})).To(Succeed())
	DeferCleanup(unix.Close, fd)
	Expect(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 64<<20)).To(Succeed())
	return func() (seen []question) {
		for frame := make([]byte, 128); ; {
			n, from, err := unix.Recvfrom(fd, frame, 0)
			if err != nil {
				return seen
			}
			mac := net.HardwareAddr(frame[6:12]).String()
			switch kind := binary.BigEndian.Uint16(frame[12:]); {
			case from.(*unix.SockaddrLinklayer).Pkttype == unix.PACKET_OUTGOING: // not from the node
			case kind == unix.ETH_P_ARP:
				seen = append(seen, question{mac, netip.AddrFrom4([4]byte(frame[28:])), netip.AddrFrom4([4]byte(frame[38:]))})
			case kind == unix.ETH_P_IPV6 && n >= 78 && frame[20] == unix.IPPROTO_ICMPV6 && (frame[54] == 135 || frame[54] == 136):
				seen = append(seen, question{mac, netip.AddrFrom16([16]byte(frame[22:])), netip.AddrFrom16([16]byte(frame[62:]))})
			}
		}
	}
}

func probesFor(a netip.Addr, seen []question) int {
	return len(slices.DeleteFunc(slices.Clone(seen), func(q question) bool { return q.target != a || !q.sender.IsUnspecified() }))
}

var _ = Describe("ipam.probe", func() {
	DescribeTable("gives 15 pods the addresses that five neighbours leave of 20:", func(main object) {
		l := newLAN(lanPools, main)
		watcher := l.addMachine(1, lanAddrs(1)...)
		var theirs, free []netip.Addr
		var streams []*fixture.Stream
		for n := 10; n < 15; n++ {
			theirs = append(theirs, lanAddrs(n)...)
			DeferCleanup(suite.Must(l.addMachine(n, lanAddrs(n)...).Echo(lanAddrs(n)...)))
		}
		for _, a := range theirs {
			s := suite.Must(fixture.StartStream(l.ctx, watcher, netip.AddrPortFrom(a, fixture.EchoPort)))
			DeferCleanup(s.Close)
			streams = append(streams, s)
		}
		for n := 15; n < 30; n++ {
			free = append(free, lanAddrs(n)...)
		}
		take := l.capture()

		first, errs := l.startPods("first-", 1, l.probed(nil)) // one ADD passes all five
		Expect(errs).To(HaveEach(Succeed()))
		others, errs := l.startPods("web-", 14, l.probed(nil))
		Expect(errs).To(HaveEach(Succeed()))
		Expect(append(first, others...)).To(ConsistOf(free))
		for _, a := range first {
			ping(watcher, a)
		}
		_, lost := fixture.StopStreams(l.ctx, streams...)
		Expect(lost).To(BeEmpty())

		seen := take()
		for _, a := range theirs {
			Expect(probesFor(a, seen)).To(BeNumerically(">=", 1), "probes for %s", a)
		}
		for _, a := range free {
			Expect(probesFor(a, seen)).To(BeNumerically(">=", 3), "probes for %s", a)
		}
		for _, q := range seen {
			Expect(theirs).NotTo(ContainElement(q.sender), "%s has sent from a neighbour's address", q.mac)
		}
		l.counts(40, 0)

		By("showing the neighbours")
		Expect(l.command("who-has", "10.141.0.12")).To(And(ContainSubstring(lanMAC(12)), ContainSubstring("node-a")))
		Expect(l.command("who-has", "fd00:141::c", "-o", "json")).To(And(ContainSubstring(`"mac": "`+lanMAC(12)), ContainSubstring(`"seenFrom": "node-a"`)))
		Expect(l.command("map", "lan4")).To(ContainSubstring("!!!!!"))
		Expect(l.command("map", "lan4", "-o", "json")).To(ContainSubstring(`"strangers"`))
		Expect(suite.Must(l.agent.Run(l.ctx, "", "status")).Stdout).To(ContainSubstring(lanMAC(10)))
		var report struct {
			Problems []struct{ Code, Manifest string }
		}
		Expect(json.Unmarshal([]byte(l.command("check", "-o", "json")), &report)).To(Succeed())
		Expect(report.Problems).To(And(HaveLen(2), HaveEach(HaveField("Code", "ForeignAddresses"))))
		for _, p := range report.Problems {
			Expect(l.command("check")).To(ContainSubstring(p.Manifest))
			Expect(l.agent.Apply(l.ctx, p.Manifest)).To(Succeed())
		}
		Expect(l.command("check")).NotTo(ContainSubstring("ForeignAddresses"))
	}, Entry("bridge", onBridge), Entry("macvlan", onMacvlan))

	It("starts 110 pods together", func() {
		l := newLAN(poolManifest("lan4", "cidr: 10.141.0.0/24"), onMacvlan)
		_, errs := l.startPods("web-", 110, l.probed(object{"families": []string{"IPv4"}}))
		Expect(errs).To(HaveEach(Succeed()))
		l.counts(110, 0)
	})

	It("keeps the address of the other family, under host-device and in an address space", func() {
		const inBlue = "addressSpace: blue, assignmentMode: Manual, cidr:"
		l := newLAN(strings.ReplaceAll(lanPools, "cidr:", inBlue), onDevice)
		l.addMachine(10, lanAddrs(10)[1])
		addrs, errs := l.startPods("web-", 1, l.probed(object{"addressSpace": "blue"}))
		Expect(errs).To(HaveEach(Succeed()))
		Expect(addrs).To(ConsistOf(lanAddrs(10)[0], lanAddrs(11)[1]))
		Expect(l.command("check")).To(ContainSubstring(`addressSpace: "blue"`))
	})

	It("refuses a static address while its machine answers, and lets the pool be deleted", func() {
		l := newLAN(lanPools, onMacvlan)
		machine := l.addMachine(20, lanAddrs(20)[0], lanAddrs(21)[0])
		add := func(name, ip string) error {
			s, _ := l.newPod(name)
			s.IP = ip
			_, err := l.node.Add(l.ctx, l.probed(nil), s)
			Expect(l.node.Del(l.ctx, l.probed(nil), s)).To(Succeed())
			return err
		}
		for i, ip := range []string{"10.141.0.20", "10.141.0.20", "10.141.0.21"} {
			Expect(add(fmt.Sprint("early-", i), ip)).To(MatchError(ContainSubstring(lanMAC(20))))
		}
		l.sh(machine, "ip address flush dev eth0")
		Expect(add("late", "10.141.0.20")).To(Succeed())
		Expect(l.command("who-has", "10.141.0.21")).To(ContainSubstring(lanMAC(20)))
		Expect(l.agent.Apply(l.ctx, strings.Replace(lanPools, "blockSize: 24", "blockSize: 24, gateway: 10.141.0.21", 1))).To(Succeed())
		l.clean()
		l.command("delete", "ippool/lan4")
	})

	It("leaves the pool free if one machine answers for every address", func() {
		l := newLAN(lanPools+longCooldown, onMacvlan)
		// The proxy_arp of Linux ignores probes, but a local route answers them as other routers do.
		l.sh(l.addMachine(1, lanAddrs(1)...), "ip link set lo up; ip route add local 10.141.0.0/24 dev lo")
		for _, attempt := range []string{"first-", "retry-"} {
			_, errs := l.startPods(attempt, 6, l.probed(nil))
			Expect(errs).To(HaveEach(MatchError(And(ContainSubstring("proxy ARP"), ContainSubstring(lanMAC(1)), ContainSubstring(`"probe": false`)))))
			l.counts(0, 0)
		}
		_, errs := l.startPods("unprobed-", 1, l.probed(object{"probe": false}))
		Expect(errs).To(HaveEach(Succeed()))
	})

	It("leaves a pool of two addresses free if one machine answers for both", func() {
		l := newLAN(strings.Replace(lanPools, "10.141.0.29", "10.141.0.11", 1)+longCooldown, onMacvlan)
		l.sh(l.addMachine(1, lanAddrs(1)...), "ip link set lo up; ip route add local 10.141.0.0/24 dev lo")
		_, errs := l.startPods("web-", 1, l.probed(nil))
		Expect(errs).To(HaveEach(MatchError(And(ContainSubstring("proxy ARP"), ContainSubstring(lanMAC(1))))))
		l.counts(0, 0)
	})

	DescribeTable("is left out where it cannot run, unless it is typed:", func(main object, onNode, onSwitch, reason string) {
		l := newLAN(lanPools, main)
		l.sh(l.node.net, onNode)
		l.sh(l.hub, onSwitch)
		addrs, errs := l.startPods("web-", 1, l.probed(nil))
		Expect(errs).To(HaveEach(Succeed()))
		Expect(addrs).To(ConsistOf(lanAddrs(10)))
		Expect(l.node.log.String()).To(ContainSubstring(reason))
		l.counts(2, 0)
	},
		Entry("the parent has no carrier", onMacvlan, "", "ip link set port1 down", "parent has no carrier"),
		Entry("the device has no carrier", onDevice, "", "ip link set port1 down", "after 1.5s"),
		Entry("the port waits for the spanning tree", onBridge, "ip link set br0 type bridge forward_delay 3000 stp_state 1", "", "after 1.5s"),
	)

	// An older kernel's bridge answers no probe from its table, so there the spec shows nothing.
	It("ignores a switch that answers for a pod that has ended", func() {
		l := newLAN(lanPools, onMacvlan)
		ended := l.addMachine(99, lanAddrs(10)...)
		for _, a := range lanAddrs(1) {
			Expect(l.hub.AddAddr("sw", netip.PrefixFrom(a, a.BitLen()-8))).To(Succeed())
		}
		for _, a := range lanAddrs(10) {
			ping(l.hub, a)
		}
		l.sh(ended, "ip address flush dev eth0")
		l.sh(l.hub, "bridge link set dev port2 neigh_suppress on")
		addrs, errs := l.startPods("web-", 1, l.probed(nil))
		Expect(errs).To(HaveEach(Succeed()))
		Expect(addrs).To(ConsistOf(lanAddrs(10)))
	})

	Describe("called directly", func() {
		var l *switchedLAN
		var s fixture.Sandbox
		var own *fixture.Netns
		conf := func(ipam object) []byte {
			return l.conf(fixture.Merge(object{"probe": true}, ipam), object{"type": "bridge", "mode": nil})
		}
		BeforeEach(func() {
			l = newLAN(lanPools+longCooldown, onBridge)
			s, own = l.newPod("web-0")
		})
		// connect does what the bridge plugin does before it calls allod. The bridge reflects each probe.
		connect := func() {
			Expect(fixture.Cable(l.node.net, "pod0", own, "eth0")).To(Succeed())
			l.sh(own, "ip link set eth0 down")
			l.sh(l.node.net, "ip link set pod0 master br0; bridge link set dev pod0 hairpin on")
		}
		addOnNode := func(conf []byte, s fixture.Sandbox) (a fixture.Answer) {
			GinkgoHelper()
			began := time.Now()
			Expect(l.node.net.Do(func() (err error) {
				a, err = l.plugin.Run(l.ctx, fixture.Call{Verb: "ADD", Sandbox: s, Config: conf})
				return err
			})).To(Succeed())
			AddReportEntry("time of an ADD", time.Since(began), ReportEntryVisibilityFailureOrVerbose)
			return a
		}

		It("puts the link back, and probes no address that the pod has had", func() {
			connect()
			const state = "ip -brief address show eth0; ip -brief link show eth0; ip -6 route show table all; cat /proc/sys/net/ipv6/conf/eth0/disable_ipv6"
			before, take := l.sh(own, state), l.capture()
			Expect(addOnNode(conf(nil), s).Err()).To(Succeed())
			Expect(l.sh(own, state)).To(Equal(before))
			mac := strings.Fields(l.sh(own, "ip -brief link show eth0"))[2]
			ofPod := func() []question { return slices.DeleteFunc(take(), func(q question) bool { return q.mac != mac }) }
			probe, announcement := question{mac, netip.IPv4Unspecified(), lanAddrs(10)[0]}, question{mac, lanAddrs(10)[0], lanAddrs(10)[0]}
			Expect(ofPod()).To(HaveExactElements(probe, probe, probe, announcement))

			Expect(addOnNode(conf(nil), s).Err()).To(Succeed())
			s.ContainerID = "next"
			Expect(addOnNode(conf(nil), s).Err()).To(Succeed())
			Expect(ofPod()).To(HaveExactElements(announcement, announcement))
		})

		DescribeTable("finds the source of an imported VM, which has the interface's own MAC address:", func(addr netip.Addr) {
			source := l.addMachine(20, addr)
			connect()
			l.sh(own, "ip link set eth0 address "+lanMAC(20))
			s.IP = addr.String()
			Expect(addOnNode(conf(nil), s).Err()).To(MatchError(ContainSubstring(lanMAC(20))))

			l.sh(source, "ip link set eth0 down")
			Expect(suite.Must(addOnNode(conf(nil), s).Result()).Addrs()).To(ConsistOf(addr))
		}, Entry("IPv4", lanAddrs(20)[0]), Entry("IPv6", lanAddrs(20)[1]))

		It("waits until the bridge port forwards", func() {
			l.addMachine(10, lanAddrs(10)[0])
			l.sh(l.node.net, "ip link set br0 type bridge forward_delay 200 stp_state 1")
			connect()
			Expect(suite.Must(addOnNode(conf(nil), s).Result()).Addrs()).To(ConsistOf(lanAddrs(11)[0]))
		})

		It("releases the address if the probe fails", func() {
			Expect(addOnNode(conf(nil), s).Err()).To(MatchError(ContainSubstring("has not created it")))
			l.counts(0, 1)
		})

		killInProbe := func() {
			GinkgoHelper()
			l.sh(own, "ip link set eth0 down")
			l.sh(l.node.net, "ip link set pod0 down") // Without a carrier, the probe waits.
			ctx, kill := context.WithCancel(l.ctx)
			defer kill()
			ended := make(chan error, 1)
			go func() {
				ended <- l.node.net.Do(func() error {
					_, err := l.plugin.Run(ctx, fixture.Call{Verb: "ADD", Sandbox: s, Config: conf(nil)})
					return err
				})
			}()
			Eventually(func() string { return l.sh(own, "ip link show eth0") }).WithTimeout(fixture.Patience).Should(ContainSubstring("NO-CARRIER"))
			kill()
			Eventually(ended).WithTimeout(fixture.Patience).Should(Receive())
			l.counts(1, 0)
			l.sh(l.node.net, "ip link set pod0 up")
		}

		DescribeTable("probes again after a plugin that was killed in its probe", func(meanwhile func()) {
			l.addMachine(10, lanAddrs(10)[0])
			connect()
			killInProbe()
			meanwhile()
			Expect(suite.Must(addOnNode(conf(nil), s).Result()).Addrs()).To(ConsistOf(lanAddrs(11)[0]))
		},
			Entry("in the same sandbox", func() {}),
			Entry("in the pod's next sandbox", func() { s.ContainerID = "next" }),
			Entry("after a second kill, and the first sandbox's DEL", func() {
				first := s
				s.ContainerID = "second"
				killInProbe()
				l.ok("DEL", conf(nil), first)
				s.ContainerID = "third"
			}),
		)

		It("is refused without a shared segment", func() {
			for _, main := range []object{{"type": "ptp"}, {"type": "ipvlan", "mode": "l3s"}} {
				_ = l.refused("ADD", l.conf(object{"probe": true}, main), s, agentapi.CodeBadConfig, "ipam.probe")
			}
		})
	})
})
