// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// NodeSummary has the fields of a node that the collector and the operator's commands need.
type NodeSummary struct {
	Name, UID string
	Addrs     []netip.Addr // of type InternalIP or ExternalIP
	Internal  []netip.Addr // of type InternalIP
	// Underlay are the addresses that the annotations name for the tunnel, see also [AddEndpoints].
	Underlay []netip.Addr
	Is       owner.Presence // Present if the node is Ready
	// NetworkUnavailable is the reason of that condition while it is true, and "" otherwise.
	NetworkUnavailable string
	// Labels has the form "a=1,b=2", which takes a fraction of the memory of a map.
	Labels string
}

// AddEndpoints adds the addresses of their TunnelEndpoints to nodes, and returns nodes. Only an endpoint has the
// address that the setting underlay has chosen.
func AddEndpoints(nodes []NodeSummary, endpoints []tunnel.Endpoint) []NodeSummary {
	byName := make(map[string]*tunnel.Endpoint, len(endpoints))
	for i := range endpoints {
		byName[endpoints[i].Node] = &endpoints[i]
	}
	for i, n := range nodes {
		if e := byName[n.Name]; e != nil {
			nodes[i].Underlay = slices.Concat(n.Underlay, e.NodeAddrs())
		}
	}
	return nodes
}

// Occupied returns each address of the node once. All are Secondary, except for the underlay addresses and the
// first InternalIP of each family. If the node has no InternalIP, its first ExternalIPs count instead.
func (n NodeSummary) Occupied() []pool.Occupied {
	first := tunnel.PairOf(n.Internal...)
	if first == (tunnel.Pair{}) {
		first = tunnel.PairOf(n.Addrs...)
	}
	out := make([]pool.Occupied, 0, len(n.Addrs))
	all := slices.Concat(n.Addrs, n.Underlay)
	for i, a := range all {
		if slices.Contains(all[:i], a) {
			continue
		}
		isPrimary := a == first.Of(pool.FamilyOf(a)) || slices.Contains(n.Underlay, a)
		out = append(out, pool.Occupied{
			CIDR: netip.PrefixFrom(a, a.BitLen()), By: "node " + n.Name, Secondary: !isPrimary,
			Kind: "Node", Name: n.Name, UID: n.UID,
		})
	}
	return out
}

func (n NodeSummary) equal(o NodeSummary) bool {
	hasSameConditions := n.Is == o.Is && n.NetworkUnavailable == o.NetworkUnavailable
	hasSameAddrs := slices.Equal(n.Addrs, o.Addrs) && slices.Equal(n.Internal, o.Internal) && slices.Equal(n.Underlay, o.Underlay)
	return n.UID == o.UID && n.Labels == o.Labels && hasSameConditions && hasSameAddrs
}

// ListNodes reads the present nodes, in no order. After each page progress gets the number of nodes
// read so far.
func ListNodes(ctx context.Context, cfg *rest.Config, progress func(n int)) ([]NodeSummary, error) {
	f, err := New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	if err := f.nodes.Fill(ctx, progress); err != nil {
		return nil, err
	}
	return f.Nodes(), nil
}

// Nodes returns the nodes as they were seen last, in no order.
func (c *Cache) Nodes() []NodeSummary { return c.nodes.All() }

// NodeLabels returns the labels of a node, or nil if the node is unknown.
func (c *Cache) NodeLabels(name string) map[string]string {
	n, exists, _ := c.nodes.Get(name)
	set, err := labels.ConvertSelectorToLabelsMap(n.Labels)
	if !exists || err != nil {
		return nil
	}
	return set
}

// WaitNodes returns when the nodes of the cluster are known. If ctx ends before, the error says why they
// are not.
func (c *Cache) WaitNodes(ctx context.Context) error { return c.nodes.Wait(ctx) }

// trimNode copies the fields of Node, so that the whole object can be freed. The list of images
// alone takes kilobytes.
func trimNode(o metav1.Object) (string, NodeSummary, bool) {
	whole, ok := o.(*corev1.Node)
	if !ok {
		return "", NodeSummary{}, false
	}
	n := NodeSummary{Name: strings.Clone(whole.Name), UID: strings.Clone(string(whole.UID)), Is: nodePresence(whole), Labels: labels.Set(whole.Labels).String()}
	for _, key := range []string{tunnel.UnderlayAnnotation, tunnel.PublicAnnotation} {
		annotated, _ := tunnel.ParsePair(whole.Annotations[key]) // the node's agent reports the error
		n.Underlay = append(n.Underlay, annotated.All()...)
	}
	for _, at := range whole.Status.Addresses {
		if at.Type != corev1.NodeInternalIP && at.Type != corev1.NodeExternalIP {
			continue
		}
		if a, err := netip.ParseAddr(at.Address); err == nil {
			n.Addrs = append(n.Addrs, a.Unmap())
			if at.Type == corev1.NodeInternalIP {
				n.Internal = append(n.Internal, a.Unmap())
			}
		}
	}
	for _, c := range whole.Status.Conditions {
		if c.Type == corev1.NodeNetworkUnavailable && c.Status == corev1.ConditionTrue {
			n.NetworkUnavailable = strings.Clone(cmp.Or(c.Reason, "no reason"))
		}
	}
	return n.Name, n, true
}

// nodePresence returns Present, Silent or OutOfService for an existing node.
func nodePresence(n *corev1.Node) owner.Presence {
	switch state := kubeobjects.ReadNodeState(n); {
	case state.CanRunDeletedPods():
		return owner.Silent
	case state == kubeobjects.NodeOutOfService:
		return owner.OutOfService
	}
	return owner.Present
}
