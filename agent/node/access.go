// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/vmipam"
)

// agentAccess has the permissions that the node agent needs. manifests/rbac/agent.yaml grants the same
// permissions. A test compares this list, the manifest and the calls made.
var agentAccess = []auth.Access{
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindPool).Resource, Verbs: []string{"get", "list", "watch"}},
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindReservation).Resource, Verbs: []string{"list", "watch"}},
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindConfiguration).Resource, Verbs: []string{"list", "watch"}},
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindBlock).Resource, Verbs: []string{"get", "list", "create", "update"}},
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindAffinity).Resource, Verbs: []string{"get", "list", "watch", "create", "update", "delete"}},
	{Resource: "pods", Verbs: []string{"get", "list", "watch"}},
	{Resource: "namespaces", Verbs: []string{"get", "list", "watch"}},
	{Resource: "nodes", Verbs: []string{"get", "list", "watch"}},
	// Only VMs need the next four.
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindHandle).Resource, Verbs: []string{"get", "create", "update"}, Optional: true},
	{Group: vmipam.Group, Resource: vmipam.Instances, Verbs: []string{"get", "list", "watch"}, Optional: true},
	{Group: vmipam.Group, Resource: ownerlookup.VMResource.Resource, Verbs: []string{"get"}, Optional: true},
	{Group: vmipam.Group, Resource: "kubevirts", Verbs: []string{"list"}, Optional: true},
	// Only pods that name a LAN pool, or fixed addresses on several networks, and reports without a record need the next one.
	// Only the agents of the previous release list. Without that verb they would put a LAN's IP on eth0 during a rolling upgrade.
	{Group: ownerlookup.ClaimResource.Group, Resource: "network-attachment-definitions", Verbs: []string{"get", "list"}, Optional: true},
	// Only networks in an address space need the next three.
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindSpaceBlock).Resource, Verbs: []string{"get", "list", "create", "update"}, Optional: true},
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindSpaceAffinity).Resource, Verbs: []string{"get", "list", "watch", "create", "update", "delete"}, Optional: true},
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindSpaceHandle).Resource, Verbs: []string{"get", "create", "update"}, Optional: true},
	// Only pods that name an IPAMClaim need the next two.
	{Group: ownerlookup.ClaimResource.Group, Resource: ownerlookup.ClaimResource.Resource, Verbs: []string{"get"}, Optional: true},
	{Group: ownerlookup.ClaimResource.Group, Resource: ownerlookup.ClaimResource.Resource + "/status", Verbs: []string{"update"}, Optional: true},
	// Only the devices of DRANET need the next one.
	{Group: dra.ClaimResource.Group, Resource: dra.ClaimResource.Resource, Verbs: []string{"get", "list"}, Optional: true},
	// Only the error about a pool that Services fill needs the next one.
	{Resource: "services", Verbs: []string{"list"}, Optional: true},
	// Only "status" and "explain" need the report.
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindNodeReport).Resource, Verbs: []string{"get", "create", "update"}, Optional: true},
	// Only the network between nodes needs the rest.
	{Group: v1alpha1.Group, Resource: v1alpha1.Resource(v1alpha1.KindTunnelEndpoint).Resource, Verbs: []string{"get", "list", "watch", "create", "update", "delete"}, Optional: true, IsForPodNetwork: true},
	auth.Access{Group: kube.ServiceCIDRs.Group, Resource: kube.ServiceCIDRs.Resource, Verbs: []string{"list"}, Optional: true}.ForPodNetwork(),
}
