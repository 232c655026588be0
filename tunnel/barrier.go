// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/pool"
)

// Barrier is a rule of the host's firewall that rejects or drops all forwarded packets that reach it.
type Barrier struct {
	Family pool.Family
	// Program manages the chain: a variant of iptables, with the table unless that is filter, or [NFT].
	Program string
	Chain   string // as Program names it
	// Position counts from 1. It is 0 for the policy of the chain.
	Position int
	// From and To have the ranges whose packets an earlier rule accepts. Perhaps has the ranges for which an
	// earlier rule does so under a condition that Allod cannot judge, such as an interface.
	From, To, Perhaps []netip.Prefix
	// NeedsCertainty says that a range in Perhaps gets no warning. Any program may have made such a chain.
	NeedsCertainty bool
}

// NFT is the [Barrier.Program] of a chain that iptables did not make.
const NFT = "nft"

// barrierProblems names the commands that let pods past the barriers. Allod does not insert such rules itself,
// because they would overrule what the host's administrator has written.
func barrierProblems(barriers []Barrier, pools Pools) (problems []Problem) {
	var chains, commands []string
	reason, verb := HostFirewall, "may block"
	for _, b := range barriers {
		before := len(commands)
		for _, cidr := range pools.mergedRanges(b.Family, isRoutedOrHasNAT) {
			isCertain := !slices.ContainsFunc(b.Perhaps, cidr.Overlaps)
			if b.NeedsCertainty && !isCertain {
				continue
			}
			missing := b.listCommands(cidr)
			commands = append(commands, missing...)
			if len(missing) > 0 && isCertain {
				reason, verb = ForwardingBlocked, "blocks"
			}
		}
		if len(commands) > before {
			chains = append(chains, b.Program+" "+b.Chain)
		}
	}
	if len(commands) == 0 {
		return nil
	}
	return []Problem{Problemf(reason, "a final REJECT or DROP %s the pods' packets in %s. Run on the node, and save the firewall's rules"+mergedNote+": %s",
		verb, strings.Join(slices.Compact(chains), " and "), strings.Join(commands, "; "))}
}

// listCommands returns the commands that add the missing accept rules for packets from and to cidr. The rules come
// right before the barrier, so that all other rules of the host and of kube-proxy still apply to pods.
func (b Barrier) listCommands(cidr netip.Prefix) (commands []string) {
	for _, side := range []struct {
		accepted    []netip.Prefix
		flag, field string
	}{{b.From, "-s", "saddr"}, {b.To, "-d", "daddr"}} {
		isAccepted := len(subtractPrefixes(cidr, side.accepted)) == 0
		if isAccepted {
			continue
		}
		match := map[pool.Family]string{pool.V4: "ip", pool.V6: "ip6"}[b.Family] + " " + side.field
		rule := fmt.Sprintf("%s %s -m comment --comment %s%[2]s -j ACCEPT", side.flag, cidr, LegacyComment)
		isPolicy := b.Position == 0 // the barrier is the chain's policy, so the rule is appended
		switch {
		case b.Program != NFT && isPolicy:
			commands = append(commands, fmt.Sprintf("%s -A %s %s", b.Program, b.Chain, rule))
		case b.Program != NFT:
			commands = append(commands, fmt.Sprintf("%s -I %s %d %s", b.Program, b.Chain, b.Position, rule))
		case isPolicy:
			commands = append(commands, fmt.Sprintf("nft add rule %s %s %s accept", b.Chain, match, cidr))
		default:
			commands = append(commands, fmt.Sprintf("nft insert rule %s index %d %s %s accept", b.Chain, b.Position-1, match, cidr))
		}
	}
	return commands
}
