// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const endpointsPolicyName = "allod-vm-endpoints"

var errValuesRefused = errors.New("nothing was changed")

// podNetworkValues has the chart's values that can cost a cluster its pod network, or a part of it. The chart's templates refuse
// them in the same cases, but only if Helm can look at the cluster.
type podNetworkValues struct {
	isWithoutPodNetwork bool
	unusedIPv4Pool      string // the name of the IPv4 pool for pods, if only podCIDRv6 is set
	// endpointsPolicyVersion is the API version of MutatingAdmissionPolicies, if vmEndpointsPolicy=auto leaves the policy out.
	endpointsPolicyVersion string
}

// check returns an error if the cluster needs what the values would take away, or if it cannot tell.
func (v podNetworkValues) check(ctx context.Context, client dynamic.Interface) error {
	var resources []string
	if v.isWithoutPodNetwork {
		resources = append(resources, "tunnelendpoints", "nodereports")
	}
	if v.unusedIPv4Pool != "" {
		resources = append(resources, "ippools")
	}
	for _, resource := range resources {
		err := forEach(ctx, client.Resource(v1alpha1.GroupVersion.WithResource(resource)), resource, v.checkObject)
		if err != nil && !apierrors.IsNotFound(err) { // A CRD may be missing.
			return err
		}
	}
	return v.checkEndpointsPolicy(ctx, client)
}

func (v podNetworkValues) checkEndpointsPolicy(ctx context.Context, client dynamic.Interface) error {
	if v.endpointsPolicyVersion == "" {
		return nil
	}
	policies := schema.GroupVersionResource{Group: "admissionregistration.k8s.io", Version: v.endpointsPolicyVersion, Resource: "mutatingadmissionpolicies"}
	_, err := client.Resource(policies).Get(ctx, endpointsPolicyName, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case err != nil:
		return fmt.Errorf("read the policy %s: %w", endpointsPolicyName, err)
	}
	return fmt.Errorf("vmEndpointsPolicy=auto would remove the policy %s, which the Services of VMs need in a migration: set the value to true to keep the policy, or to false; %w", endpointsPolicyName, errValuesRefused)
}

// checkObject returns an error if the existence or the content of o forbids the values.
func (v podNetworkValues) checkObject(o *unstructured.Unstructured) error {
	network, _, _ := unstructured.NestedString(o.Object, "status", "cni", "config")
	switch kind := o.GetKind(); {
	case kind == "TunnelEndpoint":
		return fmt.Errorf("the values would disconnect the nodes of this cluster: set podNetwork=true, or first move the pods to another CNI plugin, and set nodeNetwork to Disabled; %w", errValuesRefused)
	case kind == "NodeReport" && strings.Contains(network, `"type":"allod"`):
		return fmt.Errorf("the pod network of node %s uses Allod, but the values do not ask for it: set podNetwork=true; %w", o.GetName(), errValuesRefused)
	case kind == "IPPool" && o.GetName() == v.unusedIPv4Pool:
		return fmt.Errorf("podCIDRv6 alone would give new pods no IPv4 address, but the cluster has the pool %s: set podCIDR too, or set agent.settings.ALLOD_FAMILIES; %w", o.GetName(), errValuesRefused)
	}
	return nil
}
