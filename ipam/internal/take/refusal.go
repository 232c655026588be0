// SPDX-License-Identifier: Apache-2.0

package take

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/home"
)

// ExplainRefusal turns the error of a block about a given address into one for the caller, with the owner
// of the address.
func (r Record) ExplainRefusal(h *home.Home, b block.Block, a netip.Addr, err error) error {
	slot, _ := b.Slot(a)
	switch {
	case errors.Is(err, block.ErrInUse) && slot.Unknown():
		return problem.Errorf(`%w by an owner that cannot be read (see "%s")`, failure.ErrAddressInUse, problem.OwnCommand("check"))
	case errors.Is(err, block.ErrInUse):
		hint := ""
		if h.Store.IsSoleHost && !slot.IsForeign() {
			hint = "; if that container no longer runs: " + failure.ReleaseStopped
		}
		who := slot.DescribeOwner()
		var abridgement problem.Abridgement
		if slot.Active.ContainerID != "" {
			sandbox := fmt.Sprintf("interface %s of container %q", slot.Active.IfName, slot.Active.ContainerID)
			who += ", " + sandbox
			abridgement = problem.Abridgement{Long: ", " + sandbox, Detail: "in use on " + sandbox}
		}
		if slot.Retained() {
			who += fmt.Sprintf(", for which it is retained on network %q", slot.Active.Network)
		}
		if slot.Handle == r.Handle && slot.Type != r.Type {
			who += fmt.Sprintf(", as type %s, not %s", slot.Type, r.Type)
		}
		err = problem.WithAbridgement(fmt.Errorf("%w by %s%s", failure.ErrAddressInUse, who, hint), abridgement)
		if isFreeAfterDel := slot.Type.EndsWithSandbox() && h.View.Config.IPCooldown == 0; isFreeAfterDel {
			return block.OccupiedByRecord(err, a, slot.Active)
		}
	case errors.Is(err, block.ErrCooling):
		return fmt.Errorf("%w until %s: released by %s (ipCooldownSeconds)", failure.ErrAddressCooling,
			slot.FreeAt(h.View.Config.IPCooldown).Format(time.RFC3339), slot.Owner())
	}
	return err
}
