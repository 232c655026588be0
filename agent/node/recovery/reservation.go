// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// This file has what the collector's reservation of withheld addresses means for an ADD. The reservation names no pod, so
// an address is exempt for a pod whose own report may be the reason.

// listReserved returns the addresses that the collector withholds.
func (rec *Recorder) listReserved(ctx context.Context, q datastore.Query) ([]netip.Addr, error) {
	reservations, err := rec.listReservations(ctx, q)
	return withheld.List(reservations), err
}

func (rec *Recorder) listReservations(ctx context.Context, q datastore.Query) (reservations []pool.Reservation, _ error) {
	entries, err := rec.Store.Reservations.List(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("list IP reservations: %w", err)
	}
	for _, e := range entries {
		reservations = append(reservations, e.Value)
	}
	return reservations, nil
}

// checkNotReserved returns errWithheld if the collector withholds one of the addresses from the applicant. The cache may
// only say that it does not.
func (rec *Recorder) checkNotReserved(ctx context.Context, who Applicant, addrs ...netip.Addr) error {
	if len(addrs) == 0 {
		return nil
	}
	reserved, err := rec.listReserved(ctx, datastore.Query{MayBeStale: true})
	for _, addr := range addrs {
		if !slices.Contains(reserved, addr) || rec.hasAlready(who.entry, addr) || slices.Contains(rec.listWithheldForPod(ctx, who, reserved), addr) {
			continue
		}
		if reserved, err = rec.listReserved(ctx, datastore.Query{}); err != nil {
			return err
		}
		if slices.Contains(reserved, addr) {
			return fmt.Errorf(`%w; "kubectl allod who-has %s" names that pod`, withheldError(addr), addr)
		}
	}
	return err
}

// listWithheldForPod returns those of the reserved addresses that the applicant's pod reports itself, or the source of its
// migration. If an earlier sandbox of the pod has the record, the reason is another pod's report. After a failed read nothing
// is exempt.
func (rec *Recorder) listWithheldForPod(ctx context.Context, who Applicant, reserved []netip.Addr) (own []netip.Addr) {
	if len(reserved) == 0 {
		return nil
	}
	e := who.entry
	isEarlierSandbox := func(o block.Owner) bool { return o.PodUID == e.PodUID && o.ContainerID != e.ContainerID }
	for _, r := range rec.readReportsOf(ctx, who) {
		if !slices.Contains(reserved, r.Addr) {
			continue
		}
		if found, err := rec.IPAM.Locate(ctx, r.Addr); err == nil && (len(found) == 0 || !slices.ContainsFunc(found[0].Sandboxes(), isEarlierSandbox)) {
			own = append(own, r.Addr)
		}
	}
	return own
}

// readReportsOf returns the reports that the applicant has made, as far as they can be read.
func (rec *Recorder) readReportsOf(ctx context.Context, who Applicant) []withheld.Report {
	pod, err := rec.ReadPod(ctx, who.entry.Namespace, who.entry.Pod)
	if err != nil {
		return nil
	}
	reports := inuse.ListReports(pod)
	if !who.awaitsGuest() || rec.ListLaunchers == nil {
		return reports
	}
	launchers, _ := rec.ListLaunchers(ctx, who.entry.Namespace, who.entry.VMIUID)
	for _, l := range launchers {
		reports = append(reports, slices.DeleteFunc(inuse.ListReports(l), func(r withheld.Report) bool { return !who.hasMade(r) })...)
	}
	return reports
}
