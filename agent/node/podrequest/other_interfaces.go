// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file tells an ADD what the pod's other secondary interfaces ask for.

// ReadNetworks returns what each secondary interface of a pod asks of Allod, by the configuration of its network.
func ReadNetworks(ctx context.Context, live LiveReader, pod kube.Meta) (requests []agentapi.AddRequest, _ error) {
	if len(pod.Networks) > multus.MaxNetworks {
		return nil, fmt.Errorf("the pod asks for more than %d networks, among which Allod does not divide static or sticky IPs", multus.MaxNetworks)
	}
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
			n.Request.Addrs, _ = annotation.Addrs("ips", strings.Join(selected.IPs, ",")) // Multus has checked them
			requests = append(requests, n.Request)
		}
	}
	return requests, nil
}

// podInterface is the interface of an ADD.
type podInterface struct {
	agentapi.AddRequest // as the plugin has sent it
	ns, pod             kube.Meta
}

// readOthers returns the requests of the other interfaces that are Allod's, and the pools if there are any such.
func (rd Reader) readOthers(ctx context.Context, i podInterface) (others []agentapi.AddRequest, pools []pool.Pool, err error) {
	others, err = ReadNetworks(ctx, rd.Live, i.pod)
	if err != nil {
		return nil, nil, err
	}
	self := slices.IndexFunc(others, func(n agentapi.AddRequest) bool { return n.Network == i.Network && n.IfName == i.IfName })
	if self < 0 && i.IfName != vmipam.FirstInterface { // Multus has added a network, and so numbers the interfaces otherwise
		self = slices.IndexFunc(others, func(n agentapi.AddRequest) bool { return n.Network == i.Network })
	}
	if self >= 0 {
		others = slices.Delete(others, self, self+1)
	}
	if len(others) == 0 {
		return nil, nil, nil
	}
	for n := range others {
		others[n] = i.applyEntry(others[n])
	}
	if pools, err = rd.ListPools(ctx, datastore.Query{}); err != nil {
		return nil, nil, err
	}
	return others, pools, nil
}

// applyEntry returns r with what the pod or its namespace asks for on that network alone. The ADD of r reports any fault.
func (i podInterface) applyEntry(r agentapi.AddRequest) agentapi.AddRequest {
	asks, _ := sourcesOf(r.Attachment, i.ns, i.pod)
	values, _ := slices.DeleteFunc(asks, func(s source) bool { return s.entry == "" }).parseFor(i.Pod.Name, i.pod)
	r, _, _ = values.applyTo(r)
	return r
}

// ListSiblings is the ipam.Sticky.ListSiblings of r. Several NetworkAttachmentDefinitions can have one network's name.
func (rd Reader) ListSiblings(ctx context.Context, r Request, addr netip.Addr) (siblings []string, _ error) {
	i := r.asSent
	if !slices.ContainsFunc(i.pod.Networks, func(n multus.Network) bool { return n.Interface != i.IfName }) {
		return nil, nil
	}
	others, pools, err := rd.readOthers(ctx, i)
	for _, name := range i.listOnSameDefinition() { // its configuration may be unknown
		if !slices.ContainsFunc(others, func(other agentapi.AddRequest) bool { return other.IfName == name }) {
			siblings = append(siblings, name)
		}
	}
	for _, other := range others {
		asks, _ := sourcesOf(other.Attachment, i.ns, i.pod)
		fit := measureFit(addr, serve.RequestOf(other), pools)
		couldGet := (fit != outsidePools && fit != inOtherRange) || asks.hasPlainRequest() // that may override its pools
		if other.Network == i.Network && other.AddressSpace == i.AddressSpace && couldGet {
			siblings = append(siblings, other.IfName)
		}
	}
	return siblings, err
}

// listOnSameDefinition returns the other interfaces with the NetworkAttachmentDefinition of i.
func (i podInterface) listOnSameDefinition() (names []string) {
	all := i.pod.Networks
	self := slices.IndexFunc(all, func(n multus.Network) bool { return n.Interface == i.IfName })
	for _, n := range all {
		if self >= 0 && n.Interface != i.IfName && n.Definition() == all[self].Definition() {
			names = append(names, n.Interface)
		}
	}
	return names
}
