// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"

	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
)

// Pod is a serve.Pod that gets no entry in a ledger, as in a rehearsal.
type Pod struct {
	Attacher Attacher
	Request  podrequest.Request
}

// Input implements serve.Pod.
func (p Pod) Input() serve.AddInput { return p.Request.AddInput }

// Attach implements serve.Pod.
func (p Pod) Attach(ctx context.Context, r ipam.Request) (ipam.Assigned, []agentapi.OldLink, error) {
	got, err := p.Attacher.Attach(ctx, p.Request, r)
	return got, nil, err
}
