// SPDX-License-Identifier: Apache-2.0

// Package probe asks a layer-2 segment whether IP addresses are in use, by ARP (RFC 5227) and by neighbour
// discovery (RFC 4862). A probe has the unspecified address as its sender, so it changes no neighbour's cache.
// The package can also keep a link from answering others; see [Link.Silence]. [Link.DeleteVeth] removes a link.
package probe

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
)

// MAC is an Ethernet address.
type MAC [6]byte

func (m MAC) String() string { return net.HardwareAddr(m[:]).String() }

// unknownMAC is the source of no frame, so a switch sends a frame for it to all ports.
var unknownMAC = MAC{0x02, 'a', 'l', 'l', 'o', 'd'}

const (
	ethernetHeader = 14
	typeARP        = 0x0806
	typeIPv6       = 0x86dd

	arpLength = 28
	// arpPrefix says that the packet is about Ethernet and IPv4, whose addresses have 6 and 4 bytes.
	arpPrefix  = "\x00\x01\x08\x00\x06\x04"
	arpRequest = 1

	ipv6Header       = 40
	protocolICMPv6   = 58
	ndpHopLimit      = 255 // shows that no router has forwarded the packet
	ndpLength        = 24  // without options
	ndpSolicitation  = 135
	ndpAdvertisement = 136
)

// solicitedNode returns the multicast group in which the owner of an IPv6 address listens for solicitations.
func solicitedNode(target netip.Addr) netip.Addr {
	t := target.As16()
	return netip.AddrFrom16([16]byte{0xff, 0x02, 11: 0x01, 0xff, t[13], t[14], t[15]})
}

func multicastMAC(group netip.Addr) MAC {
	g := group.As16()
	return MAC{0x33, 0x33, g[12], g[13], g[14], g[15]}
}

// encodeProbe returns the Ethernet frame with which own asks for target. An ARP reply goes to replyTo, and
// an answer for IPv6 to all machines.
func encodeProbe(own, replyTo MAC, target netip.Addr) []byte {
	be16 := func(v uint16) []byte { return binary.BigEndian.AppendUint16(nil, v) }
	if target.Is4() {
		broadcast := []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
		senderIPAndTargetMAC := make([]byte, 4+6)
		return slices.Concat(broadcast, own[:], be16(typeARP), []byte(arpPrefix), be16(arpRequest), replyTo[:], senderIPAndTargetMAC, target.AsSlice())
	}
	group := solicitedNode(target)
	to := multicastMAC(group)
	addresses := slices.Concat(netip.IPv6Unspecified().AsSlice(), group.AsSlice())
	message := slices.Concat([]byte{ndpSolicitation, 7: 0}, target.AsSlice())
	pseudoHeader := slices.Concat(addresses, be16(ndpLength), be16(protocolICMPv6))
	binary.BigEndian.PutUint16(message[2:], computeChecksum(slices.Concat(pseudoHeader, message)))
	header := slices.Concat([]byte{6 << 4, 0, 0, 0}, be16(ndpLength), []byte{protocolICMPv6, ndpHopLimit}, addresses)
	return slices.Concat(to[:], own[:], be16(typeIPv6), header, message)
}

// computeChecksum returns the Internet checksum of an even number of bytes.
func computeChecksum(data []byte) uint16 {
	var sum uint32
	for pair := range slices.Chunk(data, 2) {
		sum += uint32(binary.BigEndian.Uint16(pair))
		sum = sum&0xffff + sum>>16
	}
	return ^uint16(sum)
}

// decodeClaim returns the address that the sender of a frame has, or is probing for. ok is false for any other
// frame, and for a probe of own, which a switch may have sent back. Any other frame of own comes from a second machine
// with that MAC address, such as the source of an imported VM.
func decodeClaim(own MAC, frame []byte) (addr netip.Addr, by MAC, ok bool) {
	if len(frame) < ethernetHeader {
		return netip.Addr{}, MAC{}, false
	}
	var isProbe bool
	by = MAC(frame[6:12])
	switch payload := frame[ethernetHeader:]; binary.BigEndian.Uint16(frame[12:]) {
	case typeARP:
		if addr, isProbe = decodeARP(payload); addr.IsValid() && !isProbe {
			by = MAC(payload[8:14]) // the address that neighbours would use
		}
	case typeIPv6:
		addr, isProbe = decodeNDP(payload)
	}
	isEcho := isProbe && by == own
	return addr, by, addr.IsValid() && !isEcho
}

func decodeARP(packet []byte) (claimed netip.Addr, isProbe bool) {
	if len(packet) < arpLength || string(packet[:len(arpPrefix)]) != arpPrefix {
		return netip.Addr{}, false
	}
	sender, target := netip.AddrFrom4([4]byte(packet[14:18])), netip.AddrFrom4([4]byte(packet[24:28]))
	switch {
	case !sender.IsUnspecified():
		return sender, false
	case binary.BigEndian.Uint16(packet[6:]) == arpRequest:
		return target, true
	}
	return netip.Addr{}, false
}

// decodeNDP does not verify the checksum, because on a virtual link the sender may have left it to the hardware.
func decodeNDP(packet []byte) (claimed netip.Addr, isProbe bool) {
	if len(packet) < ipv6Header+ndpLength || packet[6] != protocolICMPv6 || packet[7] != ndpHopLimit {
		return netip.Addr{}, false
	}
	source, message := netip.AddrFrom16([16]byte(packet[8:24])), packet[ipv6Header:]
	isProbe = message[0] == ndpSolicitation && source.IsUnspecified()
	if !isProbe && message[0] != ndpAdvertisement {
		return netip.Addr{}, false
	}
	return netip.AddrFrom16([16]byte(message[8:24])), isProbe
}
