// SPDX-License-Identifier: Apache-2.0

//go:build integration

package hosts

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/tunnel/kernel"
)

// The rules with which Flannel masquerades, if it has given the node the last /24 of Allod's range.
const (
	flannelInIptables = `$1 -t nat -N FLANNEL-POSTRTG
$1 -t nat -A POSTROUTING -m comment --comment 'flanneld masq' -j FLANNEL-POSTRTG
$1 -t nat -A FLANNEL-POSTRTG -s 10.64.255.0/24 -d 10.64.0.0/16 -j RETURN
$1 -t nat -A FLANNEL-POSTRTG -s 10.64.0.0/16 ! -d 224.0.0.0/4 -j MASQUERADE`
	flannelInNftables = `nft 'table ip flannel-ipv4 { chain postrtg { type nat hook postrouting priority srcnat - 1;
ip saddr 10.64.255.0/24 ip daddr 10.64.0.0/16 return; ip saddr 10.64.0.0/16 ip daddr != 224.0.0.0/4 masquerade; }; }'`
)

var _ = DescribeTable("status names the rules that Flannel has left, and its command removes them", func(ctx SpecContext, program, rules string) {
	n := must(cluster.AddNode(ctx, program))
	must(n.Run(ctx, rules, program))
	pod := startPod(ctx, startAllod(ctx, n))
	Expect(pod.IPs[0]).NotTo(Satisfy(netip.MustParsePrefix("10.64.255.0/24").Contains), "Flannel's rules would spare the pod")
	Expect(traffic.Between(pod.Netns, client.IPs[:1]).Works(ctx)).NotTo(ContainElement(pod.IPs[0]))
	findCause := func() string {
		var report struct {
			Findings []struct{ Code, Cause string }
		}
		Expect(json.Unmarshal([]byte(must(cluster.Operator.Run(ctx, "", "status", "-o", "json")).Stdout), &report)).To(Succeed())
		for _, f := range report.Findings {
			if f.Code == "FlannelLeftovers" {
				return f.Cause
			}
		}
		return ""
	}
	Eventually(ctx, findCause).Should(ContainSubstring(n.Name))
	must(n.Run(ctx, strings.Split(findCause(), `"`)[1]))
	expectUnharmed(ctx, pod)
	Eventually(ctx, findCause).Should(BeEmpty())
},
	Entry("iptables-nft", "iptables-nft", flannelInIptables),
	Entry("iptables-legacy", "iptables-legacy", flannelInIptables),
	Entry("nftables", "nft", flannelInNftables),
)

var _ = It("The rules of an older Flannel, which spare the traffic between pods, are no finding", func(ctx SpecContext) {
	n := must(cluster.NewNetns("older-flannel"))
	must(n.Run(ctx, strings.Replace(flannelInIptables, "10.64.255.0/24", "10.64.0.0/16", 1), "iptables-nft"))
	Expect(n.Do(func() error {
		if ranges := kernel.ListNATRanges(pool.V4, "iptables-nft", "nat", "FLANNEL-POSTRTG"); ranges != nil {
			return fmt.Errorf("the ranges are %v", ranges)
		}
		return nil
	})).To(Succeed())
})
