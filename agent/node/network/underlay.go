// SPDX-License-Identifier: Apache-2.0

package network

import (
	"cmp"
	"net/netip"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/tunnel"
)

// underlay is what the agent remembers of its choice of the underlay, beside [Network.host].
type underlay struct {
	node     tunnel.NodeAddresses // from which the address was chosen
	problems []tunnel.Problem     // of that choice
	// keepsInterfaceMTU is the opposite of [tunnel.Underlay.FollowsPath]. It outlasts a deleted endpoint.
	keepsInterfaceMTU bool
}

// updateHost brings n.host up to date. It reads all facts of the machine only in a resync, and after the
// addresses of the Node have changed. Reading WireGuard's sessions takes a dump of all peers, so an ordinary pass
// does that only if they may have changed.
func (n *Network) updateHost(self kube.OwnNode, resync bool) (err error) {
	published, exists, _ := n.sources.endpoints.Get(n.agent.Node)
	if exists {
		n.underlay.keepsInterfaceMTU = published.MTU != 0 && !published.FollowsPath
	}
	needsHost := resync || !self.Equal(n.underlay.node)
	needsSessions := !n.sessionsRead || n.last.Load().unsettled
	switch {
	case needsHost:
		err = n.readHost(self, cmp.Or(published.Chosen(), n.host.Underlay))
	case needsSessions:
		n.host.WireGuard, err = n.kernel.Sessions()
	}
	if needsHost || needsSessions {
		n.sessionsRead = err == nil
		n.sources.tracker.SetSessions(n.host.WireGuard)
	}
	// The link of Flannel is bound to its interface, and cannot have a larger MTU.
	n.host.FollowsPath = !n.underlay.keepsInterfaceMTU && n.flannel.Stage == ""
	return err
}

// readHost chooses the underlay address, and reads the facts of the machine into n.host and n.underlay. previous
// is the last choice. After an error nothing has changed.
func (n *Network) readHost(self kube.OwnNode, previous tunnel.Underlay) error {
	if previous.Addrs == n.host.Addrs && len(n.underlay.problems) == 0 {
		previous.NIC = n.host.NIC
	}
	chosen, problems, err := n.kernel.ChooseUnderlay(self.NodeAddresses, n.agent.Settings.Underlay, previous)
	if err != nil {
		return err
	}
	if self.UID == "" { // the annotations of a deleted Node are not known
		chosen, problems = previous, nil
	}
	host, err := n.kernel.Host(chosen.Addrs)
	if err != nil {
		return err
	}
	endpoints := n.sources.endpoints.Objects.All()
	peers := make([]netip.Addr, 0, len(endpoints))
	for _, e := range endpoints {
		if e.Node != n.agent.Node {
			peers = append(peers, e.Underlay.First())
		}
	}
	host.Public, host.Internal = chosen.Public, chosen.Internal
	host.Path = n.kernel.NarrowestPath(host, peers)
	n.host = host
	n.underlay.node = self.NodeAddresses
	n.underlay.problems = problems
	return nil
}
