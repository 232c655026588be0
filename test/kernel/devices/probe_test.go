// SPDX-License-Identifier: Apache-2.0

//go:build integration

package devices

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// The other main plugins are tested in test/netns, whose kernel may lack ipvlan and VLANs.
var _ = Describe("ipam.probe", func() {
	var (
		work    *fixture.Workspace
		runtime *fixture.Runtime
		far     *fixture.Netns // at the other end of the node's cable
		node    *fixture.Netns
		dir     string
	)
	newNetns := func(ctx context.Context, name string) *fixture.Netns {
		n := suite.Must(work.NewNetns(name))
		Expect(n.SkipDAD(ctx)).To(Succeed())
		return n
	}
	configure := func(main string) []byte {
		return fmt.Appendf(nil, `{"cniVersion": "1.1.0", "name": "lan", %s, "master": "up0", "ipam": {
			"type": "allod", "families": ["IPv4", "IPv6"], "routes": [], "lockFile": %q, "datastore": {"path": %q}}}`,
			main, filepath.Join(dir, "host.lock"), filepath.Join(dir, "ipam.db"))
	}
	// The pools have the 20 addresses from 1 to 20, and their gateways are at 62.
	addrsOf := func(n int) []netip.Prefix {
		return []netip.Prefix{netip.MustParsePrefix(fmt.Sprintf("10.143.0.%d/26", n)), netip.MustParsePrefix(fmt.Sprintf("fd00:143::%x/122", n))}
	}
	startPod := func(ctx context.Context, name, main string) ([]netip.Prefix, error) {
		network := suite.Must(fixture.Network(fmt.Appendf(nil, `{"cniVersion": "1.1.0", "name": "lan", "plugins": [%s]}`, configure(main))))
		pod := newNetns(ctx, name)
		if _, err := runtime.Add(ctx, network, fixture.Sandbox{ContainerID: name, Netns: pod.Path}); err != nil {
			return nil, err
		}
		return pod.Addrs("eth0")
	}

	BeforeEach(func(ctx context.Context) {
		programs, remove, err := fixture.FindPrograms(ctx, "test-kernel", "ipvlan", "vlan", "bridge")
		DeferCleanup(remove)
		Expect(err).NotTo(HaveOccurred())
		work, dir = suite.Must(fixture.OpenWorkspace()), GinkgoT().TempDir()
		DeferCleanup(work.Close)
		agent := fixture.Agent{Binary: filepath.Join(programs.Bin, "allod-agent"), Store: filepath.Join(dir, "ipam.db")}
		const pool = "---\n{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: %s}, spec: {cidr: %q, gateway: %q, ranges: [{addresses: [%q]}]}}\n"
		Expect(agent.Apply(ctx, fmt.Sprintf(pool+pool, "v4", "10.143.0.0/26", "10.143.0.62", "10.143.0.1-10.143.0.20",
			"v6", "fd00:143::/122", "fd00:143::3e", "fd00:143::1-fd00:143::14"))).To(Succeed())

		node, far = newNetns(ctx, "node"), newNetns(ctx, "far")
		Expect(fixture.Cable(node, "up0", far, "eth0")).To(Succeed())
		runtime = fixture.NewRuntime(node, []string{programs.Bin, programs.Plugins}, dir, GinkgoWriter)
		// The first call records the addresses of all namespaces on this machine, so it must come before the neighbours'.
		first := fixture.Call{Verb: "DEL", Sandbox: fixture.Sandbox{ContainerID: "nobody"}, Config: configure(`"type": "vlan"`)}
		Expect(suite.Must(fixture.Plugin{Binary: filepath.Join(programs.Bin, "allod")}.Run(ctx, first)).Err()).To(Succeed())
	})

	It("finds the neighbours of ipvlan and vlan, each on its own VLAN", func(ctx context.Context) {
		suite.Must(far.Run(ctx, `echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore; ip -batch - <<END
link add link eth0 name tagged up type vlan id 7
address add 10.143.0.1/26 dev eth0
address add fd00:143::1/122 dev eth0 nodad
address add 10.143.0.2/26 dev tagged
address add 10.143.0.3/26 dev tagged
address add fd00:143::3/122 dev tagged nodad
END`))
		Expect(startPod(ctx, "pod-0", `"type": "ipvlan"`)).To(ContainElements(addrsOf(2)))
		Expect(startPod(ctx, "pod-1", `"type": "vlan", "vlanId": 7`)).To(ContainElements(addrsOf(4)))
	})

	It("keeps a bridge with isGateway from the gateway only on the router's VLAN", func(ctx context.Context) {
		suite.Must(far.Run(ctx, `echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore; ip -batch - <<END
link add link eth0 name tagged up type vlan id 7
address add 10.143.0.62/26 dev tagged
END`))
		suite.Must(node.Run(ctx, "ip link add br0 up type bridge vlan_filtering 1; ip link set up0 master br0; bridge vlan add dev up0 vid 7-8"))
		const onVLAN = `"type": "bridge", "bridge": "br0", "isGateway": true, "vlan": `
		Expect(startPod(ctx, "pod-0", onVLAN+"7")).Error().To(MatchError(ContainSubstring("gateway 10.143.0.62 belongs to another machine")))
		Expect(node.Run(ctx, "ip address show to 10.143.0.62")).To(BeEmpty())

		Expect(startPod(ctx, "pod-1", onVLAN+"8")).Error().NotTo(HaveOccurred())
		Expect(node.Addrs("br0.8")).To(ContainElements(addrsOf(62)))
	})

	It("gives ipvlan pods the addresses that five neighbours leave of 20; with -long, all 15", func(ctx context.Context) {
		suite.Must(far.Run(ctx, "ip link add sw up type bridge; ip link set eth0 master sw"))
		plugIn := func(name string, addrs []netip.Prefix) *fixture.Netns {
			machine := newNetns(ctx, name)
			Expect(fixture.Cable(far, name, machine, "eth0")).To(Succeed())
			suite.Must(far.Run(ctx, "ip link set "+name+" master sw"))
			for _, a := range addrs {
				Expect(machine.AddAddr("eth0", a)).To(Succeed())
			}
			return machine
		}
		watcher := plugIn("watcher", addrsOf(60))
		var streams []*fixture.Stream
		for n := 1; n <= 5; n++ {
			machine := plugIn(fmt.Sprint("machine-", n), addrsOf(n))
			for _, a := range addrsOf(n) {
				DeferCleanup(suite.Must(machine.Echo(a.Addr())))
				if *long {
					s := suite.Must(fixture.StartStream(ctx, watcher, netip.AddrPortFrom(a.Addr(), fixture.EchoPort)))
					DeferCleanup(s.Close)
					streams = append(streams, s)
				}
			}
		}
		last := 6
		if *long {
			last = 20
		}
		for n := 6; n <= last; n++ {
			Expect(startPod(ctx, fmt.Sprint("pod-", n), `"type": "ipvlan"`)).To(ContainElements(addrsOf(n)))
		}
		_, lost := fixture.StopStreams(ctx, streams...)
		Expect(lost).To(BeEmpty())
	})
})
