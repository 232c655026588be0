// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/vishvananda/netlink"
	"go4.org/netipx"
	"golang.zx2c4.com/wireguard/wgctrl"
	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"github.com/allod/allod/tunnel"
)

func (k *Kernel) closeWireGuard() {
	if k.wg != nil {
		_ = k.wg.Close()
		k.wg = nil
	}
}

// configureWireGuard writes to the WireGuard link. A client that was opened before the kernel module was loaded
// sees no link. So the link must exist first, and the client is discarded after any error.
func (k *Kernel) configureWireGuard(config wgtypes.Config) (err error) {
	if _, err := k.linkIndex(tunnel.WireGuardLink); err != nil {
		return err
	}
	if k.wg == nil {
		if k.wg, err = wgctrl.New(); err != nil {
			return err
		}
	}
	if err = k.wg.ConfigureDevice(tunnel.WireGuardLink, config); err != nil {
		k.closeWireGuard()
	}
	if errors.Is(err, fs.ErrNotExist) {
		return tunnel.ErrNoLink
	}
	return err
}

// Sessions returns the part of [Kernel.Host] that changes without an event.
func (k *Kernel) Sessions() (s tunnel.Sessions, err error) {
	l, err := k.linkByName(tunnel.WireGuardLink)
	if _, ok := l.(*netlink.Wireguard); !ok {
		return s, err
	}
	d, err := k.readWireGuardDevice()
	if err != nil {
		return s, fmt.Errorf("read link %s: %w", tunnel.WireGuardLink, err)
	}
	s = tunnel.Sessions{Key: tunnel.PrivateKeyOf(d.key), Handshaken: make(map[tunnel.PublicKey]bool, len(d.peers))}
	if l.Attrs().Flags&net.FlagUp == 0 { // the kernel has dropped the sessions, but keeps their times
		return s, nil
	}
	s.Traffic = make(map[tunnel.PublicKey]tunnel.Traffic, len(d.peers))
	for _, p := range d.peers {
		s.Traffic[p.Key], s.Handshaken[p.Key] = p.traffic, p.hasHandshake
	}
	return s, nil
}

// readWireGuard fills in the port and the key of the WireGuard link among links, and returns its peers (cases T48,
// T51). It remembers the bytes from each peer, so that the next call can tell whether packets arrive.
func (k *Kernel) readWireGuard(links []tunnel.Link, want tunnel.State) (peers []tunnel.Peer, err error) {
	i := slices.IndexFunc(links, func(l tunnel.Link) bool { return l.Encap() == tunnel.WireGuard && l.MTU != 0 })
	if i < 0 {
		return nil, nil
	}
	d, err := k.readWireGuardDevice()
	if err != nil {
		return nil, err
	}
	l := &links[i]
	l.Port, l.Key, l.Altered = d.port, tunnel.PrivateKeyOf(d.key), l.Altered || d.hasFirewallMark

	intended, received := make(map[tunnel.PublicKey]netip.AddrPort, len(want.Peers)), make(map[tunnel.PublicKey]int64, len(d.peers))
	for _, p := range want.Peers {
		intended[p.Key] = p.Endpoint
	}
	podNetwork := sync.OnceValue(func() *netipx.IPSet {
		var b netipx.IPSetBuilder
		for _, r := range want.Routes {
			b.AddPrefix(r.Dst)
		}
		set, _ := b.IPSet() // all prefixes are valid
		return set
	})
	peers = slices.Grow(peers, len(d.peers))
	for _, present := range d.peers {
		p := present.Peer
		slices.SortFunc(p.Allowed, tunnel.ComparePrefixes)
		received[p.Key] = present.traffic.Received
		// WireGuard answers to the address from which a peer sends. Such an endpoint fits as long as
		// packets arrive (case T52), unless it leads into the pods' network (case T53).
		hasRoamed := p.Endpoint != intended[p.Key]
		isReceiving := received[p.Key] > k.received[p.Key]
		if hasRoamed && isReceiving && !podNetwork().Contains(p.Endpoint.Addr()) {
			p.Endpoint = intended[p.Key] // so that Diff leaves the peer alone
		}
		peers = append(peers, p)
	}
	k.received = received
	return peers, nil
}

// putWireGuard sets the link up last. So a link that is up has its key and its port.
func (k *Kernel) putWireGuard(old *tunnel.Link, l tunnel.Link) error {
	if old == nil {
		if err := k.createLink(&netlink.Wireguard{LinkAttrs: attrsOf(l, 0)}); err != nil {
			return err
		}
		old = &l
	}
	err := k.configureWireGuard(wgtypes.Config{PrivateKey: new(wgtypes.Key(l.Key.Secret())), ListenPort: &l.Port, FirewallMark: new(0)})
	if err != nil {
		return explainPortError(err, l)
	}
	return explainPortError(k.changeLink(*old, l), l)
}

// putPeer adds a peer, or writes what differs from old. Key and prefixes go in one call, so a peer that answers a
// handshake also accepts the packets.
func (k *Kernel) putPeer(old *tunnel.Peer, p tunnel.Peer) error {
	config := wgtypes.PeerConfig{PublicKey: wgtypes.Key(p.Key), PresharedKey: new(wgtypes.Key), PersistentKeepaliveInterval: &p.Keepalive}
	if old == nil || old.Altered {
		config.ReplaceAllowedIPs = old != nil
		old = new(tunnel.Peer) // so that everything is written
	}
	if old.Endpoint != p.Endpoint {
		config.Endpoint = net.UDPAddrFromAddrPort(p.Endpoint)
	}
	for _, prefix := range old.Lacks(p.Allowed) {
		config.AllowedIPs = append(config.AllowedIPs, *netipx.PrefixIPNet(prefix))
	}
	return k.configureWireGuard(wgtypes.Config{Peers: []wgtypes.PeerConfig{config}})
}

func (k *Kernel) removePeer(p tunnel.Peer) error {
	return k.configureWireGuard(wgtypes.Config{Peers: []wgtypes.PeerConfig{{PublicKey: wgtypes.Key(p.Key), Remove: true}}})
}

// removeStrayPrefix moves the prefix to a dummy peer, and removes that peer in the same call. Most kernels
// cannot remove a single prefix, and replacing all prefixes of a peer would drop packets for a moment (case T69).
func (k *Kernel) removeStrayPrefix(s tunnel.StrayPrefix) error {
	nobody := wgtypes.Key([]byte("allod: removes an allowed prefix"))
	return k.configureWireGuard(wgtypes.Config{Peers: []wgtypes.PeerConfig{
		{PublicKey: nobody, AllowedIPs: []net.IPNet{*netipx.PrefixIPNet(s.Prefix)}},
		{PublicKey: nobody, Remove: true},
	}})
}
