// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/pager"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

var errUnusablePool = errors.New("no pool was created or changed: choose another range")

// poolRange is the name and the CIDR of an IPPool.
type poolRange struct {
	name string
	cidr netip.Prefix
}

// rangeOf returns the name and the CIDR of a pool. It ignores an invalid CIDR, because the API server refuses
// that with a better message.
func rangeOf(ipPool *unstructured.Unstructured) poolRange {
	text, _, _ := unstructured.NestedString(ipPool.Object, "spec", "cidr")
	cidr, _ := netip.ParsePrefix(text)
	return poolRange{ipPool.GetName(), cidr}
}

// checkPools refuses a new pool among objects that overlaps another pool or lies inside a range of Services. Such
// a pool could never assign an IP address. It also refuses to give a tunnel or NAT to a pool that contains a node,
// because pods would lose their NAT to the node's network. The API server accepts all these pools, so Helm would
// report success, and the pool's CIDR could not be corrected afterwards.
func checkPools(ctx context.Context, client dynamic.Interface, services *kube.Services, objects []chartObject) error {
	stored, err := client.Resource(v1alpha1.GroupVersion.WithResource("ippools")).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list the pools: %w", err)
	}
	occupied, err := services.Occupied(ctx)
	if err != nil {
		return err
	}
	var others []poolRange
	for _, p := range stored.Items {
		if p.GetDeletionTimestamp() == nil {
			others = append(others, rangeOf(&p))
		}
	}
	for _, o := range objects {
		if o.GetKind() != "IPPool" {
			continue
		}
		p := rangeOf(o.Unstructured)
		i := slices.IndexFunc(stored.Items, func(old unstructured.Unstructured) bool { return old.GetName() == p.name })
		exists := i >= 0
		hadTunnelOrNAT := exists && hasTunnelOrNAT(&stored.Items[i])
		if hasTunnelOrNAT(o.Unstructured) && !hadTunnelOrNAT {
			if err := checkNoNodeInside(ctx, client, p); err != nil {
				return err
			}
		}
		if exists {
			continue
		}
		for _, other := range others {
			if other.cidr.Overlaps(p.cidr) {
				return fmt.Errorf("pool %s (%s) overlaps pool %s (%s); %w", p.name, p.cidr, other.name, other.cidr, errUnusablePool)
			}
		}
		for _, taken := range occupied {
			containsPool := taken.CIDR.Overlaps(p.cidr) && taken.CIDR.Bits() <= p.cidr.Bits()
			if containsPool {
				return fmt.Errorf("pool %s (%s) lies inside %s; %w", p.name, p.cidr, taken, errUnusablePool)
			}
		}
		others = append(others, p)
	}
	return nil
}

func hasTunnelOrNAT(ipPool *unstructured.Unstructured) bool {
	hasMode := func(field string) bool {
		mode, _, _ := unstructured.NestedString(ipPool.Object, "spec", field)
		return mode != "" && mode != "Never"
	}
	hasNAT, _, _ := unstructured.NestedBool(ipPool.Object, "spec", "natOutgoing")
	return hasNAT || hasMode("vxlanMode") || hasMode("ipipMode")
}

// checkNoNodeInside reads the Nodes in pages, because the Job has little memory.
func checkNoNodeInside(ctx context.Context, client dynamic.Interface, p poolRange) error {
	nodes := pager.New(func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		page, err := client.Resource(corev1.SchemeGroupVersion.WithResource("nodes")).List(ctx, options)
		if err != nil {
			return nil, fmt.Errorf("list the nodes: %w", err)
		}
		var typed corev1.NodeList
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(page.UnstructuredContent(), &typed)
		return &typed, err
	})
	nodes.PageSize, nodes.PageBufferSize = 250, 0
	return nodes.EachListItem(ctx, metav1.ListOptions{}, func(item runtime.Object) error {
		node, isNode := item.(*corev1.Node)
		if !isNode {
			return fmt.Errorf("the list of nodes has a %T", item)
		}
		for _, listed := range node.Status.Addresses {
			if a, _ := netip.ParseAddr(listed.Address); p.cidr.Contains(a) {
				return fmt.Errorf("pool %s (%s) contains the address %s of node %s, so it can have neither a tunnel nor NAT; %w", p.name, p.cidr, a, node.Name, errUnusablePool)
			}
		}
		return nil
	})
}
