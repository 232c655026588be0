// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"context"
	"fmt"

	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/cni/containers"
)

// LookForContainers is [Runner.Owners] for a host without a cluster. A container runs if a process names
// it, or if an interface has its address.
func LookForContainers(ctx context.Context, f *hostlocal.NetworkFacts) error {
	var ids []string
	for _, l := range f.Leases {
		ids = append(ids, l.ContainerID)
	}
	for _, h := range f.Held {
		ids = append(ids, h.Active.ContainerID)
	}
	evidence, err := containers.Look(ctx, ids)
	if err != nil {
		return fmt.Errorf("look for running containers: %w", err)
	}
	f.Complete, f.Interfaces, f.Sandboxes = true, evidence.Addresses, map[string]hostlocal.Sandbox{}
	for id := range evidence.Containers {
		f.Sandboxes[id] = hostlocal.Sandbox{Ready: true}
	}
	owners := f.LastOwners()
	for a := range evidence.Addresses {
		if id := owners[a]; id != "" {
			f.Sandboxes[id] = hostlocal.Sandbox{Ready: true}
		}
	}
	return nil
}
