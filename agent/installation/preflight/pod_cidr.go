// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// podRanges are the CIDRs from which pods would get their IP addresses.
type podRanges struct {
	cidrs     []netip.Prefix
	source    string // where the CIDRs come from, as the report prints it
	areStored bool   // the CIDRs are those of stored pools, so the chart must not create them
}

// poolOf returns the pool that the chart would create for a CIDR, as far as the checks need it.
func poolOf(cidr netip.Prefix) pool.Pool {
	return pool.Pool{Name: "pods", Spec: pool.Spec{CIDR: cidr}.WithDefaults()}
}

// longestPodPrefix has the limits of the chart's values podCIDR and podCIDRv6.
var longestPodPrefix = map[pool.Family]int{pool.V4: 29, pool.V6: 124}

// validatePodCIDR returns an error if the chart would refuse cidr as the pods' range.
func validatePodCIDR(cidr netip.Prefix) error {
	p := poolOf(cidr)
	if err := p.Validate(); err != nil {
		return err
	}
	if longest := longestPodPrefix[p.Family()]; cidr.Bits() > longest {
		return fmt.Errorf("%s is too small for a pod network; name a /%d or a larger range", cidr, longest)
	}
	return nil
}

// ParsePodCIDRs parses the operator's choice: at most one CIDR of each family.
func ParsePodCIDRs(words []string) (cidrs []netip.Prefix, err error) {
	seen := map[pool.Family]bool{}
	for _, word := range words {
		cidr, err := netip.ParsePrefix(word)
		if err != nil {
			return nil, fmt.Errorf("%q is not a CIDR; write it like 10.64.0.0/16", word)
		}
		p := poolOf(cidr)
		if err := validatePodCIDR(cidr); err != nil {
			return nil, err
		}
		if seen[p.Family()] {
			return nil, fmt.Errorf("%s is the second %s range; name one of each family", cidr, p.Family())
		}
		seen[p.Family()] = true
		cidrs = append(cidrs, cidr)
	}
	return cidrs, nil
}

// choosePodRanges returns the operator's choice, or else the stored pools. Without either it prefers the ranges
// that the cluster was set up with to a free range, because other components rely on them.
func (f ClusterFacts) choosePodRanges(wanted []netip.Prefix, d distribution, proxy *kubeProxy, occupied []pool.Occupied) podRanges {
	if len(wanted) > 0 {
		return podRanges{cidrs: wanted, source: "--pod-cidr"}
	}
	if stored := f.listPodPools(); len(stored) > 0 {
		return podRanges{cidrs: stored, source: "the IPPools that exist", areStored: true}
	}
	for _, own := range append(f.listClusterRanges(d, proxy), podRanges{cidrs: f.coverNodeRanges(), source: "the podCIDRs of the Nodes, rounded up"}) {
		own.cidrs = slices.DeleteFunc(slices.Clone(own.cidrs), func(cidr netip.Prefix) bool { return validatePodCIDR(cidr) != nil })
		if len(own.cidrs) > 0 {
			return own
		}
	}
	return podRanges{cidrs: []netip.Prefix{proposeFreeRange(occupied)}, source: "a proposal, because the cluster names no usable range"}
}

// listClusterRanges returns what each of the cluster's settings names as the pod CIDRs, the most telling first.
func (f ClusterFacts) listClusterRanges(d distribution, proxy *kubeProxy) []podRanges {
	manager, _, _ := f.findComponent(controllerManager)
	first := podRanges{cidrs: proxy.clusterCIDRs(), source: "kube-proxy's clusterCIDR"}
	second := podRanges{cidrs: parseCIDRs(manager.flagValue("--cluster-cidr")), source: "kube-controller-manager's --cluster-cidr"}
	if d.name == talos { // The second are its podSubnets.
		first, second = second, first
	}
	return []podRanges{first, second, {cidrs: d.podCIDRs, source: "the configuration of " + d.name}}
}

// listPodPools returns the CIDRs of the stored pools of the pod network. It leaves out the pools of Services
// and of secondary networks, whose packets kube-proxy does not see.
func (f ClusterFacts) listPodPools() (cidrs []netip.Prefix) {
	lans := pool.FindLANs(f.Pools)
	for _, p := range f.Pools {
		spec := p.Spec.WithDefaults()
		if (servesPodsUnasked(spec) && !lans.Has(p)) || (spec.IsMadeForPodNetwork() && spec.Allows(pool.UseWorkload)) {
			cidrs = append(cidrs, spec.CIDR)
		}
	}
	return cidrs
}

// servesPodsUnasked reports whether a pod that names no pool can get an IP of this one. spec has its defaults.
func servesPodsUnasked(spec pool.Spec) bool {
	isUnasked := func(r pool.AddressRange) bool {
		return r.AssignmentMode == pool.Automatic && slices.Contains(spec.UsesOf(r), pool.UseWorkload)
	}
	isAutomatic := spec.AssignmentMode == pool.Automatic && (len(spec.Ranges) == 0 || slices.ContainsFunc(spec.Ranges, isUnasked))
	return isAutomatic && spec.Allows(pool.UseWorkload)
}

// coverNodeRanges returns a CIDR of each family that contains the podCIDRs of all Nodes. It is at least as
// large as the usual range of a cluster, so that more nodes fit.
func (f ClusterFacts) coverNodeRanges() (cidrs []netip.Prefix) {
	for _, family := range []struct {
		family    pool.Family
		usualBits int
	}{{pool.V4, 16}, {pool.V6, 56}} {
		var cover netip.Prefix
		for _, n := range f.Nodes {
			for _, own := range parseCIDRs(n.Spec.PodCIDRs...) {
				if pool.FamilyOf(own.Addr()) != family.family {
					continue
				}
				if !cover.IsValid() {
					cover = netip.PrefixFrom(own.Addr(), family.usualBits).Masked()
				}
				for !containsPrefix(cover, own) {
					cover = netip.PrefixFrom(cover.Addr(), cover.Bits()-1).Masked()
				}
			}
		}
		if cover.IsValid() {
			cidrs = append(cidrs, cover)
		}
	}
	return cidrs
}

// proposeFreeRange returns a pod CIDR that overlaps nothing in occupied. It is an IPv4 range, unless all known
// addresses of nodes and Services are IPv6. If no candidate is free, it returns the first one, and
// checkPodRanges reports the overlap.
func proposeFreeRange(occupied []pool.Occupied) netip.Prefix {
	candidates := parseCIDRs("10.64.0.0/16", "10.244.0.0/16", "172.28.0.0/16", "100.100.0.0/16")
	ofCluster := slices.DeleteFunc(slices.Clone(occupied), func(o pool.Occupied) bool { return o.Kind == "" })
	hasIPv4 := slices.ContainsFunc(ofCluster, func(o pool.Occupied) bool { return o.CIDR.Addr().Is4() })
	if len(ofCluster) > 0 && !hasIPv4 {
		candidates = parseCIDRs("fd00:64::/104", "fd00:244::/104")
	}
	for _, cidr := range candidates {
		if len(listOverlaps(cidr, occupied)) == 0 {
			return cidr
		}
	}
	return candidates[0]
}

const serviceCIDRKind = "ServiceCIDR"

// listOccupied completes f.Occupied with the ranges of the Services, which Kubernetes lists only since 1.33.
func (f ClusterFacts) listOccupied(d distribution) []pool.Occupied {
	if hasServiceRanges(f.Occupied) {
		return f.Occupied
	}
	apiServer, _, _ := f.findComponent("kube-apiserver")
	ranges := parseCIDRs(apiServer.flagValue("--service-cluster-ip-range"))
	if len(ranges) == 0 {
		ranges = d.serviceCIDRs
	}
	occupied := slices.Clone(f.Occupied)
	for _, cidr := range ranges {
		occupied = append(occupied, pool.Occupied{CIDR: cidr, By: "the Services", Kind: serviceCIDRKind})
	}
	return occupied
}

func hasServiceRanges(occupied []pool.Occupied) bool {
	return slices.ContainsFunc(occupied, func(o pool.Occupied) bool { return o.Kind == serviceCIDRKind })
}

func listOverlaps(cidr netip.Prefix, occupied []pool.Occupied) (texts []string) {
	p := poolOf(cidr)
	for _, o := range p.Collisions(pool.NewUnassignable(p, nil), occupied) {
		texts = append(texts, o.String())
	}
	return texts
}

// checkPodRanges reports the pod CIDRs that overlap an occupied address or another pool, or that have fewer blocks
// than there are nodes. It also warns if the range of the Services is unknown.
func (f ClusterFacts) checkPodRanges(pods podRanges, occupied []pool.Occupied) (found []Finding) {
	if !hasServiceRanges(occupied) {
		found = append(found, Finding{
			Code: codeServiceCIDRUnknown, Severity: Warning,
			What:   "The range of the Services cannot be read, so it was not compared with the pod CIDR.",
			Action: "Check that the API server's --service-cluster-ip-range does not overlap the pod CIDR.",
		})
	}
	occupied = slices.Clone(occupied)
	for _, p := range f.Pools {
		if !slices.Contains(pods.cidrs, p.Spec.CIDR) {
			occupied = append(occupied, pool.Occupied{CIDR: p.Spec.CIDR, By: "IPPool " + p.Name})
		}
	}
	for _, cidr := range pods.cidrs {
		if overlaps := listOverlaps(cidr, occupied); len(overlaps) > 0 {
			found = append(found, Finding{
				Code: codePodCIDROverlap, Severity: Problem,
				What:   fmt.Sprintf("The pod CIDR %s overlaps %s.", cidr, plaintext.FirstFew(overlaps)),
				Action: "Choose a range that your nodes, your Services and the rest of your network do not use, and check it with --pod-cidr.",
			})
		}
		if !pods.areStored { // a stored pool may serve only some of the nodes
			found = append(found, checkBlockCount(cidr, len(f.listLinuxNodes()))...)
		}
	}
	return found
}

// checkBlockCount warns if a pool with this CIDR would have fewer blocks than there are nodes.
func checkBlockCount(cidr netip.Prefix, nodes int) []Finding {
	const enoughBits = 30 // more blocks than any cluster has nodes, and no overflow
	blockSize := poolOf(cidr).Spec.BlockSize
	blocks := 1 << min(blockSize-cidr.Bits(), enoughBits)
	if blocks >= nodes {
		return nil
	}
	return []Finding{{
		Code: codePodCIDRTooSmall, Severity: Warning,
		What:   fmt.Sprintf("The pod CIDR %s has a block of /%d for only %d of the %d nodes. The other nodes must borrow single IP addresses.", cidr, blockSize, blocks, nodes),
		Action: "Choose a larger range, or a pool with smaller blocks; see docs/pools.md.",
	}}
}

func (p podRanges) addValues(values map[string]string) {
	for _, cidr := range p.cidrs {
		if cidr.Addr().Is4() {
			values["podCIDR"] = cidr.String()
		} else {
			values["podCIDRv6"] = cidr.String()
		}
	}
}
