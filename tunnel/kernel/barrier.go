// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"iter"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/google/nftables/xt"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// filterRule is a rule of the host's firewall, as far as it matters for a pod's first packet.
type filterRule struct {
	source, destination netip.Prefix // zero: any address
	skipsNew            bool         // the rule asks for a state that the first packet of a connection lacks
	hasCondition        bool         // the rule has a condition that Allod cannot judge
	foreignLink         string       // the rule is only for links whose names start so, see foreignLinks
	comment             string
	action              action
	chain               iter.Seq[filterRule] // of a jump or goto
	chainName           string
}

// foreignLinks matches the names of lo and of the bridges of other container and VM managers, and the part of such
// a name that comes before a wildcard.
var foreignLinks = regexp.MustCompile(`^(lo|docker_gwbridge|br-[0-9a-f]*|(docker|virbr|lxcbr|lxdbr|incusbr|podman)[0-9]*)$`)

// barrier is a [tunnel.Barrier] whose field Perhaps still lacks the ranges behind foreign links.
type barrier struct {
	tunnel.Barrier
	foreignLinks []string // of earlier rules that may accept
}

// action is what a rule does with a matching packet.
type action uint8

const (
	proceeds action = iota // it only counts or logs
	accepts
	refuses
	returns
	jumps
	goesTo // like jumps, but the packet does not come back to this chain
)

// stateNew is the bit of a new connection, in the state masks of both iptables and nftables.
const stateNew = 1 << 3

func (r filterRule) isUnconditional() bool {
	return !r.source.IsValid() && !r.destination.IsValid() && !r.hasCondition
}

// proxyComments are the comments of kube-proxy's jumps in FORWARD.
var proxyComments = []string{
	"kubernetes forwarding rules", "kubernetes service portals", "kubernetes externally-visible service portals",
	"kubernetes load balancer firewall", "kube-proxy firewall rules",
}

// isIrrelevantToPods reports whether r leaves the new connections of pods to later rules. kube-proxy accepts only
// connections that exist or that it has marked, and its chains can be very long.
func (r filterRule) isIrrelevantToPods() bool {
	isOfProxy := r.action == jumps && slices.Contains(proxyComments, r.comment)
	return r.action == proceeds || r.skipsNew || isOfProxy
}

// findBarrier follows a pod's first packet through a forward chain. It returns accepts or refuses if a rule does
// that to all packets. With any other result the chain's policy decides. It fills in b with the position of the
// rule that ended the walk, and with the ranges that earlier rules may let pass.
func findBarrier(b *barrier, chain iter.Seq[filterRule]) (end action) {
	position := 0
	for r := range chain {
		position++
		if end = followRule(b, r); end != proceeds {
			b.Position = position
			return end
		}
	}
	return proceeds
}

// isBlocking reports whether a chain refuses all packets, given the result of [findBarrier].
func isBlocking(end action, dropsByPolicy bool) bool {
	return end == refuses || (end != accepts && dropsByPolicy)
}

// needsInsertedRules reports whether a chain refuses all packets before they reach a rule that is appended to it.
func needsInsertedRules(end action, dropsByPolicy bool) bool {
	return end == refuses || end == returns && dropsByPolicy
}

// followRule returns what r does with all packets, and notes in b the ranges that it may let pass. The kernel
// refuses loops of jumps, so the recursion ends.
func followRule(b *barrier, r filterRule) action {
	if r.isIrrelevantToPods() {
		return proceeds
	}
	if !r.isUnconditional() {
		if r.action != refuses {
			noteException(b, r)
		}
		return proceeds
	}
	if r.action != jumps && r.action != goesTo {
		return r.action
	}
	for inner := range r.chain {
		end := followRule(b, inner)
		if end == returns {
			break
		}
		if end != proceeds {
			return end
		}
	}
	if r.action == goesTo {
		return returns
	}
	return proceeds
}

// noteException notes in b which packets the conditional rule r may let pass. A rule that accepts by source alone
// or by destination alone goes into From or To. Every rule also goes into Perhaps, as the whole family if it names
// no address. A rule for a foreign link is left to [Kernel.completeBarrier].
func noteException(b *barrier, r filterRule) {
	if r.foreignLink != "" {
		b.foreignLinks = append(b.foreignLinks, r.foreignLink)
		return
	}
	isPlain := r.action == accepts && !r.hasCondition
	switch {
	case isPlain && !r.destination.IsValid():
		b.From = append(b.From, r.source)
	case isPlain && !r.source.IsValid():
		b.To = append(b.To, r.destination)
	}
	switch {
	case r.source.IsValid():
		b.Perhaps = append(b.Perhaps, r.source)
	case r.destination.IsValid():
		b.Perhaps = append(b.Perhaps, r.destination)
	default:
		b.Perhaps = append(b.Perhaps, wholeFamily(b.Family))
	}
}

func wholeFamily(f pool.Family) netip.Prefix {
	if f == pool.V4 {
		return netip.PrefixFrom(netip.IPv4Unspecified(), 0)
	}
	return netip.PrefixFrom(netip.IPv6Unspecified(), 0)
}

// completeBarrier adds the ranges that are routed through the foreign links of b to Perhaps. So a rule for such a
// link may let pods pass if the link has the default route or a route into a pool, or if the routes cannot be read.
func (k *Kernel) completeBarrier(b barrier) tunnel.Barrier {
	if len(b.foreignLinks) == 0 {
		return b.Barrier
	}
	all := wholeFamily(b.Family)
	links, err := k.dumpLinks()
	if err != nil {
		b.Perhaps = append(b.Perhaps, all)
	}
	for _, l := range links {
		if !slices.ContainsFunc(b.foreignLinks, func(start string) bool { return strings.HasPrefix(l.Attrs().Name, start) }) {
			continue
		}
		ranges, err := dumpRoutes(k, addressFamily(all.Addr()), netlink.Route{LinkIndex: l.Attrs().Index}, func(r *netlink.Route) netip.Prefix {
			if r.Type != unix.RTN_UNICAST { // The kernel puts the blackhole routes of IPv6 on lo.
				return netip.Prefix{}
			}
			if r.Dst == nil {
				return all
			}
			return prefixOf(netlink.Addr{IPNet: r.Dst})
		})
		if err != nil {
			ranges = []netip.Prefix{all}
		}
		b.Perhaps = append(b.Perhaps, slices.DeleteFunc(ranges, func(p netip.Prefix) bool { return !p.IsValid() })...)
	}
	return b.Barrier
}

// noteLink notes the condition that the incoming or outgoing link has a name, or a name that starts so.
func (r *filterRule) noteLink(name []byte) {
	r.hasCondition = true
	if text := unix.ByteSliceToString(name); foreignLinks.MatchString(text) {
		r.foreignLink = text
	}
}

// noteMatch notes a match extension of iptables. info is nil if it cannot be parsed.
func (r *filterRule) noteMatch(info xt.InfoAny) {
	switch info := info.(type) {
	case *xt.Comment:
		r.comment = string(*info)
	case *xt.ConntrackMtinfo3:
		flags, inverted := xt.ConntrackFlags(info.MatchFlags), xt.ConntrackFlags(info.InvertFlags)
		if flags&xt.ConntrackState != 0 {
			namesNew, isInverted := info.StateMask&stateNew != 0, inverted&xt.ConntrackState != 0
			holdsForNew := namesNew != isInverted
			r.skipsNew = r.skipsNew || !holdsForNew
		}
		r.hasCondition = r.hasCondition || flags&^(xt.ConntrackState|xt.ConntrackStateAlias) != 0
	default:
		r.hasCondition = true
	}
}

// noteAddress notes the condition that an address, under a mask, has a value.
func (r *filterRule) noteAddress(s side, value, mask []byte) {
	ones, bits := net.IPMask(mask).Size()
	p := netip.PrefixFrom(addrOf(value), ones)
	switch {
	case bits == 0: // the mask has holes
		r.hasCondition = true
	case ones == 0: // every address matches
	case s == source:
		r.source = p
	default:
		r.destination = p
	}
}
