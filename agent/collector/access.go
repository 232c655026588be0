// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// requiredAccess returns the permissions that the collector needs. manifests/rbac/collector.yaml grants the
// same ones. Tests compare this list, the manifest and the calls that the collector makes.
func requiredAccess(o config.GC) []auth.Access {
	required := func(kind, subresource string, verbs ...string) auth.Access {
		return auth.Access{Group: v1alpha1.Group, Resource: v1alpha1.Resource(kind).Resource + subresource, Verbs: verbs}
	}
	// The collector becomes ready without the optional permissions, such as those for VMs, StatefulSets
	// and Services, and still releases the leaked addresses of pods.
	optional := func(r schema.GroupVersionResource, verbs ...string) auth.Access {
		return auth.Access{Group: r.Group, Resource: r.Resource, Verbs: verbs, Optional: true}
	}
	const leases = "coordination.k8s.io"
	return []auth.Access{
		required(v1alpha1.KindPool, "", "get", "list", "watch", "patch"),
		required(v1alpha1.KindPool, "/status", "patch"),
		required(v1alpha1.KindReservation, "", "list", "watch"),
		required(v1alpha1.KindConfiguration, "", "list", "watch"),
		required(v1alpha1.KindBlock, "", "get", "list", "watch", "update", "delete"),
		required(v1alpha1.KindAffinity, "", "get", "list", "watch", "create", "update", "delete"),
		required(v1alpha1.KindNodeReport, "", "list"),
		{Resource: "pods", Verbs: []string{"get", "list", "watch"}},
		{Resource: "nodes", Verbs: []string{"get", "list", "watch"}},
		optional(v1alpha1.Resource(v1alpha1.KindHandle), "get", "list", "watch", "create", "update", "delete"),
		optional(v1alpha1.Resource(v1alpha1.KindSpaceBlock), "get", "list", "watch", "create", "update", "delete"),
		optional(v1alpha1.Resource(v1alpha1.KindSpaceAffinity), "get", "list", "watch", "create", "update", "delete"),
		optional(v1alpha1.Resource(v1alpha1.KindSpaceHandle), "get", "list", "watch", "create", "update", "delete"),
		optional(v1alpha1.Resource(v1alpha1.KindNodeReport), "watch"),
		optional(policyResource, "list", "watch").ForPodNetwork(),
		optional(ownerlookup.VMResource, "get", "list", "watch"),
		optional(ownerlookup.VMIResource, "get", "list", "watch"),
		optional(ownerlookup.StatefulSetResource, "get", "list", "watch"),
		optional(ownerlookup.ClaimResource, "get", "list", "watch"),
		optional(ownerlookup.ClaimResource.GroupVersion().WithResource("ipamclaims/status"), "update"),
		optional(ownerlookup.ClaimResource.GroupVersion().WithResource("network-attachment-definitions"), "get"),
		optional(dra.ClaimResource, "list"),
		optional(v1alpha1.Resource(v1alpha1.KindBlock), "create"),
		optional(schema.GroupVersionResource{Resource: "services"}, "list", "watch"),
		optional(schema.GroupVersionResource{Resource: "services/status"}, "patch"),
		optional(schema.GroupVersionResource{Resource: "nodes/status"}, "patch").ForPodNetwork(),
		optional(schema.GroupVersionResource{Resource: "namespaces"}, "get", "list", "watch"),
		optional(v1alpha1.Resource(v1alpha1.KindReservation), "create", "update", "delete"),
		optional(v1alpha1.Resource(v1alpha1.KindTunnelEndpoint), "get", "list", "watch", "patch", "delete").ForPodNetwork(),
		optional(kube.ServiceCIDRs, "list", "watch"),
		{Group: leases, Resource: "leases", Verbs: []string{"create"}, Namespace: o.LeaseNamespace},
		{Group: leases, Resource: "leases", Verbs: []string{"get", "update"}, Namespace: o.LeaseNamespace, Name: o.LeaseName},
		{Resource: "events", Verbs: []string{"create", "patch"}, Namespace: defaultEventNamespace},
	}
}
