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
	case l.MigrationUID != "" && (r.Segment || r.Probe != nil):
		vmi, err := rd.Live.InstanceWithTaps(ctx, r.Pod.Namespace, l.VMI)
		if err != nil && vmi.UID == "" && isRequired {
			return vmi, err
		}
		if err != nil && !l.AwaitsGuestOn(r.IfName, vmi, rd.Node) {
			rd.Log.WarnContext(ctx, "the target of a migration is not silenced, so it may take its guest's traffic until the guest arrives",
				"namespace", r.Pod.Namespace, "pod", r.Pod.Name, "err", err)
		}
		return vmi, nil
	case isRequired:
		return rd.Live.Instance(ctx, r.Pod.Namespace, l.VMI)
	}
	return vmipam.Instance{}, nil
}

// ListGuestAddrs is the ipam.AttachRequest.ListGuestAddrs of a migration's target. A pod can forge its report. So it returns
// only addresses in the network's pools, which the library then judges as if the pod had named them.
func (rd Reader) ListGuestAddrs(ctx context.Context, r Request) (addrs []netip.Addr, _ error) {
	if rd.ListLaunchers == nil || !r.Segment || (len(r.Addrs) > 0 && !r.IsReservedForMAC) {
		return nil, nil
	}
	launchers, err := rd.ListLaunchers(ctx, r.Pod.Namespace, r.Meta.Launcher.VMIUID)
	if err != nil {
		return nil, err
	}
	pools, err := rd.readPools(ctx, datastore.Query{MayBeStale: true})
	// Allod gives an address outside the ranges to nobody, so the guest can go on using it.
	isUsable := func(addr netip.Addr) bool {
		isOutside := func(p pool.Pool) bool {
			return p.Spec.AddressSpace == r.AddressSpace && p.Spec.CIDR.Contains(addr) && p.Spec.IsOutsideRanges(addr)
		}
		return IsInPoolsOf(r.withoutAddrs(), addr, pools) && (slices.Contains(r.Addrs, addr) || !slices.ContainsFunc(pools, isOutside))
	}
	for _, l := range launchers {
		for _, report := range inuse.ListReports(l) {
			if l.Node == r.VMI.Node && guest.MayBeSameLink(report.Pod.IfName, r.IfName) && isUsable(report.Addr) {
				addrs = append(addrs, report.Addr)
			}
		}
	}
	return addrs, err
}
