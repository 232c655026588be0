// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file asks the ADD's own podrequest.Reader what the interfaces of a pod or a VM would request at a new start.

// interfaceCase is an interface that has addresses.
type interfaceCase struct {
	places     []snapshot.Place
	isAssumed  bool   // the configuration of its network is unknown
	whyUnknown string // what the account may not read, although it decides on the next start; request then rests on an assumption
	request    podrequest.Request
	refusal    string    // why its ADD would fail; request then has only what the plugin sends
	skipped    []Finding // the annotations of the namespace that come to nothing
}

// readInterfaces returns the interfaces that have the places, in order. unread has a finding for what could not be read.
func (k requestCase) readInterfaces(ctx context.Context, live podrequest.LiveReader, namespace string, places []snapshot.Place) (all []interfaceCase, unread []Finding) {
	byName := map[agentapi.Attachment][]snapshot.Place{}
	for _, at := range places {
		o := k.ownerAt(at)
		a := agentapi.Attachment{Network: o.Network, IfName: cmp.Or(o.IfName, vmipam.FirstInterface)}
		byName[a] = append(byName[a], at)
	}
	if len(byName) == 0 {
		return nil, nil
	}
	configured, errNetworks := k.readConfigurations(ctx, live)
	known := knownFacts{LiveReader: live, k: k}
	for a, places := range byName {
		i := interfaceCase{places: places}
		i.request.Sent, i.isAssumed = k.findConfiguration(configured, a, places)
		if i.isAssumed && block.IsRebuilt(places[0].Slot) {
			continue // A record from the pod's status may have the IP of another plugin.
		}
		if i.isAssumed && store.IsForbidden(errNetworks) {
			i.whyUnknown = "this account may not read the NetworkAttachmentDefinitions of its networks"
		}
		known.servesFirst = known.servesFirst || a.IfName == vmipam.FirstInterface
		all = append(all, i)
	}
	slices.SortFunc(all, func(x, y interfaceCase) int {
		return cmp.Or(cmp.Compare(x.request.Sent.IfName, y.request.Sent.IfName), cmp.Compare(x.request.Sent.Network, y.request.Sent.Network))
	})

	var read []interfaceCase
	for _, i := range all {
		sent := i.request.Sent
		sent.Pod = agentapi.Pod{Namespace: namespace, Name: k.name}
		reader := podrequest.Reader{
			Node: cmp.Or(k.pod.Node, k.node.Name), Objects: known, Sandboxes: known, Live: known, ListPools: known.listPools,
			Reservations: knownReservations{all: k.s.In(sent.AddressSpace).Reservations}, Log: slog.New(slog.DiscardHandler),
		}
		var err error
		i.request, err = reader.Read(ctx, sent)
		if coded, isCoded := errors.AsType[*agentapi.Error](err); isCoded && coded.Code == agentapi.CodeBadConfig {
			i.refusal = strings.TrimPrefix(output.OneLine(err), "pod "+namespace+"/"+k.name+": ")
		} else if err != nil {
			unread = append(unread, cannotTell("what interface "+sent.IfName+" asks for", err))
			continue
		}
		if k.lacksLabelsFor(i) {
			i.whyUnknown = "this account may not read the labels of node " + k.node.Name + ", by which a pool selects"
		}
		if errNetworks == nil {
			i.skipped = explainSkippedLANs(i.request, configured)
		}
		read = append(read, i)
	}
	return read, unread
}

// lacksLabelsFor reports whether the next start of an interface depends on labels of its node that could not be read.
func (k requestCase) lacksLabelsFor(i interfaceCase) bool {
	addrs := i.request.ListFixed()
	for _, at := range i.places {
		addrs = append(addrs, at.Addr)
	}
	needsLabels := func(p pool.Pool) bool { return hasNodeSelector(p) && slices.ContainsFunc(addrs, p.Spec.CIDR.Contains) }
	return k.node.Name != "" && k.node.Labels == nil && slices.ContainsFunc(k.s.In(i.request.Sent.AddressSpace).Pools, needsLabels)
}

// readConfigurations returns the requests of those networks of the pod whose configuration is known, also with an error.
func (k requestCase) readConfigurations(ctx context.Context, live podrequest.LiveReader) ([]agentapi.AddRequest, error) {
	networks := slices.Clone(k.pod.Networks)
	for _, first := range k.pod.FirstNetwork {
		first.Interface = vmipam.FirstInterface
		networks = append(networks, first)
	}
	requests, err := podrequest.ReadNetworks(ctx, live, kube.Meta{Networks: networks}) // findConfiguration assumes what is missing
	if len(k.pod.FirstNetwork) == 0 && k.eth0.isServed && k.eth0.Assumed == "" {
		r := k.eth0.request
		r.IfName = vmipam.FirstInterface
		requests = append(requests, r)
	}
	return requests, err
}

// findConfiguration returns what the plugin sends for an interface. If that is unknown, it assumes that the network names
// the pools of the interface's addresses.
func (k requestCase) findConfiguration(configured []agentapi.AddRequest, a agentapi.Attachment, places []snapshot.Place) (r agentapi.AddRequest, isAssumed bool) {
	i := slices.IndexFunc(configured, func(r agentapi.AddRequest) bool { return r.Attachment == a })
	if i < 0 { // Multus has added a network, and so numbers the interfaces otherwise.
		i = slices.IndexFunc(configured, func(r agentapi.AddRequest) bool { return r.Network == a.Network })
	}
	if i >= 0 {
		r = configured[i]
		r.Attachment = a
		return r, false
	}
	r.Attachment, r.AddressSpace = a, places[0].AddressSpace
	for _, at := range places {
		if at.Addr.Is4() {
			r.Num4, r.Pools4 = 1, []string{at.Pool.Name}
		} else {
			r.Num6, r.Pools6 = 1, []string{at.Pool.Name}
		}
	}
	if i := slices.IndexFunc(k.pod.Networks, func(n multus.Network) bool { return n.Interface == a.IfName }); i >= 0 {
		r.Addrs, _ = annotation.Addrs("ips", strings.Join(k.pod.Networks[i].IPs, ",")) // Multus has checked them
	}
	return r, true
}

// listNetworkRows returns the annotations that apply to each interface.
func listNetworkRows(interfaces []interfaceCase) (rows []NetworkRow) {
	for _, i := range interfaces {
		row := NetworkRow{Interface: i.request.Sent.IfName, Network: i.request.Sent.Network, Asks: i.request.DescribeAnnotations()}
		if i.refusal != "" && i.whyUnknown == "" {
			row.Asks = []string{i.refusal}
		} else {
			row.isAssumed = i.isAssumed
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

// knownFacts answers a podrequest.Reader with what explain has read already.
type knownFacts struct {
	podrequest.LiveReader
	k           requestCase
	servesFirst bool // the pod has its first interface from Allod
}

// Pod implements podrequest.ObjectReader. A new start is no migration, even if the present launcher was the target of one.
func (f knownFacts) Pod(context.Context, string, string, string) (kube.Meta, error) {
	pod := f.k.pod
	if pod.Launcher != nil {
		launcher := *pod.Launcher
		launcher.MigrationUID, pod.Launcher = "", &launcher
	}
	return pod, nil
}

// Namespace implements podrequest.ObjectReader.
func (f knownFacts) Namespace(context.Context, string) (kube.Meta, error) { return f.k.ns, nil }

// Node implements podrequest.ObjectReader.
func (f knownFacts) Node(context.Context, string) (kube.Meta, error) {
	return kube.Meta{Labels: f.k.node.Labels}, nil
}

// SandboxHas implements podrequest.Sandboxes, which is asked only about the first interface.
func (f knownFacts) SandboxHas(context.Context, string, string, string) (bool, error) {
	return f.servesFirst, nil
}

// Instance implements podrequest.LiveReader.
func (f knownFacts) Instance(context.Context, string, string) (vmipam.Instance, error) {
	return f.k.vmi, nil
}

func (f knownFacts) listPools(context.Context, datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
	return toEntries(f.k.listPools()), nil
}

// listPools returns all pools. If the labels of the node are unknown, as for a stopped VM, each pool selects it.
func (k requestCase) listPools() []pool.Pool {
	pools := slices.Clone(k.s.AllPools())
	if k.node.Labels == nil {
		for i := range pools {
			pools[i].Spec.NodeSelector = ""
		}
	}
	return pools
}

// knownReservations is a table that can only be listed.
type knownReservations struct {
	datastore.Table[string, pool.Reservation]
	all []pool.Reservation
}

// List implements datastore.Table.
func (t knownReservations) List(context.Context, datastore.Query) ([]datastore.Entry[string, pool.Reservation], error) {
	return toEntries(t.all), nil
}

func toEntries[V any](values []V) (entries []datastore.Entry[string, V]) {
	for _, v := range values {
		entries = append(entries, datastore.Entry[string, V]{Value: v})
	}
	return entries
}
