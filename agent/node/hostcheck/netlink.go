// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/mdlayher/netlink"
	rtnetlink "github.com/vishvananda/netlink"
	"go4.org/netipx"
	"golang.org/x/sys/unix"
)

// Kernel implements Links for the network namespace of the process.
//
// It frames its dumps itself. The library cannot read the addresses of another namespace, and would decode the routes
// to all other nodes. A dump that a change interrupts may lack an entry, which settleTime makes harmless.
type Kernel struct{}

// dump returns the answers to a request for all objects of a kind.
func dump(conn *netlink.Conn, kind netlink.HeaderType, header []byte, attributes *netlink.AttributeEncoder) ([]netlink.Message, error) {
	encoded, err := attributes.Encode()
	if err != nil {
		return nil, err
	}
	return conn.Execute(netlink.Message{Header: netlink.Header{Type: kind, Flags: netlink.Request | netlink.Dump}, Data: slices.Concat(header, encoded)})
}

// findAttribute returns the value of an attribute behind a header of this size, or nil.
func findAttribute(m netlink.Message, headerSize int, kind uint16) []byte {
	for rest := m.Data[min(headerSize, len(m.Data)):]; len(rest) >= unix.SizeofRtAttr; {
		size := int(binary.NativeEndian.Uint16(rest))
		if size < unix.SizeofRtAttr || size > len(rest) {
			break
		}
		if binary.NativeEndian.Uint16(rest[2:]) == kind {
			return rest[unix.SizeofRtAttr:size]
		}
		rest = rest[min((size+3)&^3, len(rest)):]
	}
	return nil
}

// dial returns a connection on which the kernel filters dumps.
func dial() (*netlink.Conn, error) {
	return netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{Strict: true})
}

// listFamilies returns the address families that occur in addrs.
func listFamilies(addrs []netip.Addr) (families []byte) {
	if slices.ContainsFunc(addrs, netip.Addr.Is4) {
		families = append(families, unix.AF_INET)
	}
	if slices.ContainsFunc(addrs, netip.Addr.Is6) {
		families = append(families, unix.AF_INET6)
	}
	return families
}

// linkAddress is an address on a link.
type linkAddress struct {
	link     int
	addr     netip.Addr
	isSingle bool // it has no subnet
}

// ownNamespace is the namespace of dumpAddresses for that of the process.
const ownNamespace = -1

// dumpAddresses returns the addresses of a network namespace.
func dumpAddresses(conn *netlink.Conn, family byte, namespace int) (all []linkAddress, err error) {
	header, attributes := make([]byte, unix.SizeofIfAddrmsg), netlink.NewAttributeEncoder()
	header[0] = family
	if namespace != ownNamespace {
		attributes.Int32(unix.IFA_TARGET_NETNSID, int32(namespace))
	}
	messages, err := dump(conn, unix.RTM_GETADDR, header, attributes)
	for _, m := range messages {
		addr, ok := netip.AddrFromSlice(findAttribute(m, unix.SizeofIfAddrmsg, unix.IFA_ADDRESS))
		if ok {
			all = append(all, linkAddress{int(binary.NativeEndian.Uint32(m.Data[4:])), addr, int(m.Data[1]) == addr.BitLen()})
		}
	}
	return all, err
}

// ReadRoutedLinks implements Links. It costs two dumps for each family, and two cheap calls for each pod.
func (Kernel) ReadRoutedLinks(addrs []netip.Addr) (map[netip.Addr]RoutedLink, error) {
	if len(addrs) == 0 {
		return nil, nil
	}
	conn, err := dial()
	if err != nil {
		return nil, fmt.Errorf("read the links of the pods: %w", err)
	}
	defer conn.Close()
	links := make(map[netip.Addr]RoutedLink, len(addrs))
	for _, family := range listFamilies(addrs) {
		onLinks, errAddresses := dumpAddresses(conn, family, ownNamespace)
		header := make([]byte, unix.SizeofRtMsg)
		header[0], header[4], header[5] = family, unix.RT_TABLE_MAIN, unix.RTPROT_BOOT
		routes, errRoutes := dump(conn, unix.RTM_GETROUTE, header, netlink.NewAttributeEncoder())
		if err := errors.Join(errAddresses, errRoutes); err != nil {
			return nil, fmt.Errorf("read the links of the pods: %w", err)
		}
		gateways, hasLinkLocal := make(map[int][]netip.Addr, len(addrs)), map[int]bool{}
		for _, a := range onLinks {
			if a.addr.IsLinkLocalUnicast() {
				hasLinkLocal[a.link] = true
			} else if a.isSingle {
				gateways[a.link] = append(gateways[a.link], a.addr)
			}
		}
		for _, m := range routes {
			to, ok := netip.AddrFromSlice(findAttribute(m, unix.SizeofRtMsg, unix.RTA_DST))
			index := findAttribute(m, unix.SizeofRtMsg, unix.RTA_OIF)
			if ok && int(m.Data[1]) == to.BitLen() && len(index) == 4 {
				link := binary.NativeEndian.Uint32(index)
				links[to] = RoutedLink{int(link), gateways[int(link)], isUp(conn, link) && (to.Is4() || hasLinkLocal[int(link)])}
			}
		}
	}
	return links, nil
}

// isUp asks by ioctl, which costs a fraction of a dump of all links. The IPv4 route to a pod does not show a link that is down.
func isUp(conn *netlink.Conn, index uint32) (up bool) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	var request unix.Ifreq
	request.SetUint32(index)
	_ = raw.Control(func(fd uintptr) { // a link that cannot be read is not up
		up = unix.IoctlIfreq(int(fd), unix.SIOCGIFNAME, &request) == nil && unix.IoctlIfreq(int(fd), unix.SIOCGIFFLAGS, &request) == nil && request.Uint16()&unix.IFF_UP != 0
	})
	return up
}

// HasLink implements Links.
func (Kernel) HasLink(index int) bool {
	_, err := rtnetlink.LinkByIndex(index)
	return err == nil
}

// BootTime returns when the machine was started.
func BootTime() time.Time {
	var info unix.Sysinfo_t
	_ = unix.Sysinfo(&info) // it fails only for a bad pointer
	return time.Now().Add(-time.Duration(info.Uptime) * time.Second)
}

// FindVeths implements Links. Nothing records the veth of a pod, so it looks at the addresses behind each veth that
// belongs to no bridge.
func (Kernel) FindVeths(addrs []netip.Addr) (map[netip.Addr][]int, error) {
	links, err := rtnetlink.LinkList() //nolint:forbidigo // An interrupted dump is an error, and the next check tries again.
	if err != nil {
		return nil, fmt.Errorf("list the node's links: %w", err)
	}
	conn, err := dial()
	if err != nil {
		return nil, fmt.Errorf("read the addresses of the pods: %w", err)
	}
	defer conn.Close()
	byNamespace := map[int][]*rtnetlink.LinkAttrs{}
	for _, link := range links {
		if a := link.Attrs(); link.Type() == "veth" && a.MasterIndex == 0 && a.NetNsID != ownNamespace {
			byNamespace[a.NetNsID] = append(byNamespace[a.NetNsID], a)
		}
	}
	candidates := map[netip.Addr][]int{}
	for namespace, veths := range byNamespace {
		behind, _ := dumpAddresses(conn, unix.AF_UNSPEC, namespace) // the pod may have ended just now
		for _, a := range behind {
			for _, veth := range veths {
				// KubeVirt moves the address from the veth to another link.
				leadsToIt := veth.ParentIndex == a.link || len(veths) == 1
				if leadsToIt && slices.Contains(addrs, a.addr) && !slices.Contains(candidates[a.addr], veth.Index) {
					candidates[a.addr] = append(candidates[a.addr], veth.Index)
				}
			}
		}
	}
	return candidates, nil
}

// SetUp implements Links, with the settings of ptp. A link that is down stays down, because somebody may have meant it.
func (Kernel) SetUp(addr netip.Addr, side HostSide) error {
	link, err := rtnetlink.LinkByIndex(side.Link)
	switch {
	case err != nil:
		return fmt.Errorf("its link cannot be read: %w", err)
	case link.Attrs().Flags&net.FlagUp == 0:
		return fmt.Errorf("its link %s is down", link.Attrs().Name)
	}
	needed := []netip.Prefix{netip.PrefixFrom(side.Gateway, side.Gateway.BitLen())}
	if addr.Is6() { // The kernel makes a link-local address only when the link comes up.
		needed = append(needed, netip.MustParsePrefix("fe80::1/64"))
	}
	for _, p := range needed {
		onLink := &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())}
		if err := rtnetlink.AddrAdd(link, &rtnetlink.Addr{IPNet: onLink, Flags: unix.IFA_F_NODAD}); err != nil && !errors.Is(err, unix.EEXIST) {
			return fmt.Errorf("the address %s cannot be added to its link: %w", p.Addr(), err)
		}
	}
	route := &rtnetlink.Route{Dst: netipx.AddrIPNet(addr), LinkIndex: side.Link, Scope: rtnetlink.SCOPE_HOST}
	if err := rtnetlink.RouteAdd(route); err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("its route cannot be added: %w", err)
	}
	return nil
}
