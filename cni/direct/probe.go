// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// probeLibrary has the further methods of ipam.Client that an ADD with a probe needs. Library is released, so it
// cannot get them.
type probeLibrary interface {
	OwnHoldings(ctx context.Context, node string) ([]ipam.Holding, error)
	RecordStrangers(ctx context.Context, r ipam.StrangerReport) error
}

// attachForProbe is attachInSpace. If the plugin probes, it first records the strangers that the plugin has found,
// and also returns the addresses that are to be probed next.
func (s *Service) attachForProbe(
	ctx context.Context, r Informed, request ipam.AttachRequest, isDelQueued func(agentapi.Attachment) (bool, error),
) (none ipam.Assigned, _ *agentapi.ProbeOrder, _ error) {
	lib, canProbe := s.IPAM.(probeLibrary)
	if r.Probe == nil || !canProbe {
		got, err := s.attachInSpace(ctx, r, request)
		return got, nil, err
	}
	if err := s.recordStrangers(ctx, lib, r.AddRequest); err != nil {
		return none, nil, err
	}
	had, err := s.listAddressesOfPod(ctx, lib, request.Owner, isDelQueued)
	if err != nil {
		return none, nil, err
	}
	var allocated []netip.Addr
	request.WillProbe = func(addr netip.Addr) { allocated = append(allocated, addr) }
	got, err := s.attachInSpace(ctx, r, request)
	if err != nil {
		return none, nil, s.checkForProxyOnExhaustion(ctx, lib, r.AddRequest, err)
	}

	order := &agentapi.ProbeOrder{}
	for _, a := range got.All() {
		if slices.Contains(allocated, a.Addr) || slices.Contains(r.Probe.Unprobed, a.Addr) {
			order.New = append(order.New, a.Addr)
			continue
		}
		if slices.Contains(had, a.Addr) && !r.Probe.WasInterrupted {
			continue
		}
		record, err := s.IPAM.AssignmentAttributes(ctx, a.Addr)
		switch {
		case err != nil:
			return none, nil, err
		case len(record.Sandboxes()) > 1: // the source of the migration has it
		case record.Outlives():
			order.Kept = append(order.Kept, a.Addr)
		default:
			order.New = append(order.New, a.Addr)
		}
	}
	return got, order, nil
}

// listAddressesOfPod returns the addresses that the interface has in this or an earlier sandbox of its pod. A sandbox
// with a queued DEL does not count: its ADD may have failed because a stranger has answered for the address.
func (s *Service) listAddressesOfPod(
	ctx context.Context, lib probeLibrary, pod block.Owner, isDelQueued func(agentapi.Attachment) (bool, error),
) (addrs []netip.Addr, _ error) {
	held, err := lib.OwnHoldings(ctx, s.Node.Name)
	if err != nil {
		return nil, err
	}
	pod.Node = s.Node.Name
	for _, h := range held {
		for _, sandbox := range h.Sandboxes() {
			if sandbox.Attachment() != pod.Attachment() && !sandbox.SamePod(pod) {
				continue
			}
			hasEnded := false
			if isDelQueued != nil {
				if hasEnded, err = isDelQueued(agentapi.Attachment(sandbox.Attachment())); err != nil {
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

// recordStrangers records the strangers of r. It returns an error if r asks for the address of one of them.
func (s *Service) recordStrangers(ctx context.Context, lib probeLibrary, r agentapi.AddRequest) error {
	if len(r.Probe.Found) == 0 {
		return nil
	}
	if err := lib.RecordStrangers(ctx, s.reportOf(r)); err != nil {
		return err
	}
	for _, stranger := range r.Probe.Found {
		if slices.Contains(r.Addrs, stranger.Addr) {
			return fmt.Errorf("%s; request another address, or switch that machine off if this VM or pod replaces it", stranger)
		}
	}
	return nil
}

// checkForProxyOnExhaustion returns the error for an ADD whose allocation has failed with err. If the ADD's strangers
// have exhausted the pools, it reports them again, because a proxy must not keep the last addresses.
func (s *Service) checkForProxyOnExhaustion(ctx context.Context, lib probeLibrary, r agentapi.AddRequest, err error) error {
	var exhausted *ipam.ExhaustedError
	if !errors.As(err, &exhausted) {
		return err
	}
	if len(r.Probe.Found) > 0 {
		report := s.reportOf(r)
		report.Exhausted = exhausted.Family
		if err := lib.RecordStrangers(ctx, report); err != nil {
			return err
		}
		err = fmt.Errorf("%w; %s", err, r.Probe.Found[0])
	}
	return fmt.Errorf(`%w; IPs that have answered a probe count as in use for an hour, and "allod-agent check" lists them`, err)
}

// reportOf returns all that the probes of r have found so far.
func (s *Service) reportOf(r agentapi.AddRequest) ipam.StrangerReport {
	report := ipam.StrangerReport{
		Attachment: block.Attachment(r.Attachment), Node: s.Node.Name, MACs: map[netip.Addr]string{}, Unanswered: r.Probe.Unanswered,
	}
	for _, stranger := range slices.Concat(r.Probe.Earlier, r.Probe.Found) {
		report.MACs[stranger.Addr] = stranger.MAC
	}
	return report
}
