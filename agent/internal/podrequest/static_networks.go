// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/annotation"
	"github.com/allod/allod/agent/internal/podnetwork"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/permit"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// This file divides the static addresses of a pod among its secondary networks.

// ReadNetworks returns what each secondary interface of a pod asks of Allod, by the configuration of its network.
func ReadNetworks(ctx context.Context, live LiveReader, pod kube.Meta) (requests []agentapi.AddRequest, _ error) {
	byDefinition := map[string]podnetwork.Network{}
	for _, selected := range pod.Networks {
		n, isRead := byDefinition[selected.Definition()]
		if !isRead {
			config, err := live.NetworkConfig(ctx, selected)
			if err != nil {
				return nil, err
			}
			n = podnetwork.ParseDefinition(config, selected.Name)
			byDefinition[selected.Definition()] = n
		}
		if n.IsServed() {
			n.Request.IfName = selected.Interface
			requests = append(requests, n.Request)
		}
	}
	return requests, nil
}

// selectStatic returns those addresses of a plain annotation that are for the secondary interface of r.
func (s Surroundings) selectStatic(ctx context.Context, r agentapi.AddRequest, pod kube.Meta, all asked[netip.Addr]) (own asked[netip.Addr], _ error) {
	if all.list == nil || len(pod.Networks) < 2 {
		return all, nil
	}
	networks, err := ReadNetworks(ctx, s.Live, pod)
	if apierrors.IsForbidden(err) { // the role is older than the program
		s.Log.WarnContext(ctx, "each network of a pod asks for all its static IPs", "namespace", r.Pod.Namespace, "pod", r.Pod.Name, "err", err)
		return all, nil
	}
	others := listRivals(r, networks, pod)
	if err != nil || len(others) == 0 {
		return all, err
	}
	entries, err := s.Pools.List(ctx, datastore.Query{})
	if err != nil {
		return own, fmt.Errorf("list IP pools: %w", err)
	}
	var pools []pool.Pool
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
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

// listRivals returns the other interfaces to which the plain annotations of the pod apply.
func listRivals(r agentapi.AddRequest, networks []agentapi.AddRequest, pod kube.Meta) []agentapi.AddRequest {
	self := slices.IndexFunc(networks, func(n agentapi.AddRequest) bool { return n.Network == r.Network && n.IfName == r.IfName })
	if self < 0 { // Multus has added a network, and so numbers the interfaces otherwise
		self = slices.IndexFunc(networks, func(n agentapi.AddRequest) bool { return n.Network == r.Network })
	}
	entries, _ := parseNetworkEntries("pod", pod.Annotations) // sourcesOf has reported the errors
	var others []agentapi.AddRequest
	for i, n := range networks {
		if _, hasEntry := entries.find(n.Attachment); i != self && !hasEntry {
			others = append(others, n)
		}
	}
	return others
}

// isForInterface reports whether addr fits r better than all others in its address space.
func isForInterface(addr netip.Addr, r agentapi.AddRequest, others []agentapi.AddRequest, pools []pool.Pool) (bool, error) {
	own := measureFit(addr, r, pools)
	fitsAny, equal := own > outsidePools, ""
	for _, other := range others {
		theirs := measureFit(addr, other, pools)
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
		return false, fmt.Errorf("%s is in no pool of the pod's networks", addr)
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
)

func measureFit(addr netip.Addr, r agentapi.AddRequest, pools []pool.Pool) (best fit) {
	request := permit.Request{Requested: r.Pools6, Use: pool.UseWorkload}
	if addr.Is4() {
		request.Requested = r.Pools4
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

// IsInPoolsOf reports whether addr lies in a pool from which the network of r may take addresses.
func IsInPoolsOf(r agentapi.AddRequest, addr netip.Addr, pools []pool.Pool) bool {
	return measureFit(addr, r, pools) > outsidePools
}
