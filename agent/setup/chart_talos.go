// SPDX-License-Identifier: Apache-2.0

package setup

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

	"github.com/allod/allod/agent/internal/preflight"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// checkPodSubnets refuses objects that would put a new range on the nodes of Talos, outside its podSubnets. What is
// on the nodes already gets only a warning, so that it blocks no upgrade.
func checkPodSubnets(ctx context.Context, client dynamic.Interface, stored []unstructured.Unstructured, objects []chartObject, out io.Writer) error {
	before := map[string]*unstructured.Unstructured{}
	for i, p := range stored {
		before[p.GetName()] = &stored[i]
	}
	after := maps.Clone(before)
	for _, o := range objects {
		if o.GetKind() == "IPPool" {
			after[o.GetName()] = o.Unstructured
		}
	}
	old, wanted := listRangesOnNodes(before), listRangesOnNodes(after)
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

// listRangesOnNodes takes pools by their names. It leaves out an invalid one, which the API server refuses with a better message.
func listRangesOnNodes(objects map[string]*unstructured.Unstructured) (cidrs []netip.Prefix) {
	var pools []pool.Pool
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		var typed v1alpha1.IPPool
		errDecode := runtime.DefaultUnstructuredConverter.FromUnstructured(objects[name].Object, &typed)
		if p, err := typed.Pool(); errDecode == nil && err == nil {
			pools = append(pools, p)
		}
	}
	isPodNetwork := objects["default-v4"] != nil || objects["default-v6"] != nil // the pools of podCIDR and podCIDRv6
	for _, p := range preflight.ListPoolsOnNodes(pools, isPodNetwork) {
		cidrs = append(cidrs, p.Spec.CIDR)
	}
	return cidrs
}

// readTalos returns the facts for CheckPodSubnets. It reads pods only if a node runs Talos.
func readTalos(ctx context.Context, client dynamic.Interface) (f preflight.Facts, err error) {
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
			f.Pods = []corev1.Pod{*pod}
		}
		return nil
	})
	return f, err
}
