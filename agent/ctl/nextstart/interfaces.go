// SPDX-License-Identifier: Apache-2.0

// Package nextstart says what the interfaces of a pod or a VM would get at a new start. It asks the rules of the ADD,
// podrequest.Reader and choice.Decide, so that status and explain agree with the ADD and with each other.
package nextstart

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// Pod is a pod, or the launcher that a stopped VM would get, with what its ADDs would read.
type Pod struct {
	Records             snapshot.Snapshot
	Namespace, Name     string
	NamespaceMeta, Meta kube.Meta
	Node                pool.Node       // without a name for a stopped VM, and without labels if the account may not read them
	VMI                 vmipam.Instance // zero unless it has been read
	// PodNetwork is what the node's pod network asks of Allod. It is nil if that is unknown, or another plugin's.
	PodNetwork *agentapi.AddRequest
}

// Is reports whether o is the pod. A DRA device is not, because no annotation applies to it.
func (p Pod) Is(o block.Owner) bool { return p.Meta.Is(o.PodUID) && o.Claim == "" }

// OwnerAt returns the pod as it is recorded for one of its addresses.
func (p Pod) OwnerAt(at snapshot.Place) block.Owner {
	if p.Is(at.Slot.Alternate) {
		return at.Slot.Alternate
	}
	return at.Slot.Active
}

// NameInterface returns the name by which the author of the pod or the VM knows a link.
func (p Pod) NameInterface(link string) string { return cmp.Or(p.VMI.InterfaceNames[link], link) }

// Interface is an interface that Allod serves.
type Interface struct {
	Places    []snapshot.Place
	IsAssumed bool // the configuration of its network is unknown
	// WhyUnknown says what could not be read, although it decides on the next start. Request then rests on an assumption.
	WhyUnknown string
	Request    podrequest.Request
	Refusal    string // why its ADD would fail; Request then has only what the plugin sends

	inherited []netip.Addr // its reserved IPs that a deleted VM has, and that its ADD takes over
}

// ReadInterfaces returns the interfaces that have the places, in order.
func (p Pod) ReadInterfaces(ctx context.Context, live podrequest.LiveReader, networks Networks, places []snapshot.Place) []Interface {
	return p.readRequests(ctx, live, p.listInterfaces(networks, places))
}

// ReadAllInterfaces is like [Pod.ReadInterfaces], and adds the interfaces that have no address yet.
func (p Pod) ReadAllInterfaces(ctx context.Context, live podrequest.LiveReader, networks Networks, places []snapshot.Place) []Interface {
	all := p.listInterfaces(networks, places)
	for _, sent := range networks.Known {
		if !slices.ContainsFunc(all, func(i Interface) bool { return i.Request.Sent.Attachment == sent.Attachment }) {
			var i Interface
			i.Request.Sent = sent
			all = append(all, i)
		}
	}
	for _, link := range p.listLinks() {
		if networks.Err != nil && !slices.ContainsFunc(all, func(i Interface) bool { return i.Request.Sent.IfName == link }) {
			i := Interface{IsAssumed: true, WhyUnknown: networks.describeErr()}
			i.Request.Sent.IfName = link
			all = append(all, i)
		}
	}
	return p.readRequests(ctx, live, all)
}

// listLinks returns the links that the pod asks Multus for.
func (p Pod) listLinks() (links []string) {
	if len(p.Meta.FirstNetwork) > 0 {
		links = append(links, vmipam.FirstInterface)
	}
	for _, n := range p.Meta.Networks {
		links = append(links, n.Interface)
	}
	return links
}

// listInterfaces returns the interfaces that have the places. Their requests have only what the plugin sends.
func (p Pod) listInterfaces(networks Networks, places []snapshot.Place) (all []Interface) {
	byName := map[agentapi.Attachment][]snapshot.Place{}
	for _, at := range places {
		o := p.OwnerAt(at)
		a := agentapi.Attachment{Network: o.Network, IfName: cmp.Or(o.IfName, vmipam.FirstInterface)}
		byName[a] = append(byName[a], at)
	}
	for a, places := range byName {
		i := Interface{Places: places}
		i.Request.Sent, i.IsAssumed = p.findConfiguration(networks.Known, a, places)
		if i.IsAssumed && block.IsRebuilt(places[0].Slot) {
			continue // A record from the pod's status may have the IP of another plugin.
		}
		if i.IsAssumed && store.IsForbidden(networks.Err) {
			i.WhyUnknown = networks.describeErr()
		}
		all = append(all, i)
	}
	return all
}

// readRequests completes the requests, and sorts the interfaces.
func (p Pod) readRequests(ctx context.Context, live podrequest.LiveReader, all []Interface) []Interface {
	known := knownFacts{LiveReader: live, pod: p}
	known.servesFirst = slices.ContainsFunc(all, func(i Interface) bool { return i.Request.Sent.IfName == vmipam.FirstInterface })
	slices.SortFunc(all, func(x, y Interface) int {
		return cmp.Or(cmp.Compare(x.Request.Sent.IfName, y.Request.Sent.IfName), cmp.Compare(x.Request.Sent.Network, y.Request.Sent.Network))
	})
	for n := range all {
		all[n].readRequest(ctx, known)
		all[n].inherited = p.readInherited(ctx, live, all[n])
	}
	return all
}

// readRequest completes the request of i, which has only what the plugin sends.
func (i *Interface) readRequest(ctx context.Context, known knownFacts) {
	p, sent := known.pod, i.Request.Sent
	sent.Pod = agentapi.Pod{Namespace: p.Namespace, Name: p.Name}
	reader := podrequest.Reader{
		Node: cmp.Or(p.Meta.Node, p.Node.Name), Objects: known, Sandboxes: known, Live: known, ListPools: known.listPools,
		Reservations: knownReservations{all: p.Records.In(sent.AddressSpace).Reservations}, Log: slog.New(slog.DiscardHandler),
	}
	var err error
	i.Request, err = reader.Read(ctx, sent)
	switch coded, isCoded := errors.AsType[*agentapi.Error](err); {
	case isCoded && coded.Code == agentapi.CodeBadConfig:
		i.Refusal = strings.TrimPrefix(output.OneLine(err), "pod "+p.Namespace+"/"+p.Name+": ")
	case err != nil:
		i.WhyUnknown = "its request cannot be read: " + output.OneLine(err)
	}
	if p.lacksLabelsFor(*i) {
		i.WhyUnknown = "this account may not read the labels of node " + p.Node.Name + ", by which a pool selects"
	}
}

// readInherited returns the reserved IPs of an interface that are recorded for a deleted VM, and for no sandbox.
func (p Pod) readInherited(ctx context.Context, live podrequest.LiveReader, i Interface) (addrs []netip.Addr) {
	for _, ip := range i.Request.Fixed {
		if ip.Source != choice.Reserved || slices.ContainsFunc(i.Places, func(at snapshot.Place) bool { return at.Addr == ip.Addr }) {
			continue
		}
		holder := p.Records.In(i.Request.AddressSpace).Find(ip.Addr)[0].Slot
		if holder.State != block.Allocated || !holder.OfVM() || len(holder.Sandboxes()) > 0 {
			continue
		}
		if vm, err := live.ReadVMOf(ctx, ip.Addr, holder); err == nil && vm == owner.Absent {
			addrs = append(addrs, ip.Addr)
		}
	}
	return addrs
}

// lacksLabelsFor reports whether the next start of an interface depends on labels of its node that could not be read.
func (p Pod) lacksLabelsFor(i Interface) bool {
	addrs := i.Request.ListFixed()
	for _, at := range i.Places {
		addrs = append(addrs, at.Addr)
	}
	needsLabels := func(of pool.Pool) bool {
		return of.Spec.NodeSelector != "" && slices.ContainsFunc(addrs, of.Spec.CIDR.Contains)
	}
	return p.Node.Name != "" && p.Node.Labels == nil && slices.ContainsFunc(p.Records.In(i.Request.Sent.AddressSpace).Pools, needsLabels)
}

// Networks are the networks of a pod that Allod serves.
type Networks struct {
	Known []agentapi.AddRequest // what the plugin sends for each interface
	Err   error                 // why the configuration of others is unknown
}

func (n Networks) describeErr() string {
	if store.IsForbidden(n.Err) {
		return "this account may not read the NetworkAttachmentDefinitions of its networks"
	}
	return "its networks cannot be read: " + output.OneLine(n.Err)
}

// ReadNetworks reads the configurations of the pod's networks.
func (p Pod) ReadNetworks(ctx context.Context, live podrequest.LiveReader) Networks {
	networks := slices.Clone(p.Meta.Networks)
	for _, first := range p.Meta.FirstNetwork {
		first.Interface = vmipam.FirstInterface
		networks = append(networks, first)
	}
	requests, err := podrequest.ReadNetworks(ctx, live, kube.Meta{Networks: networks}) // findConfiguration assumes what is missing
	if len(p.Meta.FirstNetwork) == 0 && p.PodNetwork != nil {
		r := *p.PodNetwork
		r.IfName = vmipam.FirstInterface
		requests = append(requests, r)
	}
	return Networks{requests, err}
}

// findConfiguration returns what the plugin sends for an interface. If that is unknown, it assumes that the network names
// the pools of the interface's addresses.
func (p Pod) findConfiguration(configured []agentapi.AddRequest, a agentapi.Attachment, places []snapshot.Place) (r agentapi.AddRequest, isAssumed bool) {
	i := slices.IndexFunc(configured, func(r agentapi.AddRequest) bool { return r.Attachment == a })
	if i < 0 { // Multus has added a network, and so numbers the interfaces otherwise.
		i = slices.IndexFunc(configured, func(r agentapi.AddRequest) bool { return r.Network == a.Network })
	}
	if i >= 0 {
		r = configured[i]
		r.Attachment = a
		return r, false
	}
	i = slices.IndexFunc(configured, func(r agentapi.AddRequest) bool { return r.IfName == a.IfName })
	if isStoppedVM := places[0].Slot.OfVM() && len(places[0].Slot.Sandboxes()) == 0; isStoppedVM && i >= 0 {
		return configured[i], false // The template has moved the interface to another network.
	}
	r.Attachment, r.AddressSpace = a, places[0].AddressSpace
	for _, at := range places {
		if at.Addr.Is4() {
			r.Num4, r.Pools4 = 1, []string{at.Pool.Name}
		} else {
			r.Num6, r.Pools6 = 1, []string{at.Pool.Name}
		}
	}
	if i := slices.IndexFunc(p.Meta.Networks, func(n multus.Network) bool { return n.Interface == a.IfName }); i >= 0 {
		r.Addrs, _ = annotation.Addrs("ips", strings.Join(p.Meta.Networks[i].IPs, ",")) // Multus has checked them
	}
	return r, true
}
