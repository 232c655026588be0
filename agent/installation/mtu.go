// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/tunnel"
)

// mtuFacts has the facts of the cluster on which the MTU of pods depends.
type mtuFacts struct {
	node         tunnel.NodeAddresses
	peers        []netip.Addr // the underlay addresses of the other nodes
	followsPath  bool         // see [tunnel.Underlay.FollowsPath]
	isIncomplete bool         // the API server did not answer
}

// maxNodes limits how many Nodes are read when there are no TunnelEndpoints, because a Node has tens of kilobytes.
const maxNodes = 100

// isMTUDerived reports whether the MTU of pods is to be computed from the node's network: the settings ask
// for a network between nodes, and name no MTU.
func (r *run) isMTUDerived() bool {
	s := r.settings
	if s.Conflist == config.NoNetwork || s.MTU != 0 {
		return false
	}
	waitsForNodeNetwork := s.ReadyFile != "" && s.Cluster()
	return len(s.NodeAddresses) > 0 || waitsForNodeNetwork
}

// isUnderlayChosen reports whether the operator has chosen the node's underlay address.
func (r *run) isUnderlayChosen() bool {
	return r.settings.Underlay != "" || r.mtuFacts.node.UnderlayText != ""
}

// readPeers reads the underlay addresses of the other nodes from their TunnelEndpoints into r.mtuFacts, and
// notes whether this node's MTU follows the path. A new cluster has no TunnelEndpoints yet, so it falls back
// on the Nodes. It does not if the underlay setting is used, because a Node does not show which address the
// setting will select.
func (r *run) readPeers(ctx context.Context, cfg *rest.Config, reader *kube.Reader) error {
	endpoints, err := kube.NewEndpoints(cfg, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	if err := endpoints.Fill(ctx, func(int) {}); err != nil {
		return err
	}
	for _, e := range endpoints.All() {
		if e.Node == r.settings.Node {
			r.mtuFacts.followsPath = e.FollowsPath
		} else {
			r.mtuFacts.peers = append(r.mtuFacts.peers, e.Underlay.First())
		}
	}
	if len(r.mtuFacts.peers) > 0 || r.settings.Underlay != "" {
		return nil
	}
	nodes, err := reader.SomeNodes(ctx, maxNodes)
	for i := range nodes {
		if nodes[i].Name == r.settings.Node {
			continue
		}
		// If the operator chooses underlay addresses, a Node without the annotation may still get one.
		peer := kube.OwnNodeOf(&nodes[i])
		if peer.UnderlayText != "" || !r.isUnderlayChosen() {
			r.mtuFacts.peers = append(r.mtuFacts.peers, peer.Destination().First())
		}
	}
	return err
}

// choosePodMTU returns the MTU with which the packets of pods fit into every tunnel, or 0 if it is not known.
//
// The MTU follows the narrowest path to another node. But an installed MTU may follow the interface with the
// node's address, and an upgrade must not change it. The node keeps such an MTU until its TunnelEndpoint has
// [tunnel.FollowsPathAnnotation], or the operator chooses its underlay address.
func (r *run) choosePodMTU() (int, error) {
	if !r.isMTUDerived() {
		return r.settings.MTU, nil
	}
	installed, isInstalled := r.readInstalledMTU()
	if r.mtuFacts.isIncomplete && installed != 0 {
		return installed, nil
	}
	node := r.mtuFacts.node
	if len(node.InternalIPs)+len(node.ExternalIPs) == 0 {
		node.InternalIPs = r.settings.NodeAddresses
	}
	underlay, errPath := r.findUnderlay(node, r.settings.Underlay, r.mtuFacts.peers)
	interfaceMTU, errInterface := r.findInterfaceMTU()
	if err := cmp.Or(errPath, errInterface); err != nil {
		return 0, fmt.Errorf("MTU of pods: %w; set ALLOD_MTU (--mtu)", err)
	}
	if !underlay.Addrs.First().IsValid() {
		return 0, nil
	}
	underlay.FollowsPath = true
	mtu, bottleneck := r.raiseMTUForIPv6(underlay.PodMTU()), underlay.Bottleneck()

	followsInterface := isInstalled && installed == interfaceMTU
	hasOptedIn := r.mtuFacts.followsPath || r.isUnderlayChosen()
	keepsInstalled := followsInterface && !hasOptedIn
	switch {
	case keepsInstalled && mtu < installed:
		r.options.Warn(`pods keep the MTU %d, but a tunnel through %s has room for only %d: run "kubectl annotate tunnelendpoints.ipam.allod.io %s %s=true", and install again`,
			installed, bottleneck.NIC, mtu, r.settings.Node, tunnel.FollowsPathAnnotation)
	case bottleneck.MTU == 0:
		r.options.Warn("no network card has the node's address %s, so the MTU for pods is a guess: set ALLOD_MTU (--mtu) if it is wrong", underlay.Addrs.First())
	case mtu > underlay.PodMTU():
		r.options.Warn("pods need the MTU %d for IPv6, but a tunnel over %s may carry only %d: if you use a tunnel, raise the MTU of %[2]s", mtu, bottleneck.NIC, underlay.PodMTU())
	}
	if keepsInstalled {
		return installed, nil
	}
	return mtu, nil
}

// findInterfaceMTU returns the MTU for pods that follows from the interface with the node's address.
func (r *run) findInterfaceMTU() (int, error) {
	if len(r.settings.NodeAddresses) == 0 {
		return 0, nil
	}
	u, err := r.findUnderlay(tunnel.NodeAddresses{InternalIPs: r.settings.NodeAddresses}, "", nil)
	return r.raiseMTUForIPv6(u.PodMTU()), err
}

// raiseMTUForIPv6 raises an MTU that is too low for IPv6. With a lower MTU, ptp would fail for every
// pod, even without a tunnel.
func (r *run) raiseMTUForIPv6(mtu int) int {
	if slices.Contains(r.settings.Families, "IPv6") {
		return max(mtu, tunnel.MinMTU6)
	}
	return mtu
}

// readInstalledMTU returns the MTU in the installed network configuration, which is 0 if the key is missing.
func (r *run) readInstalledMTU() (mtu int, isInstalled bool) {
	text, _ := plaintext.ReadFile(r.options.Path(install.Conflist)) // a missing file has no plugins
	plugins := parseMainPlugins(text)
	if len(plugins) == 0 {
		return 0, false
	}
	return plugins[0].MTU, true
}
