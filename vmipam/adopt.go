// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Adopt hands an address of a running launcher to its VM. The launcher got the address as an ordinary
// pod: for example while persistence was disabled, or after a restore of the store. Adopt
// does nothing while persistence is disabled, or if h has changed since it was read.
func (c *Client) Adopt(ctx context.Context, k LiveReader, l Launcher, h ipam.Allocation) error {
	config, err := c.readConfig(ctx)
	if err != nil || !config.KubeVirtVMAddressPersistence {
		return err
	}
	vmi, err := readInstance(ctx, k, h.Active.Namespace, l)
	if err != nil {
		return fmt.Errorf("hand %s to VM %s/%s: %w", h.Addr, h.Active.Namespace, l.VMI, err)
	}
	if err := c.handToVM(ctx, h, vmi.withIdentity(h.Active)); err != nil {
		return fmt.Errorf("hand %s to VM %s/%s: %w", h.Addr, h.Active.Namespace, l.VMI, err)
	}
	return nil
}

// Rebind hands a VM's address to the VM with the given UID, which has adopted the running VMI. Rebind
// does nothing if h has changed since it was read.
func (c *Client) Rebind(ctx context.Context, h ipam.Allocation, vmUID string) error {
	vm := h.Active
	vm.VMUID = vmUID
	if err := c.handToVM(ctx, h, vm); err != nil {
		return fmt.Errorf("hand %s to the new VM %s/%s: %w", h.Addr, vm.Namespace, vm.VM, err)
	}
	return nil
}

// handToVM makes h an address of vm, and gives its owners the UID of vm. The pods of h stay its owners. It does
// nothing if the handle or the active owner of h has changed since h was read.
func (c *Client) handToVM(ctx context.Context, h ipam.Allocation, vm block.Owner) error {
	return retryIfStale(func() error {
		rec, err := c.readRecord(ctx, vm, []netip.Addr{h.Addr})
		if err != nil {
			return err
		}
		slots := filter(rec.slots, func(s ipam.Located) bool {
			active := withVM(s.Active, vm) // another node may have named the VM since, and with an earlier UID
			return s.Addr == h.Addr && s.Handle == h.Handle && active == withVM(h.Active, active)
		})
		if len(slots) == 0 { // h has changed
			return nil
		}
		err = c.writeRecord(ctx, rec, slots, func(s block.Slot) owners {
			s.Active.VMUID = vm.VMUID
			if s.Alternate.HasPod() {
				s.Alternate.VMUID = vm.VMUID
			}
			return ownersOf(s)
		})
		if err != nil {
			return err
		}
		c.log.InfoContext(ctx, "an IP address in use now belongs to its VM", "addr", h.Addr, "handle", rec.intent.Key)
		return nil
	})
}
