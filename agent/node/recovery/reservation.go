// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/internal/inuse"
	"github.com/allod/allod/internal/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// This file has what the collector's reservation of withheld addresses means for an ADD. The reservation names no pod, so
// an address is exempt for a pod whose own report may be the reason.

type reservationTable = datastore.Table[string, pool.Reservation]

// listReserved returns the addresses that the collector withholds.
func listReserved(entries []datastore.Entry[string, pool.Reservation]) (addrs []netip.Addr) {
	for _, e := range entries {
		addrs = append(addrs, withheld.List([]pool.Reservation{e.Value})...)
	}
	return addrs
}

// checkNotReserved returns errWithheld if the collector withholds one of the addresses from the applicant.
func (b *Bookkeeper) checkNotReserved(ctx context.Context, addrs ...netip.Addr) error {
	who := b.applicantOf(ctx)
	for _, addr := range addrs {
		if slices.Contains(who.reserved, addr) && !b.hasAlready(who.entry, addr) && !slices.Contains(b.listWithheldForPod(ctx, who), addr) {
			return fmt.Errorf(`%w; "kubectl allod who-has %s" names that pod`, withheldError(addr), addr)
		}
	}
	return nil
}

// listWithheldForPod returns the withheld addresses that the applicant's pod reports itself. If an earlier sandbox of the pod has
// the record, the reason is another pod's report. After a failed read nothing is exempt.
func (b *Bookkeeper) listWithheldForPod(ctx context.Context, who *applicant) (own []netip.Addr) {
	e := who.entry
	if len(who.reserved) == 0 {
		return nil
	}
	pod, err := b.ReadPod(ctx, e.Namespace, e.Pod)
	if err != nil {
		return nil
	}
	isEarlierSandbox := func(o block.Owner) bool { return o.PodUID == e.PodUID && o.ContainerID != e.ContainerID }
	for _, r := range inuse.ListReports(pod) {
		if !slices.Contains(who.reserved, r.Addr) {
			continue
		}
		if found, err := b.IPAM.Locate(ctx, r.Addr); err == nil && (len(found) == 0 || !slices.ContainsFunc(found[0].Sandboxes(), isEarlierSandbox)) {
			own = append(own, r.Addr)
		}
	}
	return own
}

// Supervise returns the store for the libraries that serve a Bookkeeper's ADDs. It tells the Bookkeeper what is withheld,
// without a call of its own. And a pod that finds no other address can get the one that is withheld for its own report.
func Supervise(s datastore.Store) datastore.Store {
	s.Reservations = supervisedTable{s.Reservations}
	return s
}

type supervisedTable struct{ reservationTable }

// List implements datastore.Table.
func (t supervisedTable) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[string, pool.Reservation], error) {
	entries, err := t.reservationTable.List(ctx, q)
	who, ok := ctx.Value(applicantKey{}).(*applicant)
	if !ok || err != nil {
		return entries, err
	}
	if who.reserved = listReserved(entries); len(who.exempt) == 0 {
		return entries, nil
	}
	entries = slices.Clone(entries)
	for i, e := range entries {
		entries[i].Value.CIDRs = slices.DeleteFunc(slices.Clone(e.Value.CIDRs), func(cidr netip.Prefix) bool {
			return slices.Contains(who.exempt, cidr.Addr()) && withheld.IsListedIn(e.Value, cidr.Addr())
		})
	}
	return entries, nil
}
