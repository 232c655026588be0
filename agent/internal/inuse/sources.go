// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/internal/podrequest"
	"github.com/allod/allod/agent/ipamclaim"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/vmipam"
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
// of them, kubefacts.NetworkStatus reads the addresses in a pod's own annotations.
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

// HasGivenUp reports whether the addresses that p reports are those of a sandbox that has ended. sandbox is the ID of
// one that the caller knows to run, or "". That counts for more, because the pod's status may be late.
func HasGivenUp(p kube.PodState, sandbox string) bool { return p.LacksSandbox && sandbox == "" }

// OfPod returns the uses that a pod reports, if it may run: those in its status, and then those in its annotation.
// network is that of its first interface, and sandbox the ID of its sandbox. Both may be "".
func OfPod(p kube.PodState, network, sandbox string) (uses []usage.Use) {
	if p.Terminal || p.HostNetwork {
		return nil
	}
	ownerOn := func(network, ifName string) block.Owner {
		o := block.Owner{
			Network: network, ContainerID: sandbox, IfName: ifName,
			Namespace: p.Namespace, Pod: p.Name, PodUID: cmp.Or(p.ConfigHash(), p.UID),
		}
		if claim, _ := ipamclaim.Reference(p.Annotations, ifName); claim != "" {
			o.Keeper = block.NewKeeper(block.ClaimKind, claim)
		}
		return o
	}
	for _, addr := range p.IPs {
		uses = append(uses, usage.Use{Addr: addr, Owner: ownerOn(network, vmipam.FirstInterface), Evidence: usage.Reported, IsGuess: HasGivenUp(p, sandbox)})
	}
	for _, r := range p.Secondary {
		mayOutlivePod := p.Launcher != nil || podrequest.CanHaveKeeper(p)
		uses = append(uses, usage.Use{Addr: r.Addr, Owner: ownerOn(r.Definition, r.Interface), Evidence: usage.Annotated, MayOutlivePod: mayOutlivePod})
	}
	return uses
}
