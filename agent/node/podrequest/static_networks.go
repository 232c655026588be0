// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/pool"
)

// This file divides the static addresses of a pod among its secondary networks.

// selectStatic returns those addresses of a plain annotation that are for the secondary interface i.
func (rd Reader) selectStatic(ctx context.Context, i podInterface, all asked[netip.Addr]) (own asked[netip.Addr], _ error) {
	if all.list == nil || len(i.pod.Networks) < 2 {
		return all, nil
	}
	others, pools, err := rd.readOthers(ctx, i)
	entries, _ := parseNetworkEntries("pod", i.pod.Annotations) // sourcesOf has reported the errors
	others = slices.DeleteFunc(others, func(r agentapi.AddRequest) bool {
		_, hasEntry := entries.find(r.Attachment)
		return hasEntry
	})
	if len(others) == 0 {
		return all, err
	}
	r := i.applyEntry(i.AddRequest)
	for _, addr := range all.list {
		isOwn, err := isForInterface(addr, r, others, pools)
		if err != nil {
			return own, badAnnotationError(r.Pod, fmt.Errorf("%s: %w; correct the IP, or choose its network with %s", all.by, err, annotation.NetworksKey))
		}
		if isOwn {
			own.list, own.by = append(own.list, addr), all.by
		}
	}
	return own, nil
}

// isForInterface reports whether addr fits r better than all others in its address space.
func isForInterface(addr netip.Addr, r agentapi.AddRequest, others []agentapi.AddRequest, pools []pool.Pool) (bool, error) {
	own := measureFit(addr, serve.RequestOf(r), pools)
	fitsAny, equal := own > outsidePools, ""
	for _, other := range others {
		theirs := measureFit(addr, serve.RequestOf(other), pools)
		fitsAny = fitsAny || theirs > outsidePools
		switch {
		case other.AddressSpace != r.AddressSpace || theirs == outsidePools:
		case theirs > own:
			return false, nil
		case theirs == own:
			equal = fmt.Sprintf("%s (network %q)", other.IfName, other.Network)
		}
	}
	switch {
	case !fitsAny:
		return false, fmt.Errorf("%s is in no pool from which one of the pod's networks chooses an %s address", addr, pool.FamilyOf(addr))
	case equal != "":
		return false, fmt.Errorf("%s is in the pools of both %s (network %q) and %s", addr, r.IfName, r.Network, equal)
	}
	return own > outsidePools, nil
}

// fit says how clearly an address belongs to a network.
type fit uint8

const (
	outsidePools fit = iota
	inAnyPool        // the network names no pool
	inOtherRange     // of a pool of which the network names a range
	inNamedPool
	inOwnList // the interface names its addresses itself
)

func measureFit(addr netip.Addr, r choice.Request, pools []pool.Pool) (best fit) {
	request, count := r.ToPermit(pool.FamilyOf(addr)), r.Of(pool.FamilyOf(addr)).Count
	switch {
	case r.IsFixed(addr):
		return inOwnList
	case len(r.Fixed) > 0, count+len(request.Requested) == 0: // it wants other addresses, or none of this family
		return outsidePools
	}
	for _, p := range pools {
		if p.Spec.AddressSpace != r.AddressSpace || !p.Spec.CIDR.Contains(addr) {
			continue
		}
		switch cause := request.Judge(p, addr, permit.Kept).Cause; {
		case len(request.Requested) == 0:
			best = max(best, inAnyPool)
		case cause == permit.OtherRange:
			best = max(best, inOtherRange)
		case cause != permit.OtherPool:
			best = inNamedPool
		}
	}
	return best
}

// IsInPoolsOf reports whether addr lies in a pool from which the network of r takes addresses.
func IsInPoolsOf(r choice.Request, addr netip.Addr, pools []pool.Pool) bool {
	r.V4.Count, r.V6.Count = 1, 1 // a static address needs no request for its family
	return measureFit(addr, r, pools) > outsidePools
}
