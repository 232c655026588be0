// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// hasProbe reports whether the plugin probes.
func (a *addAttempt) hasProbe() bool { return a.request.Sent.Probe != nil }

// prepareProbe records the other machines that the plugin has found, and notes what orderProbes needs.
func (a *addAttempt) prepareProbe(ctx context.Context) (err error) {
	if a.request.SkipsProbe {
		a.toLibrary.WillProbe = func(netip.Addr) {} // An earlier probe may have recorded the guest as another machine.
		return nil
	}
	if !a.hasProbe() {
		return nil
	}
	if err := a.recordOtherMachines(ctx); err != nil {
		return err
	}
	a.toLibrary.WillProbe = func(addr netip.Addr) { a.allocated = append(a.allocated, addr) }
	a.hadBefore, err = a.node.listAddressesOfPod(ctx, a.toLibrary.Owner)
	return err
}

// orderProbes returns the addresses that the plugin is to probe next, or nil without a probe.
func (a *addAttempt) orderProbes(ctx context.Context, got ipam.Assigned) (*agentapi.ProbeOrder, error) {
	if !a.hasProbe() {
		return nil, nil
	}
	report, order := a.request.Sent.Probe, &agentapi.ProbeOrder{}
	if a.request.SkipsProbe {
		return order, nil
	}
	for _, assigned := range got.All() {
		addr := assigned.Addr
		if slices.Contains(a.allocated, addr) || slices.Contains(report.Unprobed, addr) {
			order.New = append(order.New, addr)
			continue
		}
		if slices.Contains(a.hadBefore, addr) && !report.WasInterrupted {
			continue
		}
		if a.request.IsSticky { // saves a request in the most common case
			order.Kept = append(order.Kept, addr)
			continue
		}
		record, err := a.node.IPAM.AssignmentAttributes(ctx, addr)
		switch {
		case err != nil:
			return nil, err
		case len(record.Sandboxes()) > 1: // the source of the migration has it
		case record.Outlives():
			order.Kept = append(order.Kept, addr)
		default:
			order.New = append(order.New, addr)
		}
	}
	needsFullProbe := func(assigned ipam.Assignment) bool {
		isProbed := slices.Contains(order.New, assigned.Addr) || slices.Contains(order.Kept, assigned.Addr)
		return isProbed && !assigned.HadRecentPod && !slices.Contains(a.vacated, assigned.Addr)
	}
	order.IsBrief = len(order.New)+len(order.Kept) > 0 && !slices.ContainsFunc(got.All(), needsFullProbe)
	return order, nil
}

// listAddressesOfPod returns the addresses that the interface has in this or an earlier sandbox of its pod. A sandbox
// with a queued DEL does not count: its ADD may have failed because another machine has answered for the address.
func (n *Space) listAddressesOfPod(ctx context.Context, pod block.Owner) (addrs []netip.Addr, _ error) {
	held, err := n.IPAM.OwnAllocations(ctx, n.Self.Name)
	if err != nil {
		return nil, err
	}
	pod.Node = n.Self.Name
	for _, h := range held {
		for _, sandbox := range h.Sandboxes() {
			if sandbox.Attachment() != pod.Attachment() && !sandbox.IsSamePodInterface(pod) {
				continue
			}
			hasEnded := false
			if n.IsDelQueued != nil {
				if hasEnded, err = n.IsDelQueued(agentapi.Attachment(sandbox.Attachment())); err != nil {
					return nil, err
				}
			}
			if !hasEnded {
				addrs = append(addrs, h.Addr)
			}
		}
	}
	return addrs, nil
}

// recordOtherMachines records the other machines of the request. It returns an error if the request asks for the address of one of them.
func (a *addAttempt) recordOtherMachines(ctx context.Context) error {
	r := a.request
	if len(r.Sent.Probe.Found) == 0 {
		return nil
	}
	if err := a.node.IPAM.RecordOtherMachines(ctx, a.reportOtherMachines()); err != nil {
		return err
	}
	for _, otherMachine := range r.Sent.Probe.Found {
		if r.IsFixed(otherMachine.Addr) {
			return fmt.Errorf("%s; request another address, or switch that machine off if this VM or pod replaces it", otherMachine)
		}
	}
	return nil
}

// checkForProxyOnExhaustion returns the error for an ADD whose allocation has failed with err. If the ADD's other machines
// have exhausted the pools, it reports them again, because a proxy must not keep the last addresses.
func (a *addAttempt) checkForProxyOnExhaustion(ctx context.Context, err error) error {
	exhausted, isExhausted := errors.AsType[*ipam.ExhaustedError](err)
	if !isExhausted || !a.hasProbe() {
		return err
	}
	if found := a.request.Sent.Probe.Found; len(found) > 0 {
		report := a.reportOtherMachines()
		report.Exhausted = exhausted.Family
		if err := a.node.IPAM.RecordOtherMachines(ctx, report); err != nil {
			return err
		}
		err = fmt.Errorf("%w; %s", err, found[0])
	}
	return problem.Errorf(`%w; IPs that have answered a probe count as in use for an hour, and "%s" lists them`, err, problem.OwnCommand("check"))
}

// reportOtherMachines returns all that the probes of the ADD have found so far.
func (a *addAttempt) reportOtherMachines() ipam.OtherMachineReport {
	r := a.request
	report := ipam.OtherMachineReport{
		Attachment: block.Attachment(r.Sent.Attachment), Node: a.node.Self.Name, MACs: map[netip.Addr]string{}, Unanswered: r.Sent.Probe.Unanswered,
	}
	for _, otherMachine := range slices.Concat(r.Sent.Probe.Earlier, r.Sent.Probe.Found) {
		report.MACs[otherMachine.Addr] = otherMachine.MAC
	}
	return report
}
