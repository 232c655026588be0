// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/internal/records/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// This file has what the collector's reservation of withheld addresses means for an ADD. The reservation names no pod, so
// an address is exempt for a pod whose own report may be the reason.

// listReserved returns the addresses that the collector withholds. In an agent the cache answers.
func (b *Bookkeeper) listReserved(ctx context.Context) (addrs []netip.Addr, _ error) {
	entries, err := b.Store.Reservations.List(ctx, datastore.Query{MayBeStale: true})
	if err != nil {
		return nil, fmt.Errorf("list IP reservations: %w", err)
	}
	for _, e := range entries {
		addrs = append(addrs, withheld.List([]pool.Reservation{e.Value})...)
	}
	return addrs, nil
}

// checkNotReserved returns errWithheld if the collector withholds one of the addresses from the pod of e.
func (b *Bookkeeper) checkNotReserved(ctx context.Context, e ledger.Entry, addrs ...netip.Addr) error {
	if len(addrs) == 0 {
		return nil
	}
	reserved, err := b.listReserved(ctx)
	for _, addr := range addrs {
		if slices.Contains(reserved, addr) && !b.hasAlready(e, addr) && !slices.Contains(b.listWithheldForPod(ctx, e, reserved), addr) {
			return fmt.Errorf(`%w; "kubectl allod who-has %s" names that pod`, withheldError(addr), addr)
		}
	}
	return err
}

// listWithheldForPod returns those of the reserved addresses that the pod of e reports itself. If an earlier sandbox of the pod has
// the record, the reason is another pod's report. After a failed read nothing is exempt.
func (b *Bookkeeper) listWithheldForPod(ctx context.Context, e ledger.Entry, reserved []netip.Addr) (own []netip.Addr) {
	if len(reserved) == 0 {
		return nil
	}
	pod, err := b.ReadPod(ctx, e.Namespace, e.Pod)
	if err != nil {
		return nil
	}
	isEarlierSandbox := func(o block.Owner) bool { return o.PodUID == e.PodUID && o.ContainerID != e.ContainerID }
	for _, r := range inuse.ListReports(pod) {
		if !slices.Contains(reserved, r.Addr) {
			continue
		}
		if found, err := b.IPAM.Locate(ctx, r.Addr); err == nil && (len(found) == 0 || !slices.ContainsFunc(found[0].Sandboxes(), isEarlierSandbox)) {
			own = append(own, r.Addr)
		}
	}
	return own
}
