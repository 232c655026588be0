// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"net/netip"

	"github.com/vishvananda/netlink"
	"go4.org/netipx"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// readAddresses returns all addresses on Allod's links (cases T12, T13), but not the link-local one
// that the kernel makes.
func (k *Kernel) readAddresses() (have []tunnel.Address, err error) {
	for _, index := range k.ownLinkIndexes() {
		all, err := k.dumpAddressesOf(index, func(p netip.Prefix) bool { return p.Addr().Is4() || !p.Addr().IsLinkLocalUnicast() })
		if err != nil {
			return nil, err
		}
		for _, a := range all {
			const flags = unix.IFA_F_PERMANENT | unix.IFA_F_DEPRECATED | unix.IFA_F_DADFAILED
			hasOtherFlags := a.Flags&flags != unix.IFA_F_PERMANENT
			isAltered := hasOtherFlags || a.Scope != unix.RT_SCOPE_UNIVERSE || a.Peer != nil
			have = append(have, tunnel.Address{Link: k.names[index], Prefix: prefixOf(a), Altered: isAltered})
		}
	}
	return have, nil
}

func prefixOf(a netlink.Addr) netip.Prefix {
	bits, _ := a.Mask.Size()
	return netip.PrefixFrom(addrOf(a.IP), bits)
}

func (k *Kernel) putAddress(old *tunnel.Address, a tunnel.Address) error {
	link, err := k.lookUpLink(a.Link)
	if err != nil {
		return err
	}
	if old != nil { // the kernel changes neither length nor scope in place
		if err := ignoreMissing(k.removeAddress(*old)); err != nil {
			return err
		}
	}
	addr := &netlink.Addr{IPNet: netipx.PrefixIPNet(a.Prefix)}
	if a.Prefix.Addr().Is6() {
		addr.Flags = unix.IFA_F_NODAD // case T64
	}
	return k.nl.AddrReplace(link, addr)
}

// removeAddress deletes a from its link. It reads the address from the kernel first, because a deletion must also
// name the peer address, if there is one.
func (k *Kernel) removeAddress(a tunnel.Address) error {
	link, err := k.lookUpLink(a.Link)
	if err != nil {
		return err
	}
	all, err := k.dumpAddresses()
	for _, present := range all {
		if present.LinkIndex == link.Index && prefixOf(present) == a.Prefix {
			err = errors.Join(err, k.nl.AddrDel(link, &netlink.Addr{IPNet: present.IPNet, Peer: present.Peer}))
		}
	}
	return err
}
