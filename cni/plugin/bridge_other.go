// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package plugin

import (
	"context"
	"net/netip"

	"github.com/allod/allod/cni/agentapi"
)

// addAndResizeGateway only calls add, because the plugin runs only on Linux.
func (Conf) addAndResizeGateway(_ context.Context, add func() (agentapi.AddReply, error)) (agentapi.AddReply, error) {
	return add()
}

func listHostAddrs() ([]netip.Addr, error) { return nil, nil }
