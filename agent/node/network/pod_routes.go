// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"net/netip"
	"sync"

	"github.com/allod/allod/tunnel/kernel"
)

// maxDeletedPodRoutes bounds the memory while no pass takes the routes.
const maxDeletedPodRoutes = 1 << 14

// deletedPodRoutes collects the routes to local pods that anyone has deleted. It is safe for concurrent use.
type deletedPodRoutes struct {
	mu     sync.Mutex
	routes map[netip.Addr]kernel.PodRoute
}

func (d *deletedPodRoutes) add(r kernel.PodRoute) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.routes == nil {
		d.routes = map[netip.Addr]kernel.PodRoute{}
	}
	if len(d.routes) < maxDeletedPodRoutes {
		d.routes[r.Addr] = r
	}
}

func (d *deletedPodRoutes) take() map[netip.Addr]kernel.PodRoute {
	d.mu.Lock()
	defer d.mu.Unlock()
	routes := d.routes
	d.routes = nil
	return routes
}

// restorePodRoutes adds the deleted routes of running pods again. The main plugin makes such a route only once.
// The kernel's event names the veth, so the repair comes at once. Package hostcheck finds the losses without an event.
func (n *Network) restorePodRoutes(ctx context.Context) {
	deleted := n.podRoutes.take()
	if len(deleted) == 0 {
		return
	}
	for addr, route := range deleted {
		held, isHeld := findAllocation(n.agent.Cache, n.agent.Node, addr)
		if !isHeld {
			continue
		}
		isRestored, err := n.kernel.RestorePodRoute(route)
		if err != nil {
			n.agent.Log.WarnContext(ctx, "the route to a pod was deleted and cannot be restored; delete the pod", "addr", held.Addr, "err", err)
		}
		if isRestored {
			n.agent.Log.WarnContext(ctx, "restored the route to a pod, which another program had deleted", "addr", held.Addr)
		}
	}
}
