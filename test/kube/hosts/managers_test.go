// SPDX-License-Identifier: Apache-2.0

//go:build integration

package hosts

import (
	"context"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
)

// addOtherLink adds a link of the pods' kind that no file exempts. It shows that a network manager is at work.
const addOtherLink = "ip link add other0 up type veth peer name other1; ip link set other1 up; ip address add 203.0.113.9/32 dev other0"

// underRunningPod calls change while packets flow to the pod of a new machine, none of which may be lost.
func underRunningPod(ctx context.Context, name string, change func(machine)) {
	GinkgoHelper()
	m := bootMachine(ctx, name)
	pod := startPod(ctx, startAllod(ctx, m.Node))
	expectUnharmed(ctx, pod)
	streams := traffic.Start(ctx, traffic.Between(client.Netns, pod.IPs))
	m.followManual()
	change(m)
	streams.LostNothing(ctx)
	expectUnharmed(ctx, pod)
	Expect(m.Agent.Log()).NotTo(Or(ContainSubstring("has repaired"), ContainSubstring("restored")))
}

var _ = It("systemd-networkd with a file for all Ethernet links leaves the pods alone", func(ctx SpecContext) {
	underRunningPod(ctx, "networkd", func(m machine) {
		m.write("/etc/systemd/network/10-eth0.network", "[Match]\nName=eth0\n[Network]\nKeepConfiguration=yes\nIPv6AcceptRA=no\n")
		m.write("/etc/systemd/network/90-all.network", "[Match]\nType=ether\n[Network]\nLinkLocalAddressing=no\n")
		must(m.shell(ctx, addOtherLink))
		m.startDaemon(ctx, "/lib/systemd/systemd-networkd")
		Eventually(ctx, m.shell).WithArguments("networkctl list").Should(And(
			MatchRegexp(`eth0 .* configured`), MatchRegexp(`other0 .* configured`), MatchRegexp(`veth\S+ .* unmanaged`), MatchRegexp(`allod-vxlan .* unmanaged`),
		))
	})
})

var _ = It("NetworkManager leaves the pods alone, and the links that an earlier file exempts", func(ctx SpecContext) {
	underRunningPod(ctx, "network-manager", func(m machine) {
		m.write("/etc/NetworkManager/conf.d/10-earlier.conf", "[main]\nno-auto-default=*\n[keyfile]\nunmanaged-devices=interface-name:other1\n")
		must(m.shell(ctx, addOtherLink))
		m.startDaemon(ctx, "NetworkManager --no-daemon")
		Eventually(ctx, m.shell).WithArguments("nmcli -t -f DEVICE,STATE device").Should(And(
			ContainSubstring("other0:connected"), ContainSubstring("other1:unmanaged"), MatchRegexp(`veth\S+:unmanaged`), ContainSubstring("allod-vxlan:unmanaged"),
		))
	})
})

var _ = It("firewalld lets the pods' packets pass after Allod's commands, and keeps the rules for hostPorts", func(ctx SpecContext) {
	m := bootMachine(ctx, "firewalld")
	m.startDaemon(ctx, "firewalld --nofork --nopid")
	Eventually(ctx, m.shell).WithArguments("firewall-cmd --state").Should(ContainSubstring("running"))
	pod := startPod(ctx, startAllod(ctx, m.Node))
	traffic.Between(client.Netns, pod.IPs).IsCut(ctx)
	var commands string
	Eventually(ctx, func() string {
		commands = regexp.MustCompile(`firewall-cmd .*`).FindString(must(cluster.Operator.Run(ctx, "", "show", "tunnels")).Stdout)
		return commands
	}).ShouldNot(BeEmpty())
	must(m.shell(ctx, strings.ReplaceAll(commands, "NODES", fixture.FirstSubnet.Address(fixture.IPv4, 0).String())))
	expectUnharmed(ctx, pod)
	Expect(m.shell(ctx, "firewall-cmd --permanent --list-all-zones")).To(And(ContainSubstring("10.64.0.0/16"), ContainSubstring("fd00:64::/104"), ContainSubstring(`"4789"`)))
})

var _ = It("The agent restores both families of a veth that a network manager has emptied, and reports one that is down", func(ctx SpecContext) {
	pod := startPod(ctx, startAllod(ctx, must(cluster.AddNode(ctx, "emptied"))))
	veth := regexp.MustCompile(`veth\w+`).FindString(must(pod.Node.Run(ctx, `ip route get "$1"`, pod.IPs[0].String())))
	must(pod.Node.Run(ctx, `ip address flush dev "$1"; ip neighbour flush dev "$1"`, veth))
	Expect(fixture.Small.Answers(ctx, client.Netns, fixture.EchoAt(pod.IPs[0]))).To(BeFalse())
	for _, ip := range pod.IPs {
		Eventually(ctx, fixture.Small.Answers).WithArguments(client.Netns, fixture.EchoAt(ip)).Should(BeTrue())
	}
	expectUnharmed(ctx, pod)

	must(pod.Node.Run(ctx, `ip link set dev "$1" down`, veth))
	Eventually(ctx, pod.Node.Report).Should(HaveField("Status.Conditions", ContainElement(HaveField("Message", ContainSubstring(pod.IPs[0].String()+": its link "+veth+" is down")))))
})
