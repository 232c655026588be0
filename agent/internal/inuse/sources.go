// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"net/netip"
	"slices"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// A source is a kind of object, other than the pod itself, that shows addresses in use.
type source struct {
	// listOnNode returns the uses on one node. Its agent calls it for every comparison, so it makes few calls. pods are
	// those of the node that may use devices.
	listOnNode func(ctx context.Context, n Node, space string, pods []kube.PodState) ([]usage.Use, error)
	// listInCluster returns the uses on all nodes. The owner of each has a Node.
	listInCluster func(context.Context, scope) ([]usage.Use, error)
	// isWatchedByAgents says that every agent heeds these objects anyway, and need not list them.
	isWatchedByAgents bool
}

// sources is the one list of them. A new row reaches the node agents, the collector and "allod-agent apply". For all
// of them, podstatus.Read reads the addresses in a pod's own annotations.
var sources = []source{
	{listOnNode: listDevicesOnNode, listInCluster: listDevices},
	{listOnNode: listLinkAddresses, listInCluster: listEndpointAddresses, isWatchedByAgents: true},
}

// scope is what a source needs to list the uses of an address space on all nodes.
type scope struct {
	api   *rest.Config
	space string
	// pools are those of the space that the caller asks about. Uses outside them do no harm.
	pools []pool.Pool
	// listAllPools returns the pools of all address spaces.
	listAllPools func(context.Context) ([]pool.Pool, error)
	// nodesOfClaims has the node of each pod with a ResourceClaim, by the pod's UID.
	nodesOfClaims map[string]string
	// nodeUID returns the UID of a Node. Only sources that the agents watch call it.
	nodeUID func(name string) string
}

// Node is what the sources need to know of one node and its agent.
type Node struct {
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

// ListOwn returns the uses of an address space that the sources show on the node. pods are those that may use devices.
func (n Node) ListOwn(ctx context.Context, space string, pods []kube.PodState) (all []usage.Use, err error) {
	for _, s := range sources {
		uses, err := s.listOnNode(ctx, n, space, pods)
		if err != nil {
			return nil, err
		}
		all = append(all, uses...)
	}
	return all, nil
}

// ListOthers returns the uses of an address space that the sources show on the other nodes. pods are all pods of the cluster.
func (n Node) ListOthers(ctx context.Context, space string, pods []kube.PodState) ([]usage.Use, error) {
	in := scope{api: n.API, space: space, listAllPools: n.ListAllPools, nodesOfClaims: map[string]string{}}
	for _, p := range pods {
		if n.ServesDevices && len(p.ResourceClaims) > 0 && p.Node != n.Name && !p.Terminal {
			in.nodesOfClaims[p.UID] = p.Node
		}
	}
	return in.listUses(ctx, slices.DeleteFunc(slices.Clone(sources), func(s source) bool { return s.isWatchedByAgents }))
}

func (in scope) listUses(ctx context.Context, from []source) (all []usage.Use, err error) {
	for _, s := range from {
		uses, err := s.listInCluster(ctx, in)
		if err != nil {
			return nil, err
		}
		all = append(all, uses...)
	}
	return all, nil
}
