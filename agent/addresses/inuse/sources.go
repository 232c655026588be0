// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"net/netip"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// NodeSources is what the sources need to know of one node and its agent. A source is a kind of object, other than the pod
// itself, that shows addresses in use.
type NodeSources struct {
	Name string
	API  *rest.Config
	// ServesDevices says that the agent serves DRANET.
	ServesDevices bool
	ReadUID       func(context.Context) (string, error)
	LinkAddresses func() map[netip.Addr]tunnel.Type
	// ListAllPools returns the pools of all address spaces.
	ListAllPools func(context.Context) ([]pool.Pool, error)
	// OpenSpace is called for each other address space in which the node turns out to use an address.
	OpenSpace func(name string)
}

// ListOwn returns the addresses of the node's devices and tunnels in an address space. pods are those that may use devices.
func (n NodeSources) ListOwn(ctx context.Context, space string, pods []kube.PodState) ([]usage.Use, error) {
	devices, err := listDevicesOnNode(ctx, n, space, pods)
	if err != nil || space != "" {
		return devices, err
	}
	tunnels, err := listLinkAddresses(ctx, n)
	return append(devices, tunnels...), err
}

// ListOthers returns the addresses of the other nodes' devices in an address space. Every agent watches their tunnels anyway.
func (n NodeSources) ListOthers(ctx context.Context, space string, pods []kube.PodState) ([]usage.Use, error) {
	nodesOfClaims := map[string]string{}
	for _, p := range pods {
		if n.ServesDevices && len(p.ResourceClaims) > 0 && p.Node != n.Name && !p.Terminal {
			nodesOfClaims[p.UID] = p.Node
		}
	}
	return listDevices(ctx, n.API, space, nodesOfClaims, n.ListAllPools)
}
