// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/pool"
)

// LegacyComment, followed by a range, marks the operator's rules for the range in iptables-legacy.
const LegacyComment = "allod:"

// mergedNote explains why the commands can name a range that is not the CIDR of any pool.
const mergedNote = " (adjacent pools are merged into one range)"

// firewallProblems returns a problem for each firewall that may drop the pods' packets and whose rules Allod does
// not write: iptables-legacy, firewalld and ufw (case T62). Each message has the commands that let the packets
// pass.
func (h HostFacts) firewallProblems(pools Pools, links []Link) (problems []Problem) {
	var legacy, firewalld, ufw []string // commands
	for _, f := range Families() {
		iptables := map[pool.Family]string{pool.V4: "iptables-legacy", pool.V6: "ip6tables-legacy"}[f]
		for _, cidr := range pools.mergedRanges(f, isRoutedOrHasNAT) {
			covers := func(p netip.Prefix) bool { return p.Bits() <= cidr.Bits() && p.Overlaps(cidr) }
			if slices.Contains(h.LegacyDrops, f) && !slices.ContainsFunc(h.LegacyAccepted, covers) {
				for _, side := range []string{"-s", "-d"} {
					legacy = append(legacy, fmt.Sprintf("%s -A FORWARD %s %s -m comment --comment %s -j ACCEPT", iptables, side, cidr, LegacyComment+cidr.String()))
				}
			}
			firewalld = append(firewalld, fmt.Sprintf("firewall-cmd --zone=trusted --add-source=%s", cidr))
			ufw = append(ufw, fmt.Sprintf("ufw allow from %s; ufw route allow from %[1]s; ufw route allow to %[1]s", cidr))
		}
	}
	if legacy != nil {
		problems = append(problems, Problemf(ForwardingBlocked, "iptables-legacy drops forwarded packets. Run on the node, at every boot"+mergedNote+": %s", strings.Join(legacy, "; ")))
	}
	if firewalld == nil { // no pool is routed or has NAT
		return problems
	}
	for _, l := range links {
		firewalldMatch, ufwMatch := fmt.Sprintf("port port=%d protocol=udp", l.Port), fmt.Sprintf(" to any port %d proto udp", l.Port)
		if l.Encap() == IPIP {
			firewalldMatch, ufwMatch = "protocol value=4", "" // ufw has no name for this protocol
		}
		firewalld = append(firewalld, fmt.Sprintf("firewall-cmd --add-rich-rule='rule family=ipv%d source address=NODES %s accept'", pool.FamilyOf(h.Addrs.First()), firewalldMatch))
		ufw = append(ufw, "ufw allow from NODES"+ufwMatch)
	}
	const advice = "may drop the pods' packets. These commands let the packets pass, also to every port of the host" + mergedNote + "; replace NODES with the CIDR of your nodes: "
	if h.Firewalld { // A reload can empty iptables, and nobody writes the rules for hostPorts again.
		problems = append(problems, Problemf(HostFirewall, "firewalld "+advice+"%s; firewall-cmd --runtime-to-permanent", strings.Join(firewalld, "; ")))
	}
	if h.UFW {
		problems = append(problems, Problemf(HostFirewall, "ufw "+advice+"%s", strings.Join(ufw, "; ")))
	}
	return problems
}
