// SPDX-License-Identifier: Apache-2.0

package containers

import (
	"errors"
	"fmt"
	"net/netip"
	"os"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/internal/rtnl"
)

// The functions of this file read the network namespace of the calling thread.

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
	for _, m := range linkRecords {
		l := rtnl.DecodeLink(m.Data)
		_, isVirtual := l.Attributes[unix.IFLA_LINKINFO]
		links[l.Index] = link{name: l.Text(unix.IFLA_IFNAME), isVirtual: isVirtual}
		if id, ok := l.Int32(unix.IFLA_LINK_NETNSID); ok {
			linkedIDs[id] = true
		}
	}
	addressRecords, err := dumpRecords(unix.RTM_GETADDR)
	if err != nil {
		return nil, nil, fmt.Errorf("list addresses: %w", err)
	}
	for _, m := range addressRecords {
		if a, ok := rtnl.DecodeAddress(m); ok {
			l := links[a.Link]
			l.addrs = append(l.addrs, a.Local)
			links[a.Link] = l
		}
	}
	return links, linkedIDs, nil
}

// dumpRecords returns all interfaces (RTM_GETLINK) or all addresses (RTM_GETADDR).
func dumpRecords(kind int) ([]netlink.Message, error) {
	const tries = 100 // A try fails only if something changes during it.
	messages, isComplete, err := rtnl.Dump(kind, tries)
	if err == nil && !isComplete {
		return nil, errors.New("they keep changing")
	}
	return messages, err
}

// namespaceID returns the ID by which the thread's namespace knows the other one, or -1.
func namespaceID(other *os.File) (int32, error) {
	const header, sizeofHeader = uint32(unix.AF_UNSPEC), 4 // a struct rtgenmsg with its padding
	answer, err := rtnl.Request(unix.RTM_GETNSID, 0, rtnl.Encode(header, rtnl.Uint32(unix.NETNSA_FD, uint32(other.Fd()))))
	if err != nil {
		return 0, fmt.Errorf("the kernel does not tell the ID of another network namespace: %w", err)
	}
	id, ok := rtnl.DecodeAttributes(answer[min(sizeofHeader, len(answer)):]).Int32(unix.NETNSA_NSID)
	if !ok {
		return 0, errors.New("the kernel does not tell the ID of another network namespace")
	}
	return id, nil
}
