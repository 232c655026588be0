// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// maxDeletedPodRoutes bounds the memory while no pass takes the routes.
const maxDeletedPodRoutes = 1 << 14

// deletedPodRoutes collects the routes to local pods that anyone has deleted. It is safe for concurrent use.
type deletedPodRoutes struct {
	mu     sync.Mutex
	routes map[netip.Addr]kernel.PodRoute
	lost   map[netip.Addr]lostRoute // the routes that could not be restored
}

// lostRoute is a route that could not be restored. It matters for as long as owner has the address.
type lostRoute struct {
	owner block.Owner
	err   error
}

func (d *deletedPodRoutes) noteLost(held tunnel.Allocation, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lost == nil {
		d.lost = map[netip.Addr]lostRoute{}
	}
	d.lost[held.Addr] = lostRoute{held.Active, err}
}

// checkLost returns an error for the lost routes whose pods still have their addresses, and forgets the others.
func (d *deletedPodRoutes) checkLost(listHeld func() []tunnel.Allocation) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.lost) == 0 {
		return nil
	}
	var errs []error
	stillLost := map[netip.Addr]lostRoute{}
	for _, held := range listHeld() {
		if lost, found := d.lost[held.Addr]; found && lost.owner.ContainerID == held.Active.ContainerID {
			stillLost[held.Addr] = lost
			errs = append(errs, fmt.Errorf("pod %s/%s is unreachable, because its route to %s was deleted and cannot be restored (%w). Delete the pod",
				lost.owner.Namespace, lost.owner.Pod, held.Addr, lost.err))
		}
	}
	d.lost = stillLost
	return errors.Join(errs...)
}

// CheckPodRoutes returns an error while a pod of this node lacks a route that the agent has failed to restore.
func (n *Network) CheckPodRoutes(context.Context) error {
	return n.podRoutes.checkLost(n.addresses.listHeld)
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

// restorePodRoutes adds the deleted routes of running pods again. The main plugin makes such a route only once,
// and nothing else records which veth belongs to an address, so the kernel's event is the only source.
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
			n.podRoutes.noteLost(held, err)
			n.agent.Log.WarnContext(ctx, "the route to a pod was deleted and cannot be restored; delete the pod", "addr", held.Addr, "err", err)
		}
		if isRestored {
			n.agent.Log.WarnContext(ctx, "restored the route to a pod, which another program had deleted", "addr", held.Addr)
		}
	}
}
