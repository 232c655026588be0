// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/flannelnode"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// flannelPause is the time between two searches that find no rule. A search reads the whole NAT of iptables-legacy.
const flannelPause = 10 * time.Minute

// Flannel checks that the NAT of a deleted Flannel does not hide the addresses of Allod's pods.
type Flannel struct {
	NodeView
	// IsSoleRouter reports whether Allod routes the node's pods, and no migration from Flannel looks after the rules.
	IsSoleRouter func() bool
	// ListRanges is kernel.ListNATRanges.
	ListRanges func(f pool.Family, program, table, chain string) []netip.Prefix

	nextSearch time.Time
}

// flannelNAT is a place of Flannel's rules.
type flannelNAT struct {
	family                         pool.Family
	program, table, chain, removal string
}

// listFlannelNATs returns all such places. An empty chain does no harm, and the rule that jumps to it differs between versions.
func listFlannelNATs() (all []flannelNAT) {
	for _, f := range []struct {
		family    pool.Family
		ip, table string
	}{{pool.V4, "ip", flannelnode.Table4}, {pool.V6, "ip6", flannelnode.Table6}} {
		for _, variant := range []string{"nft", "legacy"} {
			removal := fmt.Sprintf("%stables-%s -t nat -F %s", f.ip, variant, flannelnode.NATChain)
			all = append(all, flannelNAT{f.family, "iptables-" + variant, "nat", flannelnode.NATChain, removal})
		}
		all = append(all, flannelNAT{f.family, tunnel.NFT, f.table, "postrtg", "nft delete table " + f.ip + " " + f.table})
	}
	return all
}

func isFlannel(p kube.PodState) bool {
	return p.HostNetwork && p.IsAlive() && (p.Labels["app"] == "flannel" || p.Labels["k8s-app"] == "flannel" || p.Labels["k8s-app"] == "canal")
}

// Check returns an error if such rules name the address of a pod of the node. Rules for another range change nothing.
func (c *Flannel) Check(context.Context) error {
	if time.Now().Before(c.nextSearch) || !c.Network().IsServed() || !c.IsSoleRouter() {
		return nil
	}
	pods := c.Pods()
	if slices.ContainsFunc(pods, isFlannel) {
		return nil
	}
	var commands []string
	hasRules := false
	for _, nat := range listFlannelNATs() {
		ranges := c.ListRanges(nat.family, nat.program, nat.table, nat.chain)
		hasRules = hasRules || len(ranges) > 0
		isAffected := func(p kube.PodState) bool {
			return mayRun(p) && slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return slices.ContainsFunc(p.IPs, r.Contains) })
		}
		if slices.ContainsFunc(pods, isAffected) {
			commands = append(commands, nat.removal)
		}
	}
	if !hasRules {
		c.nextSearch = time.Now().Add(flannelPause)
	}
	if len(commands) == 0 {
		return nil
	}
	return fmt.Errorf(`rules that Flannel has left masquerade the traffic between pods, so servers see a node's IP instead of the pod's. `+
		`Reboot the node, or run there: "%s"`, strings.Join(commands, "; "))
}
