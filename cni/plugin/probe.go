// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/problem"
)

const (
	// maxProbeRounds limits the addresses of each family that one ADD tries. The records stay, so the runtime's
	// next ADD goes on from there.
	maxProbeRounds = 16
	// proxyAdvice follows each error that another machine's answer has caused.
	proxyAdvice = `on a LAN where a proxy answers for every IP, set "probe": false in ipam`
)

func (c *Conf) parseProbe(isOn bool) (bool, error) {
	c.isProbeTyped = true
	return isOn, nil
}

// checkCanProbe refuses ipam.probe for a main plugin without a shared segment.
func (c Conf) checkCanProbe() error {
	if c.Probe && !c.Segment {
		return errors.New("ipam.probe: ptp and ipvlan in mode l3 or l3s have no shared segment on which a machine could answer; remove the field")
	}
	return nil
}

// allocate sends r to b, with a probe if the network has one. A probe that is only implied must not stop a pod that
// would start without it. So it is left out if the link is not connected.
func (c Conf) allocate(ctx context.Context, b agentapi.Backend, r agentapi.AddRequest, link podLink) (agentapi.AddReply, error) {
	if !c.Probe {
		return AddWithoutOldLinks(ctx, b, r, removeOldLink)
	}
	if !c.isProbeTyped {
		if err := link.CheckConnected(); err != nil {
			warnOfSkip("the IPs are not probed", r.IfName, err)
			return AddWithoutOldLinks(ctx, b, r, removeOldLink)
		}
	}
	return c.addAndProbe(ctx, b, r, link)
}

// addAndProbe returns only addresses for which nobody has answered. If it fails after the backend has allocated
// addresses, it releases them.
func (c Conf) addAndProbe(ctx context.Context, b agentapi.Backend, r agentapi.AddRequest, link podLink) (reply agentapi.AddReply, err error) {
	marker := c.probeMarkerOf(r.Attachment, r.Pod)
	unfinished, mustRelease := marker.read()
	r.Probe = &agentapi.ProbeReport{WasInterrupted: mustRelease, Unprobed: unfinished.New}
	var answeredBy string // for a kept address
	defer func() {
		if err == nil {
			marker.remove()
		} else if mustRelease {
			releaseRefused(ctx, b, r, answeredBy)
		}
	}()

	program := problem.ProgramOf(r.Pod.Namespace != "" && c.Datastore.Type != StoreBolt)
	for round := 0; ; round++ {
		reply, err = AddWithoutOldLinks(ctx, b, r, removeOldLink)
		if err != nil && len(r.Probe.Found) > 0 {
			return reply, addProxyAdvice(err)
		}
		if err != nil || reply.Probe == nil {
			return reply, err
		}
		order := *reply.Probe
		targets := slices.Concat(order.New, order.Kept)
		if len(targets) == 0 {
			return reply, nil
		}
		mustRelease = true
		if round == maxProbeRounds {
			return reply, tryAgainError(
				fmt.Sprintf("%d IP addresses in a row are in use by other machines on the network; %s", maxProbeRounds, r.Probe.Found[0]),
				`the next attempt tries other addresses; "`+problem.OwnCommand("check").For(program)+`" prints an IPReservation for those that were found`)
		}
		if err := marker.write(unfinishedProbe{ContainerID: r.ContainerID, New: order.New}); err != nil {
			if c.isProbeTyped {
				return reply, err
			}
			slog.Warn("the probe will not be repeated if this ADD is killed", "err", err)
		}
		if err := link.Await(ctx, c.limitWaitForProbe()); err != nil {
			if c.isProbeTyped || ctx.Err() != nil {
				return reply, probeError(r.IfName, err)
			}
			warnOfSkip("the IPs are not probed", r.IfName, err)
			return reply, nil
		}
		macs, err := link.Probe(ctx, targets, order.IsBrief)
		if err != nil {
			return reply, probeError(r.IfName, err)
		}
		if len(macs) == 0 {
			if order.IsBrief && slices.ContainsFunc(targets, netip.Addr.Is6) { // The kernel would ask the same, while the IP's clients wait.
				warnOfSkip("the IPv6 addresses are probed again", r.IfName, link.DisableDAD())
			}
			return reply, nil
		}

		next := agentapi.ProbeReport{Earlier: slices.Concat(r.Probe.Earlier, r.Probe.Found), Unanswered: r.Probe.Unanswered}
		for _, addr := range targets {
			mac, isInUse := macs[addr]
			otherMachine := agentapi.OtherMachine{Addr: addr, MAC: mac.String()}
			isNew := slices.Contains(order.New, addr)
			switch {
			case isInUse && !isNew:
				answeredBy = otherMachine.MAC
				return reply, tryAgainError(otherMachine.String(),
					`the address stays with this pod or VM; stop its earlier pod if that still runs, remove the address from `+
						`that machine, or give the address up with "`+problem.OwnCommand("release --force %s", addr.String()).For(program)+`"; `+proxyAdvice)
			case isInUse:
				next.Found = append(next.Found, otherMachine)
			case isNew:
				next.Unanswered = append(next.Unanswered, addr)
			}
		}
		r.Probe = &next
	}
}

func (c Conf) limitWaitForProbe() time.Duration {
	if c.isProbeTyped {
		return longLinkWait
	}
	return shortLinkWait
}

func addProxyAdvice(err error) error {
	e := *agentapi.AsError(err)
	e.Details = strings.TrimPrefix(e.Details+"; "+proxyAdvice, "; ")
	return &e
}

func probeError(ifName string, err error) error {
	return tryAgainError(fmt.Sprintf("ipam.probe: interface %s: %v", ifName, err), `check the interface and its network, or set "probe": false in ipam`)
}

func tryAgainError(msg, details string) error {
	return &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: msg, Details: details}
}
