// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

var (
	errPoolRefused  = errors.New("no pool was created or changed")
	errUnusablePool = fmt.Errorf("%w: choose another range", errPoolRefused)
)

// poolRange has the fields of an IPPool that say where its addresses are.
type poolRange struct {
	name    string
	space   string
	cidr    netip.Prefix
	gateway netip.Addr // invalid unless the gateway is one address
}

// rangeOf reads these fields of a pool. It ignores an invalid CIDR, because the API server refuses
// that with a better message.
func rangeOf(ipPool *unstructured.Unstructured) poolRange {
	read := func(field string) string {
		text, _, _ := unstructured.NestedString(ipPool.Object, "spec", field)
		return text
	}
	cidr, _ := netip.ParsePrefix(read("cidr"))
	gateway, _ := netip.ParseAddr(read("gateway"))
	return poolRange{ipPool.GetName(), read("addressSpace"), cidr, gateway}
}

// checkPools refuses a new or widened pool among objects that overlaps another pool, and a new pool inside a range
// of Services. Such a pool could never assign its new IP addresses. It also refuses a tunnel or NAT for a pool that
// contains a node, because pods would lose their NAT to the node's network. The API server accepts all these pools,
// so Helm would report success.
func checkPools(ctx context.Context, client dynamic.Interface, services *kube.Services, objects []chartObject, out io.Writer) error {
	stored, err := client.Resource(v1alpha1.GroupVersion.WithResource("ippools")).List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) { // before the installation
		stored, err = &unstructured.UnstructuredList{}, nil
	}
	if err != nil {
		return fmt.Errorf("list the pools: %w", err)
	}
	if err := checkPodSubnets(ctx, client, stored.Items, objects, out); err != nil {
		return err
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
		var old poolRange
		if exists {
			old = rangeOf(&stored.Items[i])
		}
		if exists && isPodPool(o.Unstructured) && !p.cidr.Overlaps(old.cidr) {
			return fmt.Errorf("pool %s cannot move from %s to %s, so set podPool or podPoolv6 to a new name too, and then disable the old pool, which otherwise goes on serving (docs/pools.md#change-the-pod-range); %w", p.name, old.cidr, p.cidr, errPoolRefused)
		}
		if err := checkGatewayStays(old, p); err != nil {
			return err
		}
		if exists {
			if err := checkNothingIsLost(&stored.Items[i], o); err != nil {
				return err
			}
		}
		hadTunnelOrNAT := exists && hasTunnelOrNAT(&stored.Items[i])
		isWidened := p.cidr.Bits() < old.cidr.Bits()
		if hasTunnelOrNAT(o.Unstructured) && (!hadTunnelOrNAT || isWidened) {
			if err := checkNoNodeInside(ctx, client, p); err != nil {
				return err
			}
		}
		for _, other := range others {
			isNewOverlap := other.cidr.Overlaps(p.cidr) && !other.cidr.Overlaps(old.cidr)
			if isNewOverlap && other.space == p.space {
				return fmt.Errorf("pool %s (%s) overlaps pool %s (%s); %w", p.name, p.cidr, other.name, other.cidr, errUnusablePool)
			}
		}
		for _, taken := range occupied {
			containsPool := taken.CIDR.Overlaps(p.cidr) && taken.CIDR.Bits() <= p.cidr.Bits()
			if containsPool && !exists && p.space == "" {
				return fmt.Errorf("pool %s (%s) lies inside %s; %w", p.name, p.cidr, taken, errUnusablePool)
			}
		}
		others = append(others, p)
	}
	return nil
}

// checkGatewayStays refuses a new CIDR that moves the gateway, which the chart derives from the CIDR. Running pods
// keep the old gateway, and a new pod could get its address.
func checkGatewayStays(old, p poolRange) error {
	isResized := p.cidr != old.cidr && p.cidr.Overlaps(old.cidr)
	if !isResized || !old.gateway.IsValid() || p.gateway == old.gateway {
		return nil
	}
	if !p.cidr.Contains(old.gateway) {
		return fmt.Errorf("pool %s (%s) would not contain the gateway %s of its pods; %w", p.name, p.cidr, old.gateway, errUnusablePool)
	}
	return fmt.Errorf("pool %s (%s) would lose the gateway %s of its pods unless you set pools.%[1]s.gateway=%[3]s; %[4]w",
		p.name, p.cidr, old.gateway, errUnusablePool)
}

func hasTunnelOrNAT(ipPool *unstructured.Unstructured) bool {
	return hasTunnel(ipPool) || natField.isOn(ipPool)
}

func checkNoNodeInside(ctx context.Context, client dynamic.Interface, p poolRange) error {
	return forEach(ctx, client.Resource(nodesResource), "nodes", func(node *corev1.Node) error {
		for _, listed := range node.Status.Addresses {
			if a, _ := netip.ParseAddr(listed.Address); p.cidr.Contains(a) {
				return fmt.Errorf("pool %s (%s) contains the address %s of node %s, so it can have neither a tunnel nor NAT; %w", p.name, p.cidr, a, node.Name, errUnusablePool)
			}
		}
		return nil
	})
}

var nodesResource = corev1.SchemeGroupVersion.WithResource("nodes")

// forEach reads objects in pages, because the Job has little memory.
func forEach[T corev1.Node | corev1.Pod | unstructured.Unstructured](ctx context.Context, objects dynamic.ResourceInterface, kind string, visit func(*T) error) error {
	list := func(ctx context.Context, o metav1.ListOptions) (*unstructured.UnstructuredList, error) {
		page, err := objects.List(ctx, o)
		if err != nil {
			return nil, fmt.Errorf("list the %s: %w", kind, err)
		}
		return page, nil
	}
	return kubewatch.TryEach(ctx, list, metav1.ListOptions{Limit: 250}, func(item *unstructured.Unstructured) error {
		var typed T
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &typed); err != nil {
			return fmt.Errorf("read the %s: %w", kind, err)
		}
		return visit(&typed)
	})
}
