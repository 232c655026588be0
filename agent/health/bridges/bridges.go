// SPDX-License-Identifier: Apache-2.0

// Package bridges finds the bridges of a node whose gateway does not fit the node's blocks. The bridge plugin refuses a
// pod of another subnet than the one that its bridge has.
package bridges

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/ipam/pool"
)

// NodeRecords is what the store says about a node, in all address spaces.
type NodeRecords struct {
	Pools []pool.Pool
	// Own are the node's blocks, and OfOthers those of other nodes.
	Own, OfOthers []netip.Prefix
}

// Mismatch is the gateway of a bridge that does not fit the blocks of its node.
type Mismatch struct {
	Gateway netip.Prefix
	Pool    pool.Pool
	// Stray is a block of the node whose gateway no link has. It is zero if the node has no block of the pool.
	Stray netip.Prefix
	// IsOwn says that the gateway is that of another block of the node.
	IsOwn bool
}

// FindMismatches returns the gateways among the addresses of a node's links that do not fit. Such a gateway has the
// prefix length of its block. If nobody has its block, the node may well get it again, so that is no mismatch yet.
func (n NodeRecords) FindMismatches(onLinks []netip.Prefix) (found []Mismatch) {
	for _, p := range n.Pools {
		isStray := func(b netip.Prefix) bool {
			return p.HasBlock(b) && !slices.ContainsFunc(onLinks, func(a netip.Prefix) bool { return a.Addr() == p.GatewayOf(b) })
		}
		for _, a := range onLinks {
			if !subnets.HasGatewayPerBlock(p) || !p.HasBlock(a.Masked()) || a.Addr() != p.GatewayOf(a) {
				continue
			}
			m := Mismatch{Gateway: a, Pool: p, IsOwn: slices.Contains(n.Own, a.Masked())}
			if i := slices.IndexFunc(n.Own, isStray); i >= 0 {
				m.Stray = n.Own[i]
			}
			if m.Stray.IsValid() || (!m.IsOwn && slices.Contains(n.OfOthers, a.Masked())) {
				found = append(found, m)
			}
		}
	}
	return found
}

// Describe says what is wrong with the link, and what to do.
func (m Mismatch) Describe(link string) string {
	cause := fmt.Sprintf("the bridge %s has the address %s, ", link, m.Gateway)
	remedy := fmt.Sprintf(`Delete the pods on that bridge, and run on the node: "ip address delete %s dev %s"`, m.Gateway, plaintext.Argument(link))
	switch {
	case m.IsOwn:
		cause += fmt.Sprintf("so pods cannot start with an IP of the node's second block, %s", m.Stray)
		remedy = fmt.Sprintf("Run fewer pods on that bridge, and set nodeSubnets: true in pool %s", m.Pool.Name)
	case m.Stray.IsValid():
		cause += fmt.Sprintf("but the node's subnet in pool %s is now %s, so new pods cannot start", m.Pool.Name, m.Stray)
	default:
		cause += fmt.Sprintf("but another node now has that subnet of pool %s, so new pods cannot start", m.Pool.Name)
	}
	return cause + ". " + remedy
}

// Inspect compares the links of this network namespace with n, and describes each mismatch.
func (n NodeRecords) Inspect() (descriptions []string, err error) {
	if !slices.ContainsFunc(n.Pools, subnets.HasGatewayPerBlock) {
		return nil, nil
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list the addresses of the bridges: %w", err)
	}
	for _, m := range n.FindMismatches(toPrefixes(addrs)) {
		descriptions = append(descriptions, m.Describe(findLink(m.Gateway)))
	}
	return descriptions, nil
}

// findLink returns the name of the link with an address. That costs a call for each link.
func findLink(addr netip.Prefix) string {
	links, _ := net.Interfaces() // the description is of use without the name
	for _, link := range links {
		if addrs, _ := link.Addrs(); slices.Contains(toPrefixes(addrs), addr) {
			return link.Name
		}
	}
	return "BRIDGE"
}

func toPrefixes(addrs []net.Addr) (all []netip.Prefix) {
	for _, a := range addrs {
		if withMask, ok := a.(*net.IPNet); ok {
			p, _ := netipx.FromStdIPNet(withMask) // an invalid prefix is in no pool
			all = append(all, p)
		}
	}
	return all
}
