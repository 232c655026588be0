// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/pool"
)

// The bounds of the MTU of pods.
const (
	MinMTU = 576
	MaxMTU = 65000
	// MinMTU6: a link with a lower MTU loses its IPv6 addresses.
	MinMTU6 = 1280
)

// Underlay is the place of a node in the network that carries the tunnel.
type Underlay struct {
	Addrs Pair   // the InternalIPs of the Node, never the first address found (cases T41, T42)
	NIC   string // the interface with Addrs.First(); "" if no interface has the address
	MTU   int    // of NIC (case T40); 0: unknown
}

// PodMTU returns the size of the largest packet that fits into one VXLAN packet.
func (u Underlay) PodMTU() int {
	const ethernet, overhead4, overhead6 = 1500, 50, 70
	mtu := cmp.Or(u.MTU, ethernet) - overhead4
	if u.Addrs.First().Is6() {
		mtu += overhead4 - overhead6
	}
	return min(max(mtu, MinMTU), MaxMTU)
}

// Host has the facts of a machine that Allod does not own, and on which the plan depends.
type Host struct {
	Underlay
	StrictRPFilter bool           // on NIC
	Subnets        []netip.Prefix // the host's addresses with their prefix lengths, without single addresses
	// Advertised are interfaces that follow router advertisements only while the host does not
	// forward.
	Advertised []string
	// ForwardDrops and LegacyDrops have the families whose FORWARD chain drops by policy, in
	// iptables-nft and in iptables-legacy.
	ForwardDrops, LegacyDrops []pool.Family
	LegacyAccepted            []netip.Prefix // the ranges that a rule of iptables-legacy has in its LegacyComment
	Firewalld, UFW            bool           // their chains exist
}

// sysctls returns the settings for a family. link is "" if the tunnel does not carry the family.
func (h Host) sysctls(f pool.Family, link string) (all []Sysctl) {
	set := func(device, name, value string) {
		if device != "" {
			all = append(all, Sysctl{fmt.Sprintf("ipv%d/conf/%s/%s", f, device, name), value})
		}
	}
	if f == pool.V6 {
		for _, nic := range h.Advertised { // before forwarding, or the host loses its default route
			set(nic, "accept_ra", "2")
		}
		set("all", "forwarding", "1")
		set(link, "accept_ra", "0")
		set(link, "disable_ipv6", "0")
		return all
	}
	set("all", "forwarding", "1")
	set(h.NIC, "forwarding", "1")
	set(link, "forwarding", "1")
	set(link, "rp_filter", "2") // case T45
	if link != "" && h.StrictRPFilter {
		set(h.NIC, "rp_filter", "2") // case T46
	}
	return all
}

// hiddenSubnets warns of networks of the host that overlap a tunnelled pool. The pods' own bridge
// has the pool's gateway, and is no such network.
func (h Host) hiddenSubnets(pools Pools) (problems []Problem) {
	for _, subnet := range h.Subnets {
		for _, p := range pools {
			if asksForVXLAN(p) && p.Spec.CIDR.Overlaps(subnet) && p.GatewayOf(subnet) != subnet.Addr() {
				problems = append(problems, Problemf(SubnetInPool, "pool %s overlaps the node's network %s, so packets for machines there may take the tunnel; use a pool with another range", p.Name, subnet.Masked()))
			}
		}
	}
	return problems
}

// LegacyComment, followed by a range, marks the operator's rules for the range in iptables-legacy.
const LegacyComment = "allod:"

// firewalls returns the problems for firewalls whose rules Allod does not write (case T62).
func (h Host) firewalls(pools Pools, port int) (problems []Problem) {
	var legacy, firewalld, ufw []string
	for _, f := range Families() {
		iptables := map[pool.Family]string{pool.V4: "iptables-legacy", pool.V6: "ip6tables-legacy"}[f]
		for _, cidr := range pools.ranges(f, asksForNetwork) {
			covers := func(p netip.Prefix) bool { return p.Bits() <= cidr.Bits() && p.Overlaps(cidr) }
			if slices.Contains(h.LegacyDrops, f) && !slices.ContainsFunc(h.LegacyAccepted, covers) {
				for _, side := range []string{"-s", "-d"} {
					legacy = append(legacy, fmt.Sprintf("%s -A FORWARD %s %s -m comment --comment %s -j ACCEPT", iptables, side, cidr, LegacyComment+cidr.String()))
				}
			}
			firewalld = append(firewalld, fmt.Sprintf("firewall-cmd --permanent --zone=trusted --add-source=%s", cidr))
			ufw = append(ufw, fmt.Sprintf("ufw allow from %s; ufw route allow from %[1]s; ufw route allow to %[1]s", cidr))
		}
	}
	if legacy != nil {
		problems = append(problems, Problemf(ForwardingBlocked, "iptables-legacy drops forwarded packets. Run on the node, at every boot: %s", strings.Join(legacy, "; ")))
	}
	const advice = "may drop the pods' packets. These commands let the packets pass, also to every port of the host; put the range of your nodes for NODES: "
	if h.Firewalld && firewalld != nil {
		problems = append(problems, Problemf(HostFirewall, "firewalld "+advice+"%s; firewall-cmd --permanent --add-rich-rule='rule family=ipv%d source address=NODES port port=%d protocol=udp accept'; firewall-cmd --reload",
			strings.Join(firewalld, "; "), pool.FamilyOf(h.Addrs.First()), port))
	}
	if h.UFW && ufw != nil {
		problems = append(problems, Problemf(HostFirewall, "ufw "+advice+"%s; ufw allow from NODES to any port %d proto udp", strings.Join(ufw, "; "), port))
	}
	return problems
}
