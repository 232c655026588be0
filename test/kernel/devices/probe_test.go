// SPDX-License-Identifier: Apache-2.0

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

// The other main plugins are tested in test/netns, whose kernel may lack these two kinds of link.
var _ = It("ipam.probe finds the neighbours of ipvlan and vlan, each on its own VLAN", func(ctx context.Context) {
	programs, remove, err := fixture.FindPrograms(ctx, "test-kernel", "ipvlan", "vlan")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	work := suite.Must(fixture.OpenWorkspace())
	DeferCleanup(work.Close)
	newNetns := func(name string) *fixture.Netns {
		n := suite.Must(work.NewNetns(name))
		Expect(n.SkipDAD(ctx)).To(Succeed())
		return n
	}
	dir := GinkgoT().TempDir()
	agent := fixture.Agent{Binary: filepath.Join(programs.Bin, "allod-agent"), Store: filepath.Join(dir, "ipam.db")}
	const pool = "---\n{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: %s}, spec: {cidr: %q}}\n"
	Expect(agent.Apply(ctx, fmt.Sprintf(pool+pool, "v4", "10.143.0.0/26", "v6", "fd00:143::/122"))).To(Succeed())

	node, neighbour := newNetns("node"), newNetns("neighbour")
	Expect(fixture.Cable(node, "up0", neighbour, "eth0")).To(Succeed())
	runtime := fixture.NewRuntime(node, []string{programs.Bin, programs.Plugins}, dir, GinkgoWriter)
	configure := func(main string) []byte {
		return fmt.Appendf(nil, `{"cniVersion": "1.1.0", "name": "lan", %s, "master": "up0", "ipam": {
			"type": "allod", "probe": true, "families": ["IPv4", "IPv6"], "routes": [], "lockFile": %q, "datastore": {"path": %q}}}`,
			main, filepath.Join(dir, "host.lock"), agent.Store)
	}
	// The first call records the addresses of all namespaces on this machine, so it must come before the neighbour's.
	first := fixture.Call{Verb: "DEL", Sandbox: fixture.Sandbox{ContainerID: "nobody"}, Config: configure(`"type": "vlan"`)}
	Expect(suite.Must(fixture.Plugin{Binary: filepath.Join(programs.Bin, "allod")}.Run(ctx, first)).Err()).To(Succeed())
	suite.Must(neighbour.Run(ctx, `echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore; ip -batch - <<END
link add link eth0 name tagged up type vlan id 7
address add 10.143.0.1/26 dev eth0
address add fd00:143::1/122 dev eth0 nodad
address add 10.143.0.2/26 dev tagged
address add 10.143.0.3/26 dev tagged
address add fd00:143::3/122 dev tagged nodad
END`))
	for i, main := range []string{`"type": "ipvlan"`, `"type": "vlan", "vlanId": 7`} {
		network := suite.Must(fixture.Network(fmt.Appendf(nil, `{"cniVersion": "1.1.0", "name": "lan", "plugins": [%s]}`, configure(main))))
		name := fmt.Sprint("pod-", i)
		pod := newNetns(name)
		suite.Must(runtime.Add(ctx, network, fixture.Sandbox{ContainerID: name, Netns: pod.Path}))
		want := 2 + 2*i
		Expect(pod.Addrs("eth0")).To(ContainElements(
			netip.MustParsePrefix(fmt.Sprintf("10.143.0.%d/26", want)), netip.MustParsePrefix(fmt.Sprintf("fd00:143::%d/122", want))), main)
	}
})
