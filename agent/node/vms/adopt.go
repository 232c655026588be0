// SPDX-License-Identifier: Apache-2.0

package vms

import (
	"context"
	"errors"
	"time"

	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
)

// runAdoptions hands the ordinary addresses of launchers to their VMs, until ctx ends. Otherwise the next
// stop of such a VM would release them.
func (m *Monitor) runAdoptions(ctx context.Context) {
	warn := m.newWarner(ctx, "a VM would lose an address at its next stop; the agent tries again")
	for {
		select {
		case <-time.After(loop.UntilNextBeat(pollInterval)):
			warn(m.forEachLauncher(ctx, m.adoptablePodUID, m.adoptAddresses))
		case <-ctx.Done():
			return
		}
	}
}

// adoptablePodUID returns the UID of the pod that has h as an ordinary address, or "". It leaves out the
// addresses of an ADD in flight, because the ADD hands them to the VM itself. It also leaves out the
// collector's records, which lack the network until the agent has completed them.
func (m *Monitor) adoptablePodUID(h ipam.Allocation) string {
	if !h.Type.EndsWithSandbox() || h.Active.Network == "" || m.agent.InFlight(h.Active.Attachment()) {
		return ""
	}
	return h.Active.PodUID
}

func (m *Monitor) adoptAddresses(ctx context.Context, l launcher) error {
	return m.withHostLock(ctx, func(ctx context.Context) (err error) {
		for _, h := range l.held {
			if l.space.MayAdopt(ctx, l.PodState, h) {
				err = errors.Join(err, l.space.VMs.Adopt(ctx, m.agent.Live, *l.Launcher, h))
			}
		}
		return err
	})
}
