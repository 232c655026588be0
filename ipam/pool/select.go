// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/labels"
)

// Request asks [Select] for the pools of one family.
type Request struct {
	Requester
	Family    Family
	Requested []string // names or CIDRs of pools, or "pool/range", best first; empty: every Automatic pool
	// Addr, if valid, is the address that the request names. Then only the range with this address counts.
	Addr        netip.Addr
	NodeNetwork bool // the node agents build the tunnels that pools ask for
	// ReservedStart and ReservedEnd count the ordinals that the node keeps for itself at both ends
	// of each block. A block needs more ordinals than that.
	ReservedStart, ReservedEnd int
}

// Skipped says why a pool, or a requested name or CIDR, serves nothing.
type Skipped struct{ Pool, Reason string }

// Selection is the answer to a [Request].
type Selection struct {
	// Pools are in the order to try them. Each has only those of its ranges that serve the request.
	Pools   []Pool
	Skipped []Skipped // in the same order
	// NeedNode and NeedNamespace: a pool was skipped only because the labels of the node or the
	// namespace are unknown. With the labels it may serve.
	NeedNode, NeedNamespace bool
}

// Select is the one function that decides which pools may serve a request (INV-13). The pools come
// in the requested order, else by name. A request lifts only assignmentMode Manual; the selectors
// always apply. Pools of the other family are left out without a word unless they were requested. A
// request that names no pool avoids pools that only other networks name ([Pool.NamedBy]), unless no
// other pool can serve it.
//
// The first of these checks that fails is the reason for skipping a pool: family; address space; known features; not being
// deleted; not disabled; active for its generation; no overlap with a pool that goes first,
// decided again over the pools given, because a new pool may not have been judged yet (case D10);
// assignmentMode; allowedUses; no LAN pool for a routed interface; no pool of the pod network for a LAN; gateway; no tunnels
// below a segment that nodes share; room in a block beside the ordinals that the node reserves; nodeSelector; namespaceSelector;
// ranges. The checks that need labels come last: the caller may have to look the labels up, see [Selection].
func Select(pools []Pool, r Request) Selection {
	winner, lans := overlapWinners(pools, nil), FindLANs(pools)
	byName := make([]int, len(pools))
	for i := range byName {
		byName[i] = i
	}
	slices.SortStableFunc(byName, func(a, b int) int { return cmp.Compare(pools[a].Name, pools[b].Name) })

	var s Selection
	judge := func(i int) {
		p := pools[i]
		reason := checkEligible(p, winner[i], lans, r)
		if reason == "" {
			reason = s.checkSelectors(p, r)
		}
		if reason == "" {
			p.Spec.Ranges, reason = s.selectRanges(p, p.RequestedRanges(r.Requested), r)
		}
		if reason != "" {
			s.Skipped = append(s.Skipped, Skipped{p.Name, reason})
			return
		}
		s.Pools = append(s.Pools, p)
	}
	if len(r.Requested) == 0 {
		for _, i := range byName {
			if pools[i].Family() == r.Family && pools[i].Spec.AddressSpace == r.AddressSpace {
				judge(i)
			}
		}
		s.avoidPoolsOfOtherNetworks(r.Network)
		return s
	}
	seen := make(map[int]bool, len(pools))
	for _, want := range r.Requested {
		match, reason := parsePoolReference(want)
		if reason != "" {
			s.Skipped = append(s.Skipped, Skipped{want, reason})
			continue
		}
		found := false
		for _, i := range byName {
			if !match(pools[i]) {
				continue
			}
			found = true
			if !seen[i] {
				seen[i] = true
				judge(i)
			}
		}
		if !found {
			s.Skipped = append(s.Skipped, Skipped{want, explainMissingPool(pools, want, r)})
		}
	}
	return s
}

// avoidPoolsOfOtherNetworks removes the pools that only other networks name, if another pool is left.
func (s *Selection) avoidPoolsOfOtherNetworks(network string) {
	isOfOtherNetworks := func(p Pool) bool { return len(p.NamedBy) > 0 && !slices.Contains(p.NamedBy, network) }
	var kept []Pool
	var avoided []Skipped
	for _, p := range s.Pools {
		if isOfOtherNetworks(p) {
			avoided = append(avoided, Skipped{p.Name, fmt.Sprintf("it is set aside for the networks that name it (network %s); to use it, name it in this network's configuration too",
				strings.Join(p.NamedBy, ", "))})
			continue
		}
		kept = append(kept, p)
	}
	if len(kept) > 0 {
		s.Pools, s.Skipped = kept, append(s.Skipped, avoided...)
	}
}

// explainMissingPool says that no pool has a name or CIDR. If a pool had it and was renamed or split, the text names
// the successors. Otherwise it names the pools that r could have meant.
func explainMissingPool(pools []Pool, want string, r Request) string {
	var successors, others []string
	for _, p := range FindMeant(pools, want) {
		successors = append(successors, p.Name)
	}
	for _, p := range pools {
		isActive := !p.Deleting && p.Status.Allocatable
		if isActive && p.Family() == r.Family && p.Spec.AddressSpace == r.AddressSpace && p.Spec.Allows(r.Use) {
			others = append(others, p.Name)
		}
	}
	const none = "there is no such pool"
	name, _ := SplitReference(want)
	switch {
	case slices.Contains(successors, NameStandIn(name)):
		return none + "; its restoration is unfinished, so repeat the apply that began it"
	case len(successors) > 1:
		return none + "; it was split, so name its parts: " + listNames(successors)
	case len(successors) == 1:
		return fmt.Sprintf("%s; it was renamed to %s, so name that", none, successors[0])
	case len(others) > 0:
		return fmt.Sprintf("%s; create it, or use one of the %s pools: %s", none, r.Family, listNames(others))
	}
	return none + "; create it"
}

// listNames sorts names, and returns the first few of them for a message.
func listNames(names []string) string {
	const most = 8
	slices.Sort(names)
	if len(names) > most {
		names = append(names[:most], "…")
	}
	return strings.Join(names, ", ")
}

// parsePoolReference returns a function that matches the pool that want names: by its name, by its present
// or a former CIDR, or as "pool/range". If want is malformed, it returns the reason instead.
func parsePoolReference(want string) (match func(Pool) bool, reason string) {
	if name, _ := SplitReference(want); !strings.Contains(name, "/") { // no name contains a slash
		return func(p Pool) bool { return p.Name == name }, ""
	}
	c, err := netip.ParsePrefix(want)
	if err != nil {
		return nil, "neither the name of a pool nor a CIDR nor pool/range"
	}
	return func(p Pool) bool { return p.Spec.CIDR == c.Masked() || slices.Contains(p.FormerCIDRs, c.Masked()) }, ""
}

// checkEligible returns why p cannot serve r, or "". It ignores the selectors. winner is the overlapping
// pool that goes before p, or nil.
func checkEligible(p Pool, winner *Pool, lans LANs, r Request) string {
	whyInactive := checkActive(p, winner)
	switch s := p.Spec; {
	case p.Family() != r.Family:
		return fmt.Sprintf("it is an %v pool, but the request is for %v", p.Family(), r.Family)
	case s.AddressSpace != r.AddressSpace && s.AddressSpace == "":
		return fmt.Sprintf("it is in the default address space, but the network has ipam.addressSpace %q", r.AddressSpace)
	case s.AddressSpace != r.AddressSpace:
		return fmt.Sprintf(`it is in address space %s; it serves only networks whose configuration has "addressSpace": %[1]q under "ipam"`, s.AddressSpace)
	case whyInactive != "":
		return whyInactive
	case len(r.Requested) == 0 && s.AssignmentMode == Manual && s.AddressSpace == "":
		return "it is used only by requests that name it (spec.assignmentMode Manual)"
	case !s.Allows(r.Use):
		return fmt.Sprintf("it does not allow the use %s (spec.allowedUses %v)", r.Use, s.AllowedUses)
	case r.Routing.Excludes(lans, p):
		return "it is a LAN pool (it has no tunnel, NAT or spec.podNetwork), and the network does not name it"
	case len(r.Requested) == 0 && !r.Addr.IsValid() && r.Routing.leavesToPodNetwork(lans, p):
		return "it is made for the pod network, and a secondary network that names no pool uses the LAN pools"
	}
	return checkNetwork(p, r)
}

// checkSelectors returns the selector of p that does not match, or "", and notes in s which labels are
// missing. If the node does not match, the labels of the namespace are not needed.
func (s *Selection) checkSelectors(p Pool, r Request) string {
	reason, unknown := checkSelector("spec.nodeSelector", p.Spec.NodeSelector, "node", r.Node.Name, r.Node.Labels)
	if reason != "" {
		s.NeedNode = s.NeedNode || unknown
		return reason
	}
	reason, unknown = checkSelector("spec.namespaceSelector", p.Spec.NamespaceSelector, "namespace", r.Namespace.Name, r.Namespace.Labels)
	s.NeedNamespace = s.NeedNamespace || unknown
	return reason
}

// Excludes returns why the nodeSelector of p does not select a node, or "".
func (p Pool) Excludes(n Node) string {
	reason, _ := checkSelector("spec.nodeSelector", p.Spec.NodeSelector, "node", n.Name, n.Labels)
	return reason
}

// ExcludesNamespace is Excludes for the namespaceSelector.
func (p Pool) ExcludesNamespace(n Namespace) string {
	reason, _ := checkSelector("spec.namespaceSelector", p.Spec.NamespaceSelector, "namespace", n.Name, n.Labels)
	return reason
}

// OfOneNode reports whether the nodeSelector of p requires one value of kubernetes.io/hostname.
// Such a pool can lie on the node's bridge as a whole, with a fixed gateway and the mask "pool".
func (p Pool) OfOneNode() bool {
	sel, err := labels.Parse(p.Spec.NodeSelector)
	return err == nil && sel.Pins("kubernetes.io/hostname")
}

// checkSelector returns why a selector does not match, or "", and whether the reason is unknown
// labels. Unknown labels never match: "!key" must not select an unknown namespace.
func checkSelector(field, selector, kind, name string, have map[string]string) (reason string, unknown bool) {
	sel, err := labels.Parse(selector)
	switch {
	case err != nil:
		return fmt.Sprintf("%s %q cannot be read: %v", field, selector, err), false
	case len(sel) == 0:
		return "", false
	case name == "":
		return fmt.Sprintf("%s %q needs a %s, and the request has none", field, selector, kind), false
	case have == nil:
		return fmt.Sprintf("%s %q cannot be evaluated: the labels of %s %s are not known here", field, selector, kind, name), true
	case !sel.Matches(have):
		return fmt.Sprintf("%s %q does not select %s %s", field, selector, kind, name), false
	}
	return "", false
}

// checkNetwork returns why addresses of p would not work in the network of r, or "".
func checkNetwork(p Pool, r Request) string {
	isTunnelled := r.NodeNetwork && r.Use == UseWorkload && p.Spec.HasTunnel()
	isPoolOneSegment := r.Segment && !r.BlockMask
	switch {
	case r.NeedGateway && !p.HasGateway():
		return "it has no gateway, and the main plugin needs one; set spec.gateway"
	case r.BlockMask && p.Spec.Gateway.Addr.IsValid():
		return `mask "block" needs spec.gateway "first" or "second": a fixed gateway is outside most blocks`
	case isTunnelled && isPoolOneSegment && !p.OfOneNode():
		field, mode := "spec.vxlanMode", p.Spec.VXLANMode
		if !mode.isOn() {
			field, mode = "spec.ipipMode", p.Spec.IPIPMode
		}
		return fmt.Sprintf(`its blocks are routed through tunnels (%s %s), but with mask "pool" a pod looks for all pods on its own segment; `+
			`use the main plugin ptp, a bridge with mask "block", or a pool with %[1]s Never`, field, mode)
	}
	return checkBlockRoom(p, r)
}

// checkBlockRoom returns why a block of p has no address left beside the ordinals that the node reserves
// and the block's gateway.
func checkBlockRoom(p Pool, r Request) string {
	reserved := r.ReservedStart + r.ReservedEnd
	if reserved == 0 {
		return ""
	}
	size := 1 << min(p.Spec.CIDR.Addr().BitLen()-p.Spec.BlockSize, 30)
	gateway := 0 // it counts only if it is not one of the reserved ordinals
	if ordinal, ok := p.Spec.Gateway.ordinal(); ok && r.ReservedStart <= ordinal && ordinal < size-r.ReservedEnd {
		gateway = 1
	}
	if size > reserved+gateway {
		return ""
	}
	return fmt.Sprintf("its blocks of %d are too small: node %s reserves %d addresses of each; use a pool with a larger block (a lower spec.blockSize)",
		size, r.Node.Name, reserved)
}

// RequestedRanges returns the name of the range for each entry of requested that names p, and "" for an
// entry that names the pool as such. An empty list names every pool as such.
func (p Pool) RequestedRanges(requested []string) []string {
	if len(requested) == 0 {
		return []string{""}
	}
	var names []string
	for _, want := range requested {
		if _, name := SplitReference(want); p.Named([]string{want}) {
			names = append(names, name)
		}
	}
	return names
}

// Named reports whether one of the requested names or CIDRs is p's, or that of one of its ranges; an empty
// list names every pool. It does not tell ranges apart, so an edit of the ranges takes no address away.
func (p Pool) Named(requested []string) bool {
	return len(requested) == 0 || slices.ContainsFunc(requested, func(want string) bool {
		match, reason := parsePoolReference(want)
		return reason == "" && match(p)
	})
}
