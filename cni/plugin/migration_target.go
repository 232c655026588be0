// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"log/slog"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/internal/probe"
)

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
