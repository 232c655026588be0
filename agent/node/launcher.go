// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/vmipam"
)

// attachVM returns the function that serves the ADD of a launcher.
func (s Surroundings) attachVM(l vmipam.Launcher) func(context.Context, ipam.AttachRequest) (ipam.Assigned, error) {
	return func(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
		repeated, err := s.IPAM.SandboxHas(ctx, s.Node, r.Owner.ContainerID, r.Owner.IfName)
		if err != nil {
			return ipam.Assigned{}, err
		}
		if accept := r.Accept; !repeated && s.PodLink != nil {
			r.Accept = func(got ipam.Assigned) error { return errors.Join(accept(got), s.unrouted(got)) }
		}
		got, err := s.VMs.Attach(ctx, s.Live, l, r)
		if errors.Is(err, vmipam.ErrCannotMigrate) {
			err = &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: err.Error()}
		}
		return got, err
	}
}

// unrouted returns an error while an earlier sandbox on this node has the route for one of the
// addresses. ptp would add no second route, and the DEL of that sandbox would remove the only one.
func (s Surroundings) unrouted(got ipam.Assigned) error {
	for _, a := range got.All() {
		switch link, err := s.PodLink(a.Addr); {
		case err != nil:
			return err
		case link != "":
			return fmt.Errorf("%w: this node still routes %s to an earlier sandbox; the runtime tries again; if that sandbox is gone, run \"ip link delete %s\"",
				vmipam.ErrOwnerRuns, a.Addr, link)
		}
	}
	return nil
}
