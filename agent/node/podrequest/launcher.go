// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"

	"github.com/allod/allod/vmipam"
)

// readInstance returns the instance of a launcher, if the decision needs it: for the MAC addresses, or because the pod is
// the target of a migration on a shared segment or with a probe. Otherwise it returns the zero value.
//
// Only the MAC addresses are indispensable. A target that is not silenced merely disturbs its guest for a while.
func (rd Reader) readInstance(ctx context.Context, r Request, needsMACs bool) (vmipam.Instance, error) {
	switch l := r.Meta.Launcher; {
	case l == nil || rd.Live == nil:
		return vmipam.Instance{}, nil
	case l.MigrationUID != "" && (r.Segment || r.Probe != nil):
		vmi, err := rd.Live.InstanceWithTaps(ctx, r.Pod.Namespace, l.VMI)
		if err != nil && vmi.UID == "" && needsMACs {
			return vmi, err
		}
		if err != nil && !l.AwaitsGuestOn(r.IfName, vmi, rd.Node) {
			rd.Log.WarnContext(ctx, "the target of a migration is not silenced, so it may take its guest's traffic until the guest arrives",
				"namespace", r.Pod.Namespace, "pod", r.Pod.Name, "err", err)
		}
		return vmi, nil
	case needsMACs:
		return rd.Live.Instance(ctx, r.Pod.Namespace, l.VMI)
	}
	return vmipam.Instance{}, nil
}
