// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/kubeobjects/selection"
)

// configLasts is the time for which Networks does not read a configuration again. The pod's age cannot replace it,
// because an old pod can get a new sandbox from an edited configuration.
const configLasts = 10 * time.Second

// Networks tells whether a pod's interface is on a network that Allod serves. It is safe for concurrent use.
type Networks struct {
	// ReadConfig is kube.Reader.NetworkConfig.
	ReadConfig func(context.Context, selection.Network) (string, error)
	// ReadPodNetwork returns the network of the first interface of a pod that names none.
	ReadPodNetwork func() podnetwork.Network

	mu    sync.Mutex
	known map[string]knownNetwork // by the name of the NetworkAttachmentDefinition
}

type knownNetwork struct {
	podnetwork.Network
	readAt time.Time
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
func (n *Networks) MayServe(ctx context.Context, space string, networks []selection.Network) bool {
	if len(networks) == 0 {
		networks = []selection.Network{{}}
	}
	return slices.ContainsFunc(networks, func(selected selection.Network) bool {
		network := n.find(ctx, selected)
		isInOtherSpace := network.IsServed() && network.Request.AddressSpace != space
		return network.IPAM != podnetwork.Other && !isInOtherSpace
	})
}

func (n *Networks) find(ctx context.Context, selected selection.Network) podnetwork.Network {
	n.mu.Lock()
	last, isKnown := n.known[selected.Definition()]
	n.mu.Unlock()
	if isKnown && time.Since(last.readAt) < configLasts {
		return last.Network
	}
	readAt := time.Now()
	network := n.read(ctx, selected)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.known == nil {
		n.known = map[string]knownNetwork{}
	}
	maps.DeleteFunc(n.known, func(_ string, k knownNetwork) bool { return time.Since(k.readAt) >= configLasts })
	n.known[selected.Definition()] = knownNetwork{network, readAt}
	return network
}

func (n *Networks) read(ctx context.Context, selected selection.Network) podnetwork.Network {
	if selected.Name == "" {
		return n.ReadPodNetwork()
	}
	config, _ := n.ReadConfig(ctx, selected) // the empty text is unreadable
	return podnetwork.ParseDefinition(config, selected.Name)
}
