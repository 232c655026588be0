// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"fmt"
	"iter"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// Host returns the facts of the machine with these underlay addresses.
func (k *Kernel) Host(addrs tunnel.Pair) (h tunnel.HostFacts, err error) {
	if h, err = k.readInterfaces(addrs); err != nil {
		return h, err
	}
	if h.Advertised, err = k.findAcceptRANICs(h.NIC); err != nil {
		return h, err
	}
	k.findFirewalls(&h)
	h.WireGuard, err = k.Sessions()
	return h, err
}

// findAcceptRANICs returns the interfaces whose accept_ra is 1. It considers nic, and each interface that
// has a route from a router advertisement. The veths of pods are left out, because a pod must not become
// the node's router.
func (k *Kernel) findAcceptRANICs(nic string) ([]string, error) {
	indexes, err := dumpRoutes(k, unix.AF_INET6, netlink.Route{Protocol: unix.RTPROT_RA}, func(r *netlink.Route) int { return r.LinkIndex })
	if err != nil {
		return nil, fmt.Errorf("read routes: %w", err)
	}
	names := []string{nic}
	for _, index := range slices.Compact(indexes) {
		l, err := k.nl.LinkByIndex(index)
		if err != nil || l.Type() == "veth" {
			continue
		}
		if !slices.Contains(names, l.Attrs().Name) {
			names = append(names, l.Attrs().Name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return k.readSysctl("ipv6/conf/"+name+"/accept_ra") != "1" }), nil
}

// findFirewalls fills in the fields of h that describe the host's firewalls: ufw, firewalld, the FORWARD chains
// that drop by policy, and the barriers. A chain or table that cannot be read counts as missing, see readRules.
func (k *Kernel) findFirewalls(h *tunnel.HostFacts) {
	const ufwChain, firewalldChain = "ufw-user-input", "INPUT_ZONES"
	conn, err := dialNftables()
	if err != nil {
		return
	}
	defer func() { _ = conn.CloseLasting() }()
	_, err = conn.ListTableOfFamily("firewalld", nftables.TableFamilyINet)
	h.Firewalld = err == nil
	for _, f := range tunnel.Families() {
		forward, legacy := forwardChain(f), readLegacyTable(f, "filter")
		if c, err := conn.ListChain(forward.Table, forward.Name); err == nil && hasDropPolicy(c) {
			h.ForwardDrops = append(h.ForwardDrops, f)
		}
		hasChain := func(name string) bool {
			_, err := conn.ListChain(forward.Table, name)
			return err == nil || legacy.hasText(name)
		}
		hasUFW, hasFirewalld := hasChain(ufwChain), hasChain(firewalldChain)
		h.UFW, h.Firewalld = h.UFW || hasUFW, h.Firewalld || hasFirewalld
		for _, b := range slices.Concat(findNativeBarriers(conn, f), findMangleBarriers(conn, f)) {
			h.Barriers = append(h.Barriers, k.completeBarrier(b))
		}
		if hasUFW { // ufw and firewalld end the chain with rules of their own, and have commands of their own
			continue
		}
		b := barrier{Barrier: tunnel.Barrier{Family: f, Program: ipName(f) + "tables-nft", Chain: forward.Name}}
		end := findBarrier(&b, readChain(conn, f, forward.Table, forward.Name))
		if !hasFirewalld && needsInsertedRules(end, slices.Contains(h.ForwardDrops, f)) {
			h.Barriers = append(h.Barriers, k.completeBarrier(b))
		}
		b = barrier{Barrier: tunnel.Barrier{Family: f, Program: ipName(f) + "tables-legacy", Chain: forward.Name}}
		switch end := findBarrier(&b, legacy.readChain(f, legacy.forward)); {
		case !hasFirewalld && needsInsertedRules(end, legacy.forwardDrops):
			h.Barriers = append(h.Barriers, k.completeBarrier(b))
		case end != accepts && legacy.forwardDrops:
			h.LegacyDrops = append(h.LegacyDrops, f)
			h.LegacyAccepted = slices.Concat(h.LegacyAccepted, legacy.acceptedRanges(), intersectRanges(b.From, b.To))
		}
	}
}

// findMangleBarriers looks into the FORWARD chains of the table mangle, which packets pass before those of filter.
func findMangleBarriers(conn *nftables.Conn, f pool.Family) (barriers []barrier) {
	const table, chain = "mangle", "FORWARD"
	check := func(variant string, rules iter.Seq[filterRule], dropsByPolicy bool) {
		b := barrier{Barrier: tunnel.Barrier{Family: f, Program: ipName(f) + "tables-" + variant + " -t " + table, Chain: chain}}
		if isBlocking(findBarrier(&b, rules), dropsByPolicy) {
			barriers = append(barriers, b)
		}
	}
	if c, err := conn.ListChain(tableOf(f, table), chain); err == nil {
		check("nft", readChain(conn, f, tableOf(f, table), chain), hasDropPolicy(c))
	}
	legacy := readLegacyTable(f, table)
	check("legacy", legacy.readChain(f, legacy.forward), legacy.forwardDrops)
	return barriers
}

// intersectRanges returns the ranges that lie in both lists.
func intersectRanges(as, bs []netip.Prefix) (common []netip.Prefix) {
	for _, a := range as {
		for _, b := range bs {
			if a.Overlaps(b) {
				narrower := a
				if b.Bits() > a.Bits() {
					narrower = b
				}
				common = append(common, narrower)
			}
		}
	}
	return common
}

// ipName returns "ip" or "ip6", with which nft and iptables name a family.
func ipName(f pool.Family) string {
	if f == pool.V6 {
		return "ip6"
	}
	return "ip"
}
