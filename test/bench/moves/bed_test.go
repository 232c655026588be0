// SPDX-License-Identifier: Apache-2.0

//go:build integration

package moves

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/testbed"
)

// pools are the tutorial's pool with a range for static IPs, and the same for IPv6.
const pools = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: ipv4 }
spec:
  cidr: 192.168.10.0/24
  gateway: 192.168.10.1
  ranges: [{ addresses: [192.168.10.100-192.168.10.199] }, { name: static, addresses: [192.168.10.20-192.168.10.69] }]
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: { name: ipv6 }
spec:
  cidr: fd00:10::/64
  gateway: fd00:10::1
  ranges: [{ addresses: ["fd00:10::100-fd00:10::199"] }, { name: static, addresses: ["fd00:10::20-fd00:10::69"] }]
---`

// definition has the arguments name, the fields of the main plugin, and those of ipam.
const definition = `
apiVersion: k8s.cni.cncf.io/v1
kind: NetworkAttachmentDefinition
metadata: { name: %[1]s }
spec:
  config: '{ "cniVersion": "1.0.0", "name": "%[1]s", %[2]s, "ipam": { %[3]s } }'
---`

// peers are the IPAM plugins. Each has one workload in a set, whose name is SET-PEER. Arrays of two have this order.
var peers = [2]string{"allod", "whereabouts"}

// family has the subnet of each peer on the LAN, without the last number.
type family struct {
	name    string
	subnets [2]string
	bits    int
}

var (
	ipv4 = family{"ipv4", [2]string{"192.168.10.", "192.168.11."}, 24}
	ipv6 = family{"ipv6", [2]string{"fd00:10::", "fd00:11::"}, 64}
)

// pickIPs returns the IP of each peer that ends with a number.
func (f family) pickIPs(number int) (ips [2]netip.Addr) {
	for i, subnet := range f.subnets {
		ips[i] = netip.MustParseAddr(fmt.Sprint(subnet, number))
	}
	return ips
}

type network struct {
	plugin string
	family
}

var networks = []network{{"macvlan", ipv4}, {"macvlan", ipv6}, {"bridge", ipv4}, {"bridge", ipv6}}

func (n network) String() string { return n.plugin + "-" + n.name }

// define returns the shortest definition for each peer, named SET-PEER. whereabouts has no static IPs, so it gets the
// range from first to last.
func (n network) define(set string, first, last int) string {
	main := map[string]string{"macvlan": `"type": "macvlan", "master": "eth1"`, "bridge": `"type": "bridge", "bridge": "br0"`}[n.plugin]
	return fmt.Sprintf(definition, set+"-allod", main, fmt.Sprintf(`"type": "allod", "%[1]sPools": ["%[1]s"]`, n.name)) +
		fmt.Sprintf(definition, set+"-whereabouts", main,
			fmt.Sprintf(`"type": "whereabouts", "range": "%s-%s/%d"`, n.pickIPs(first)[1], n.pickIPs(last)[1], n.bits))
}

// bed is a test bed with Multus, Allod and whereabouts. Each node has eth1 and the bridge br0 on the LAN.
type bed struct{ *testbed.Bed }

func startBed(ctx context.Context) bed {
	GinkgoHelper()
	b := bed{suite.Must(testbed.Start(ctx, testbed.Options{OtherCNI: true, Log: GinkgoWriter, Progress: func(step string) { By(step) }}))}
	DeferCleanup(b.Stop)
	b.run(ctx, "ip address add 192.168.11.1/24 dev lan", "ip address add fd00:10::1/64 dev lan", "ip address add fd00:11::1/64 dev lan")
	for _, node := range b.Nodes {
		port := node.Station.Name + "-br0"
		Expect(fixture.Cable(node.Station.Netns, "eth2", b.Router.Netns, port)).To(Succeed())
		b.run(ctx, "ip link set "+port+" master lan")
		suite.Must(node.Run(ctx, "ip link add br0 up type bridge", "ip link set eth2 master br0"))
	}
	Expect(kubeadm.InstallMultus(ctx, kubeadm.ThinMultus, b.Nodes[:]...)).To(Succeed())
	Expect(kubeadm.AwaitMultus(ctx, b.Nodes[:]...)).To(Succeed())
	Expect(kubeadm.InstallWhereabouts(ctx, b.Nodes[:]...)).To(Succeed())
	b.run(ctx, "helm install allod allod-*.tgz -n kube-system --wait")
	b.apply(ctx, pools)
	b.run(ctx, "kubectl allod status --wait")
	return b
}

// run runs command lines on the router, and returns the output of the last.
func (b bed) run(ctx context.Context, lines ...string) string {
	GinkgoHelper()
	return strings.TrimSpace(suite.Must(b.Run(ctx, lines...)))
}

func (b bed) apply(ctx context.Context, manifests ...string) {
	GinkgoHelper()
	Expect(b.Save("moves.yaml", strings.Join(manifests, ""))).To(Succeed())
	b.run(ctx, "kubectl apply -f moves.yaml")
}
