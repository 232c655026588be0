// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// PolicyTable is the content of the table "inet allod-policy". docs/design/network.md#networkpolicy explains its rules.
type PolicyTable struct {
	Links []PolicyLink
	Other OtherLinks
	// FiltersSources drops what a pod sends from an address that is not its own, or into one of Allod's tunnels.
	FiltersSources bool
	// Queue is the enforcer's packet queue. It gets the new connections of all links of pods that are not
	// settled, also of those that Links lacks. With 0 no packet is queued.
	Queue uint16
	// FailsOpen lets packets pass while no program reads Queue.
	FailsOpen bool
}

// PolicyLink is the node's end of a pod's veth.
type PolicyLink struct {
	Name string
	// Sources are allowed in addition to the addresses that the node routes to the link.
	Sources   []netip.Prefix
	MayTunnel bool
	// IsSettled means that the enforcer's own rules know the pod.
	IsSettled bool
}

// OtherLinks describes the links that lead to no pod.
type OtherLinks struct {
	// Foreign have names that start like those of pods' links. The rules leave them alone.
	Foreign []string
	// Allod's links of these two types unpack packets without authentication.
	VXLAN   []VXLANSegment
	HasIPIP bool
}

// VXLANSegment identifies the packets of a VXLAN link.
type VXLANSegment struct{ Port, VNI int }

// The sets of the table, and its chains that have no hook.
const (
	settledSet     = "settled"
	foreignSet     = "foreign"
	failOpenChain  = "fail-open" // empty; it records PolicyTable.FailsOpen for other processes
	forgedChain    = "forged"
	linkLocalChain = "link-local"
	sourcesChain   = "sources"
	tunnelsChain   = "tunnels"
)

func policyTable() *nftables.Table {
	return &nftables.Table{Family: nftables.TableFamilyINet, Name: "allod-policy"}
}

func plainChain(name string, rules ...rule) chain {
	return chain{&nftables.Chain{Table: policyTable(), Name: name}, rules}
}

func hookedChain(name string, hook *nftables.ChainHook, priority nftables.ChainPriority, rules ...rule) chain {
	c := plainChain(name, rules...)
	c.Type, c.Hooknum, c.Priority = nftables.ChainTypeFilter, hook, &priority
	c.Policy = new(nftables.ChainPolicyAccept)
	return c
}

// chains returns the chains of t. Each one comes before the rules that lead to it.
func (t PolicyTable) chains() (chains []chain) {
	if t.FailsOpen {
		chains = append(chains, plainChain(failOpenChain))
	}
	if t.FiltersSources {
		chains = append(chains, t.sourceChains()...)
	}
	if t.Queue != 0 {
		chains = append(chains, slices.Concat(t.queueChains(), t.connectionChains())...)
	}
	return chains
}

func (t PolicyTable) sourceChains() []chain {
	fromPod := matchPodLink(expr.MetaKeyIIFNAME)
	return []chain{
		plainChain(forgedChain, t.forgedRules()...),
		plainChain(linkLocalChain, append(matchLinkControl(), acceptVerdict()), rule{dropVerdict()}),
		plainChain(sourcesChain, t.sourceRules()...),
		plainChain(tunnelsChain, t.tunnelRules()...),
		// Before connection tracking, so that a forged packet cannot change the state of another pod's connection.
		hookedChain("check-sources", nftables.ChainHookPrerouting, *nftables.ChainPriorityRaw, slices.Concat(fromPod, goTo(sourcesChain))),
		// After destination NAT, because a Service can lead to the port of the tunnel.
		hookedChain("check-tunnels", nftables.ChainHookPrerouting, *nftables.ChainPriorityNATDest+1, slices.Concat(fromPod, goTo(tunnelsChain))),
	}
}

// forgedRules drop every packet. They count by link, so that the sender can be named.
func (t PolicyTable) forgedRules() (rules []rule) {
	for _, l := range t.Links {
		rules = append(rules, append(matchInputLink(l.Name), &expr.Counter{}, dropVerdict()))
	}
	return append(rules, rule{dropVerdict()})
}

func (t PolicyTable) sourceRules() (rules []rule) {
	for _, p := range []string{"fe80::/10", "::/128", "0.0.0.0/32"} {
		rules = append(rules, slices.Concat(matchSource(netip.MustParsePrefix(p)), goTo(linkLocalChain)))
	}
	// This rule needs no knowledge of a pod, so it holds from the pod's first packet on.
	rules = append(rules, append(matchRouteBack(), acceptVerdict()))
	for _, l := range t.Links {
		for _, p := range l.Sources {
			rules = append(rules, slices.Concat(matchInputLink(l.Name), matchSource(p), rule{acceptVerdict()}))
		}
	}
	// A new pod announces its address before the node has a route to it. That is not counted as forged.
	return append(rules, append(matchLinkControl(), dropVerdict()), goTo(forgedChain))
}

// tunnelRules keep a pod from wrapping a packet with a forged source for a node's tunnel.
func (t PolicyTable) tunnelRules() (rules []rule) {
	for _, l := range t.Links {
		if l.MayTunnel {
			rules = append(rules, append(matchInputLink(l.Name), acceptVerdict()))
		}
	}
	for _, v := range t.Other.VXLAN {
		rules = append(rules, slices.Concat(matchUDPPort(v.Port), rule{loadVNI(), matchBytes(encodeVNI(v.VNI))}, goTo(forgedChain)))
	}
	if t.Other.HasIPIP {
		rules = append(rules, slices.Concat(matchFamily(unix.NFPROTO_IPV4), matchProtocol(unix.IPPROTO_IPIP), goTo(forgedChain)))
	}
	return rules
}

func (t PolicyTable) queue() *expr.Queue {
	if t.FailsOpen {
		return &expr.Queue{Num: t.Queue, Flag: expr.QueueFlagBypass}
	}
	return &expr.Queue{Num: t.Queue}
}

func (t PolicyTable) queueChains() []chain {
	queue := t.queue()
	fromNewPod, toNewPod := matchUnsettled(expr.MetaKeyIIFNAME), matchUnsettled(expr.MetaKeyOIFNAME)
	isForwarded := rule{&expr.Fib{Register: 1, FlagDADDR: true, ResultADDRTYPE: true}, differsFrom(binary.NativeEndian.AppendUint32(nil, unix.RTN_LOCAL))}
	// The priorities put each chain right after the enforcer's chain at the same hook.
	return []chain{
		hookedChain("malformed", nftables.ChainHookPrerouting, *nftables.ChainPriorityRaw+1, malformedRules()...),
		// The enforcer never judges neighbour discovery, whatever it carries. Real discovery is never routed.
		hookedChain("routed-discovery", nftables.ChainHookForward, *nftables.ChainPriorityFilter,
			slices.Concat(matchNeighbourDiscovery(), matchPodLink(expr.MetaKeyIIFNAME), rule{dropVerdict()}),
			slices.Concat(matchNeighbourDiscovery(), matchPodLink(expr.MetaKeyOIFNAME), rule{dropVerdict()})),
		hookedChain("new-pod-egress", nftables.ChainHookPrerouting, *nftables.ChainPriorityNATDest+6, slices.Concat(fromNewPod, isForwarded, rule{queue})),
		// Local destinations are judged here, because kube-proxy's IPVS mode translates them after prerouting.
		hookedChain("new-pod-to-node", nftables.ChainHookInput, *nftables.ChainPriorityNATSource+2, slices.Concat(fromNewPod, rule{queue})),
		hookedChain("new-pod-ingress", nftables.ChainHookPostrouting, *nftables.ChainPriorityNATSource-4,
			acceptRoot(), // the kubelet's probes
			slices.Concat(toNewPod, rule{queue})),
	}
}

// Two conntrack labels, as bits of the fourth byte. The enforcer passes connections with its own label, and removes
// that label from those that a new policy denies. Allod's label stays, and so shows that a connection was cut.
const (
	enforcersLabel = 1 << 4 // how kube-network-policies encodes its label 100
	allodsLabel    = 1 << 5
)

func labelsOf(bits byte) []byte {
	labels := make([]byte, 16)
	labels[3] = bits
	return labels
}

func acceptedLabels() []byte { return labelsOf(enforcersLabel | allodsLabel) }

// connectionChains label each connection that has passed all queues, and stop both directions of one that was cut.
//
// The enforcer judges a reply without its label as a new connection. So it would drop the replies of connections
// that began while it was down, and revive a connection that was cut if the reverse one is allowed. Its own
// labelling also needs the kernel option NETFILTER_NETLINK_GLUE_CT.
func (t PolicyTable) connectionChains() []chain {
	label := rule{&expr.Immediate{Register: 1, Data: acceptedLabels()}, &expr.Ct{Key: expr.CtKeyLABELS, Register: 1, SourceRegister: true}}
	isCut := rule{&expr.Ct{Key: expr.CtKeyLABELS, Register: 1}, keepBits(acceptedLabels()), matchBytes(labelsOf(allodsLabel))}
	fromClient := matchDirection(originalDirection) // on any link, because a pod can be behind a bridge
	const nat = 100                                 // the priority of source NAT; the enforcer has nat-5 in postrouting, and nat+1 in input
	return []chain{
		hookedChain("cut-replies", nftables.ChainHookPostrouting, nat-6, slices.Concat(isCut, matchDirection(replyDirection), rule{dropVerdict()})),
		// At this hook the enforcer itself judges only first packets.
		hookedChain("cut-to-node", nftables.ChainHookInput, nat+3, slices.Concat(fromClient, isCut, rule{t.queue()})),
		hookedChain("label-to-node", nftables.ChainHookInput, nat+4, slices.Concat(fromClient, label)),
		// Root's packets, which include the node's ICMP errors, were not judged.
		hookedChain("label-accepted", nftables.ChainHookPostrouting, nat-3, acceptRoot(), label),
	}
}

func acceptRoot() rule {
	return rule{&expr.Meta{Key: expr.MetaKeySKUID, Register: 1}, matchBytes(make([]byte, 4)), acceptVerdict()}
}

// malformedRules drop packets that crash kube-network-policies v1.1.1: a TCP header that is cut off, and an
// IPv6 fragment that the kernel has not reassembled.
func malformedRules() []rule {
	const lastByteOfTCP = 19
	hasFragmentHeader := rule{
		&expr.Exthdr{DestRegister: 1, Op: expr.ExthdrOpIpv6, Type: unix.IPPROTO_FRAGMENT, Len: 1, Flags: unix.NFT_EXTHDR_F_PRESENT},
		matchBytes([]byte{1}),
	}
	// A rule ends if it loads a byte that the packet does not have.
	isWhole := rule{loadTransport(lastByteOfTCP, 1), &expr.Cmp{Op: expr.CmpOpGte, Register: 1, Data: []byte{0}}}
	return []rule{
		slices.Concat(matchFamily(unix.NFPROTO_IPV6), hasFragmentHeader, rule{dropVerdict()}),
		slices.Concat(matchProtocol(unix.IPPROTO_TCP), isWhole, rule{acceptVerdict()}),
		append(matchProtocol(unix.IPPROTO_TCP), dropVerdict()),
	}
}

// matchUnsettled matches packets without an established connection on a pod's link that is not settled.
func matchUnsettled(link expr.MetaKey) rule {
	states := binary.NativeEndian.AppendUint32(nil, expr.CtStateBitNEW|expr.CtStateBitINVALID)
	return slices.Concat(
		rule{&expr.Ct{Key: expr.CtKeySTATE, Register: 1}, keepBits(states), differsFrom(make([]byte, len(states)))},
		matchPodLink(link),
		matchAbsentFrom(settledSet, link),
	)
}

// matchPodLink cannot test the length of the name, because nft prints such a rule in a form that it cannot load.
func matchPodLink(link expr.MetaKey) rule {
	return append(rule{&expr.Meta{Key: link, Register: 1}, matchBytes([]byte(podLinkPrefix))}, matchAbsentFrom(foreignSet, link)...)
}

func matchAbsentFrom(set string, link expr.MetaKey) rule {
	return rule{&expr.Meta{Key: link, Register: 1}, &expr.Lookup{SourceRegister: 1, SetName: set, Invert: true}}
}

// matchRouteBack matches if the route to the packet's source leads to the link on which it came.
func matchRouteBack() rule {
	return rule{&expr.Fib{Register: 1, FlagSADDR: true, FlagIIF: true, ResultOIF: true}, differsFrom(make([]byte, 4))}
}

// matchLinkControl matches neighbour discovery and multicast listener discovery.
func matchLinkControl() rule {
	const multicastListenerQuery = 130
	return slices.Concat(matchFamily(unix.NFPROTO_IPV6), matchProtocol(unix.IPPROTO_ICMPV6),
		rule{loadTransport(0, 1), &expr.Cmp{Op: expr.CmpOpGte, Register: 1, Data: []byte{multicastListenerQuery}}})
}

func matchNeighbourDiscovery() rule {
	const routerSolicitation, redirect = 133, 137
	return slices.Concat(matchFamily(unix.NFPROTO_IPV6), matchProtocol(unix.IPPROTO_ICMPV6), rule{
		loadTransport(0, 1), &expr.Range{Op: expr.CmpOpEq, Register: 1, FromData: []byte{routerSolicitation}, ToData: []byte{redirect}},
	})
}

func matchSource(p netip.Prefix) rule {
	if p.Addr().Is4() {
		return append(matchFamily(unix.NFPROTO_IPV4), source.matchPrefix(p)...)
	}
	return append(matchFamily(unix.NFPROTO_IPV6), source.matchPrefix(p)...)
}

func matchInputLink(name string) rule {
	return rule{&expr.Meta{Key: expr.MetaKeyIIFNAME, Register: 1}, matchBytes(paddedName(name))}
}

func matchFamily(family byte) rule {
	return rule{&expr.Meta{Key: expr.MetaKeyNFPROTO, Register: 1}, matchBytes([]byte{family})}
}
