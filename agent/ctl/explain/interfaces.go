// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/snapshot"
)

// readInterfaces returns the interfaces that have the places, in order. skipped has the annotations of the namespace that come to nothing.
func (k requestCase) readInterfaces(ctx context.Context, live podrequest.LiveReader, places []snapshot.Place) (all []nextstart.Interface, skipped []Finding) {
	if len(places) == 0 {
		return nil, nil
	}
	networks := k.ReadNetworks(ctx, live)
	all = k.ReadInterfaces(ctx, live, networks, places)
	return all, listSkippedLANs(all, networks)
}

// listSkippedLANs calls explainSkippedLANs for each interface, if all networks are known.
func listSkippedLANs(all []nextstart.Interface, networks nextstart.Networks) (skipped []Finding) {
	for _, i := range all {
		if networks.Err == nil {
			skipped = append(skipped, explainSkippedLANs(i.Request, networks.Known)...)
		}
	}
	return skipped
}

// listNetworkRows returns the annotations that apply to each interface.
func listNetworkRows(interfaces []nextstart.Interface) (rows []NetworkRow) {
	for _, i := range interfaces {
		row := NetworkRow{Interface: i.Request.Sent.IfName, Network: i.Request.Sent.Network, Asks: i.Request.DescribeAnnotations()}
		if i.Refusal != "" && i.WhyUnknown == "" {
			row.Asks = []string{i.Refusal}
		} else {
			row.isAssumed = i.IsAssumed
		}
		rows = append(rows, row)
	}
	return rows
}

// explainSkippedLANs returns a finding for each LAN pool that r has left to a network that the pod does not have. Only a
// namespace can have named it, because the same request of a pod fails the ADD.
func explainSkippedLANs(r podrequest.Request, networks []agentapi.AddRequest) (all []Finding) {
	for _, p := range r.LeftToLANs {
		if !podrequest.JoinsLAN(networks, p) {
			all = append(all, Finding{What: "the annotation of namespace " + r.Sent.Pod.Namespace + " is skipped for pool " + p.Name +
				", because " + r.Sent.IfName + " gets no IP of a LAN pool, and no other interface is on that LAN"})
		}
	}
	return all
}
