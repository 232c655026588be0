// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/internal/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// A pod without a sandbox goes on reporting its last address, which another pod may have by now. So a rebuilt record
// may name the wrong one of the two, and so may a restored one. Such a record is disputed. It must stay as it is, until
// the other pod's agent or the collector has handed it over, or the report has ended.

// sighting is a use on any node.
type sighting struct {
	usage.Use
	isGivenUp bool
}

func listSightings(pods []kube.PodState) (all []sighting) {
	for _, p := range pods {
		for _, u := range inuse.OfPod(p, "", "") {
			u.Owner.Node = p.Node
			all = append(all, sighting{u, inuse.HasGivenUp(p, "")})
		}
	}
	return all
}

// disputes reports whether r disputes the record s of its address. A pod without a sandbox disputes none, or the two
// pods could wait for each other.
func (r sighting) disputes(s block.Slot) bool { return !r.isGivenUp && r.Disputes(s) }

// Doubts tells which records of a node may name the wrong pod, without a call to the API server.
type Doubts struct {
	Node, Space string
	Journal     Journal
}

// Has reports whether h rests on a report alone, or may have come back from a backup. It has not if the last thing that
// the journal knows of the address is that the sandbox of h got it.
func (d Doubts) Has(ctx context.Context, h ipam.Holding) bool {
	switch {
	case h.Active.Node != d.Node:
		return false
	case rebuilt.Is(h.Slot):
		return h.Active.ContainerID == ""
	}
	for _, e := range slices.Backward(d.Journal(ctx, []netip.Addr{h.Addr})) {
		if e.AddressSpace == d.Space {
			return e.ContainerID != h.Active.ContainerID || isGivenUp(e)
		}
	}
	return true
}

// disputes tells an agent whether a record is disputed.
type disputes struct {
	others *otherNodes
	doubts Doubts
	search *podSearch
}

// has reports whether another pod may have the address of h. In a large cluster only a read of all pods could tell. So
// there a doubtful record counts as disputed, unless isNeeded says that its pod cannot do with another address.
func (d disputes) has(ctx context.Context, h ipam.Holding, isNeeded bool) (bool, error) {
	unrecorded, err := d.others.findUnrecorded(ctx, h.Block, h.BlockUID)
	switch {
	case err != nil || !d.others.isLarge.Load():
		return slices.Contains(unrecorded, h.Addr), err
	case !d.doubts.Has(ctx, h):
		return false, nil
	case !isNeeded:
		return true, nil
	}
	reporters, err := d.search.findReporters(ctx, h.Addr)
	rivals := slices.DeleteFunc(listSightings(reporters), func(r sighting) bool { return r.Addr != h.Addr || !r.disputes(h.Slot) })
	if err != nil || len(rivals) == 0 {
		return false, err
	}
	elsewhere, err := d.others.cluster.listElsewhere(ctx, []netip.Addr{h.Addr})
	return slices.ContainsFunc(rivals, func(r sighting) bool { return !isProvenElsewhere(r.Use, elsewhere) }), err
}

// mustStay reports whether a record is disputed, or that cannot be told at present. An ordinary record that an ADD has
// written may go, because a free address is withheld. A sticky one would be retained, and its next pod would get it.
func (d disputes) mustStay(ctx context.Context, h ipam.Holding, isNeeded bool) bool {
	if !rebuilt.Is(h.Slot) && !HasStickySandbox(h) {
		return false
	}
	isDisputed, err := d.has(ctx, h, isNeeded)
	return (isDisputed || err != nil) && (rebuilt.Is(h.Slot) || d.doubts.Has(ctx, h))
}

// HasStickySandbox reports whether a DEL would leave h retained for the next pod.
func HasStickySandbox(h ipam.Holding) bool { return h.IsSticky() && h.Active.ContainerID != "" }
