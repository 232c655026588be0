// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/pool"
)

// This file compares Allod's pools with the pod CIDR of the CNI plugin beside which Allod runs.

// IsCalicoPod reports whether a pod is the one that runs Calico on its node. Canal's pods do not count, because it ignores Calico's pools.
func IsCalicoPod(pod *corev1.Pod) bool {
	return pod.Spec.HostNetwork && pod.Labels["k8s-app"] == "calico-node"
}

// ReadCalicoCIDRs returns the CIDRs from which Calico gives IPs to pods. It returns none if Calico's pools are not
// in the API server or may not be listed. The cluster's pod CIDR then stands in for them.
func ReadCalicoCIDRs(ctx context.Context, api dynamic.Interface) (cidrs []netip.Prefix, err error) {
	pools := api.Resource(schema.GroupVersionResource{Group: "crd.projectcalico.org", Version: "v1", Resource: "ippools"})
	err = kubewatch.ForEach(ctx, pools.List, metav1.ListOptions{}, func(o *unstructured.Unstructured) {
		cidr, _, _ := unstructured.NestedString(o.Object, "spec", "cidr")
		isDisabled, _, _ := unstructured.NestedBool(o.Object, "spec", "disabled") // Such a pool is how one exempts a LAN from NAT.
		uses, _, _ := unstructured.NestedStringSlice(o.Object, "spec", "allowedUses")
		if !isDisabled && (len(uses) == 0 || slices.Contains(uses, "Workload")) {
			cidrs = append(cidrs, parseCIDRs(cidr)...)
		}
	})
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil, nil
	}
	return cidrs, err
}

// findOtherPodRanges returns the other plugin's pod CIDRs. Its own settings come first, because it may ignore the cluster's.
func (f ClusterFacts) findOtherPodRanges(d distribution) podRanges {
	candidates := []podRanges{{cidrs: f.CalicoCIDRs, source: "Calico's IPPools"}}
	if cilium := f.ConfigMaps[ciliumConfig]; cilium["ipam"] == "cluster-pool" && f.hasPlugin(ciliumName) {
		candidates = append(candidates, podRanges{cidrs: parseCIDRs(cilium["cluster-pool-ipv4-cidr"], cilium["cluster-pool-ipv6-cidr"]), source: "Cilium's cluster pool"})
	}
	for _, c := range append(candidates, f.listClusterRanges(d, f.findKubeProxy(d))...) {
		if len(c.cidrs) > 0 {
			return c
		}
	}
	return podRanges{cidrs: []netip.Prefix{}} // not nil, so that JSON shows an empty list
}

// CheckOtherPodCIDR warns if a pool can assign IPs of the other plugin's pod CIDR. It spares a pool that is made for the
// pod network, as that of a migration is, and a pool whose address space says that it may overlap.
func (f ClusterFacts) CheckOtherPodCIDR(p pool.Pool) (found []Finding) {
	if p.Spec.WithDefaults().IsMadeForPodNetwork() || p.Spec.AddressSpace != "" {
		return nil
	}
	other := f.findOtherPodRanges(f.detectDistribution())
	for _, cidr := range other.cidrs {
		if len(p.Collisions(pool.NewUnassignable(p, nil), []pool.Occupied{{CIDR: cidr}})) > 0 {
			found = append(found, Finding{
				Code: codePoolInPodCIDR, Severity: Warning,
				What: fmt.Sprintf("Pool %s (%s) overlaps the other CNI plugin's pod CIDR %s (%s). Both can assign the same IP, and ordinary pods may not reach the pool's IPs.",
					p.Name, p.Spec.CIDR, cidr, other.source),
				Action: "Give the other plugin a pod CIDR outside the pool's subnet, or use another subnet; see docs/install.md#install-beside-another-cni-plugin.",
			})
		}
	}
	return found
}
