// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// wireGuardDevice is the state of the WireGuard link. Package wgctrl would allocate 3 kB for each peer that it reads.
type wireGuardDevice struct {
	key             [32]byte
	port            int
	hasFirewallMark bool
	peers           []wireGuardPeer
}

type wireGuardPeer struct {
	tunnel.Peer
	traffic      tunnel.Traffic
	hasHandshake bool
}

// readWireGuardDevice returns an empty device if the link has vanished, or the process may not read it. A write
// then tells the reason.
func (k *Kernel) readWireGuardDevice() (d wireGuardDevice, err error) {
	s, err := openSocket(unix.NETLINK_GENERIC)
	if err != nil {
		return d, err
	}
	defer s.close()
	family, err := findGenericFamily(s, unix.WG_GENL_NAME)
	if err == nil {
		request := message{unix.WG_CMD_GET_DEVICE, unix.WG_GENL_VERSION, 0, 0}.with(unix.WGDEVICE_A_IFNAME, []byte(tunnel.WireGuardLink+"\x00"))
		d.peers, err = retryInterruptedDump(func() ([]wireGuardPeer, error) {
			d = wireGuardDevice{peers: make([]wireGuardPeer, 0, len(k.received))}
			err := s.dump(family, request, d.addMessage)
			return d.peers, err
		})
	}
	if isAny(err, unix.ENOENT, unix.ENODEV, unix.EOPNOTSUPP, unix.EPERM, unix.EACCES) {
		return wireGuardDevice{}, nil
	}
	return d, err
}

// findGenericFamily returns the message type of a family of generic netlink.
func findGenericFamily(s *socket, name string) (family uint16, err error) {
	const version = 1
	request := message{unix.CTRL_CMD_GETFAMILY, version, 0, 0}.with(unix.CTRL_ATTR_FAMILY_NAME, []byte(name+"\x00"))
	s.sequence++
	err = s.exchange(unix.GENL_ID_CTRL, unix.NLM_F_ACK, s.sequence, request, func(m message) {
		for kind, value := range m.attributes(unix.GENL_HDRLEN) {
			if kind == unix.CTRL_ATTR_FAMILY_ID {
				family = native.Uint16(value)
			}
		}
	})
	return family, err
}

func (d *wireGuardDevice) addMessage(m message) {
	for kind, value := range m.attributes(unix.GENL_HDRLEN) {
		switch kind {
		case unix.WGDEVICE_A_PRIVATE_KEY:
			copy(d.key[:], value)
		case unix.WGDEVICE_A_LISTEN_PORT:
			d.port = int(native.Uint16(value))
		case unix.WGDEVICE_A_FWMARK:
			d.hasFirewallMark = value.uint32() != 0
		case unix.WGDEVICE_A_PEERS:
			for _, peer := range value.attributes(0) {
				d.addPeer(peer)
			}
		}
	}
}

// addPeer adds a peer, or continues the last one: the kernel repeats the key if the prefixes fill a message.
func (d *wireGuardDevice) addPeer(m message) {
	var p wireGuardPeer
	for kind, value := range m.attributes(0) {
		switch kind {
		case unix.WGPEER_A_PUBLIC_KEY: // the first attribute
			copy(p.Key[:], value)
			if last := len(d.peers) - 1; last >= 0 && d.peers[last].Key == p.Key {
				p, d.peers = d.peers[last], d.peers[:last]
			}
		case unix.WGPEER_A_PRESHARED_KEY:
			p.Altered = p.Altered || !isAllZero(value)
		case unix.WGPEER_A_LAST_HANDSHAKE_TIME:
			p.hasHandshake = !isAllZero(value)
		case unix.WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL:
			p.Keepalive = time.Duration(native.Uint16(value)) * time.Second
		case unix.WGPEER_A_TX_BYTES:
			p.traffic.Sent = int64(native.Uint64(value))
		case unix.WGPEER_A_RX_BYTES:
			p.traffic.Received = int64(native.Uint64(value))
		case unix.WGPEER_A_ENDPOINT:
			p.Endpoint = socketAddressOf(value)
		case unix.WGPEER_A_ALLOWEDIPS:
			for _, allowed := range value.attributes(0) {
				if prefix := allowedPrefixOf(allowed); prefix.IsValid() && !prefix.Addr().Is4In6() {
					p.Allowed = append(p.Allowed, prefix)
				} else { // the library cannot write an IPv4-mapped prefix
					p.Altered = true
				}
			}
		}
	}
	d.peers = append(d.peers, p)
}

func isAllZero(m message) bool { return !slices.ContainsFunc(m, func(b byte) bool { return b != 0 }) }

// socketAddressOf parses a struct sockaddr_in or sockaddr_in6.
func socketAddressOf(m message) netip.AddrPort {
	addr := m[4:8]
	if native.Uint16(m) == unix.AF_INET6 {
		addr = m[8:24]
	}
	return netip.AddrPortFrom(addr.addr().Unmap(), binary.BigEndian.Uint16(m[2:]))
}

func allowedPrefixOf(m message) netip.Prefix {
	var addr netip.Addr
	var bits int
	for kind, value := range m.attributes(0) {
		switch kind {
		case unix.WGALLOWEDIP_A_IPADDR:
			addr = value.addr()
		case unix.WGALLOWEDIP_A_CIDR_MASK:
			bits = int(value[0])
		}
	}
	return netip.PrefixFrom(addr, bits)
}
