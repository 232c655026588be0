// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"crypto/sha256"
	"net"
	"net/netip"
)

// MAC is an Ethernet address. The zero value is none.
type MAC [6]byte

// macOf derives the address of a link from the name of its node. So the address is the same after
// a reboot (case T4), and differs between nodes and between links (cases T10, T72).
func macOf(node, link string) MAC {
	sum := sha256.Sum256([]byte(node + "/" + link))
	sum[0] = 0x66 // unicast, locally administered
	return MAC(sum[:])
}

// MACFrom returns the zero MAC unless b has six bytes.
func MACFrom(b []byte) MAC {
	if len(b) != len(MAC{}) {
		return MAC{}
	}
	return MAC(b)
}

func (m MAC) String() string { return net.HardwareAddr(m[:]).String() }

func (m MAC) isUnicast() bool { return m != MAC{} && m[0]&1 == 0 }

// linkLocal returns the IPv6 address that RFC 4291 derives from m.
func (m MAC) linkLocal() netip.Addr {
	return netip.AddrFrom16([16]byte{0xfe, 0x80, 8: m[0] ^ 2, m[1], m[2], 0xff, 0xfe, m[3], m[4], m[5]})
}
