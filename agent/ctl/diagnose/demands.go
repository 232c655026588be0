// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/installation/preflight"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// demand is what a pod without annotations asks for on one node, in one address family.
type demand struct {
	request   pool.Request
	selection pool.Selection
}

// listDemands returns the demands of all nodes that have a current report and use Allod for their pods.
func (f HealthFacts) listDemands() (demands []demand) {
	if f.nodes.err != nil { // Their labels decide.
		return nil
	}
	pools := f.snapshot.value.AllPools()
	for _, n := range f.nodes.value {
		if report := f.currentReport(n); report != nil {
			demands = append(demands, f.listDemandsOf(n, f.networkOf(report), pools)...)
		}
	}
	return demands
}

func (f HealthFacts) listDemandsOf(n nodeFacts, network podnetwork.Network, pools []pool.Pool) (demands []demand) {
	for _, r := range listRequests(network) {
		r.Node = pool.Node{Name: n.name, Labels: n.labels}
		r.Namespace = pool.Namespace{Name: "any"} // with unknown labels
		r.NodeNetwork = f.snapshot.value.Settings().NodeNetwork == datastore.NetworkEnabled
		demands = append(demands, demand{r, pool.Select(pools, r)})
	}
	return demands
}

// networkOf returns the network in a report.
func (f HealthFacts) networkOf(report *v1alpha1.NodeReport) podnetwork.Network {
	if network, isParsed := f.networks[report.Status.CNI.Config]; isParsed {
		return network
	}
	return podnetwork.Parse(report.Status.CNI.Config)
}

// parseNetworks parses each configuration once. Most nodes have the same.
func (f HealthFacts) parseNetworks() map[string]podnetwork.Network {
	networks := map[string]podnetwork.Network{}
	for _, report := range f.reports.value {
		config := report.Status.CNI.Config
		if _, isParsed := networks[config]; !isParsed {
			networks[config] = podnetwork.Parse(config)
		}
	}
	return networks
}

// listRequests returns a request for each address family of a network, if Allod serves it.
func listRequests(n podnetwork.Network) (requests []pool.Request) {
	r := serve.RequestOf(n.Request)
	for _, family := range []pool.Family{pool.V4, pool.V6} {
		if r.Of(family).Count > 0 {
			requests = append(requests, r.ToSelect(family))
		}
	}
	return requests
}

// findIrreplaceablePools returns the full pools and ranges, each with the nodes that have no other with a free IP.
func (f HealthFacts) findIrreplaceablePools(demands []demand, isFull map[poolPart]bool) map[poolPart][]string {
	if f.isEmbedded { // The network configurations of a host are unknown, so assume the default for each family.
		for _, family := range []pool.Family{pool.V4, pool.V6} {
			r := pool.Request{Requester: pool.Requester{Use: pool.UseWorkload}, Family: family}
			demands = append(demands, demand{r, pool.Select(f.snapshot.value.Pools, r)})
		}
	}
	irreplaceable := map[poolPart][]string{}
	for _, d := range demands {
		var parts []poolPart
		for _, p := range d.selection.Pools {
			parts = append(parts, listParts(p)...)
		}
		if slices.ContainsFunc(parts, func(part poolPart) bool { return !isFull[part] }) {
			continue
		}
		for _, part := range parts {
			for _, key := range slices.Compact([]poolPart{part, {pool: part.pool}}) {
				irreplaceable[key] = append(irreplaceable[key], d.request.Node.Name)
			}
		}
	}
	return irreplaceable
}

// addPoolsWithoutGateway reports the pools that pods cannot use because their main plugin needs a gateway. A pool
// that pods would not get by default may be meant for another network, so it counts only if a pod waits for it.
func (f HealthFacts) addPoolsWithoutGateway(p *Part, demands []demand) {
	pools := f.snapshot.value.AllPools()
	lans := pool.FindLANs(pools)
	for _, candidate := range pools {
		if candidate.HasGateway() || !candidate.Spec.Allows(pool.UseWorkload) {
			continue
		}
		i := slices.IndexFunc(demands, func(d demand) bool {
			isSameKind := d.request.Family == candidate.Family() && d.request.AddressSpace == candidate.Spec.AddressSpace
			return d.request.NeedGateway && isSameKind && !d.request.Routing.Excludes(lans, candidate)
		})
		if i < 0 {
			continue
		}
		found := Finding{
			Code: "PoolWithoutGateway", Pools: []string{candidate.Name},
			Cause:    fmt.Sprintf("Pool %s has no gateway, so pods get no IP from it.", candidate.Name),
			Evidence: []string{fmt.Sprintf("The main plugin of network %s needs a gateway.", demands[i].request.Network)},
			Command:  problem.PatchPool(candidate.Name, fmt.Sprintf(`"gateway":"%s"`, candidate.Spec.CIDR.Addr().Next())),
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

// addUnservedNodes reports the nodes on which no pool can assign an IP of a family that their pods ask for.
func (f HealthFacts) addUnservedNodes(p *Part, earlier causes, demands []demand) {
	pools := f.listPoolsForAnyOwner()
	var unserved groups[pool.Family, demand]
	var explained groups[*Finding, string]
	for _, d := range demands {
		if len(d.selection.Pools) > 0 || len(pool.Select(pools, d.request).Pools) > 0 {
			continue
		}
		if cause := earlier.ofSkipped(d.selection); cause != nil {
			explained.add(cause, d.request.Node.Name)
		} else {
			unserved.add(d.request.Family, d)
		}
	}
	for cause, names := range explained.all {
		cause.affect(names...)
	}
	for family, group := range unserved.all {
		found := Finding{Code: "NoPoolForNode"}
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
		found.Lead, found.Command = forDetails, explainNodeCommand(found.Nodes[0])
		if len(group[0].request.Requested) > 0 {
			found.Next = "Correct the pools that the node's network configuration names, or create or change those pools."
		}
		p.add(found)
	}
}

// listPoolsForAnyOwner leaves out the selectors for namespaces and pods. A pool serves those that it is meant for.
func (f HealthFacts) listPoolsForAnyOwner() []pool.Pool {
	pools := slices.Clone(f.snapshot.value.AllPools())
	for i, p := range pools {
		pools[i].Spec = p.Spec.WithoutOwnerSelectors()
	}
	return pools
}

// canServeByName reports whether pods get an IP if an annotation names a pool or a range. Some clusters have only
// such pods.
func canServeByName(pools []pool.Pool, r pool.Request) bool {
	var names []string
	for _, p := range pools {
		if !slices.Contains(p.RequestedRanges(r.Requested), "") { // The network names other pools, or only a range.
			continue
		}
		names = append(names, p.Name)
		for _, part := range p.Spec.Ranges {
			names = append(names, p.Name+output.Prefixed("/", part.Name))
		}
	}
	r.Requested = names
	return len(names) > 0 && len(pool.Select(pools, r).Pools) > 0
}

// addPoolsOverNodes warns of a pool for routed pods that contains the IP of a node. The collector reserves that
// IP, so the audit is content, but the other machines of the nodes' subnet are unknown to it.
func (f HealthFacts) addPoolsOverNodes(p *Part, demands []demand) {
	isRouted := map[string]bool{}
	for _, d := range demands {
		for _, selected := range d.selection.Pools {
			isRouted[selected.Name] = isRouted[selected.Name] || d.request.NeedGateway
		}
	}
	for _, candidate := range f.snapshot.value.Pools {
		isReported := slices.ContainsFunc(p.findings, func(found *Finding) bool { return found.isOfAudit && slices.Contains(found.Pools, candidate.Name) })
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
			Code: "PoolOverlapsNodes", Pools: []string{candidate.Name},
			Cause:    fmt.Sprintf("Pool %s (%s) overlaps the nodes' subnet, so a pod can get the IP of another machine.", candidate.Name, candidate.Spec.CIDR),
			Evidence: []string{"It contains " + plaintext.FirstFew(inside) + "."},
		})
	}
}

// addFullPart adds the finding about a full pool or range. It is a failure if nodes have no other. The one host of an
// embedded store has no name.
func addFullPart(p *Part, found Finding, starved []string) {
	added := p.add(found)
	if len(starved) > 0 {
		added.State = Failed
		added.affect(slices.DeleteFunc(slices.Clone(starved), func(name string) bool { return name == "" })...)
	}
}

// addPoolsOutsidePodSubnets warns of the pools whose addresses Talos can take for the IPs of its nodes.
func (f HealthFacts) addPoolsOutsidePodSubnets(p *Part, demands []demand) {
	if f.scope != everything { // The pods of the control plane are not read.
		return
	}
	for _, onNodes := range preflight.ListPoolsOnNodes(f.snapshot.value.Pools, len(demands) > 0) {
		for _, found := range f.cluster.CheckPodSubnets([]netip.Prefix{onNodes.Spec.CIDR}) {
			p.add(Finding{Code: string(found.Code), State: Warning, Pools: []string{onNodes.Name}, Cause: "Pool " + onNodes.Name + ": " + found.What, Next: found.Action})
		}
	}
}

// addPoolsInOtherPodCIDR warns of the pools that overlap the pod CIDR of the plugin beside which Allod runs.
func (f HealthFacts) addPoolsInOtherPodCIDR(p *Part) {
	if f.scope != everything || !f.IsBeside() || f.isMigrating.value {
		return
	}
	if f.calicoCIDRs.err != nil {
		p.addUnread("Calico's IPPools", f.calicoCIDRs.err)
		return
	}
	cluster := f.kubeProxy.value.ClusterFacts
	cluster.CalicoCIDRs = f.calicoCIDRs.value
	for _, candidate := range f.snapshot.value.Pools {
		for _, found := range cluster.CheckOtherPodCIDR(candidate) {
			p.add(Finding{Code: string(found.Code), State: Warning, Pools: []string{candidate.Name}, Cause: found.What, Next: found.Action})
		}
	}
}
