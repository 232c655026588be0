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
