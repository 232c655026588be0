// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"go4.org/netipx"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// FindUnderlay predicts the underlay of a node whose agent has not started yet. A cloud controller may give the Node
// its addresses later, so the source of the default route stands in for them. FindUnderlay needs no privilege.
func FindUnderlay(node tunnel.NodeAddresses, s tunnel.Selector, peers []netip.Addr) (tunnel.Underlay, error) {
	k, err := Open(SysctlDir)
	if err != nil {
		return tunnel.Underlay{}, err
	}
	defer k.Close()
	chosen, _, err := k.ChooseUnderlay(node, s, tunnel.Underlay{}) // the agent reports the problems
	if err != nil {
		return tunnel.Underlay{}, err
	}
	h, err := k.readInterfaces(cmp.Or(chosen.Addrs, k.defaultSource()))
	if err != nil {
		return tunnel.Underlay{}, err
	}
	h.Path = k.NarrowestPath(h, peers)
	return h.Underlay, nil
}

// ChooseUnderlay calls [tunnel.NodeAddresses.ChooseUnderlay] with the addresses of this machine. If previous has a NIC,
// its addresses are taken to be no addresses of the cluster.
func (k *Kernel) ChooseUnderlay(node tunnel.NodeAddresses, s tunnel.Selector, previous tunnel.Underlay) (u tunnel.Underlay, problems []tunnel.Problem, err error) {
	var have []tunnel.InterfaceAddress
	keepsInternalIP := s == "" && node.UnderlayText == "" && previous.NIC != "" && tunnel.PairOf(node.InternalIPs...) == previous.Addrs
	if !keepsInternalIP { // most resyncs can save these dumps
		if have, err = k.readInterfaceAddresses(); err != nil {
			return u, nil, err
		}
	}
	u, problems = node.ChooseUnderlay(s, have, previous)
	return u, problems, nil
}

// readInterfaceAddresses leaves out IPv6 addresses that are temporary, or that another machine has too.
func (k *Kernel) readInterfaceAddresses() (have []tunnel.InterfaceAddress, err error) {
	links, errLinks := k.dumpLinks()
	addrs, errAddrs := k.dumpAddresses()
	if err := errors.Join(errLinks, errAddrs); err != nil {
		return nil, fmt.Errorf("read addresses: %w", err)
	}
	names := make(map[int]string, len(links))
	for _, l := range links {
		names[l.Attrs().Index] = l.Attrs().Name
	}
	for _, a := range addrs {
		if p := prefixOf(a); p.Addr().Is4() || a.Flags&(unix.IFA_F_TEMPORARY|unix.IFA_F_DADFAILED) == 0 {
			have = append(have, tunnel.InterfaceAddress{NIC: names[a.LinkIndex], Prefix: p})
		}
	}
	return have, nil
}

// readInterfaces returns a Host with Underlay, Segments, Subnets and StrictRPFilter.
func (k *Kernel) readInterfaces(addrs tunnel.Pair) (tunnel.HostFacts, error) {
	h := tunnel.HostFacts{Underlay: tunnel.Underlay{Addrs: addrs}}
	isSubnet := func(p netip.Prefix) bool { return !p.IsSingleIP() && p.Addr().IsGlobalUnicast() }
	all, err := k.dumpAddressesOf(anyLink, func(p netip.Prefix) bool { // this leaves out the addresses of the pods' veths
		return isSubnet(p) || p.Contains(addrs.V4) || p.Addr() == addrs.V6
	})
	if err != nil {
		return h, fmt.Errorf("read addresses: %w", err)
	}
	for _, a := range all {
		if p := prefixOf(a); isSubnet(p) {
			h.Subnets = append(h.Subnets, p)
		}
	}
	for _, local := range addrs.All() {
		nic, err := k.nicOf(local, all)
		if err != nil {
			return h, fmt.Errorf("read the interface with address %s: %w", local, err)
		}
		if nic == nil {
			continue
		}
		if local == addrs.First() {
			h.NIC = nic.Name
			if nic.Index != loopback { // the MTU of lo says nothing about the cables
				h.MTU = nic.MTU
			}
		}
		network, err := k.networkOf(local, nic.Index)
		if err != nil {
			return h, fmt.Errorf("read the routes of %s: %w", nic.Name, err)
		}
		if network.IsValid() {
			h.Segments = append(h.Segments, tunnel.Segment{NIC: nic.Name, Network: network})
		}
	}
	h.StrictRPFilter = k.findStrictRPFilterNICs(h.Underlay, all)
	return h, nil
}

// findStrictRPFilterNICs returns the interfaces whose rp_filter is strict. It considers the underlay's NIC
// and all other interfaces in the same network. Each of them answers ARP for the underlay address, so a
// neighbour's packets can arrive on any of them.
func (k *Kernel) findStrictRPFilterNICs(u tunnel.Underlay, all []netlink.Addr) []string {
	names := []string{u.NIC}
	for _, a := range all {
		if p := prefixOf(a); p.Contains(u.Addrs.V4) && p.Addr() != u.Addrs.V4 {
			if l, err := k.nl.LinkByIndex(a.LinkIndex); err == nil && !slices.Contains(names, l.Attrs().Name) {
				names = append(names, l.Attrs().Name)
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { // the higher of both values counts
		return name == "" || max(k.readSysctl("ipv4/conf/all/rp_filter"), k.readSysctl("ipv4/conf/"+name+"/rp_filter")) != "1"
	})
}

// nicOf returns the interface with an address, or nil. Of several it prefers the first that is up.
func (k *Kernel) nicOf(local netip.Addr, all []netlink.Addr) (nic *netlink.LinkAttrs, err error) {
	for _, a := range all {
		if addrOf(a.IP) != local {
			continue
		}
		l, err := k.nl.LinkByIndex(a.LinkIndex)
		if err != nil {
			return nil, err
		}
		nic = l.Attrs()
		if nic.RawFlags&unix.IFF_UP != 0 {
			break
		}
	}
	return nic, nil
}

// networkOf returns the network around local that an interface reaches without a router, or the zero
// Prefix. The routes tell, not the length of the address: DHCP can give a /32 or a /128 (case T43).
// The kernel's own routes are read first, because an interface can have a million others (case T75).
func (k *Kernel) networkOf(local netip.Addr, nic int) (netip.Prefix, error) {
	for _, protocol := range []netlink.RouteProtocol{unix.RTPROT_KERNEL, unix.RTPROT_UNSPEC} {
		networks, err := dumpRoutes(k, addressFamily(local), netlink.Route{Protocol: protocol, LinkIndex: nic}, onLinkNetwork)
		if err != nil {
			return netip.Prefix{}, err
		}
		networks = slices.DeleteFunc(networks, func(p netip.Prefix) bool { return !p.Contains(local) })
		if len(networks) > 0 {
			return slices.MaxFunc(networks, tunnel.ComparePrefixes), nil // the smallest network
		}
	}
	return netip.Prefix{}, nil
}

// onLinkNetwork returns the destination of a route to neighbours, and otherwise the zero Prefix.
func onLinkNetwork(r *netlink.Route) netip.Prefix {
	dst, _ := netipx.FromStdIPNet(r.Dst)
	hasGateway := r.Gw != nil || r.Via != nil
	leavesHost := r.Type == unix.RTN_UNICAST && r.LinkIndex != loopback
	isSubnet := !dst.IsSingleIP() && dst.Bits() != 0
	if hasGateway || !leavesHost || !isSubnet {
		return netip.Prefix{}
	}
	return dst
}
