// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"net/netip"
	"slices"
	"time"

	"go4.org/netipx"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// judgePools checks that the pools are active, have room, and fit the nodes' network configuration.
func judgePools(f HealthFacts, earlier causes) Part {
	if f.snapshot.err != nil {
		return unreadPart(Pools, theRecords, f.snapshot.err)
	}
	s := f.snapshot.value
	p := Part{Name: Pools, State: OK}
	pools := s.AllPools()
	if len(pools) == 0 {
		p.Summary = "none"
		p.add(f.noPoolsFinding())
		return p
	}
	f.addAuditFindings(&p, earlier)

	standings := snapshot.Standings(pools)
	isFull := map[poolPart]bool{}
	var active []ipam.PoolUtilization
	inactive := 0
	for i, u := range snapshot.Gather(s, f.countAddresses) {
		f.addPendingEdit(&p, pools[i])
		standing := standings[u.Name]
		if standing.Serves() {
			active = append(active, u)
			f.addPoolWithoutNodes(&p, pools[i])
			f.addRangesWithoutLabels(&p, pools[i])
			isFull[poolPart{pool: u.Name}] = u.Available.Sign() == 0
			for _, r := range u.Ranges {
				isFull[poolPart{u.Name, r.Range.String()}] = r.Available.Sign() == 0
			}
		}
		if !standing.Intended() {
			inactive++
		}
		if standing.Status == snapshot.NotActivated {
			f.addInactivePool(&p, u.Name)
		}
	}

	if f.nodes.err != nil { // The pools cannot be compared with the nodes. The part Agents says why.
		p.worsen(Unknown)
	}
	demands := f.listDemands()
	starved := f.findIrreplaceablePools(demands, isFull)
	for _, u := range active {
		switch whole := (poolPart{pool: u.Name}); {
		case isFull[whole]:
			addFullPart(&p, f.fullPoolFinding(u), starved[whole])
		case len(u.Ranges) > 0:
			f.addFullRanges(&p, u, starved)
		case percentUsed(u.Usage) >= nearlyFull:
			p.add(f.nearlyFullFinding(u))
		}
	}
	f.addLostRanges(&p)
	f.addSharedPools(&p)
	f.addPoolsWithoutGateway(&p, demands)
	f.addLANPoolsOnPodNetwork(&p, demands)
	f.addUnservedNodes(&p, append(slices.Clone(earlier), &p), demands)
	f.addPoolsOverNodes(&p, demands)
	f.addPoolsOutsidePodSubnets(&p, demands)
	f.addPoolsInOtherPodCIDR(&p)
	for _, space := range s.Spaces() {
		f.addBroadcastUsers(&p, space)
	}
	if f.isEmbedded && len(active) == 0 {
		p.add(Finding{
			Code: "NoActivePool", Cause: "No pool is active, so no container gets an IP.",
			Command: problem.OwnCommand("show"),
		})
	}
	p.Summary = summarizePools(active, len(pools), inactive)
	return p
}

// countAddresses counts the addresses of the pools of one address space, and of their ranges. Where no node reports a
// network, only a refused ADD tells that it cannot use the rest.
func (f HealthFacts) countAddresses(s snapshot.Snapshot) []ipam.PoolUtilization {
	all := poolstate.CountAddresses(s, view.Surroundings{ListNetworks: f.ListNetworks}.FindNetworks).Pools
	refused := f.listFullParts()
	for i, u := range all {
		if refused.isStillFull(poolPart{pool: u.Name}, u.Usage) {
			all[i].Usage = fullness.ReserveRest(u.Usage)
		}
		for j, r := range u.Ranges {
			if refused.isStillFull(poolPart{u.Name, r.Range.String()}, r.Usage) {
				u.Ranges[j].Usage = fullness.ReserveRest(r.Usage)
			}
		}
	}
	return all
}

// ListNetworks returns the secondary networks that the nodes report.
func (f HealthFacts) ListNetworks() []v1alpha1.NetworkReport {
	return nodecheck.ListNetworks(f.reports.value)
}

// nearlyFull is the percentage of used IPs from which status warns. The alert has the same threshold.
const nearlyFull = 90

func summarizePools(active []ipam.PoolUtilization, total, inactive int) string {
	var full, fullRanges, fullest int
	for _, u := range active {
		fullest = max(fullest, percentUsed(u.Usage))
		if u.Available.Sign() == 0 {
			full++
		}
		for _, r := range u.Ranges {
			fullest = max(fullest, percentUsed(r.Usage))
			if r.Available.Sign() == 0 {
				fullRanges++
			}
		}
	}
	switch {
	case full > 0:
		return fmt.Sprintf("%d of %d full", full, total)
	case fullRanges > 0:
		return output.Count(fullRanges, "range") + " full"
	case inactive > 0 || len(active) == 0:
		return fmt.Sprintf("%d of %d not active", total-len(active), total)
	}
	return fmt.Sprintf("%d active, %s%d%% used", len(active), verbFor(len(active), "", "up to "), fullest)
}

// percentUsed returns the share of the usable IPs that are not available, rounded down.
func percentUsed(u pool.Usage) int {
	usable := poolstate.Usable(u)
	if usable.Sign() == 0 {
		return 100
	}
	used := new(big.Int).Sub(usable, u.Available)
	return int(used.Mul(used, big.NewInt(100)).Div(used, usable).Int64())
}

func (f HealthFacts) noPoolsFinding() Finding {
	found := Finding{
		Code: "NoPools", Nodes: namesOf(f.nodes.value),
		Cause: "No IPPool exists, so no pod gets an IP.",
		Next: "Create a pool. With the chart, set the value podCIDR, or read why the Job allod-pools has failed. " +
			"Otherwise check the CIDR in the release's default-pool.yaml and run:", Command: problem.KubectlCommand("apply -f default-pool.yaml"),
	}
	if f.IsBeside() { // That is how the installation begins.
		return Finding{Code: "NoPools", State: Note, Cause: "No IPPool exists yet.", Next: "Apply one for each network that uses Allod, or for LoadBalancer Services."}
	}
	if f.isEmbedded {
		found.Cause = "No IPPool exists, so no container gets an IP."
		found.Next, found.Command = "Create a pool:", problem.OwnCommand("apply -f POOL.yaml")
	}
	return found
}

// addInactivePool reports a pool that has not been activated since its last change.
func (f HealthFacts) addInactivePool(p *Part, name string) {
	if f.isEmbedded { // the audit reports it
		return
	}
	if f.isCollectorDown() { // the collector's finding names the pool
		p.worsen(Failed)
		return
	}
	p.add(Finding{
		Code: "PoolNotActive", Pools: []string{name},
		Cause:   fmt.Sprintf("Pool %s is not active yet. The collector activates a new or changed pool within seconds.", name),
		Command: problem.OwnCommand("apply -f POOL.yaml"),
	})
}

// addPoolWithoutNodes warns of an active pool whose nodeSelector matches no node. The nodes may be yet to come.
func (f HealthFacts) addPoolWithoutNodes(p *Part, active pool.Pool) {
	isSelected := func(n nodeFacts) bool { return active.Excludes(pool.Node{Name: n.name, Labels: n.labels}) == "" }
	if f.nodes.err != nil || len(f.nodes.value) == 0 || f.scope == oneNode || slices.ContainsFunc(f.nodes.value, isSelected) {
		return
	}
	p.add(Finding{
		Code: "PoolSelectsNoNode", Pools: []string{active.Name},
		Cause:   fmt.Sprintf("Pool %s is active, but its nodeSelector %q matches no node.", active.Name, active.Spec.NodeSelector),
		Command: problem.KubectlCommand("get nodes --show-labels"),
	})
}

func showAddressesCommand(poolName string) problem.Command {
	return problem.OwnCommand("show addresses --pool %s", poolName)
}

// fullPoolFinding returns the finding for a pool without a free IP. That is only a warning while nobody needs the
// pool, because an operator may have added another pool for this very reason.
func (f HealthFacts) fullPoolFinding(u ipam.PoolUtilization) Finding {
	found := Finding{
		Code: "PoolFull", Pools: []string{u.Name},
		Cause: fmt.Sprintf("Pool %s is full (%s/%s).", u.Name, u.Allocated, poolstate.Usable(u.Usage)),
		Next:  view.AdviseGrowth(len(u.Ranges)) + ", or see who uses it:", Command: showAddressesCommand(u.Name),
	}
	if poolstate.Usable(u.Usage).Sign() == 0 {
		found.Code, found.Cause = "PoolReserved", fmt.Sprintf("All %s IPs of pool %s (%s) are excluded.", u.Capacity, u.Name, u.CIDR)
		found.Next, found.Command = "", problem.OwnCommand("show reservations")
		s := f.snapshot.value.OfPool(u.Name)
		of, _ := s.Pool(u.Name)
		if reserved := fullness.FindReserved([]pool.Pool{of}, s.Reservations); reserved != nil {
			found.Evidence = []string{sentence(reserved.Error())}
		}
		return f.withUnusedIPs(found, u.Name, u.CIDR.Contains)
	}
	if u.Cooling.Sign() > 0 {
		found.Cause = fmt.Sprintf("Pool %s is full (%s/%s in use, %s in cooldown).", u.Name, u.Allocated, poolstate.Usable(u.Usage), u.Cooling)
	}
	found.Evidence = append(found.Evidence, f.describeUse(u.Name, u.CIDR.Contains, u.Cooling.Sign() > 0)...)
	return f.withUnusedIPs(found, u.Name, u.CIDR.Contains)
}

// withUnusedIPs replaces the advice about a full pool or range if some of its IPs are retained or withheld. The latter count as
// reserved, but the operator must not change that reservation.
func (f HealthFacts) withUnusedIPs(found Finding, poolName string, isCounted func(netip.Addr) bool) Finding {
	var retained []string
	for _, at := range f.snapshot.value.WhereInAllSpaces(func(s block.Slot) bool { return s.Outlives() && len(s.Sandboxes()) == 0 }) {
		if at.Pool.Name == poolName && isCounted(at.Addr) {
			retained = append(retained, at.Addr.String()+" for "+at.Slot.Active.Namespace+"/"+cmp.Or(at.Slot.Active.VM, at.Slot.Active.Pod))
		}
	}
	if len(retained) > 0 {
		found.Evidence = append(found.Evidence, fmt.Sprintf("%d %s retained without a pod: %s.", len(retained), output.IsOrAre(len(retained)), plaintext.FirstFew(retained)))
		found.Next = fmt.Sprintf(`Add addresses, or free a retained IP that is no longer needed with "%s release IP". To list all:`, f.program)
	}
	external := reserve.OfServices(f.snapshot.value.OfPool(poolName).Reservations)
	if i := slices.IndexFunc(external, isCounted); i >= 0 {
		found.Evidence = append(found.Evidence, "Some are external IPs of Services.")
		found.Next, found.Command = "Add addresses, or take them out of those Services. To see the first:", problem.OwnCommand("who-has %s", external[i].String())
	}
	addrs := slices.DeleteFunc(withheld.List(f.snapshot.value.OfPool(poolName).Reservations), func(a netip.Addr) bool { return !isCounted(a) })
	if len(addrs) > 0 {
		found.Evidence = append(found.Evidence, "Allod withholds "+output.Count(len(addrs), "IP")+" that pods report without a record.")
		found.Next, found.Command = "Add addresses, or see which pod reports an IP and what ends the wait:", problem.OwnCommand("who-has %s", addrs[0].String())
	}
	return found
}

// describeUse names the users of some IPs of a pool. If waiting helps, it says first for how long.
func (f HealthFacts) describeUse(poolName string, isCounted func(netip.Addr) bool, awaitsCooldown bool) (evidence []string) {
	users, firstRelease := f.inspectPool(poolName, isCounted)
	if awaitsCooldown {
		free := firstRelease.Add(f.snapshot.value.Settings().IPCooldown)
		evidence = append(evidence, fmt.Sprintf("The first cooldown ends at %s.", output.Time(free)))
	}
	if len(users) > 0 {
		evidence = append(evidence, "Used by "+plaintext.FirstFew(users)+".")
	}
	return evidence
}

// inspectPool returns the users of a pool with their number of IPs, the largest first, and the earliest release of
// an IP that is still in cooldown. It looks only at the IPs for which isCounted is true.
func (f HealthFacts) inspectPool(name string, isCounted func(netip.Addr) bool) (users []string, firstRelease time.Time) {
	s := f.snapshot.value.OfPool(name)
	counts := map[string]int{}
	for _, b := range s.Blocks {
		if of, _ := s.PoolOf(b.Pool, b.CIDR); of.Name != name {
			continue
		}
		for addr, slot := range b.All() {
			switch {
			case !isCounted(addr):
			case slot.State == block.Cooling:
				if firstRelease.IsZero() || slot.Released.Before(firstRelease) {
					firstRelease = slot.Released
				}
			case slot.Active.Namespace != "":
				counts["namespace "+slot.Active.Namespace]++
			case slot.Active.Network != "":
				counts["network "+slot.Active.Network]++
			default:
				counts["nodes and others"]++
			}
		}
	}
	byCount := func(a, b string) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b)) }
	for _, user := range slices.SortedFunc(maps.Keys(counts), byCount) {
		users = append(users, fmt.Sprintf("%s (%d)", user, counts[user]))
	}
	return users, firstRelease
}

func (f HealthFacts) nearlyFullFinding(u ipam.PoolUtilization) Finding {
	return Finding{
		Code: "PoolNearlyFull", Pools: []string{u.Name},
		Cause:   fmt.Sprintf("Pool %s is %d%% full, with %s of %s IPs free.", u.Name, percentUsed(u.Usage), u.Available, poolstate.Usable(u.Usage)),
		Command: showAddressesCommand(u.Name),
	}
}

// addBroadcastUsers warns of pods that have the broadcast address of their pool. No ADD assigns it, but a stored
// record may have it.
func (f HealthFacts) addBroadcastUsers(p *Part, s snapshot.Snapshot) {
	finder := snapshot.NewFinder(s)
	for _, candidate := range s.Pools {
		for _, at := range finder.Find(netipx.PrefixLastIP(candidate.Spec.CIDR)) {
			if at.Slot.State != block.Allocated || at.Pool.Name != candidate.Name || view.WarnOfBroadcast(at) == "" {
				continue
			}
			p.add(Finding{
				Code: "BroadcastInUse", Pools: []string{candidate.Name},
				Cause:    fmt.Sprintf("The broadcast address %s of pool %s is in use, so other pods of the pool may not reach it.", at.Addr, candidate.Name),
				Evidence: []string{"It is allocated to " + at.Slot.DescribeOwner() + "."},
				Command:  problem.OwnCommand("who-has %s", at.Addr.String()),
			})
		}
	}
}
