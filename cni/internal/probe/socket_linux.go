// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Each address is probed probeCount times, and answers are awaited for probeInterval after each probe. The RFCs
	// wait for seconds, which is too long for a pod.
	probeCount    = 3
	probeInterval = 80 * time.Millisecond
	// maxLateFrames limits the frames that are read after the wait, so that a flood cannot hold up the ADD.
	maxLateFrames = 1024
)

// packetSocket sends probes on one link, and receives its ARP and neighbour discovery packets.
type packetSocket struct {
	fd, index int
	own       MAC
	// getsAllFrames says that the link also receives frames for other MAC addresses than its own.
	getsAllFrames bool
}

// startReceiving binds the socket. The filter keeps the other traffic of a busy link from filling the socket's buffer.
// It also drops tagged frames, because the same address on another VLAN is no conflict.
func (s *packetSocket) startReceiving() error {
	const (
		loadWord, loadHalf, loadByte = unix.BPF_LD | unix.BPF_ABS | unix.BPF_W, unix.BPF_LD | unix.BPF_ABS | unix.BPF_H, unix.BPF_LD | unix.BPF_ABS | unix.BPF_B
		ifEqual, ifAnyBit            = unix.BPF_JMP | unix.BPF_JEQ, unix.BPF_JMP | unix.BPF_JSET
		vlanTag, hasVLANTag          = 0xfffff000 + 44, 0xfffff000 + 48 // SKF_AD_OFF + SKF_AD_VLAN_TAG and SKF_AD_VLAN_TAG_PRESENT
	)
	filter := []unix.SockFilter{ // Jt and Jf are the numbers of instructions to skip.
		{Code: loadWord, K: hasVLANTag},
		{Code: ifEqual, K: 0, Jt: 2},
		{Code: loadWord, K: vlanTag},
		{Code: ifAnyBit, K: 0xfff, Jt: 9},
		{Code: loadHalf, K: 12},
		{Code: ifEqual, K: typeARP, Jt: 6},
		{Code: ifEqual, K: typeIPv6, Jf: 6},
		{Code: loadByte, K: ethernetHeader + 6},
		{Code: ifEqual, K: protocolICMPv6, Jf: 4},
		{Code: loadByte, K: ethernetHeader + ipv6Header},
		{Code: ifEqual, K: ndpSolicitation, Jt: 1},
		{Code: ifEqual, K: ndpAdvertisement, Jf: 1},
		{Code: unix.BPF_RET, K: ethernetHeader + ipv6Header + ndpLength},
		{Code: unix.BPF_RET, K: 0},
	}
	if err := unix.SetsockoptSockFprog(s.fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}); err != nil {
		return fmt.Errorf("set the packet filter: %w", err)
	}
	allProtocols := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL))
	if err := unix.Bind(s.fd, &unix.SockaddrLinklayer{Protocol: allProtocols, Ifindex: s.index}); err != nil {
		return fmt.Errorf("bind the packet socket: %w", err)
	}
	return nil
}

// joinGroups lets the link receive the answers for an IPv6 address, and the probes of others for it.
func (s *packetSocket) joinGroups(addr netip.Addr) error {
	for _, group := range []netip.Addr{netip.IPv6LinkLocalAllNodes(), solicitedNode(addr)} {
		mac := multicastMAC(group)
		request := unix.PacketMreq{Ifindex: int32(s.index), Type: unix.PACKET_MR_MULTICAST, Alen: uint16(len(mac))}
		copy(request.Address[:], mac[:])
		if err := unix.SetsockoptPacketMreq(s.fd, unix.SOL_PACKET, unix.PACKET_ADD_MEMBERSHIP, &request); err != nil {
			return fmt.Errorf("join the multicast group %s: %w", group, err)
		}
	}
	return nil
}

// findOwners asks for all addresses at once. It ends early if all are in use.
func (s *packetSocket) findOwners(ctx context.Context, addrs []netip.Addr) (map[netip.Addr]MAC, error) {
	for _, addr := range addrs {
		if !addr.Is6() {
			continue
		}
		if err := s.joinGroups(addr); err != nil {
			return nil, err
		}
	}
	found := map[netip.Addr]MAC{}
	for round := range probeCount {
		for _, addr := range addrs {
			if _, isInUse := found[addr]; isInUse {
				continue
			}
			if _, err := unix.Write(s.fd, encodeProbe(s.own, s.chooseReplyTo(round), addr)); err != nil {
				return nil, fmt.Errorf("send a probe for %s: %w", addr, err)
			}
		}
		if err := s.collectAnswers(addrs, found); err != nil {
			return nil, fmt.Errorf("receive the answers to a probe: %w", err)
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
	}
	return found, nil
}

// chooseReplyTo returns the destination for the ARP replies of a round. If the machine that replies has the link's own MAC
// address, no switch forwards its reply to that address. So one round asks for a reply to all ports. The others do
// not, because some switches drop such a probe or its reply.
func (s *packetSocket) chooseReplyTo(round int) MAC {
	if s.getsAllFrames && round == 1 {
		return unknownMAC
	}
	return s.own
}

// collectAnswers adds to found for probeInterval. On a busy host this process may not run during that time, so it
// also reads the frames that are still queued afterwards.
func (s *packetSocket) collectAnswers(addrs []netip.Addr, found map[netip.Addr]MAC) error {
	deadline := time.Now().Add(probeInterval)
	frame := make([]byte, ethernetHeader+ipv6Header+ndpLength)
	for late := 0; len(found) < len(addrs) && late < maxLateFrames; {
		left := time.Until(deadline)
		if left <= 0 {
			late++
		}
		n, err := unix.Read(s.fd, frame)
		switch {
		case err == nil:
			if addr, by, ok := decodeClaim(s.own, frame[:n]); ok && slices.Contains(addrs, addr) {
				found[addr] = by
			}
		case errors.Is(err, unix.EAGAIN) && left <= 0:
			return nil
		case errors.Is(err, unix.EAGAIN):
			_, err = unix.Poll([]unix.PollFd{{Fd: int32(s.fd), Events: unix.POLLIN}}, int(left.Milliseconds())+1)
		}
		if err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
	}
	return nil
}
