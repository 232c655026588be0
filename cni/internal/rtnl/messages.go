// SPDX-License-Identifier: Apache-2.0

//go:build linux

package rtnl

import (
	"cmp"
	"encoding/binary"
	"net/netip"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Encode returns the body of a request: a struct of package unix, such as unix.IfAddrmsg, and attributes.
func Encode[H unix.IfAddrmsg | unix.IfInfomsg | unix.RtMsg | uint32](header H, attributes ...netlink.Attribute) []byte {
	body, _ := binary.Append(nil, binary.NativeEndian, header) // each of these types has a fixed size
	rest, _ := netlink.MarshalAttributes(attributes)           // it fails only for a Length that the caller has set
	return append(body, rest...)
}

// Uint32 returns an attribute with one or more numbers.
func Uint32(kind uint16, values ...uint32) netlink.Attribute {
	data, _ := binary.Append(nil, binary.NativeEndian, values)
	return netlink.Attribute{Type: kind, Data: data}
}

// Text returns an attribute with a name.
func Text(kind uint16, name string) netlink.Attribute {
	return netlink.Attribute{Type: kind, Data: append([]byte(name), 0)}
}

// Addr returns an attribute with an IP address.
func Addr(kind uint16, addr netip.Addr) netlink.Attribute {
	return netlink.Attribute{Type: kind, Data: addr.AsSlice()}
}

// Attributes are the values of a message, by their type.
type Attributes map[uint16][]byte

// DecodeAttributes returns the attributes in data. Malformed data has none.
func DecodeAttributes(data []byte) Attributes {
	list, _ := netlink.UnmarshalAttributes(data)
	attributes := make(Attributes, len(list))
	for _, a := range list {
		attributes[a.Type&^netlink.Nested] = a.Data
	}
	return attributes
}

// Int32 returns an attribute that is a number, and whether there is one.
func (a Attributes) Int32(kind uint16) (int32, bool) {
	if len(a[kind]) != 4 {
		return 0, false
	}
	return int32(binary.NativeEndian.Uint32(a[kind])), true
}

// Text returns an attribute that is a name, or "".
func (a Attributes) Text(kind uint16) string { return unix.ByteSliceToString(a[kind]) }

// Link is the kernel's description of a link.
type Link struct {
	Type         uint16 // for example unix.ARPHRD_ETHER
	Index, Flags uint32
	Attributes
}

// DecodeLink decodes a struct ifinfomsg with its attributes. The result is zero if body is too short.
func DecodeLink(body []byte) Link {
	if len(body) < unix.SizeofIfInfomsg {
		return Link{}
	}
	order := binary.NativeEndian
	return Link{order.Uint16(body[2:]), order.Uint32(body[4:]), order.Uint32(body[8:]), DecodeAttributes(body[unix.SizeofIfInfomsg:])}
}

// FindLink asks for one link by its name. net.InterfaceByName would list all, and a node has one for each pod.
func (c *Conn) FindLink(name string) (Link, error) {
	body, err := c.Request(unix.RTM_GETLINK, 0, Encode(unix.IfInfomsg{}, Text(unix.IFLA_IFNAME, name)))
	return DecodeLink(body), err
}

// Address is an address of one link. The kernel tells two addresses apart by all of these fields.
type Address struct {
	Link        uint32
	Local, Peer netip.Addr // they differ only on a point-to-point link
	Bits        uint8
}

// DecodeAddress returns the IP address that m announces or withdraws.
func DecodeAddress(m netlink.Message) (a Address, ok bool) {
	isAddress := m.Header.Type == unix.RTM_NEWADDR || m.Header.Type == unix.RTM_DELADDR
	if !isAddress || len(m.Data) < unix.SizeofIfAddrmsg {
		return a, false
	}
	if family := m.Data[0]; family != unix.AF_INET && family != unix.AF_INET6 {
		return a, false
	}
	a.Link, a.Bits = binary.NativeEndian.Uint32(m.Data[4:]), m.Data[1]
	attributes := DecodeAttributes(m.Data[unix.SizeofIfAddrmsg:])
	a.Local, _ = netip.AddrFromSlice(attributes[unix.IFA_LOCAL])
	a.Peer, _ = netip.AddrFromSlice(attributes[unix.IFA_ADDRESS])
	a.Local = cmp.Or(a.Local, a.Peer).Unmap() // An IPv6 address has IFA_LOCAL only if it has a peer.
	return a, a.Local.IsValid()
}
