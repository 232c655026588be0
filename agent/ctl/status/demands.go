// SPDX-License-Identifier: Apache-2.0

package status

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/internal/listing"
	"github.com/allod/allod/internal/permit"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// demand is what a pod without annotations asks for on one node, in one address family.
type demand struct {
	request   pool.Request
	selection pool.Selection
}

// listDemands returns the demands of all nodes that have a current report and use Allod for their pods.
func (f facts) listDemands() []demand {
	s := f.snapshot.value
	pools := s.AllPools()
	requestsOf := map[string][]pool.Request{} // Most nodes have the same configuration.
	var demands []demand
	for _, n := range f.nodes.value {
		report := f.currentReport(n)
		if report == nil {
			continue
		}
		config := report.Status.CNI.Config
		if _, isParsed := requestsOf[config]; !isParsed {
			requestsOf[config] = parseRequests(config)
		}
		for _, r := range requestsOf[config] {
			r.Node = pool.Node{Name: n.name, Labels: n.labels}
			r.Namespace = pool.Namespace{Name: "any"} // with unknown labels
			r.NodeNetwork = s.Settings().NodeNetwork == datastore.NetworkEnabled
			demands = append(demands, demand{r, pool.Select(pools, r)})
		}
	}
	return demands
}

// parseRequests returns a request for each address family of a reported network configuration. It returns none if
// the configuration does not use Allod. The agent reports an invalid configuration itself.
func parseRequests(config string) (requests []pool.Request) {
	var list struct {
		Name    string
		Plugins []struct {
			Type string
			IPAM struct {
				Type, Mask, AddressSpace       string
				Families, IPv4Pools, IPv6Pools []string
			}
		}
	}
	if json.Unmarshal([]byte(config), &list) != nil {
		return nil
	}
	for _, plugin := range list.Plugins {
		if plugin.IPAM.Type != "allod" {
			continue
		}
		families := plugin.IPAM.Families
		if len(families) == 0 {
			families = []string{pool.V4.String()}
		}
		for _, family := range families {
			r := pool.Request{
				Family: pool.V4, Requested: plugin.IPAM.IPv4Pools, Network: list.Name, Use: pool.UseWorkload, AddressSpace: plugin.IPAM.AddressSpace,
				NeedGateway: plugin.Type == "ptp", // A report does not say whether a bridge is a gateway.
				BlockMask:   plugin.IPAM.Mask == "block",
			}
			if family == pool.V6.String() {
				r.Family, r.Requested = pool.V6, plugin.IPAM.IPv6Pools
			}
			requests = append(requests, r)
		}
	}
	return requests
}

// findIrreplaceablePools returns the full pools and ranges for which some node has no other with a free IP.
func (f facts) findIrreplaceablePools(demands []demand, isFull map[poolPart]bool) map[poolPart]bool {
	if f.isEmbedded { // The network configurations of a host are unknown, so assume the default for each family.
		for _, family := range []pool.Family{pool.V4, pool.V6} {
			r := pool.Request{Family: family, Use: pool.UseWorkload}
			demands = append(demands, demand{r, pool.Select(f.snapshot.value.Pools, r)})
		}
	}
	irreplaceable := map[poolPart]bool{}
	for _, d := range demands {
		var parts []poolPart
		for _, p := range d.selection.Pools {
			parts = append(parts, listParts(p)...)
		}
		if slices.ContainsFunc(parts, func(part poolPart) bool { return !isFull[part] }) {
			continue
		}
		for _, part := range parts {
			irreplaceable[part], irreplaceable[poolPart{pool: part.pool}] = true, true
		}
	}
	return irreplaceable
}

// addPoolsWithoutGateway reports the pools that pods cannot use because their main plugin needs a gateway. A pool
// that pods would not get by default may be meant for another network, so it counts only if a pod waits for it.
func (f facts) addPoolsWithoutGateway(p *Part, demands []demand) {
	pools := f.snapshot.value.AllPools()
	for _, candidate := range pools {
		if candidate.HasGateway() || !candidate.Spec.Allows(pool.UseWorkload) {
			continue
		}
		i := slices.IndexFunc(demands, func(d demand) bool {
			isSameKind := d.request.Family == candidate.Family() && d.request.AddressSpace == candidate.Spec.AddressSpace
			return d.request.NeedGateway && isSameKind
		})
		if i < 0 {
			continue
		}
		found := Finding{
			Code: "PoolWithoutGateway", State: OK, Pools: []string{candidate.Name}, stopsPods: true,
			Cause:    fmt.Sprintf("Pool %s has no gateway, so pods get no IP from it.", candidate.Name),
			Evidence: []string{fmt.Sprintf("The main plugin of network %s needs a gateway.", demands[i].request.Network)},
			Next:     "Set spec.gateway:",
			Command: fmt.Sprintf(`kubectl patch ippool.ipam.allod.io %s --type merge -p '{"spec":{"gateway":"%s"}}'`,
				plaintext.Argument(candidate.Name), candidate.Spec.CIDR.Addr().Next()),
		}
		withoutNeed := demands[i].request
		withoutNeed.NeedGateway = false
		if slices.ContainsFunc(pool.Select(pools, withoutNeed).Pools, func(p pool.Pool) bool { return p.Name == candidate.Name }) {
			found.State = Warning
			if len(demands[i].selection.Pools) == 0 {
				found.State = Failed
			}
		}
		p.add(found)
	}
}

// addPoolsOfLastResort warns of the pools without a tunnel that ordinary pods would get when the others are full.
func addPoolsOfLastResort(p *Part, demands []demand) {
	isReported := map[string]bool{}
	for _, d := range demands {
		if !d.request.NodeNetwork || len(d.request.Requested) > 0 {
			continue
		}
		_, lastResort := permit.SplitLastResort(d.selection.Pools)
		for _, candidate := range lastResort {
			if isReported[candidate.Name] {
				continue
			}
			isReported[candidate.Name] = true
			p.add(Finding{
				Code: "AutomaticPoolWithoutTunnel", State: Warning, Pools: []string{candidate.Name},
				Cause:    fmt.Sprintf("Pool %s has no tunnel, and ordinary pods get its IPs when the other pools are full.", candidate.Name),
				Evidence: []string{"Other nodes reach such a pod only if your network routes the pool."},
				Next:     "If the pool is for another network, such as a LAN, set its assignmentMode to Manual:",
				Command:  fmt.Sprintf(`kubectl patch ippool.ipam.allod.io %s --type merge -p '{"spec":{"assignmentMode":"Manual"}}'`, plaintext.Argument(candidate.Name)),
			})
		}
	}
}

// addUnservedNodes reports the nodes on which no pool can assign an IP of a family that their pods ask for.
func (f facts) addUnservedNodes(p *Part, demands []demand) {
	// A pool or a range with a selector for namespaces or pods serves those that it is meant for.
	pools := slices.Clone(f.snapshot.value.AllPools())
	for i, candidate := range pools {
		pools[i].Spec = candidate.Spec.WithoutOwnerSelectors()
	}
	isExplained := poolsWithoutNewPods(*p)
	var unserved groups[pool.Family, demand]
	for _, d := range demands {
		isServed := len(d.selection.Pools) > 0 || len(pool.Select(pools, d.request).Pools) > 0
		hasOtherCause := slices.ContainsFunc(d.selection.Skipped, func(s pool.Skipped) bool {
			cause := isExplained[s.Pool]
			return cause != nil && cause.State == Failed && !slices.Contains([]string{"PoolFull", "RangeFull"}, cause.Code)
		})
		if !isServed && !hasOtherCause {
			unserved.add(d.request.Family, d)
		}
	}
	for family, group := range unserved.all {
		found := Finding{Code: "NoPoolForNode", State: Warning, stopsPods: true}
		for _, d := range group {
			found.Nodes = append(found.Nodes, d.request.Node.Name)
			if !canServeByName(pools, d.request) {
				found.State = Failed
			}
		}
		nodes, skipped := nameAll("node", found.Nodes), group[0].selection.Skipped
		if len(skipped) == 0 {
			found.Code = "NoPoolOfFamily"
			found.Cause = fmt.Sprintf("There is no %s pool, so every new pod fails on %s.", family, nodes)
			found.Evidence = []string{fmt.Sprintf("The network configuration asks for an %s address for each pod.", family)}
			found.Next = fmt.Sprintf("Create an %s IPPool, or remove %[1]s from the agents' setting ALLOD_FAMILIES.", family)
			p.add(found)
			continue
		}
		found.Cause = fmt.Sprintf("No %s pool is eligible for new pods on %s.", family, nodes)
		for _, s := range skipped[:min(len(skipped), 3)] {
			found.Evidence = append(found.Evidence, fmt.Sprintf("Pool %s: %s", s.Pool, withFullStop(s.Reason)))
		}
		found.Next, found.Command = "Change a pool or the node's labels, or add a pool. For details:", f.explainNodeCommand(found.Nodes[0])
		p.add(found)
	}
}

// canServeByName reports whether pods get an IP if an annotation names a pool or a range. Some clusters have only
// such pods.
func canServeByName(pools []pool.Pool, r pool.Request) bool {
	if len(r.Requested) > 0 {
		return false
	}
	for _, p := range pools {
		r.Requested = append(r.Requested, p.Name)
		for _, part := range p.Spec.Ranges {
			r.Requested = append(r.Requested, p.Name+output.Prefixed("/", part.Name))
		}
	}
	return len(pool.Select(pools, r).Pools) > 0
}

// addPoolsOverNodes warns of a pool for routed pods that contains the IP of a node. The collector reserves that
// IP, so the audit is content, but the other machines of the nodes' subnet are unknown to it.
func (f facts) addPoolsOverNodes(p *Part, demands []demand) {
	isRouted := map[string]bool{}
	for _, d := range demands {
		for _, selected := range d.selection.Pools {
			isRouted[selected.Name] = isRouted[selected.Name] || d.request.NeedGateway
		}
	}
	for _, candidate := range f.snapshot.value.Pools {
		isReported := slices.ContainsFunc(p.findings, func(found *Finding) bool { return strings.Contains(found.Cause, candidate.Spec.CIDR.String()) })
		if !isRouted[candidate.Name] || isReported {
			continue
		}
		isAssignable := func(a netip.Addr) bool { return candidate.Spec.CIDR.Contains(a) && !candidate.Spec.IsOutsideRanges(a) }
		var inside []string
		for _, n := range f.nodes.value {
			if i := slices.IndexFunc(n.addrs, isAssignable); i >= 0 {
				inside = append(inside, n.addrs[i].String()+" of "+n.name)
			}
		}
		if len(inside) == 0 {
			continue
		}
		p.add(Finding{
			Code: "PoolOverlapsNodes", State: Warning, Pools: []string{candidate.Name},
			Cause:    fmt.Sprintf("Pool %s (%s) overlaps the nodes' subnet, so a pod can get the IP of another machine.", candidate.Name, candidate.Spec.CIDR),
			Evidence: []string{"It contains " + listing.FirstFew(inside) + "."},
			Next:     "Replace the pool by one with another CIDR, or reserve the machines' IPs with an IPReservation.",
		})
	}
}
