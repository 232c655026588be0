// SPDX-License-Identifier: Apache-2.0

package vms

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// runPromotions makes an alternate owner on this node the active one when it runs the guest, until ctx ends.
// startWatch starts the watch of arrivals, and may be called repeatedly.
//
// A timed pass reads each VMI from the API server, so the timed passes alone would reach the right state. An
// event only makes a pass come earlier. Events are frequent, so such a pass reads a VMI only if its launcher
// shows that the guest has arrived.
func (m *Monitor) runPromotions(ctx context.Context, startWatch func()) {
	warn := m.newWarner(ctx, "the address of a VM may not have followed its migration; the agent tries again")
	timed := time.NewTimer(loop.UntilNextBeat(pollInterval))
	defer timed.Stop()
	for started := false; ; started = true {
		mustReadVMI := true
		select {
		case <-m.wake:
			mustReadVMI = !started // a migration may have ended while no agent ran
		case <-m.Arrivals.Gone(): // the last state of a VMI may have been skipped
		case <-timed.C:
			timed.Reset(loop.UntilNextBeat(pollInterval))
		case <-ctx.Done():
			return
		}
		if len(m.listLaunchers()) > 0 {
			startWatch()
		}
		warn(m.forEachLauncher(ctx,
			func(h ipam.Allocation) string { return h.Alternate.PodUID },
			func(ctx context.Context, l launcher) error { return m.promoteDueAddresses(ctx, l, mustReadVMI) }))
	}
}

// promoteDueAddresses makes l the active owner of each of its addresses, if the guest now runs in l. mustReadVMI
// is explained at findInstance.
func (m *Monitor) promoteDueAddresses(ctx context.Context, l launcher, mustReadVMI bool) error {
	vmi, err := m.findInstance(ctx, l, mustReadVMI)
	var g errgroup.Group // side by side, so that one pass of the network moves all routes
	for _, h := range l.held {
		g.Go(func() error {
			due, err := m.isDue(ctx, l, h.Alternate, vmi)
			if err != nil || !due {
				return err
			}
			return m.promoteAlternate(ctx, l.space.VMs, h)
		})
	}
	return errors.Join(err, g.Wait())
}

// isDue reports whether the alternate owner o, whose pod is l, is to become the active one.
func (m *Monitor) isDue(ctx context.Context, l launcher, o block.Owner, vmi vmipam.Instance) (bool, error) {
	if o.MigrationUID != "" && l.Launcher.Due(o, vmi) {
		return true, nil
	}
	if l.Deleting || !vmi.RunsAt(o, time.Now()) {
		return false, nil
	}
	// The address is about to return to the source. The cache may not show yet that this pod has ended.
	ctx, cancel := m.agent.WithTimeout(ctx, callTimeout)
	defer cancel()
	state, err := m.agent.Live.HolderState(ctx, o)
	if err != nil {
		return false, err
	}
	return state == vmipam.Alive, nil
}

// findInstance returns the VMI of l. It takes the VMI from the watch only if the watch shows that the pod's own
// migration has switched, because any other state may be outdated. Otherwise it reads the API server, provided
// that mustReadVMI is set or the launcher shows that the guest has arrived. In the remaining case it returns the
// zero Instance.
func (m *Monitor) findInstance(ctx context.Context, l launcher, mustReadVMI bool) (vmipam.Instance, error) {
	o := l.held[0].Alternate
	vmi, _, isCurrent := m.Arrivals.Get(l.Namespace + "/" + l.Launcher.VMI)
	hasSwitched := isCurrent && vmi.Migration.UID == o.MigrationUID && vmi.Runs(o)
	if hasSwitched {
		return vmi, nil
	}
	if !mustReadVMI && !l.Launcher.Due(o, vmipam.Instance{}) {
		return vmipam.Instance{}, nil
	}
	ctx, cancel := m.agent.WithTimeout(ctx, callTimeout)
	defer cancel()
	return m.agent.Live.Instance(ctx, l.Namespace, l.Launcher.VMI)
}

// promoteAlternate makes the alternate owner of h the active one, and counts and logs the result.
func (m *Monitor) promoteAlternate(ctx context.Context, vms *vmipam.Client, h ipam.Allocation) error {
	o := h.Alternate
	err := m.withHostLock(ctx, func(ctx context.Context) error { return vms.EnsureActiveVMOwnerAttrs(ctx, h.Addr, o) })
	if errors.Is(err, vmipam.ErrNoAlternate) || errors.Is(err, vmipam.ErrOtherAlternate) {
		return nil // the cache was outdated, and has the new owners from this read
	}
	m.agent.Promoted(err)
	if err != nil {
		return err
	}
	m.agent.Log.InfoContext(ctx, "the IP address of a migrated VM has moved to this node", "addr", h.Addr, "namespace", o.Namespace, "pod", o.Pod)
	return nil
}
