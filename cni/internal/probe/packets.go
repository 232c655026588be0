// SPDX-License-Identifier: Apache-2.0

// Package probe asks a layer-2 segment whether IP addresses are in use, by ARP (RFC 5227) and by neighbour
// discovery (RFC 4862). A probe has the unspecified address as its sender, so it changes no neighbour's cache.
// The package can also announce a link's addresses, or keep it from answering others; see [Link.Announce] and
// [Link.Silence]. [Link.DeleteVeth] removes a link.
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

var broadcastMAC = MAC{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}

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
	arpReply   = 2

	ipv6Header       = 40
	protocolICMPv6   = 58
	ndpHopLimit      = 255 // shows that no router has forwarded the packet
	ndpLength        = 24  // without options
	ndpSolicitation  = 135
	ndpAdvertisement = 136
	ndpOverride      = 0x20 // the flag with which an advertisement replaces a cached MAC address
	optionSourceMAC  = 1
	optionTargetMAC  = 2
	optionLength     = 8 // of these two

	// maxFrame is the number of bytes that are read of a frame.
	maxFrame = ethernetHeader + ipv6Header + ndpLength + optionLength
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

// listenersOf returns the destination of a frame that reaches the owner of target, whoever that is.
func listenersOf(target netip.Addr) MAC {
	if target.Is4() {
		return broadcastMAC
	}
	return multicastMAC(solicitedNode(target))
}

// encodeProbe returns the Ethernet frame with which own asks to for target. An ARP reply goes to replyTo, and
// an answer for IPv6 to all machines.
func encodeProbe(to, own, replyTo MAC, target netip.Addr) []byte {
	if target.Is4() {
		return encodeARPRequest(to, own, replyTo, netip.IPv4Unspecified(), target)
	}
	message := slices.Concat([]byte{ndpSolicitation, 7: 0}, target.AsSlice())
	return encodeNDP(to, own, netip.IPv6Unspecified(), solicitedNode(target), message)
}

// encodeLookup returns an ordinary neighbour solicitation, from the link-local address of own. Unlike a probe, it does
// not make a machine give up an IPv6 address that is still in duplicate address detection.
func encodeLookup(to, own MAC, target netip.Addr) []byte {
	linkLocal := netip.AddrFrom16([16]byte{0xfe, 0x80, 8: own[0] ^ 2, own[1], own[2], 0xff, 0xfe, own[3], own[4], own[5]})
	message := slices.Concat([]byte{ndpSolicitation, 7: 0}, target.AsSlice(), []byte{optionSourceMAC, 1}, own[:])
	return encodeNDP(to, own, linkLocal, solicitedNode(target), message)
}

// encodeAnnouncement returns the frame that tells all machines that own has addr: a gratuitous ARP request, or an
// unsolicited neighbour advertisement.
func encodeAnnouncement(own MAC, addr netip.Addr) []byte {
	if addr.Is4() {
		return encodeARPRequest(broadcastMAC, own, own, addr, addr)
	}
	allNodes := netip.IPv6LinkLocalAllNodes()
	message := slices.Concat([]byte{ndpAdvertisement, 4: ndpOverride, 7: 0}, addr.AsSlice(), []byte{optionTargetMAC, 1}, own[:])
	return encodeNDP(multicastMAC(allNodes), own, addr, allNodes, message)
}

func encodeARPRequest(to, own, replyTo MAC, sender, target netip.Addr) []byte {
	var targetMAC MAC
	return slices.Concat(to[:], own[:], be16(typeARP), []byte(arpPrefix), be16(arpRequest), replyTo[:], sender.AsSlice(), targetMAC[:], target.AsSlice())
}

// encodeNDP sets the checksum of message, and returns its frame.
func encodeNDP(to, own MAC, source, group netip.Addr, message []byte) []byte {
	addresses, length := slices.Concat(source.AsSlice(), group.AsSlice()), be16(uint16(len(message)))
	pseudoHeader := slices.Concat(addresses, length, be16(protocolICMPv6))
	binary.BigEndian.PutUint16(message[2:], computeChecksum(slices.Concat(pseudoHeader, message)))
	header := slices.Concat([]byte{6 << 4, 0, 0, 0}, length, []byte{protocolICMPv6, ndpHopLimit}, addresses)
	return slices.Concat(to[:], own[:], be16(typeIPv6), header, message)
}

func be16(v uint16) []byte { return binary.BigEndian.AppendUint16(nil, v) }

// computeChecksum returns the Internet checksum of an even number of bytes.
func computeChecksum(data []byte) uint16 {
	var sum uint32
	for pair := range slices.Chunk(data, 2) {
		sum += uint32(binary.BigEndian.Uint16(pair))
		sum = sum&0xffff + sum>>16
	}
	return ^uint16(sum)
}

// claim is a frame's statement that a machine has an address, or is about to take it.
type claim struct {
	addr netip.Addr
	by   MAC // the address that neighbours would use
	kind claimKind
}

type claimKind int

const (
	noClaim  claimKind = iota
	byProbe            // the sender is probing for the address
	byAnswer           // an ARP reply or a neighbour advertisement, which a switch may have sent in the machine's name
	byUse              // the sender asks for another machine from this address, or announces it by ARP
)

// decodeClaim returns the claim of a frame. A probe of own is none, because a switch may have sent it back. Any other
// frame of own comes from a second machine with that MAC address, such as the source of an imported VM.
func decodeClaim(own MAC, frame []byte) (c claim) {
	if len(frame) < ethernetHeader {
		return claim{}
	}
	switch source, payload := MAC(frame[6:12]), frame[ethernetHeader:]; binary.BigEndian.Uint16(frame[12:]) {
	case typeARP:
		c = decodeARP(source, payload)
	case typeIPv6:
		c = decodeNDP(source, payload)
	}
	if isEcho := c.kind == byProbe && c.by == own; isEcho {
		return claim{}
	}
	return c
}

func decodeARP(source MAC, packet []byte) claim {
	if len(packet) < arpLength || string(packet[:len(arpPrefix)]) != arpPrefix {
		return claim{}
	}
	sender, target := netip.AddrFrom4([4]byte(packet[14:18])), netip.AddrFrom4([4]byte(packet[24:28]))
	switch operation := binary.BigEndian.Uint16(packet[6:]); {
	case sender.IsUnspecified() && operation == arpRequest:
		return claim{target, source, byProbe}
	case sender.IsUnspecified():
		return claim{}
	case operation == arpReply:
		return claim{sender, MAC(packet[8:14]), byAnswer}
	}
	return claim{sender, MAC(packet[8:14]), byUse}
}

// decodeNDP does not verify the checksum, because on a virtual link the sender may have left it to the hardware.
func decodeNDP(source MAC, packet []byte) claim {
	if len(packet) < ipv6Header+ndpLength || packet[6] != protocolICMPv6 || packet[7] != ndpHopLimit {
		return claim{}
	}
	sender, message := netip.AddrFrom16([16]byte(packet[8:24])), packet[ipv6Header:]
	target, option := netip.AddrFrom16([16]byte(message[8:24])), message[ndpLength:]
	switch {
	case message[0] == ndpSolicitation && sender.IsUnspecified():
		return claim{target, source, byProbe}
	case message[0] != ndpAdvertisement:
		return claim{}
	case len(option) >= optionLength && option[0] == optionTargetMAC:
		return claim{target, MAC(option[2:optionLength]), byAnswer}
	}
	return claim{target, source, byAnswer}
}
