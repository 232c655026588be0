// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/cni/plugin"
)

// DirectMode serves one CNI request in this process. It uses the store of the network's
// configuration.
type DirectMode struct {
	Version string // for the API server's log
	CallLog string // file of the log of API calls; "": no log
}

// Backend returns the Backend for the configuration c, see direct.Mode.
func (m DirectMode) Backend(ctx context.Context, c plugin.Conf) (agentapi.Backend, error) {
	return direct.Mode{Kubernetes: m.newClusterBackend}.Backend(ctx, c)
}
