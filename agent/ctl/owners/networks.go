// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"context"
	"iter"
	"net/netip"
	"slices"
	"sync"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/block"
)

// newNetworks makes no call before the first question.
func newNetworks(ctx context.Context, c *store.Cluster) *inuse.Networks {
	readPodNetwork := func() (network podnetwork.Network) {
		reports, _ := agents.Reports(ctx, c) // without them the network is unreadable, and may be Allod's
		for _, report := range reports {
			switch n := podnetwork.Parse(report.Status.CNI.Config); {
			case n.IPAM == podnetwork.Allod:
				return n
			case n.IPAM == podnetwork.Other, nodecheck.IsBeside(report):
				network.IPAM = podnetwork.Other
			}
		}
		return network
	}
	return &inuse.Networks{ReadConfig: c.Reader.NetworkConfig, ReadPodNetwork: sync.OnceValue(readPodNetwork)}
}

// IsApart reports whether a pod has addr only on networks that Allod does not serve in a named address space. Such a space
// declares its network isolated, so the address only looks like one of its own.
func IsApart(ctx context.Context, c *store.Cluster, space string, p ownerlookup.Pod, addr netip.Addr) bool {
	return space != "" && isOnOtherNetwork(ctx, c, space, block.Owner{Namespace: p.Namespace, Pod: p.Name}, addr)
}

// isOnOtherNetwork reports whether a pod has addr only on networks that Allod does not serve in an address space.
func isOnOtherNetwork(ctx context.Context, c *store.Cluster, space string, o block.Owner, addr netip.Addr) bool {
	pod, err := c.Reader.ReadPod(ctx, o.Namespace, o.Pod)
	return err == nil && isApart(ctx, newNetworks(ctx, c), space, pod, addr)
}

func isApart(ctx context.Context, networks *inuse.Networks, space string, pod kube.PodState, addr netip.Addr) bool {
	isApart, _ := networks.IsApart(ctx, space, pod, addr) // after a failed read the address counts
	return isApart
}

// apartLookup is a lookup whose pods have the field Apart.
type apartLookup struct {
	Lookup
	pods []ownerlookup.Pod
}

// Used implements audit.ObjectLookup.
func (f apartLookup) Used() iter.Seq[ownerlookup.Pod] { return slices.Values(f.pods) }

// markApart returns o, which must come from Read, for an audit that leaves out the addresses of which IsApart is true. It
// looks only at the addresses of the findings that name a user in a named address space.
func markApart(ctx context.Context, c *store.Cluster, o Lookup, found []audit.Finding) audit.ObjectLookup {
	some, arePodsKnown := o.Partial()
	if !arePodsKnown {
		return o
	}
	doubted := map[netip.Addr][]string{} // the address spaces
	for _, f := range found {
		if f.AddressSpace != "" && (f.UsedBy != nil || f.Code == audit.UsedTwice) {
			doubted[f.Addr] = append(doubted[f.Addr], f.AddressSpace)
		}
	}
	networks, pods := newNetworks(ctx, c), slices.Collect(o.Used())
	for i, p := range pods {
		pods[i].Apart = map[string][]netip.Addr{}
		for _, addr := range p.Addrs {
			for _, space := range doubted[addr] {
				if isApart(ctx, networks, space, kube.PodStateOf(some.Pod(p.Namespace, p.Name)), addr) {
					pods[i].Apart[space] = append(pods[i].Apart[space], addr)
				}
			}
		}
	}
	return apartLookup{o, pods}
}
