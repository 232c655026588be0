// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// The annotations of a Node. The value is an IP address, or one of each family with a comma between them.
const (
	// UnderlayAnnotation names the address of an interface at which the node's tunnels end.
	UnderlayAnnotation = v1alpha1.Group + "/underlay-address"
	// PublicAnnotation names the address that a 1:1 NAT translates to the underlay address.
	PublicAnnotation = v1alpha1.Group + "/public-address"
)

// NodeAddresses has the addresses that a Node object names.
type NodeAddresses struct {
	InternalIPs, ExternalIPs []netip.Addr
	// UnderlayText and PublicText are the values of the two annotations.
	UnderlayText, PublicText string
}

// Equal reports whether n and o name the same addresses.
func (n NodeAddresses) Equal(o NodeAddresses) bool {
	hasSameAnnotations := n.UnderlayText == o.UnderlayText && n.PublicText == o.PublicText
	return hasSameAnnotations && slices.Equal(n.InternalIPs, o.InternalIPs) && slices.Equal(n.ExternalIPs, o.ExternalIPs)
}

// Destination returns the addresses to which other nodes will send, unless a [Selector] chooses others. An
// invalid annotation counts as absent.
func (n NodeAddresses) Destination() Pair {
	annotated, _ := ParsePair(n.UnderlayText)
	public, _ := ParsePair(n.PublicText)
	return public.or(cmp.Or(annotated, PairOf(n.InternalIPs...), PairOf(n.ExternalIPs...)))
}

// InterfaceAddress is an address of the machine, with its prefix length.
type InterfaceAddress struct {
	NIC    string
	Prefix netip.Prefix
}

// ChooseUnderlay returns an Underlay with Addrs, Public and Internal. Addrs come from the first source that has
// an address: the annotation, the selector, the InternalIPs, the ExternalIPs that an interface has. Sources are
// not mixed, because an IPv4 address from a later source would take the tunnel off a chosen IPv6 address.
//
// previous is the last result. It stands in for an invalid annotation and for a Node without addresses, so that
// neither cuts off a running node. An address that only the links of pods or tunnels have counts as absent.
func (n NodeAddresses) ChooseUnderlay(selector Selector, have []InterfaceAddress, previous Underlay) (u Underlay, problems []Problem) {
	isOnInterface := func(a netip.Addr) bool {
		return slices.ContainsFunc(have, func(on InterfaceAddress) bool { return on.Prefix.Addr() == a })
	}
	isOfCluster := func(a netip.Addr) bool {
		return isOnInterface(a) && !slices.ContainsFunc(have, func(on InterfaceAddress) bool { return on.Prefix.Addr() == a && !on.isOfCluster() })
	}
	if i := slices.IndexFunc(n.InternalIPs, isOfCluster); i >= 0 {
		problems = append(problems, Problemf(NodeInPool, "the Node has the address %s, which belongs to a pod's link or a tunnel, so the tunnel ignores it; "+
			"give the kubelet another --node-ip, or on Talos make podSubnets cover the pools", n.InternalIPs[i]))
	}
	n.InternalIPs, n.ExternalIPs = slices.DeleteFunc(slices.Clone(n.InternalIPs), isOfCluster), slices.DeleteFunc(slices.Clone(n.ExternalIPs), isOfCluster)
	previous.Addrs = PairOf(slices.DeleteFunc(previous.Addrs.All(), isOfCluster)...)
	if len(problems) > 0 && previous.Addrs != (Pair{}) { // what is left may be of the other family, in which no peer listens
		n.InternalIPs, n.ExternalIPs = slices.Concat(n.InternalIPs, previous.Addrs.All()), nil
	}
	annotated, err := ParsePair(n.UnderlayText)
	if a := annotated.First(); a.IsValid() && !isOnInterface(a) && isOnInterface(previous.Addrs.First()) {
		err = fmt.Errorf("no interface has the address %s", a)
	}
	if slices.ContainsFunc(annotated.All(), isOfCluster) {
		err = errors.New("it names the address of a pod's link or a tunnel")
	}
	if err != nil {
		annotated = previous.Addrs
		problems = append(problems, invalidAnnotation(UnderlayAnnotation, err))
	}
	internal := PairOf(n.InternalIPs...)
	external := slices.DeleteFunc(slices.Clone(n.ExternalIPs), func(a netip.Addr) bool { return !isOnInterface(a) })
	chosen := cmp.Or(annotated, selector.findMatches(have, slices.Concat(previous.Addrs.All(), n.InternalIPs, n.ExternalIPs)))
	// Such an address may be a gateway or a tunnel address that no link has at the moment.
	if a := internal.First(); chosen == (Pair{}) && a.IsValid() && !isOnInterface(a) && isOnInterface(previous.Addrs.First()) {
		problems = append(problems, Problemf(UnderlayNotFound, "no interface has the Node's address %s, so the tunnel keeps its former one; correct the kubelet's --node-ip", a))
		internal = previous.Addrs
	}
	u.Addrs = cmp.Or(chosen, internal, PairOf(external...), previous.Addrs)
	u.Internal = internal.without(u.Addrs)
	if selector != "" && chosen == (Pair{}) {
		problems = append(problems, Problemf(UnderlayNotFound, "no address of the node matches the setting underlay (%s), so the tunnel may run over another network; give the node an address there, correct ALLOD_UNDERLAY, or annotate the Node with %s", selector, UnderlayAnnotation))
	}

	public, err := ParsePair(n.PublicText)
	if err != nil {
		public = previous.Public
		problems = append(problems, invalidAnnotation(PublicAnnotation, err))
	}
	u.Public = public.inFamiliesOf(u.Addrs)
	if u.Public != public && u.Addrs != (Pair{}) {
		problems = append(problems, invalidAnnotation(PublicAnnotation, fmt.Errorf("the node has no underlay address in the family of %s", public.without(u.Public).First())))
	}
	u.Public = u.Public.without(u.Addrs)
	return u, problems
}

func invalidAnnotation(key string, err error) Problem {
	return Problemf(AnnotationInvalid, "the annotation %s of the Node cannot be used: %v; correct or remove it", key, err)
}

// Selector is the setting that chooses the underlay address on all nodes: CIDRs and names of interfaces, with commas
// between them. A name may have the wildcards of [path.Match]. The empty Selector matches nothing.
type Selector string

// ParseSelector validates the text of a Selector.
func ParseSelector(text string) (Selector, error) {
	terms := splitList(text)
	for _, term := range terms {
		_, errCIDR := netip.ParsePrefix(term)
		_, errPattern := path.Match(term, "")
		isName := errPattern == nil && !strings.ContainsAny(term, "/:=") && !parseAddr(term).IsValid()
		if errCIDR != nil && !isName {
			return "", fmt.Errorf("%q: want a CIDR such as 10.0.0.0/16, or the name of an interface such as eth1", term)
		}
	}
	return Selector(strings.Join(terms, ",")), nil
}

func splitList(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

// findMatches returns the addresses that s selects. In each family the first term with a match decides.
//
// An interface can also have a VIP, which moves to another machine at any time (case T41). So the known addresses
// win, in their order. Next come addresses with a subnet, because most VIPs have none.
func (s Selector) findMatches(have []InterfaceAddress, known []netip.Addr) (matched Pair) {
	rank := func(on InterfaceAddress) int {
		if i := slices.Index(known, on.Prefix.Addr()); i >= 0 {
			return i
		}
		if on.Prefix.IsSingleIP() {
			return len(known) + 1
		}
		return len(known)
	}
	candidates := slices.DeleteFunc(slices.Clone(have), InterfaceAddress.isOfCluster)
	slices.SortStableFunc(candidates, func(a, b InterfaceAddress) int { return rank(a) - rank(b) })
	for _, term := range splitList(string(s)) {
		cidr, _ := netip.ParsePrefix(term) // the zero Prefix contains nothing
		for _, on := range candidates {
			if isNamed, _ := path.Match(term, on.NIC); isNamed || cidr.Contains(on.Prefix.Addr()) {
				matched = matched.or(PairOf(on.Prefix.Addr()))
			}
		}
	}
	return matched
}

// isOfCluster reports whether the address is of a tunnel, of the pods' gateway or of a Service. A wide CIDR can
// contain those too.
func (on InterfaceAddress) isOfCluster() bool {
	isGateway := strings.HasPrefix(on.NIC, "veth") && on.Prefix.IsSingleIP()
	return isGateway || on.NIC == "kube-ipvs0" || EncapOf(on.NIC) != Direct
}

// ParsePair parses at most one IP address of each family, with a comma between them.
func ParsePair(text string) (Pair, error) {
	var p Pair
	for _, word := range splitList(text) {
		a := PairOf(parseAddr(word)).First()
		if !a.IsValid() {
			return Pair{}, fmt.Errorf("%.60q is not an IP address that other nodes can reach", word)
		}
		if family := pool.FamilyOf(a); p.Of(family).IsValid() {
			return Pair{}, fmt.Errorf("it has two %s addresses", family)
		}
		p = p.or(PairOf(a))
	}
	return p, nil
}

// format is the reverse of ParsePair.
func (p Pair) format() string {
	return strings.Trim(formatAddr(p.V4)+","+formatAddr(p.V6), ",")
}

// or returns p, with the addresses of o in the families that p lacks.
func (p Pair) or(o Pair) Pair { return Pair{cmp.Or(p.V4, o.V4), cmp.Or(p.V6, o.V6)} }

// without returns the addresses of p that o lacks.
func (p Pair) without(o Pair) Pair {
	return PairOf(slices.DeleteFunc(p.All(), func(a netip.Addr) bool { return a == o.V4 || a == o.V6 })...)
}

// inFamiliesOf returns the addresses of p in whose families o has an address.
func (p Pair) inFamiliesOf(o Pair) Pair {
	return PairOf(slices.DeleteFunc(p.All(), func(a netip.Addr) bool { return !o.Of(pool.FamilyOf(a)).IsValid() })...)
}
