// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"

	"github.com/allod/allod/cni/agentapi"
)

// The agent hands requests over to direct mode while the API server refuses its token or one of its permissions.
//
// The agent tries each request first, so it serves again as soon as it is accepted. It never uses direct
// mode's credential itself: the plugin starts direct mode as it does without an agent, after the agent has
// released the host lock.

// account tells whether the API server refuses the agent; auth.Monitor implements it.
type account interface {
	IsCause(err error) bool
	Revoked() error
}

// suspectsLoss reports whether the store may lack addresses that are in use: the agent has read the store, but has
// yet to compare it with the running pods. Direct mode does not compare, so it must not allocate then. An agent
// that has never read the store knows no more than direct mode does.
func (s *backend) suspectsLoss(name string) bool {
	space := s.findSpace(name)
	return space != nil && space.recovery.Ready.IsShut() && !space.recovery.Cache.ReadAt().IsZero()
}

// handOver returns why as an error that tells the plugin to use direct mode.
func (s *backend) handOver(ctx context.Context, why error) error {
	s.handoverWarning.Do(func() {
		s.log.WarnContext(ctx, "the API server refuses the agent, so direct mode serves the requests of this node", "err", why)
	})
	e := *agentapi.AsError(why)
	e.Handover = &agentapi.Handover{}
	return &e
}
