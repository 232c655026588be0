// SPDX-License-Identifier: Apache-2.0

package onnode

import (
	"cmp"
	"context"
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// LinkBooking returns the booking of the address that Flannel gives to its link: the first of the node's
// range. Until HandOver it names Flannel's link, so the node agent does not take it for its own.
func LinkBooking(node, nodeUID string, subnet netip.Prefix) ipam.Booking {
	kind := tunnel.Type{Encap: tunnel.VXLAN, Family: pool.FamilyOf(subnet.Addr())}.AddressType()
	return ipam.Booking{
		Addr: subnet.Addr(), Handle: ipam.TunnelHandle(kind, node), Type: kind,
		Owner: block.Owner{Node: node, NodeUID: nodeUID, IfName: migration.Flannel},
	}
}

// WaitForOwners is the advice for a finish that meets a guessed owner.
var WaitForOwners = problem.Textf(`wait until host-local's file for it is ten minutes old, or remove the file if no pod is starting; "%s" names the address`, problem.OwnCommand("migrate status"))

// BlockSize returns the block size of the pool for a node's range. A block is the whole range, but has at most 256
// addresses.
func BlockSize(subnet netip.Prefix) int {
	const mostHostBits = 8
	return max(subnet.Bits(), subnet.Addr().BitLen()-mostHostBits)
}

// AcquireBlocks gives blocks to a node, whatever the limits of the configuration are. So the node's addresses
// are never borrowed ones (case X24).
func AcquireBlocks(ctx context.Context, c *ipam.Client, node pool.Node, blocks ...netip.Prefix) error {
	for _, b := range blocks {
		_, failed, err := c.ClaimAffinity(ctx, node, b)
		if err != nil {
			return err
		}
		if failed != nil {
			return problem.Errorf(`block %s belongs to another node; if that node was deleted, wait until the collector has released its block (see "%s")`, b, problem.OwnCommand("show"))
		}
	}
	return nil
}

// podOf returns the facts of a Pod object. The sandboxes of a static pod have the UID that its mirror pod has in an
// annotation.
func podOf(p *corev1.Pod) hostlocal.Pod {
	return hostlocal.Pod{
		Namespace: p.Namespace, Name: p.Name, UID: cmp.Or(p.Annotations[corev1.MirrorPodAnnotationKey], string(p.UID)),
		HasEnded: kubeobjects.HasEnded(p), IsTerminating: p.DeletionTimestamp != nil, Addrs: RunningAddrs(p),
	}
}

// RunningAddrs returns the addresses of a pod that runs on the pod network, and is not being deleted.
func RunningAddrs(p *corev1.Pod) []netip.Addr {
	if p.Spec.HostNetwork || p.Status.Phase != corev1.PodRunning || p.DeletionTimestamp != nil {
		return nil
	}
	return kubeobjects.ReadPodIPs(p)
}
