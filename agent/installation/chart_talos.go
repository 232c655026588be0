// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/agent/installation/preflight"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// checkPodSubnets refuses objects that would put a new range on the nodes of Talos, outside its podSubnets. What is
// on the nodes already gets only a warning, so that it blocks no upgrade.
func checkPodSubnets(ctx context.Context, client dynamic.Interface, stored []unstructured.Unstructured, objects []chartObject, out io.Writer) error {
	after := map[string]*unstructured.Unstructured{}
	var old []netip.Prefix
	for i, p := range stored { // Each is judged alone, so that a change of another pool does not make it a new one.
		after[p.GetName()] = &stored[i]
		old = append(old, listRangesOnNodes([]*unstructured.Unstructured{&stored[i]}, true)...)
	}
	for _, o := range objects {
		if o.GetKind() == "IPPool" {
			after[o.GetName()] = o.Unstructured
		}
	}
	pools := slices.Collect(maps.Values(after))
	wanted := listRangesOnNodes(pools, slices.ContainsFunc(pools, isPodPool))
	if len(wanted) == 0 {
		return nil
	}
	facts, err := readTalos(ctx, client)
	if err != nil {
		return err
	}
	for _, cidr := range wanted {
		isOld := slices.ContainsFunc(old, func(o netip.Prefix) bool { return o.Overlaps(cidr) && o.Bits() <= cidr.Bits() })
		for _, found := range facts.CheckPodSubnets([]netip.Prefix{cidr}) {
			if found.Severity == preflight.Problem && !isOld {
				return fmt.Errorf("%s %s\n%w", found.What, found.Action, errUnusablePool)
			}
			fmt.Fprintln(out, "warning:", found.What, found.Action)
		}
	}
	return nil
}

// isPodPool reports whether the chart has made a pool from podCIDR or podCIDRv6. It marks one with another name than the default.
func isPodPool(p *unstructured.Unstructured) bool {
	return p.GetName() == "default-v4" || p.GetName() == "default-v6" || p.GetAnnotations()["ipam.allod.io/pod-pool"] != ""
}

// listRangesOnNodes leaves out an invalid pool, which the API server refuses with a better message.
func listRangesOnNodes(objects []*unstructured.Unstructured, isPodNetwork bool) (cidrs []netip.Prefix) {
	var pools []pool.Pool
	for _, o := range objects {
		var typed v1alpha1.IPPool
		errDecode := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &typed)
		if p, err := typed.Pool(); errDecode == nil && err == nil {
			pools = append(pools, p)
		}
	}
	for _, p := range preflight.ListPoolsOnNodes(pools, isPodNetwork) {
		cidrs = append(cidrs, p.Spec.CIDR)
	}
	slices.SortFunc(cidrs, netip.Prefix.Compare)
	return cidrs
}

// readTalos returns the facts for CheckPodSubnets. It reads pods only if a node runs Talos.
func readTalos(ctx context.Context, client dynamic.Interface) (f preflight.ClusterFacts, err error) {
	err = forEach(ctx, client.Resource(nodesResource), "nodes", func(n *corev1.Node) error {
		if preflight.IsTalos(*n) {
			f.Nodes = []corev1.Node{*n}
		}
		return nil
	})
	if err != nil || f.Nodes == nil {
		return f, err
	}
	pods := client.Resource(corev1.SchemeGroupVersion.WithResource("pods")).Namespace(preflight.Namespace)
	err = forEach(ctx, pods, "pods of "+preflight.Namespace, func(pod *corev1.Pod) error {
		if preflight.IsControllerManager(pod) {
			f.Pods = append(f.Pods, *pod)
		}
		return nil
	})
	return f, err
}
