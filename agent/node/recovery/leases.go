// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/internal/ledger"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/obs"
	"github.com/allod/allod/internal/kept"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// This file protects the address that a guest keeps when its interface moves to a network with other pools. No pod
// has or reports that address, so the entry of each later launcher remembers it.

var errLeaseTaken = errors.New("the guest may still use this address of its earlier network, which now has another owner")

// findLeases returns the addresses that the guest may bring along to the interface e of a migration's target.
func findLeases(ctx context.Context, records library, e ledger.Entry, pod kube.Meta) (leases []ledger.Lease, _ error) {
	canMove := e.IfName != vmipam.FirstInterface || pod.NamesFirstNetwork // the pod network is always the same
	if pod.Launcher == nil || pod.Launcher.MigrationUID == "" || !canMove {
		return nil, nil
	}
	held, err := records.StickyAddrs(ctx, block.Owner{Namespace: e.Namespace, VM: e.VM}.VMKey())
	run := kept.Run{VMIUID: e.VMIUID, GuestLinks: []string{e.IfName}}
	for _, h := range held {
		if !run.HasGivenUp(h.Active) {
			leases = append(leases, ledger.Lease{Addr: h.Addr, Network: h.Active.Network})
		}
	}
	return leases, err
}

func (a *adopter) listEntriesWithLeases() []ledger.Entry {
	return a.Ledger.Select(func(e ledger.Entry) bool { return e.Space == a.name && len(e.Leases) > 0 })
}

// notePartingLeases has the leases of an ending entry compared once more. If their records were lost a moment ago, the
// next launcher has not learnt of them.
func (a *adopter) notePartingLeases(e ledger.Entry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.parting = append(a.parting, e)
	a.requestComparisonLocked()
}

func (a *adopter) recordLeases(ctx context.Context) (errs error) {
	a.mu.Lock()
	parting, known := a.parting, a.conflictingLeases
	a.mu.Unlock()
	var conflicting []usage.Use
	for _, e := range append(a.listEntriesWithLeases(), parting...) {
		for _, lease := range e.Leases {
			u := usage.Use{Addr: lease.Addr, Owner: e.Owner(a.Node)}
			switch err := a.recordLease(ctx, e, lease); {
			case errors.Is(err, errLeaseTaken):
				if conflicting = append(conflicting, u); !slices.Contains(known, u) {
					a.log.ErrorContext(ctx, "duplicate IP address: restart the VM of this pod", "addr", u.Addr, "namespace", e.Namespace, "pod", e.Pod, "err", err)
					a.Report(obs.Conflict)
				}
			case err != nil && !errors.Is(err, ipam.ErrNotInPool):
				errs = errors.Join(errs, fmt.Errorf("record %s for VM %s/%s: %w", lease.Addr, e.Namespace, e.VM, err))
			}
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if errs == nil {
		a.parting, a.conflictingLeases = a.parting[len(parting):], conflicting
	}
	return errs
}

// recordLease gives a free address back to its VM, while the same guest has the interface.
func (a *adopter) recordLease(ctx context.Context, e ledger.Entry, lease ledger.Lease) error {
	record, err := a.ipam.AssignmentAttributes(ctx, lease.Addr)
	if (err != nil && !errors.Is(err, ipam.ErrNotAllocated)) || (record.State == block.Allocated && record.Active.VMIUID == e.VMIUID) {
		return err
	}
	vmi, err := a.Cluster.InstanceWithTaps(ctx, e.Namespace, e.VM)
	if err != nil && !errors.Is(err, kube.ErrNoInstance) {
		return err
	}
	if vmi.UID != e.VMIUID || vmi.Finished || !slices.Contains(vmi.BridgedLinks, e.IfName) {
		return a.Ledger.EndLeases(e.Key)
	}
	vm := block.Owner{Network: lease.Network, IfName: e.IfName, Namespace: e.Namespace, VM: e.VM, VMUID: vmi.VMUID, VMIUID: vmi.UID}
	b := ipam.Booking{Addr: lease.Addr, Type: block.VM, Handle: vmipam.Handles(vm)[0], Owner: vm}
	switch {
	case record.State != block.Allocated || record.IsForeign():
		err = a.book(ctx, b)
	case record.Outlives() && len(record.Sandboxes()) == 0: // from a backup
		err = a.setOwner(ctx, lease.Addr, record.Slot, replaceWith(b))
	case slices.Contains(vmi.Pods, record.Active.PodUID): // the agent of that launcher hands it to the VM
		return nil
	default:
		return errLeaseTaken
	}
	if err == nil {
		a.Report(obs.Adopted)
	}
	return err
}
