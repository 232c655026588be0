// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/cni/internal/probe"
	"github.com/allod/allod/internal/cni/agentapi"
)

const (
	// maxProbeRounds limits the addresses of each family that one ADD tries. The records stay, so the runtime's
	// next ADD goes on from there.
	maxProbeRounds = 16
	// releaseTimeout limits the release after a failed ADD, whose own time may be over.
	releaseTimeout = 10 * time.Second
)

// checkCanProbe refuses ipam.probe for a main plugin without a shared segment.
func (c Conf) checkCanProbe() error {
	if c.Probe && !c.Segment {
		return errors.New("ipam.probe: ptp and ipvlan in mode l3 or l3s have no shared segment on which a machine could answer; remove the field")
	}
	return nil
}

// addAndProbe is addInSpace for a network with ipam.probe. It returns only addresses for which nobody has answered.
// If it fails after the backend has allocated addresses, it releases them.
func (c Conf) addAndProbe(ctx context.Context, b agentapi.Backend, r agentapi.AddRequest) (reply agentapi.AddReply, err error) {
	marker := c.probeMarkerOf(r.Attachment, r.Pod)
	unfinished, mustRelease := marker.read()
	r.Probe = &agentapi.ProbeReport{WasInterrupted: mustRelease, Unprobed: unfinished.New}
	defer func() {
		if err == nil {
			marker.remove()
		} else if mustRelease {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
			defer cancel()
			releaseRefused(ctx, b, r)
		}
	}()
	link := probe.NewLink(c.Netns, r.IfName)
	defer func() {
		if closeErr := link.Close(); err == nil && closeErr != nil {
			err = probeError(closeErr)
		}
	}()

	for round := 0; ; round++ {
		if reply, err = addInSpace(ctx, b, r); err != nil {
			return reply, err
		}
		order := orderOf(reply)
		targets := slices.Concat(order.New, order.Kept)
		if err := checkStrangersAreGone(r.Probe.Found, reply); err != nil || len(targets) == 0 {
			return reply, err
		}
		mustRelease = true
		if round == maxProbeRounds {
			return reply, tryAgainError(
				fmt.Sprintf("%d IP addresses in a row are in use by other machines on the network; %s", maxProbeRounds, r.Probe.Found[0]),
				`the next attempt tries other addresses; "`+c.nameOperatorProgram(r.Pod)+` check" prints an IPReservation for those that were found`)
		}
		if err := marker.write(unfinishedProbe{ContainerID: r.ContainerID, New: order.New}); err != nil {
			return reply, err
		}
		macs, err := link.Probe(ctx, targets)
		if err != nil {
			return reply, probeError(err)
		}
		if len(macs) == 0 {
			return reply, nil
		}

		next := agentapi.ProbeReport{Earlier: slices.Concat(r.Probe.Earlier, r.Probe.Found), Unanswered: r.Probe.Unanswered}
		for _, addr := range targets {
			mac, isInUse := macs[addr]
			stranger := agentapi.Stranger{Addr: addr, MAC: mac.String()}
			isNew := slices.Contains(order.New, addr)
			switch {
			case isInUse && reply.Probe == nil:
				return reply, oldAgentError(stranger)
			case isInUse && !isNew:
				return reply, tryAgainError(stranger.String(),
					`the address stays reserved for this pod or VM; stop its earlier pod if that still runs, remove the address from `+
						`that machine, or give the address up with "`+c.nameOperatorProgram(r.Pod)+` release --force `+addr.String()+`"`)
			case isInUse:
				next.Found = append(next.Found, stranger)
			case isNew:
				next.Unanswered = append(next.Unanswered, addr)
			}
		}
		r.Probe = &next
	}
}

// orderOf returns the addresses to probe. An older agent names none, so all are probed.
func orderOf(reply agentapi.AddReply) agentapi.ProbeOrder {
	if reply.Probe != nil {
		return *reply.Probe
	}
	var all []netip.Addr
	for _, a := range reply.Addresses {
		all = append(all, a.Addr)
	}
	return agentapi.ProbeOrder{Kept: all}
}

// checkStrangersAreGone returns an error if the reply still has the address of a reported stranger, and does not
// ask for another probe of it. The agent may have been replaced by an older one since the last reply.
func checkStrangersAreGone(reported []agentapi.Stranger, reply agentapi.AddReply) error {
	for _, s := range reported {
		isInReply := slices.ContainsFunc(reply.Addresses, func(a agentapi.Address) bool { return a.Addr == s.Addr })
		if isInReply && !slices.Contains(orderOf(reply).New, s.Addr) {
			return oldAgentError(s)
		}
	}
	return nil
}

// nameOperatorProgram returns the program with which the reader of an error runs Allod's commands.
func (c Conf) nameOperatorProgram(p agentapi.Pod) string {
	if p.Namespace == "" || c.Datastore.Type == StoreBolt {
		return "allod-agent"
	}
	return "kubectl allod"
}

func oldAgentError(s agentapi.Stranger) error {
	return tryAgainError(s.String(), "the node agent is too old to record that and take another address; upgrade allod-agent on this node")
}

func probeError(err error) error {
	return tryAgainError("ipam.probe: "+err.Error(), "check the interface and its network, or remove ipam.probe")
}

func tryAgainError(msg, details string) error {
	return &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: msg, Details: details}
}
