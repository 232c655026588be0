// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/internal/ledger"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/podstatus"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/internal/selection"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// This file ends the records that rest on nothing but an annotation, once that is corrected. A pool's activation cannot
// tell a forged address from one on a network that Multus adds to all pods. The pod's author can edit the annotation, so
// the kernel must confirm it. The kernel alone is no proof either, because a driver in user space has no link.

// isUnasked reports whether o is a secondary interface of the pod, which asks neither for it nor for its network.
func isUnasked(pod kube.PodState, o block.Owner) bool {
	isIt := func(n selection.Network) bool { return n.Interface == o.IfName || n.Name == o.Network }
	return pod.Is(o.PodUID) && cmp.Or(o.IfName, podstatus.FirstInterface) != podstatus.FirstInterface && !slices.ContainsFunc(pod.Networks, isIt)
}

// hasWithdrawn reports whether the pod lists its networks without the interface of h. A missing annotation says nothing,
// and one with another address may come from a backup.
func hasWithdrawn(pod kube.PodState, h ipam.Holding) bool {
	isListed := slices.ContainsFunc(pod.Secondary, func(r kubefacts.ReportedAddress) bool {
		return r.Addr == h.Addr || r.Interface == h.Active.IfName || r.Interface == ""
	})
	return pod.HasNetworkStatus && !isListed && isUnasked(pod, h.Active)
}

// isSeenWithout reports whether the kernel shows the pod's network namespace, and no secondary interface with addr.
func (a *adopter) isSeenWithout(pod kube.PodState, addr netip.Addr) bool {
	if len(pod.IPs) == 0 {
		return false
	}
	addrs, err := a.ListAddressesBeside(pod.IPs[0])
	if err != nil || len(addrs) == 0 {
		return false
	}
	if slices.Contains(pod.IPs, addr) { // eth0 has it once, in another address space
		addrs = addrs[slices.Index(addrs, addr)+1:]
	}
	return !slices.Contains(addrs, addr)
}

// listWithdrawn returns the records whose only ground was a report that their pod no longer makes.
func (a *adopter) listWithdrawn(held []ipam.Holding) (withdrawn []ipam.Holding) {
	for _, h := range held {
		hasEntry := func(isUnasked bool) bool {
			return a.Ledger.HasHolder(h.Addr, func(e ledger.Entry) bool { return e.Space == a.name && e.IsUnasked == isUnasked })
		}
		restsOnReport := rebuilt.Is(h.Slot) && !hasEntry(false) && (h.Active.ContainerID == "" || hasEntry(true))
		if !restsOnReport {
			continue
		}
		if pods := a.Host.SelectPods(func(p kube.PodState) bool { return hasWithdrawn(p, h) }); len(pods) > 0 && a.isSeenWithout(pods[0], h.Addr) {
			withdrawn = append(withdrawn, h)
		}
	}
	return withdrawn
}

// endWithdrawn releases these records, and ends their entries.
func (a *adopter) endWithdrawn(ctx context.Context) error {
	for _, h := range a.listWithdrawn(a.space.ListCached()) {
		pod, err := a.Cluster.ReadPod(ctx, h.Active.Namespace, h.Active.Pod) // the watch may be older than the record
		if err != nil {
			return err
		}
		if !hasWithdrawn(pod, h) {
			continue
		}
		if _, err := a.ipam.ReleaseIPs(ctx, []ipam.Release{h.Release()}); err != nil {
			return err
		}
		if err := a.Ledger.End(func(e ledger.Entry) bool { return e.IsUnasked && e.Space == a.name && e.Has(h.Addr) }); err != nil {
			return err
		}
	}
	return nil
}
