// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

// discoverIP sends a DHCPDISCOVER for a MAC address, and returns the IP of the offer.
func discoverIP(guest *fixture.Netns, mac string) (offered string, _ error) {
	const yourAddressAt, hardwareAddressAt, optionsAt = 16, 28, 236 // RFC 2131
	hardware := suite.Must(net.ParseMAC(mac))
	message := make([]byte, 300)
	copy(message, []byte{1, 1, 6, 0, 1, 2, 3, hardware[5], 0, 0, 0x80}) // a request on Ethernet, with an ID, for a broadcast answer
	copy(message[hardwareAddressAt:], hardware)
	copy(message[optionsAt:], []byte{99, 130, 83, 99, 53, 1, 1, 255}) // the magic cookie, and the type of the message
	err := guest.Do(func() error {
		conn, err := net.ListenUDP("udp4", &net.UDPAddr{Port: 68})
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := conn.WriteToUDP(message, &net.UDPAddr{IP: net.IPv4bcast, Port: 67}); err != nil {
			return err
		}
		if err := conn.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
			return err
		}
		_, err = conn.Read(message)
		return err
	})
	return netip.AddrFrom4([4]byte(message[yourAddressAt:])).String(), err
}

var _ = It("dnsmasq offers the reserved IPs with the lines of the import page", func(ctx SpecContext) {
	t := GinkgoTB()
	o := administrator(t)
	o.apply(poolManifest("lan", "cidr: 192.168.10.0/24") + poolManifest("other", "cidr: 192.168.20.0/24")).ends(0)
	must(t, server.Apply(ctx, []byte(apiserver.Manifest(v1alpha1.KindReservation, "routers", "reservedCIDRs: [192.168.10.1/32]")+
		apiserver.Manifest(v1alpha1.KindReservation, "typed", `hosts: [
			{mac: "00:50:56:aa:bb:31", addresses: [192.168.10.31], name: "erp, \"old\""},
			{mac: "00-50-56-AA-BB-32", addresses: [192.168.10.32]},
			{mac: "00:50:56:aa:bb:33", addresses: ["fd00:10::33", 192.168.10.33]},
			{mac: "00:50:56:aa:bb:34", addresses: [192.168.20.34, 192.168.10.34, 192.168.10.30, 192.168.10.94]},
			{mac: "00:50:56:aa:bb:35", addresses: ["fd00:10::35"]}]`)+
		apiserver.Manifest(v1alpha1.KindReservation, "twice", `hosts: [{mac: "00:50:56:AA:BB:31", addresses: [192.168.10.31]}]`))))

	recipe := suite.ManualBlock(suite.ManualSection(moduleRoot, "vm-import.md", "3. Tell the LAN's DHCP server"), "sh")
	plugin := map[string]string{"kubectl-allod": agentPath} // allod-agent has all commands of the plugin
	shell := suite.Must(server.Workstation(t.TempDir(), plugin)).Command(ctx, recipe)
	shell.Stderr = GinkgoWriter
	conf := filepath.Join(t.TempDir(), "dnsmasq.conf")
	const settings = "port=0\ninterface=lan\nleasefile-ro\nno-ping\ndhcp-range=192.168.10.200,192.168.10.250\n"
	must(t, os.WriteFile(conf, append([]byte(settings), suite.Must(shell.Output())...), 0o600))

	workspace := suite.Must(fixture.OpenWorkspace())
	DeferCleanup(workspace.Close)
	router, guest := suite.Must(workspace.NewNetns("router")), suite.Must(workspace.NewNetns("guest"))
	must(t, fixture.Cable(router, "lan", guest, "eth0"))
	suite.Must(router.Run(ctx, "ip address add 192.168.10.1/24 dev lan"))
	suite.Must(guest.Run(ctx, "ip address add 192.168.10.2/24 dev eth0 && ip route add default dev eth0"))
	dnsmasq := exec.CommandContext(ctx, "dnsmasq", "--no-daemon", "--log-facility=-", "--conf-file="+conf)
	DeferCleanup(suite.Must(fixture.LaunchIn(router, dnsmasq, conf+".log")).Kill)
	for _, last := range []string{"31", "32", "33", "34"} {
		Eventually(ctx, discoverIP, time.Minute).WithArguments(guest, "00:50:56:aa:bb:"+last).Should(Equal("192.168.10." + last))
	}
})
