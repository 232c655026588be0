// SPDX-License-Identifier: Apache-2.0

package containers

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// The functions of this file read the network namespace of the calling thread. They use no netlink
// library, because they are part of the plugin, whose size is limited.

// link is a network interface.
type link struct {
	name      string
	addrs     []netip.Addr
	isVirtual bool // It is neither hardware nor the loopback interface.
}

// listLinks returns the interfaces by their index. It also returns the IDs of the other namespaces
// in which these interfaces have their veth peer or their parent.
func listLinks() (links map[uint32]link, linkedIDs map[int32]bool, err error) {
	links, linkedIDs = map[uint32]link{}, map[int32]bool{}
	linkRecords, err := dumpRecords(unix.RTM_GETLINK)
	if err != nil {
		return nil, nil, fmt.Errorf("list interfaces: %w", err)
	}
	for _, r := range linkRecords {
		_, isVirtual := r.attributes[unix.IFLA_LINKINFO]
		links[r.index] = link{name: unix.ByteSliceToString(r.attributes[unix.IFLA_IFNAME]), isVirtual: isVirtual}
		if id := r.attributes[unix.IFLA_LINK_NETNSID]; len(id) == 4 {
			linkedIDs[int32(binary.NativeEndian.Uint32(id))] = true
		}
	}
	addressRecords, err := dumpRecords(unix.RTM_GETADDR)
	if err != nil {
		return nil, nil, fmt.Errorf("list addresses: %w", err)
	}
	for _, r := range addressRecords {
		if addr, ok := r.parseAddress(); ok {
			l := links[r.index]
			l.addrs = append(l.addrs, addr)
			links[r.index] = l
		}
	}
	return links, linkedIDs, nil
}

// record is the kernel's description of an interface or of an address.
type record struct {
	index      uint32 // of the interface
	attributes map[uint16][]byte
}

// parseAddress returns the address in a record. If IFA_LOCAL exists, IFA_ADDRESS is that of the far end.
func (r record) parseAddress() (netip.Addr, bool) {
	raw, hasLocal := r.attributes[unix.IFA_LOCAL]
	if !hasLocal {
		raw = r.attributes[unix.IFA_ADDRESS]
	}
	addr, ok := netip.AddrFromSlice(raw)
	return addr.Unmap(), ok
}

// dumpRecords returns all interfaces (RTM_GETLINK) or all addresses (RTM_GETADDR).
func dumpRecords(request int) ([]record, error) {
	const tries = 100 // A try fails only if something changes during it.
	for range tries {
		raw, err := syscall.NetlinkRIB(request, unix.AF_UNSPEC)
		if err != nil {
			return nil, err
		}
		records, whole, err := parseDump(raw)
		if err != nil || whole {
			return records, err
		}
	}
	return nil, errors.New("they keep changing")
}

// parseDump reads a dump. whole is false if something changed while the kernel wrote the dump:
// other records may then be missing.
func parseDump(raw []byte) (records []record, whole bool, err error) {
	messages, err := syscall.ParseNetlinkMessage(raw)
	if err != nil {
		return nil, false, err
	}
	for _, m := range messages {
		if m.Header.Flags&unix.NLM_F_DUMP_INTR != 0 {
			return nil, false, nil
		}
		if m.Header.Type != unix.RTM_NEWADDR && m.Header.Type != unix.RTM_NEWLINK {
			continue
		}
		attributes, err := syscall.ParseNetlinkRouteAttr(&m)
		if err != nil {
			return nil, false, err
		}
		// The index has the same place in struct ifinfomsg and in struct ifaddrmsg.
		r := record{index: binary.NativeEndian.Uint32(m.Data[4:]), attributes: map[uint16][]byte{}}
		for _, a := range attributes {
			r.attributes[a.Attr.Type] = a.Value
		}
		records = append(records, r)
	}
	return records, true, nil
}

// namespaceID returns the ID by which the thread's namespace knows the other one, or -1.
func namespaceID(other *os.File) (int32, error) {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return 0, err
	}
	conn := os.NewFile(uintptr(socket), "netlink")
	defer conn.Close()
	var message struct { // The request and the reply both have this form.
		Header    unix.NlMsghdr
		Family    uint32
		Attribute unix.RtAttr
		Value     int32
	}
	message.Header = unix.NlMsghdr{Len: uint32(binary.Size(message)), Type: unix.RTM_GETNSID, Flags: unix.NLM_F_REQUEST}
	message.Attribute = unix.RtAttr{Len: unix.SizeofRtAttr + 4, Type: unix.NETNSA_FD}
	message.Value = int32(other.Fd())
	if err := binary.Write(conn, binary.NativeEndian, message); err != nil {
		return 0, err
	}
	if err := binary.Read(conn, binary.NativeEndian, &message); err != nil {
		return 0, err
	}
	if message.Header.Type != unix.RTM_NEWNSID || message.Attribute.Type != unix.NETNSA_NSID {
		return 0, errors.New("the kernel does not tell the ID of another network namespace")
	}
	return message.Value, nil
}
