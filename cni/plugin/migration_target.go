// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/internal/probe"
)

// checkTargetHasUplink returns an error if a guest would migrate onto a bridge from which it cannot reach its router. On a
// node that lacks the bridge, the bridge plugin creates an empty one without complaint.
func (c Conf) checkTargetHasUplink(ifName string, link podLink, reply agentapi.AddReply) error {
	hasGateway := func(a agentapi.Address) bool { return a.Gateway.IsValid() }
	hasRouter := slices.ContainsFunc(reply.Addresses, hasGateway) || len(c.listRouters()) > 0
	if !reply.AwaitsGuest || c.hasIsGateway || !hasRouter {
		return nil
	}
	bridge, err := link.FindEmptyBridge()
	warnOfSkip("the bridge of a migration's target is not checked for an uplink", ifName, err)
	if bridge == "" {
		return nil
	}
	return tryAgainError(
		fmt.Sprintf("the bridge %s has no uplink on this node, so the VM would lose network %s if it migrated here", bridge, c.Name),
		fmt.Sprintf("make this node's interface to the LAN a port of %s, or cancel the migration and cordon this node; the VM keeps running on its present node", bridge))
}

// silenceTarget keeps the target of a live migration from taking the traffic of its guest, which still runs on another
// node. The bridge plugin, under any name, calls this plugin before it sets the link up, so the link has sent nothing yet.
// Under ptp the routes decide who gets the traffic, and the pod needs ARP to find its gateway.
func (c Conf) silenceTarget(link string, reply agentapi.AddReply) {
	if !reply.AwaitsGuest || !c.Segment {
		return
	}
	if err := probe.NewLink(c.Netns, link).Silence(); err != nil {
		slog.Warn("the target of a migration is not silenced, so it may take its guest's traffic until the guest arrives", "interface", link, "err", err)
	}
}
