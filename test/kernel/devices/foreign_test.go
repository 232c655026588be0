// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"net"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/tunnel"
)

// foreign makes devices of other programs, as close to Allod's as they can be. $1 is a key.
const foreign = `ip -batch - <<END
link set tunl0 mtu 1400 up
address add 10.9.0.1/32 dev tunl0
route add 10.9.1.0/26 via 192.0.2.12 dev tunl0 onlink proto bird
link add ipip0 up type ipip local 192.0.2.11 remote 192.0.2.12
link add wg0 up type wireguard
route add 10.64.1.0/26 dev wg0 metric 3000
END
echo $1 | wg set wg0 listen-port 51821 fwmark 7 private-key /dev/stdin peer $1 endpoint 192.0.2.12:51820 allowed-ips 10.64.1.0/26
`

var _ = Describe("beside other programs", func() {
	It("tunl0 and their IPIP and WireGuard devices survive every mode, and the removal leaves nothing (cases T57, T58)", func() {
		m := machine.Lone("")
		m.Sh(foreign, publicKey(1))
		before := m.Snapshot()
		for _, mode := range []tunneltest.Mode{tunneltest.Required, {IPIP: true, WireGuard: datastore.WireGuardPreferred}} {
			m.In(mode).Resync()
			Expect(m.Snapshot()).To(ContainElements(before))
		}
		m.ExpectRemoval(before)
	})

	It("an IPIP device with the same local address stays and is reported (case T58)", func() {
		m := machine.Lone("ip link add theirs type ipip local 192.0.2.11").In(tunneltest.IPIP)
		Expect(m.TryResync().Problems()).To(ConsistOf(machine.Problem(tunnel.KernelRefused, "another IPIP device")))
		m.Sh("ip link del theirs")
		m.Resync()
		Expect(linkToPeer(m)).To(Equal(tunnel.IPIPLink))
	})

	It("Flannel's link becomes Allod's, also in a kernel that renames no link that is up", func() {
		m := machine.Lone(`ip link add flannel.1 address 0a:00:00:00:00:01 up type vxlan id 1 dstport 8472 local 192.0.2.11 dev eth0 nolearning
			ip route add 10.64.1.0/26 via 10.64.1.0 dev flannel.1 onlink`)
		m.Cluster.Config.VXLANVNI, m.Cluster.Config.VXLANPort, m.Node.Inherited = 1, 8472, tunnel.MAC{0x0a, 5: 1}
		for _, changes := range []bool{true, false} {
			Expect(machine.Inside(m, func() (bool, error) { return m.Kernel.Inherit("flannel.1") })).To(Equal(changes))
		}
		m.Resync()
		Expect(linkToPeer(m)).To(Equal(tunnel.VXLANLink))
		Expect(m.Sh("ip -brief link show type vxlan; ip route")).To(And(ContainSubstring("0a:00:00:00:00:01"), Not(MatchRegexp("flannel|via 10.64.1.0"))))
		Expect(m.Resync().Written).To(BeEmpty())
	})

	It("WireGuard's port in use is reported, nothing leaves in clear text, and another port can be set", func() {
		m := machine.Lone("ip route add default via 192.0.2.1").In(tunneltest.Required)
		defer machine.Inside(m, func() (*net.UDPConn, error) { return net.ListenUDP("udp4", &net.UDPAddr{Port: 51820}) }).Close()
		taken := ConsistOf(machine.Problem(tunnel.KernelRefused, "change wireguardPort"))
		m.Pass()
		Expect(m.Endpoint().Problems).To(taken)
		Expect(m.Endpoint().Tunnels()).To(BeZero())
		Expect(m.Sh("ip route show root 10.64.0.0/10")).To(And(ContainSubstring("blackhole 10.64.0.0/10"), Not(ContainSubstring("dev"))))

		m.Cluster.Config.WireGuardPort = 51000
		m.Resync()
		Expect(linkToPeer(m)).To(Equal(tunnel.WireGuardLink))

		By("a link that is up meets the port")
		m.Cluster.Config.WireGuardPort = 0
		Expect(m.TryResync().Problems()).To(taken)
	})
})
