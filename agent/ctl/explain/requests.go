// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// requestCase compares what the annotations of a pod ask for with what the pod has got.
type requestCase struct {
	nextstart.Pod
	reportedMACs map[string]string // by interface; none for a launcher, whose guest can have others
}

// listPlaces returns the addresses of the pod.
func (k requestCase) listPlaces() []snapshot.Place {
	return k.Records.WhereInAllSpaces(func(s block.Slot) bool {
		return s.State == block.Allocated && (k.Is(s.Active) || k.Is(s.Alternate))
	})
}

// findInterfaces returns the interfaces on which the pod has addresses, in order, and the interface of each address.
func (k requestCase) findInterfaces() (joined []agentapi.Attachment, of map[netip.Addr]agentapi.Attachment) {
	of = map[netip.Addr]agentapi.Attachment{}
	for _, at := range k.listPlaces() {
		o := k.OwnerAt(at)
		of[at.Addr] = agentapi.Attachment{Network: o.Network, IfName: o.IfName}
		if !slices.Contains(joined, of[at.Addr]) {
			joined = append(joined, of[at.Addr])
		}
	}
	slices.SortFunc(joined, func(x, y agentapi.Attachment) int { return cmp.Compare(x.IfName, y.IfName) })
	return joined, of
}

// explainOccupied names the other pods that have the static IPs of a pod. Its ADD may be waiting for them.
func (k requestCase) explainOccupied(static []podrequest.StaticRequest) (all findings) {
	for _, asked := range static {
		for _, at := range k.Records.FindInAllSpaces(asked.Addr) {
			if holders := at.Slot.Sandboxes(); len(holders) > 0 && !slices.ContainsFunc(holders, k.Is) {
				all.addAll(Finding{
					What:   fmt.Sprintf("pod %s still has %s%s, which %s asks for", holders[0].PodName(), asked.Addr, output.InSpace(at.AddressSpace), asked.By),
					Action: "If that pod is being deleted, this one waits for its end. To see its state:", Command: problem.OwnCommand("who-has %s", asked.Addr.String()),
				})
			}
		}
	}
	return all
}

// explainIneffective returns a finding for each request that has no effect, or whose address does not fit its network.
func (k requestCase) explainIneffective(ctx context.Context, live podrequest.LiveReader) (all findings) {
	joined, interfaceOf := k.findInterfaces()
	if len(joined) == 0 {
		return nil // the pod has not started, or not on a network of Allod
	}
	if unused := podrequest.ListUnusedEntries(joined, k.NamespaceMeta, k.Meta); len(unused) > 0 {
		var names []string
		for _, a := range joined {
			names = append(names, fmt.Sprintf("%q", a.Network))
		}
		all.add("these entries have no effect, because no interface of the pod is on their network: "+strings.Join(unused, ", "),
			"Each key must be the name in the network's CNI configuration: "+strings.Join(slices.Compact(names), ", ")+".")
	}
	static := podrequest.ListAllStatic(k.Name, k.Meta)
	if len(static) == 0 {
		return all
	}
	networks, err := podrequest.ReadNetworks(ctx, live, k.Meta)
	if err != nil {
		all.add("whether the static IPs fit their networks is unknown: "+output.OneLine(err), "")
	}
	for _, asked := range static {
		on, hasGot := interfaceOf[asked.Addr]
		i := slices.IndexFunc(networks, func(n agentapi.AddRequest) bool { return n.Attachment == on })
		switch {
		case !hasGot:
			all.add(fmt.Sprintf("no interface has got %s, which %s asks for", asked.Addr, asked.By),
				"An annotation counts when the pod starts, and an entry for a network replaces all other annotations there. Correct it, and restart the pod or the VM.")
		case i >= 0 && !podrequest.IsInPoolsOf(serve.RequestOf(networks[i]), asked.Addr, k.Records.AllPools()):
			all.add(fmt.Sprintf("%s is outside the pools of network %q, so it may not work on %s", asked.Addr, on.Network, on.IfName),
				"Choose an IP of "+strings.Join(networks[i].ListPools(), ", ")+" in "+asked.By+".")
		}
	}
	return all
}
