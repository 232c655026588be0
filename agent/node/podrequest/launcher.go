// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// readInstance returns the instance of a launcher, if the decision needs it: because isRequired, or because the pod is
// the target of a migration on a shared segment or with a probe. Otherwise it returns the zero value.
//
// Only with isRequired is a failure an error. A target that is not silenced merely disturbs its guest for a while.
func (rd Reader) readInstance(ctx context.Context, r Request, isRequired bool) (vmipam.Instance, error) {
	switch l := r.Meta.Launcher; {
	case l == nil || rd.Live == nil:
		return vmipam.Instance{}, nil
	case l.MigrationUID != "" && (r.Segment || r.Sent.Probe != nil):
		vmi, err := rd.Live.InstanceWithTaps(ctx, r.Sent.Pod.Namespace, l.VMI)
		if err != nil && vmi.UID == "" && isRequired {
			return vmi, err
		}
		if err != nil && !l.AwaitsGuestOn(r.Sent.IfName, vmi, rd.Node) {
			rd.Log.WarnContext(ctx, "the target of a migration is not silenced, so it may take its guest's traffic until the guest arrives",
				"namespace", r.Sent.Pod.Namespace, "pod", r.Sent.Pod.Name, "err", err)
		}
		return vmi, nil
	case isRequired:
		return rd.Live.Instance(ctx, r.Sent.Pod.Namespace, l.VMI)
	}
	return vmipam.Instance{}, nil
}

// NewReportReader returns the reader of what the source of a migration reports for the interface of r. It is nil if this
// mode cannot list pods, or if the interface is on no shared segment.
func (rd Reader) NewReportReader(r Request) vmipam.ReportReader {
	if rd.ListLaunchers == nil || !r.Segment {
		return nil
	}
	return func(ctx context.Context) ([]netip.Addr, error) { return rd.listReported(ctx, r) }
}

// listReported returns only addresses in the network's pools, because a pod can forge its report. The library then judges
// them as if the pod had named them.
func (rd Reader) listReported(ctx context.Context, r Request) (addrs []netip.Addr, _ error) {
	launchers, err := rd.ListLaunchers(ctx, r.Sent.Pod.Namespace, r.Meta.Launcher.VMIUID)
	if err != nil {
		return nil, err
	}
	pools, err := rd.ListPools(ctx, datastore.Query{MayBeStale: true})
	// Allod gives an address outside the ranges to nobody, so the guest can go on using it.
	isUsable := func(addr netip.Addr) bool {
		isOutside := func(p pool.Pool) bool {
			return p.Spec.AddressSpace == r.AddressSpace && p.Spec.CIDR.Contains(addr) && p.Spec.IsOutsideRanges(addr)
		}
		return r.isInPools(addr, pools) && (r.IsFixed(addr) || !slices.ContainsFunc(pools, isOutside))
	}
	for _, l := range launchers {
		for _, report := range inuse.ListReports(l) {
			if l.Node == r.VMI.Node && guest.MayBeSameLink(report.Pod.IfName, r.Sent.IfName) && isUsable(report.Addr) {
				addrs = append(addrs, report.Addr)
			}
		}
	}
	return addrs, err
}
