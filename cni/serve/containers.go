// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
)

// Containers is the source of pods on a host without Kubernetes, where the network's configuration alone counts.
type Containers struct{ IPAM *ipam.Client }

// Read implements Pods.
func (c Containers) Read(_ context.Context, r agentapi.AddRequest) (Pod, error) {
	return container{c.IPAM, r}, nil
}

// AreInCluster implements Pods.
func (Containers) AreInCluster() bool { return false }

type container struct {
	ipam    *ipam.Client
	request agentapi.AddRequest
}

func (c container) Input() AddInput {
	return NewAddInput(c.request)
}

func (c container) Attach(ctx context.Context, r ipam.Request) (ipam.Assigned, []agentapi.OldLink, error) {
	got, err := c.ipam.AttachInterface(ctx, r)
	return got, nil, err
}
