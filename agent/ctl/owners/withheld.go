// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/withheld"
	"github.com/allod/allod/ipam/block"
)

// ExplainWithheld returns the pods that report a withheld address without its record, a clause that names them, and
// what ends the wait. o must come from ReadAll, because no selector finds an address of a second network.
func (o Facts) ExplainWithheld(s snapshot.Snapshot, at snapshot.Place) (pods []block.Owner, why, advice string) {
	finder := snapshot.NewFinder(s.In(at.AddressSpace))
	for p := range o.Used() {
		r := withheld.Report{Addr: at.Addr, Pod: block.Owner{Namespace: p.Namespace, Pod: p.Name, PodUID: p.UID, Node: p.Node}}
		isReported := !p.HostNetwork && slices.Contains(p.Addrs, at.Addr)
		if isReported && !r.IsRecordedIn(at.Slot) && !finder.IsOfOtherSpace(at.Addr, r.Pod) {
			pods = append(pods, r.Pod)
		}
	}
	switch {
	case o.Unknown != "":
		return nil, fmt.Sprintf("%s is withheld, and the pod that reports it is unknown: %s", at.Addr, o.Unknown), ""
	case len(pods) == 0:
		return nil, fmt.Sprintf("%s is withheld, although no pod reports it without a record", at.Addr),
			"A running collector ends that within a minute, unless a device or a tunnel has the IP and still lacks its record."
	}
	slices.SortFunc(pods, func(x, y block.Owner) int { return strings.Compare(x.PodName(), y.PodName()) })
	var names []string
	for _, p := range pods {
		names = append(names, "pod "+p.PodName()+" on node "+p.Node)
	}
	return pods, fmt.Sprintf("%s is withheld, because it is reported without a record by %s", at.Addr, strings.Join(names, " and by ")),
		"The IP is withheld " + withheld.DescribeEnd(pods[0].Node) + "."
}
