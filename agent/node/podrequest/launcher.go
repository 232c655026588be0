// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/vmipam"
)

// attachVM returns the function that serves the ADD of a launcher.
func (s Surroundings) attachVM(l vmipam.Launcher) attach {
	return s.requireNoOldRoute(vmipam.ErrOwnerRuns, func(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
		got, err := s.VMs.Attach(ctx, s.Live, l, r)
		if errors.Is(err, vmipam.ErrCannotMigrate) {
			err = &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: err.Error()}
		}
		return got, err
	})
}

// awaitsGuest returns direct.Informed.AwaitsGuest. Only the target of a migration on a shared segment costs a call. If
// that fails, the ADD goes on, because a pod that is not silent only disturbs its guest for a while.
func (s Surroundings) awaitsGuest(ctx context.Context, r agentapi.AddRequest, l *vmipam.Launcher) bool {
	if l == nil || l.MigrationUID == "" || !r.Segment || s.VMs == nil {
		return false
	}
	vmi, err := s.Live.InstanceWithTaps(ctx, r.Pod.Namespace, l.VMI)
	awaits := l.AwaitsGuestOn(r.IfName, vmi, s.Node)
	if err != nil && !awaits {
		s.Log.WarnContext(ctx, "the target of a migration is not silenced, so it may take its guest's traffic until the guest arrives",
			"namespace", r.Pod.Namespace, "pod", r.Pod.Name, "err", err)
	}
	return awaits
}
