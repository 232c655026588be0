// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"fmt"
	"os"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// obstacle is a fault of a cluster with node-a and node-b, which has a pod.
type obstacle struct {
	name string
	// make causes the fault, and returns how to mend it.
	make func(c *cluster, n *node) (mend func())
	// says is the object and the fault in the output.
	says  string
	flags []string
}

var obstacles = []obstacle{
	{
		name: "a backend that Allod cannot continue",
		make: func(c *cluster, _ *node) func() {
			c.setNetConf(fixture.Merge(c.flannel.netConf, fixture.Object{"Backend": fixture.Object{"Type": "wireguard"}}))
			return func() { c.setNetConf(c.flannel.netConf) }
		},
		says: `ConfigMap kube-flannel/kube-flannel-cfg what net-conf.json: the backend is "wireguard"`,
	},
	{
		name: "a pool of another block size (X6)",
		make: func(c *cluster, _ *node) func() {
			Expect(c.Operator.Apply(c.ctx, lab.Pool("default", "10.244.0.0/16", "blockSize: 26"))).To(Succeed())
			return func() { must(c.Operator.Must(c.ctx, "", "delete", "ippool/default")) }
		},
		says: "IPPool default what its range 10.244.0.0/16, with blocks of /26, overlaps",
	},
	{
		name: "an agent that does not know the command",
		make: func(_ *cluster, n *node) func() {
			n.addAgentPod(oldImage)
			return func() { n.addAgentPod("allod") }
		},
		says: "node node-b what its node agent is older than this command",
	},
	{
		name: "a node without an agent",
		make: func(c *cluster, n *node) func() {
			c.deletePod("kube-system", "allod-agent-"+n.Name)
			return func() { n.addAgentPod("allod") }
		},
		says: "node node-b what no pod of the node agent runs on it",
	},
	{
		name: "a node that is not Ready",
		make: func(_ *cluster, n *node) func() {
			const ready = `{"status": {"conditions": [{"type": "Ready", "status": %q}]}}`
			n.patch(fmt.Sprintf(ready, "Unknown"), "status")
			return func() { n.patch(fmt.Sprintf(ready, "True"), "status") }
		},
		says: "node node-b what it is not Ready",
	},
	{
		name: "an annotation with another MAC address than the link (X12)",
		make: func(_ *cluster, n *node) func() {
			mac := strings.Fields(n.sh("ip -brief link show flannel.1"))[2]
			n.sh("ip link set flannel.1 address 02:00:00:00:00:99")
			return func() { n.sh("ip link set flannel.1 address $1", mac) }
		},
		says: "node node-b what link flannel.1 has the MAC address 02:00:00:00:00:99, and the Node's annotation has",
	},
	{
		name: "a bridge with another address (X13)",
		make: func(_ *cluster, n *node) func() {
			n.sh("ip address add 10.244.9.1/24 dev cni0")
			return func() { n.sh("ip address delete 10.244.9.1/24 dev cni0") }
		},
		says: "node node-b what bridge cni0 has the address 10.244.9.1/24",
	},
	{
		name: "two pods with one address",
		make: func(_ *cluster, n *node) func() {
			p := n.addPod()
			lease := "networks/cbr0/" + p.IPs[0].String()
			n.write(lease, "another-container\r\neth0")
			return func() { n.write(lease, p.sandbox.ContainerID+"\r\neth0") }
		},
		says: "node node-b what address 10.244.1.3: both container another-cont and pod default/web-",
	},
	{
		name: "a flanneld that has not written its file",
		make: func(_ *cluster, n *node) func() {
			text := must(os.ReadFile(n.path("flannel/subnet.env")))
			Expect(os.Remove(n.path("flannel/subnet.env"))).To(Succeed())
			return func() { n.write("flannel/subnet.env", string(text)) }
		},
		says: "subnet.env: no such file or directory do look at the log of Flannel's pod",
	},
	{
		name: "another network that the runtime prefers",
		make: func(_ *cluster, n *node) func() {
			n.write("05-cilium.conflist", `{"name": "cilium", "plugins": [{"type": "cilium-cni"}]}`)
			return func() { Expect(os.Remove(n.path("05-cilium.conflist"))).To(Succeed()) }
		},
		says: "05-cilium.conflist takes its addresses neither from Flannel nor from host-local",
	},
	{
		name: "Multus",
		make: func(_ *cluster, n *node) func() {
			n.write("00-multus.conf", `{"name": "multus", "type": "multus-shim"}`)
			return func() { Expect(os.Remove(n.path("00-multus.conf"))).To(Succeed()) }
		},
		says: "node node-b what Multus calls its network",
	},
	{
		name: "a node network of Allod",
		make: func(c *cluster, _ *node) func() {
			Expect(c.Operator.Apply(c.ctx, lab.Configuration("nodeNetwork: Enabled"))).To(Succeed())
			return func() { must(c.Operator.Must(c.ctx, "", "delete", "ipamconfiguration/default")) }
		},
		says: "IPAMConfiguration default what nodeNetwork is Enabled",
	},
	{
		name: "the condition NetworkUnavailable, before the finish (X23)",
		make: func(_ *cluster, n *node) func() {
			const unavailable = `{"status": {"conditions": [{"type": "NetworkUnavailable", "status": %q, "reason": "NoRoute"}]}}`
			n.patch(fmt.Sprintf(unavailable, "True"), "status")
			return func() { n.patch(fmt.Sprintf(unavailable, "False"), "status") }
		},
		flags: []string{"--finish"},
		says:  "node node-b what its condition NetworkUnavailable is true (NoRoute)",
	},
}

var _ = Describe("A dry run names", Ordered, ContinueOnFailure, func() {
	var c *cluster
	byForm(BeforeAll, BeforeEach)(func() {
		c = newCluster(fixture.IPv4)
		c.installFlannel("nft", nil)
		c.addFlannelNode()
		c.addFlannelNode().addPod()
	})

	for _, o := range obstacles {
		It(o.name, func() {
			mend := o.make(c, c.nodes[1])
			pools := c.count(v1alpha1.KindPool)
			for _, dry := range []string{"--dry-run", "--dry-run=false"} {
				out := c.refused(append([]string{"flannel", dry}, o.flags...)...)
				Expect(strings.Join(strings.Fields(out), " ")).To(And(ContainSubstring(o.says), ContainSubstring("nothing was changed")))
			}
			Expect(c.count(v1alpha1.KindPool)).To(Equal(pools))
			mend()
			Expect(c.migrate("flannel", "--dry-run")).To(ContainSubstring("no obstacle"))
			Expect(c.nodes[0].path(movedConflist)).NotTo(BeAnExistingFile())
		})
	}
})
