// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// maxLateFrames limits the frames that are read after a wait, so that a flood cannot hold up the ADD.
const maxLateFrames = 1024

// packetSocket sends frames on one link, and receives its ARP and neighbour discovery packets.
type packetSocket struct{ fd, index int }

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
		{Code: unix.BPF_RET, K: maxFrame},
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

func (s *packetSocket) send(frame []byte) error {
	_, err := unix.Write(s.fd, frame)
	return err
}

// receive implements segment. On a busy host this process may not run during the wait, so it also reads the frames
// that are still queued afterwards.
func (s *packetSocket) receive(wait time.Duration, take func(frame []byte) (isDone bool)) error {
	deadline := time.Now().Add(wait)
	frame := make([]byte, maxFrame)
	for late := 0; late < maxLateFrames; {
		left := time.Until(deadline)
		if left <= 0 {
			late++
		}
		n, err := unix.Read(s.fd, frame)
		switch {
		case err == nil:
			if take(frame[:n]) {
				return nil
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
