// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/multus"
)

// configLasts is the time for which Networks does not read a configuration again. The pod's age cannot replace it,
// because an old pod can get a new sandbox from an edited configuration.
const configLasts = 10 * time.Second

// Networks tells whether a pod's interface is on a network that Allod serves. It is safe for concurrent use.
type Networks struct {
	// ReadConfig is kube.Reader.NetworkConfig.
	ReadConfig func(context.Context, multus.Network) (string, error)
	// ReadPodNetwork returns the network of the first interface of a pod that names none.
	ReadPodNetwork func() podnetwork.Network

	mu    sync.Mutex
	known map[string]knownNetwork // by the name of the NetworkAttachmentDefinition
}

type knownNetwork struct {
	podnetwork.Network
	readAt time.Time
	err    error // of the read
}

// AssumePodNetwork returns the pod network as far as the settings of the installation tell it.
func AssumePodNetwork(isWithoutPodNetwork bool) podnetwork.Network {
	if isWithoutPodNetwork {
		return podnetwork.Network{IPAM: podnetwork.Other}
	}
	return podnetwork.Network{IPAM: podnetwork.Allod}
}

// MayServe reports whether Allod serves one of these networks of a pod in an address space, or its configuration cannot
// be read. An empty list stands for the pod network.
func (n *Networks) MayServe(ctx context.Context, space string, networks []multus.Network) bool {
	isApart, _ := n.areAllApart(ctx, space, orPodNetwork(networks))
	return !isApart
}

// IsApart reports whether a pod reports addr, and only on networks that Allod does not serve in an address space. Unlike
// the Judge, it looks at every address of an interface, and at no selector. If a configuration cannot be read, the
// result is false, and err is the error of that read, if any.
func (n *Networks) IsApart(ctx context.Context, space string, pod kube.PodState, addr netip.Addr) (_ bool, err error) {
	networks := slices.DeleteFunc(slices.Clone(pod.Networks), func(network multus.Network) bool {
		return !slices.ContainsFunc(pod.Secondary, func(a kube.ReportedAddress) bool {
			return a.Addr == addr && cmp.Or(a.Interface, network.Interface) == network.Interface
		})
	})
	if slices.Contains(pod.IPs, addr) {
		networks = append(networks, orPodNetwork(pod.FirstNetwork)...)
	}
	if len(networks) == 0 {
		return false, nil
	}
	return n.areAllApart(ctx, space, networks)
}

func orPodNetwork(networks []multus.Network) []multus.Network {
	if len(networks) == 0 {
		return []multus.Network{{}}
	}
	return networks
}

func (n *Networks) areAllApart(ctx context.Context, space string, networks []multus.Network) (bool, error) {
	for _, selected := range networks {
		network := n.find(ctx, selected)
		isInOtherSpace := network.IsServed() && network.Request.AddressSpace != space
		if network.IPAM != podnetwork.Other && !isInOtherSpace {
			return false, network.err
		}
	}
	return true, nil
}

func (n *Networks) find(ctx context.Context, selected multus.Network) knownNetwork {
	n.mu.Lock()
	last, isKnown := n.known[selected.Definition()]
	n.mu.Unlock()
	if isKnown && time.Since(last.readAt) < configLasts {
		return last
	}
	readAt := time.Now()
	network, err := n.read(ctx, selected)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.known == nil {
		n.known = map[string]knownNetwork{}
	}
	maps.DeleteFunc(n.known, func(_ string, k knownNetwork) bool { return time.Since(k.readAt) >= configLasts })
	n.known[selected.Definition()] = knownNetwork{network, readAt, err}
	return n.known[selected.Definition()]
}

func (n *Networks) read(ctx context.Context, selected multus.Network) (podnetwork.Network, error) {
	if selected.Name == "" {
		return n.ReadPodNetwork(), nil
	}
	config, err := n.ReadConfig(ctx, selected) // the empty text is unreadable
	return podnetwork.ParseDefinition(config, selected.Name), err
}
