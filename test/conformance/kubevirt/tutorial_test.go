// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// The tutorial and its sections.
const (
	tutorial    = "vm-lan.md"
	stepBegin   = "Before you begin"
	stepBridge  = "1. Give each node a bridge"
	stepNetwork = "2. Create the pool and the network"
	stepVM      = "3. Create the VM"
	stepCheck   = "4. Check the VM"
	stepMigrate = "5. Migrate the VM"
)

const reservedMAC = "02:00:00:00:10:21"

var reservedIP = netip.MustParseAddr("192.168.10.21")

// buildBridges gives each node the tutorial's bridge.
func (s *site) buildBridges(ctx context.Context) {
	GinkgoHelper()
	for _, node := range s.Nodes {
		suite.Must(node.Run(ctx, strings.Split(strings.TrimSpace(suite.ManualBlock(s.readSection(tutorial, stepBridge), "sh")), "\n")...))
	}
}

// followFromVM runs the rest of the tutorial, beside the LAN's own DHCP server.
func (s *site) followFromVM(ctx context.Context) *vm {
	GinkgoHelper()
	dhcpLog := s.startDHCPServer(ctx, suite.ManualBlock(s.readSection(tutorial, stepVM), "text"))
	s.follow(ctx, stepVM)
	s.follow(ctx, stepCheck)
	v := &vm{site: s, name: "db", ip: reservedIP, client: s.Router.Netns}
	v.expectConfigured(ctx)
	Expect(strings.Join(strings.Fields(s.run(ctx, "kubectl allod explain vm shop/db -o json")), " ")).To(And(
		ContainSubstring(`"interfaceName": "lan"`), ContainSubstring(`"gateway": "192.168.10.1"`), ContainSubstring(`"servers": [ "192.168.10.2", "192.168.10.3" ]`)))
	expectOpen := openConnection(ctx, v.client, v.ip)
	v.expectMigration(ctx, func() { s.follow(ctx, stepMigrate) })
	expectOpen()
	v.restart(ctx, func() { v.virtctl(ctx, "restart") })
	v.expectConfigured(ctx)
	Expect(os.ReadFile(dhcpLog)).To(And(ContainSubstring(reservedMAC+" ignored"), Not(ContainSubstring("DHCPOFFER"))))
	return v
}

// startDHCPServer runs dnsmasq on the router with these further settings, in place of an earlier one, and returns the path of its log.
func (s *site) startDHCPServer(ctx context.Context, settings string) string {
	GinkgoHelper()
	s.dhcpServer.Kill()
	Expect(s.Save("dnsmasq.conf", "port=0\ninterface=lan\nleasefile-ro\ndhcp-authoritative\ndhcp-range=192.168.10.200,192.168.10.250\n"+settings)).To(Succeed())
	cmd := s.Command(context.WithoutCancel(ctx), "dnsmasq", "--no-daemon", "--log-facility=-", "--conf-file=dnsmasq.conf")
	s.dhcpServer = suite.Must(fixture.Launch(cmd, filepath.Join(s.Home, "dnsmasq.log")))
	return s.dhcpServer.Log
}

// expectConfigured asks the tutorial's guest what it has learned.
func (v *vm) expectConfigured(ctx context.Context) {
	GinkgoHelper()
	v.expectRunning(ctx)
	Expect(v.run(ctx, "ip address show eth0")).To(ContainSubstring(" " + reservedIP.String() + "/24 "))
	Expect(v.run(ctx, "ip route")).To(ContainSubstring("default via 192.168.10.1 "))
	Expect(v.run(ctx, "resolvectl dns")).To(Equal("eth0: 192.168.10.2 192.168.10.3"))
	Expect(v.run(ctx, "resolvectl domain")).To(ContainSubstring("example.com"))
	Expect(v.run(ctx, "ping -c 1 -W 30 "+v.site.Router.IPs[0].String())).To(ContainSubstring("1 packets received"))
}
