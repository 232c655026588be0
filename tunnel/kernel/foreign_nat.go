// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"iter"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// ListNATRanges returns the ranges that the rules of another program's NAT name as sources or destinations. program is
// "iptables-nft" or "iptables-legacy" for a chain to which POSTROUTING of the table jumps, and [tunnel.NFT] for a base
// chain. What cannot be read counts as missing, and so does a chain that spares the traffic inside its range.
func ListNATRanges(f pool.Family, program, table, chain string) []netip.Prefix {
	if program == "iptables-legacy" {
		t := readLegacyTable(f, table)
		return listRangesBehind(t.readChain(f, t.postrouting), chain)
	}
	conn, err := dialNftables()
	if err != nil {
		return nil
	}
	defer func() { _ = conn.CloseLasting() }()
	if program == tunnel.NFT {
		return listRanges(readChain(conn, f, tableOf(f, table), chain))
	}
	return listRangesBehind(readChain(conn, f, tableOf(f, table), "POSTROUTING"), chain)
}

func listRangesBehind(rules iter.Seq[filterRule], chain string) []netip.Prefix {
	for r := range rules {
		if r.chainName == chain {
			return listRanges(r.chain)
		}
	}
	return nil
}

func listRanges(rules iter.Seq[filterRule]) (ranges []netip.Prefix) {
	mayTranslate := false
	for r := range rules {
		if r.action == returns && r.isUnconditional() {
			break
		}
		if r.action == returns && !r.hasCondition && r.source == r.destination && !mayTranslate {
			return nil // The traffic inside the range keeps its source.
		}
		mayTranslate = mayTranslate || r.action != returns
		ranges = append(ranges, r.source, r.destination)
	}
	return slices.DeleteFunc(ranges, func(p netip.Prefix) bool { return !p.IsValid() })
}
