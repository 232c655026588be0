// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"encoding/binary"
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// portForwarding is BR_STATE_FORWARDING of the kernel.
const portForwarding = 3

// linkState is what the kernel says about a link.
type linkState struct {
	index      int
	flags      uint32
	mac        MAC
	isEthernet bool
	kind       string // "veth", "ipvlan" and so on
	lower      int    // the index of the parent or of the veth's peer
	isLowerFar bool   // that link is in another network namespace
	isBlocked  bool   // the link is a port of a bridge, and does not forward
}

// routeSocket is a netlink socket. It stays in the network namespace in which it was opened.
type routeSocket int

func openRouteSocket() (routeSocket, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	return routeSocket(fd), os.NewSyscallError("open a netlink socket", err)
}

func (s routeSocket) findIndex(name string) (int, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return 0, err
	}
	err = unix.IoctlIfreq(int(s), unix.SIOCGIFINDEX, request)
	return int(request.Uint32()), err
}

func (s routeSocket) readLink(index int) (linkState, error) {
	body, err := s.sendLinkRequest(unix.RTM_GETLINK, 0, unix.IfInfomsg{Index: int32(index)})
	if err != nil {
		return linkState{}, err
	}
	return decodeLink(body), nil
}

// setUp sets a link up or down.
func (s routeSocket) setUp(index int, isUp bool) error {
	link := unix.IfInfomsg{Index: int32(index), Change: unix.IFF_UP}
	if isUp {
		link.Flags = unix.IFF_UP
	}
	_, err := s.sendLinkRequest(unix.RTM_SETLINK, unix.NLM_F_ACK, link)
	return err
}

// sendLinkRequest sends a request about one link, and returns the body of its only answer. The kernel answers before the
// write returns, so the read cannot block.
func (s routeSocket) sendLinkRequest(kind, flags uint16, link unix.IfInfomsg) ([]byte, error) {
	request, err := binary.Append(nil, binary.NativeEndian, struct {
		Header unix.NlMsghdr
		Link   unix.IfInfomsg
	}{unix.NlMsghdr{Len: unix.SizeofNlMsghdr + unix.SizeofIfInfomsg, Type: kind, Flags: unix.NLM_F_REQUEST | flags}, link})
	if err != nil {
		return nil, err
	}
	if _, err := unix.Write(int(s), request); err != nil {
		return nil, err
	}
	buffer := make([]byte, 32<<10)
	n, _, err := unix.Recvfrom(int(s), buffer, unix.MSG_DONTWAIT)
	if err != nil {
		return nil, err
	}
	answers, err := syscall.ParseNetlinkMessage(buffer[:n])
	if err != nil || len(answers) == 0 || len(answers[0].Data) < unix.SizeofIfInfomsg {
		return nil, errors.New("the kernel's answer cannot be read")
	}
	if code := int32(binary.NativeEndian.Uint32(answers[0].Data)); answers[0].Header.Type == unix.NLMSG_ERROR && code != 0 {
		return nil, unix.Errno(-code)
	}
	return answers[0].Data, nil
}

// decodeLink decodes a struct ifinfomsg with its attributes.
func decodeLink(body []byte) (l linkState) {
	if len(body) < unix.SizeofIfInfomsg {
		return l
	}
	l.index, l.flags = int(binary.NativeEndian.Uint32(body[4:])), binary.NativeEndian.Uint32(body[8:])
	attributes := decodeAttributes(body[unix.SizeofIfInfomsg:])
	if mac := attributes[unix.IFLA_ADDRESS]; len(mac) == len(l.mac) {
		l.mac, l.isEthernet = MAC(mac), binary.NativeEndian.Uint16(body[2:]) == unix.ARPHRD_ETHER
	}
	if lower := attributes[unix.IFLA_LINK]; len(lower) == 4 {
		l.lower = int(binary.NativeEndian.Uint32(lower))
	}
	_, l.isLowerFar = attributes[unix.IFLA_LINK_NETNSID]
	info := decodeAttributes(attributes[unix.IFLA_LINKINFO])
	l.kind = unix.ByteSliceToString(info[unix.IFLA_INFO_KIND])
	if unix.ByteSliceToString(info[unix.IFLA_INFO_SLAVE_KIND]) == "bridge" {
		state := decodeAttributes(info[unix.IFLA_INFO_SLAVE_DATA])[unix.IFLA_BRPORT_STATE]
		l.isBlocked = len(state) == 1 && state[0] != portForwarding
	}
	return l
}

func decodeAttributes(data []byte) map[uint16][]byte {
	attributes := map[uint16][]byte{}
	for len(data) >= unix.SizeofRtAttr {
		length := int(binary.NativeEndian.Uint16(data))
		if length < unix.SizeofRtAttr || length > len(data) {
			break
		}
		attributes[binary.NativeEndian.Uint16(data[2:])&^unix.NLA_F_NESTED] = data[unix.SizeofRtAttr:length]
		padded := (length + unix.RTA_ALIGNTO - 1) &^ (unix.RTA_ALIGNTO - 1)
		data = data[min(padded, len(data)):]
	}
	return attributes
}
