// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file finds the addresses that are reserved for the MAC address of an interface.

// FindMAC returns the MAC address by which an interface finds its reservation, or "". vmi is zero unless the pod is a launcher.
func FindMAC(ifName string, pod kube.Meta, vmi vmipam.Instance) string {
	var text string
	switch i := slices.IndexFunc(pod.Networks, func(n multus.Network) bool { return n.Interface == ifName }); {
	case vmi.UID != "":
		text = vmi.MACs[ifName]
	case ifName == vmipam.FirstInterface && len(pod.FirstNetwork) > 0:
		text = pod.FirstNetwork[0].MAC
	case i >= 0:
		text = pod.Networks[i].MAC
	}
	mac, _ := pool.ParseMAC(text) // KubeVirt and Multus refuse a malformed one
	return mac
}

// listMACReservations returns the reservations, or nil if none can be for the MAC address of r.
func (rd Reader) listMACReservations(ctx context.Context, r Request) ([]pool.Reservation, error) {
	mayHaveMAC := r.Meta.Launcher != nil || FindMAC(r.Sent.IfName, r.Meta, vmipam.Instance{}) != ""
	if rd.Reservations == nil || !mayHaveMAC {
		return nil, nil
	}
	entries, err := rd.Reservations.List(ctx, datastore.Query{MayBeStale: true})
	if err != nil {
		return nil, fmt.Errorf("list IP reservations: %w", err)
	}
	if reservations := valuesOf(entries); pool.HasMACReservations(reservations) {
		return reservations, nil
	}
	return nil, nil
}

// HasReservation reports whether addr is reserved for the MAC address of r, also if r names that address itself. It is false if
// the reservations cannot be read.
func (rd Reader) HasReservation(ctx context.Context, r Request, addr netip.Addr) bool {
	reservations, _ := rd.listMACReservations(ctx, r)
	return slices.ContainsFunc(pool.ListEntriesOfMAC(reservations, r.MAC), func(e pool.MACEntry) bool { return e.Addr == addr })
}

// describeReserved adds the conflicts to the entries of a MAC address in the pools of one network.
func describeReserved(reservations []pool.Reservation, entries []pool.MACEntry) (reserved []choice.Reservation) {
	for _, e := range entries {
		other, _ := pool.FindOtherMAC(reservations, e.Addr, e.MAC)
		reserved = append(reserved, choice.Reservation{Addr: e.Addr, Conflict: pool.CheckNoMACConflict(e, other)})
	}
	return reserved
}

// listReservedForSiblings returns the addresses in the pools of r that the pod's other interfaces get by their MAC
// reservations. It reads the definition of another network only if there is such an address.
func (rd Reader) listReservedForSiblings(ctx context.Context, r Request, reservations []pool.Reservation) (addrs []netip.Prefix, _ error) {
	for _, sibling := range r.Meta.Networks {
		entries := pool.ListEntriesOfMAC(reservations, FindMAC(sibling.Interface, r.Meta, r.VMI))
		if len(entries) == 0 || sibling.Interface == r.Sent.IfName || !r.OutlivesPod() {
			continue
		}
		pools, err := rd.ListPools(ctx, datastore.Query{MayBeStale: true})
		if err != nil {
			return nil, err
		}
		pools = r.dropExcluded(pools) // The usual VM must not pay a read for the pool of its LAN.
		if r.Sent.IfName == vmipam.FirstInterface && len(r.ListPools()) == 0 {
			pools = slices.DeleteFunc(slices.Clone(pools), func(p pool.Pool) bool { return p.Spec.AssignmentMode == pool.Manual })
		}
		entries = slices.DeleteFunc(entries, func(e pool.MACEntry) bool { return !r.isInPools(e.Addr, pools) })
		if len(entries) > 0 && !slices.Contains(r.asSent.listOnSameDefinition(), sibling.Interface) {
			// After a failed read the interface keeps its address, and the sibling's ADD reports the error.
			theirs, _ := ReadNetworks(ctx, rd.Live, kube.Meta{Networks: []multus.Network{sibling}})
			entries = slices.DeleteFunc(entries, func(e pool.MACEntry) bool {
				return len(theirs) == 0 || !IsInPoolsOf(serve.RequestOf(theirs[0]), e.Addr, pools)
			})
		}
		for _, e := range entries {
			addrs = append(addrs, netip.PrefixFrom(e.Addr, e.Addr.BitLen()))
		}
	}
	return addrs, nil
}

// warnOfUnusedReservation logs that r asks for no address of its MAC reservation, unless it names its addresses itself.
func (rd Reader) warnOfUnusedReservation(ctx context.Context, r Request, reservations []pool.Reservation, onNetwork []pool.MACEntry) {
	entries := pool.ListEntriesOfMAC(reservations, r.MAC)
	if len(entries) == 0 || len(r.Fixed) > 0 {
		return
	}
	why := errors.New("none is in a pool of the interface's network")
	for _, reserved := range describeReserved(reservations, onNetwork) {
		why = cmp.Or(reserved.Conflict, why)
	}
	rd.Log.WarnContext(ctx, "an interface gets no IP address of its MAC reservation", "namespace", r.Sent.Pod.Namespace, "pod", r.Sent.Pod.Name,
		"interface", r.Sent.IfName, "reservation", entries[0].String(), "err", why)
}

// selectOnNetwork returns the entries that lie in the pools of r. A pool counts if its selectors admit the pod, also
// while it cannot serve. Whatever stands in the way then fails the ADD, as for any static address, because a guest that
// has its reserved IP must not get another one in silence.
//
// An entry that excludes the pod's namespace fails the ADD in that way too, whatever namespaces its pool selects. Such entries
// come last, because the namespace may have a reservation of its own for the same MAC address.
func (rd Reader) selectOnNetwork(ctx context.Context, r Request, entries []pool.MACEntry) ([]pool.MACEntry, error) {
	if len(entries) == 0 || len(r.Fixed) > 0 { // named addresses win, so the pools need not be read
		return nil, nil
	}
	pools, err := rd.ListPools(ctx, datastore.Query{MayBeStale: true})
	if err != nil {
		return nil, err
	}
	r.Node = pool.Node{Name: rd.Node, Labels: map[string]string{}}
	if slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.Spec.NodeSelector != "" }) {
		labels, err := rd.NodeLabels(ctx)
		if err != nil {
			return nil, err
		}
		maps.Copy(r.Node.Labels, labels)
	}
	pools = r.dropExcluded(pools)
	var admitting, excluding []pool.MACEntry
	for _, e := range entries {
		family := pool.FamilyOf(e.Addr)
		request := r.ToSelect(family)
		request.Link = pool.Link{} // A pool that the link cannot use is such an obstacle.
		isOnNetwork := hasPoolFor(e.Addr, pools, request) || hasPoolFor(e.Addr, changeEach(pools, withoutObstacles), request)
		switch isExcluded := e.ExcludesNamespace(r.Namespace) != ""; {
		case r.Of(family).Count == 0:
		case isExcluded && (isOnNetwork || hasPoolFor(e.Addr, changeEach(pools, openToAllNamespaces), request)):
			excluding = append(excluding, e)
		case isOnNetwork:
			admitting = append(admitting, e)
		}
	}
	return append(admitting, excluding...), nil
}

// hasPoolFor reports whether addr lies in a pool that would serve the request with an automatic address, or with addr, once it is active.
// Each pool that the request names is judged alone and under its present name, because during a rename one of the two names
// is that of a pool which loses the overlap, or which is gone.
func hasPoolFor(addr netip.Addr, pools []pool.Pool, request pool.Request) bool {
	if len(request.Requested) == 0 {
		return isInSelectedPool(addr, pools, request)
	}
	for _, want := range request.Requested {
		_, rangeName := pool.SplitReference(want)
		for _, p := range pool.FindMeant(pools, want) {
			request.Requested = []string{strings.TrimSuffix(p.Name+"/"+rangeName, "/")}
			if isInSelectedPool(addr, []pool.Pool{p}, request) {
				return true
			}
		}
	}
	return false
}

func isInSelectedPool(addr netip.Addr, pools []pool.Pool, request pool.Request) bool {
	pools = changeEach(pools, AsActive)
	serving := pool.Select(pools, request).Pools
	request.Addr, request.Requested = addr, pool.WithoutRanges(request.Requested)
	serving = append(serving, pool.Select(pools, request).Pools...)
	return slices.ContainsFunc(serving, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(addr) })
}

func changeEach(pools []pool.Pool, change func(pool.Pool) pool.Pool) []pool.Pool {
	changed := make([]pool.Pool, len(pools))
	for i, p := range pools {
		changed[i] = change(p)
	}
	return changed
}

func openToAllNamespaces(p pool.Pool) pool.Pool {
	p = withoutObstacles(p)
	p.Spec.NamespaceSelector = ""
	return p
}

// withoutObstacles returns p as if it were enabled and not being deleted, and the collector had activated its last edit.
func withoutObstacles(p pool.Pool) pool.Pool {
	if p.Edit != nil {
		p = p.WithSpec(p.Edit.Spec)
	}
	p.Spec.Disabled, p.Deleting = false, false
	return p
}

// AsActive returns p as it will be once the collector has activated it.
func AsActive(p pool.Pool) pool.Pool {
	p.Status = pool.Status{Finalizer: true, Allocatable: true, Reason: pool.ReasonOK, ObservedGeneration: p.Generation}
	return p
}
