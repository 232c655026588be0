// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// linkName returns the name of a link of Allod, and "" for other links.
func (k *Kernel) linkName(index int) string {
	for name, i := range k.index {
		if i == index {
			return name
		}
	}
	return ""
}

// link returns a link of Allod in the form that calls of the library need.
func (k *Kernel) link(name string) (*netlink.Device, error) {
	index, ok := k.index[name]
	if !ok {
		return nil, tunnel.ErrNoLink
	}
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: name, Index: index}}, nil
}

// readLinks also notes the index of each link.
func (k *Kernel) readLinks(want []tunnel.Link) (have []tunnel.Link, err error) {
	all, err := k.dumpLinks()
	if err != nil {
		return nil, err
	}
	clear(k.index)
	for _, l := range all {
		if a := l.Attrs(); a.Name == tunnel.VXLANLink || a.Name == tunnel.VXLANV6Link {
			have, k.index[a.Name] = append(have, linkOf(l)), a.Index
		}
	}
	for _, w := range want { // a renamed link holds the VNI, and is known by its MAC address
		i := slices.IndexFunc(all, func(l netlink.Link) bool {
			return l.Type() == "vxlan" && tunnel.MACFrom(l.Attrs().HardwareAddr) == w.MAC
		})
		if _, found := k.index[w.Name]; !found && i >= 0 {
			have, k.index[w.Name] = append(have, tunnel.Link{Name: w.Name}), all[i].Attrs().Index
		}
	}
	return have, nil
}

// linkFlags are the flags of a link that matter. Only IFF_UP is set.
const linkFlags = unix.IFF_UP | unix.IFF_NOARP

func linkOf(l netlink.Link) tunnel.Link {
	v, ok := l.(*netlink.Vxlan)
	if !ok || v.VtepDevIndex != 0 || v.Group != nil || v.Proxy || v.RSC || v.GBP || v.FlowBased || v.Limit != 0 {
		return tunnel.Link{Name: l.Attrs().Name}
	}
	offload, err := checksumOffload(v.Name)
	return tunnel.Link{
		Name: v.Name, VNI: v.VxlanId, Port: v.Port, Local: addrOf(v.SrcAddr), MAC: tunnel.MACFrom(v.HardwareAddr), MTU: v.MTU,
		ChecksumOffload: offload,
		Altered:         err != nil || v.RawFlags&linkFlags != unix.IFF_UP || v.MasterIndex != 0 || v.Learning || v.TTL != 0 || v.TOS != 0,
	}
}

// putLink changes a link in place if the kernel can, because a new link has no routes.
func (k *Kernel) putLink(old *tunnel.Link, l tunnel.Link) (err error) {
	switch {
	case old == nil:
		err = k.createLink(l)
	case old.VNI == l.VNI && old.Port == l.Port && old.Local.Is6() == l.Local.Is6():
		err = k.changeLink(*old, l)
	default:
		if err = ignoreMissing(k.removeLink(*old)); err == nil {
			err = k.createLink(l)
		}
	}
	if err != nil {
		return explainLink(err, l)
	}
	return setChecksumOffload(l.Name, l.ChecksumOffload)
}

// explainLink adds cause and remedy to the kernel's error for a link.
func explainLink(err error, l tunnel.Link) error {
	switch {
	case errors.Is(err, unix.EOPNOTSUPP):
		return fmt.Errorf("%w: VXLAN (%w); run \"modprobe vxlan\" on the node, or install a kernel with that module", tunnel.ErrUnsupported, err)
	case errors.Is(err, unix.EEXIST):
		return fmt.Errorf("another VXLAN device has VNI %d and port %d (%w); delete that device, or change vxlanVNI in the IPAMConfiguration", l.VNI, l.Port, err)
	case errors.Is(err, unix.EADDRINUSE):
		return fmt.Errorf("another program has UDP port %d (%w); stop that program, or change vxlanPort in the IPAMConfiguration", l.Port, err)
	}
	return err
}

// createLink sends all attributes in one message. systemd replaces a MAC address that is set later
// (case T3).
func (k *Kernel) createLink(l tunnel.Link) error {
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.HardwareAddr, attrs.MTU, attrs.Flags = l.Name, l.MAC[:], l.MTU, net.FlagUp
	v := &netlink.Vxlan{LinkAttrs: attrs, VxlanId: l.VNI, Port: l.Port, SrcAddr: l.Local.AsSlice()}
	if err := k.nl.LinkAdd(v); err != nil {
		return err
	}
	if v.Index == 0 { // the library has looked the link up, and it was gone
		return tunnel.ErrNoLink
	}
	k.index[l.Name] = v.Index
	return nil
}

// changeLink builds its own message. LinkModify of the library sends attributes that cannot change,
// and the kernel refuses them.
func (k *Kernel) changeLink(old, l tunnel.Link) error {
	req := nl.NewNetlinkRequest(unix.RTM_NEWLINK, unix.NLM_F_ACK)
	msg := nl.NewIfInfomsg(unix.AF_UNSPEC)
	msg.Index, msg.Flags, msg.Change = int32(k.index[l.Name]), unix.IFF_UP, linkFlags
	req.AddData(msg)
	req.AddData(nl.NewRtAttr(unix.IFLA_MASTER, nl.Uint32Attr(0)))
	if old.MAC != l.MAC { // even the same address would flush the neighbours
		req.AddData(nl.NewRtAttr(unix.IFLA_ADDRESS, l.MAC[:]))
	}
	info := nl.NewRtAttr(unix.IFLA_LINKINFO, nil)
	info.AddRtAttr(nl.IFLA_INFO_KIND, nl.NonZeroTerminated("vxlan"))
	data := info.AddRtAttr(nl.IFLA_INFO_DATA, nil)
	local := nl.IFLA_VXLAN_LOCAL
	if l.Local.Is6() {
		local = nl.IFLA_VXLAN_LOCAL6
	}
	data.AddRtAttr(local, l.Local.AsSlice())
	for _, off := range []int{nl.IFLA_VXLAN_LEARNING, nl.IFLA_VXLAN_TTL, nl.IFLA_VXLAN_TOS} {
		data.AddRtAttr(off, nl.Uint8Attr(0))
	}
	req.AddData(info)
	if _, err := req.Execute(unix.NETLINK_ROUTE, 0); err != nil || old.MTU == l.MTU {
		return err
	}
	link, err := k.link(l.Name)
	if err != nil {
		return err
	}
	return k.nl.LinkSetMTU(link, l.MTU) // the kernel refuses an MTU beside attributes of VXLAN
}

func (k *Kernel) removeLink(l tunnel.Link) error {
	link, err := k.link(l.Name)
	if err != nil {
		return err
	}
	delete(k.index, l.Name)
	return k.nl.LinkDel(link)
}
