// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// FindWithholders returns those pods of o whose reports withhold the address of at, sorted by name. It compares the
// reports with the stored records of these address spaces.
func (l Lookup) FindWithholders(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, at snapshot.Place, spaces []string) (pods []block.Owner, _ error) {
	var reports []withheld.Report
	for p := range l.Used() {
		if p.HostNetwork || !slices.Contains(p.Addrs, at.Addr) {
			continue
		}
		pod, err := c.Reader.ReadPod(ctx, p.Namespace, p.Name)
		if err != nil {
			return nil, err
		}
		for _, r := range inuse.ListReportsToJudge(pod) {
			if r.Addr == at.Addr && !r.IsRecordedIn(at.Slot) {
				r.HasRecord = at.Slot.State == block.Allocated
				reports = append(reports, r)
			}
		}
	}
	reports, err := inuse.CompareElsewhere(ctx, c.Records.Store().Spaces, spaces, reports)
	if err != nil {
		return nil, err
	}
	judge := inuse.Judge{
		Space: at.AddressSpace, Pools: []pool.Pool{at.Pool}, Reservations: s.In(at.AddressSpace).Reservations,
		ReadPod: c.Reader.ReadPod, Networks: newNetworks(ctx, c),
		ReadNode: func(_ context.Context, name string) owner.Presence { return l.Node(name) },
		NamespaceLabels: func(ctx context.Context, name string) map[string]string {
			namespace, _ := c.Reader.Namespace(ctx, name) // without its labels the report counts
			return namespace.Labels
		},
	}
	for _, r := range judge.Select(ctx, reports) {
		pods = append(pods, r.Pod)
	}
	slices.SortFunc(pods, func(x, y block.Owner) int { return strings.Compare(x.PodName(), y.PodName()) })
	return slices.CompactFunc(pods, func(x, y block.Owner) bool { return x.PodUID == y.PodUID }), nil
}

// ExplainWithheld returns the pods because of which an address is withheld, a clause that names them, and what ends the
// wait. o must come from ReadAll, because no selector finds an address of a secondary network.
func (l Lookup) ExplainWithheld(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, at snapshot.Place) (pods []block.Owner, why, advice string) {
	const unknown = "%s is withheld, and the pod that reports it is unknown: %s"
	if l.Unknown != "" {
		return nil, fmt.Sprintf(unknown, at.Addr, l.Unknown), ""
	}
	spaces := append(inuse.ListOtherSpaces(s.AllPools(), at.AddressSpace), at.AddressSpace)
	pods, err := l.FindWithholders(ctx, c, s, at, spaces)
	switch {
	case err != nil:
		return nil, fmt.Sprintf(unknown, at.Addr, err), ""
	case len(pods) == 0:
		return nil, fmt.Sprintf("%s is withheld, although no pod gives a reason for that any more", at.Addr),
			"A running collector ends that within a minute, unless a device or a tunnel has the IP and still lacks its record."
	}
	var names []string
	for _, p := range pods {
		names = append(names, "pod "+p.PodName()+" on node "+p.Node)
	}
	advice = "The IP is withheld " + withheld.DescribeEnd(pods[0].Node) + "."
	if isOnOtherNetwork(ctx, c, at.AddressSpace, pods[0], at.Addr) {
		advice = "The IP is withheld until that pod ends, which has it from another plugin. Keep that plugin out of the pool's IPs; " +
			"or, if its network is isolated from Allod's, use a pool in an address space (docs/pools.md#use-one-subnet-on-separate-networks)."
	}
	return pods, fmt.Sprintf("%s is withheld, because it is reported without a record by %s", at.Addr, strings.Join(names, " and by ")), advice
}
