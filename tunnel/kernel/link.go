// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// ownLinkName returns the name of a link of Allod, and "" for other links.
func (k *Kernel) ownLinkName(index int) string {
	if name := k.names[index]; tunnel.EncapOf(name) != tunnel.Direct {
		return name
	}
	return ""
}

// ownLinkIndexes returns the indexes of Allod's links, in ascending order.
func (k *Kernel) ownLinkIndexes() []int {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(k.names)), func(index int) bool { return k.ownLinkName(index) == "" })
}

// linkName returns the name of any link, or "" if it does not exist.
func (k *Kernel) linkName(index int) string {
	name, isKnown := k.names[index]
	if isKnown || index == 0 {
		return name
	}
	if l, err := k.nl.LinkByIndex(index); err == nil {
		name = l.Attrs().Name
	}
	k.names[index] = name
	return name
}

// lookUpLink returns a link in the form that calls of the library need.
func (k *Kernel) lookUpLink(name string) (*netlink.Device, error) {
	index, err := k.linkIndex(name)
	if err != nil {
		return nil, err
	}
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: name, Index: index}}, nil
}

// linkIndex asks the kernel only for a foreign link, and only once after each Read.
func (k *Kernel) linkIndex(name string) (int, error) {
	for index, linkName := range k.names {
		if linkName == name {
			return index, nil
		}
	}
	if tunnel.EncapOf(name) != tunnel.Direct {
		return 0, tunnel.ErrNoLink
	}
	l, err := k.linkByName(name)
	if l == nil {
		return 0, cmp.Or(err, tunnel.ErrNoLink)
	}
	k.names[l.Attrs().Index] = name
	return l.Attrs().Index, nil
}

// readLinks returns the links of Allod, and notes their names in k.names. It asks for each by its name, because a
// dump would include the veths of all pods. A wanted VXLAN link that someone has renamed is returned under its wanted
// name and without an MTU, so that it is created again.
func (k *Kernel) readLinks(want []tunnel.Link) (have []tunnel.Link, err error) {
	names := map[int]string{}
	for _, name := range []string{tunnel.VXLANLink, tunnel.VXLANV6Link, tunnel.IPIPLink, tunnel.WireGuardLink} {
		l, err := k.linkByName(name)
		if err != nil {
			return nil, err
		}
		if l == nil || l.Attrs().Name != name { // the kernel also finds a link by an alternative name
			continue
		}
		names[l.Attrs().Index] = name
		inherited := slices.ContainsFunc(want, func(w tunnel.Link) bool { return w.Inherited && w.Name == name })
		if v, ok := l.(*netlink.Vxlan); ok && inherited {
			// Hide that the link is bound to an interface. It would be created again, and lose packets.
			v.VtepDevIndex = 0
		}
		present := linkOf(l)
		present.Inherited = inherited
		have = append(have, present)
	}
	for _, w := range want { // a renamed link holds the VNI, and is known by its MAC address
		if w.Encap() != tunnel.VXLAN || slices.ContainsFunc(have, func(l tunnel.Link) bool { return l.Name == w.Name }) {
			continue
		}
		all, err := k.dumpLinks()
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(all, func(l netlink.Link) bool {
			return l.Type() == "vxlan" && tunnel.MACFrom(l.Attrs().HardwareAddr) == w.MAC
		})
		if i >= 0 {
			have = append(have, tunnel.Link{Name: w.Name})
			names[all[i].Attrs().Index] = w.Name
		}
	}
	k.names = names
	return have, nil
}

// linkFlags are the flags of a link that matter.
const linkFlags = unix.IFF_UP | unix.IFF_NOARP

func flagsOf(e tunnel.Encap) uint32 {
	if e == tunnel.VXLAN {
		return unix.IFF_UP
	}
	return unix.IFF_UP | unix.IFF_NOARP
}

// linkOf converts a link of the kernel. A link that no change can make fit gets only its name, see
// [tunnel.Link.MTU]. The key and the port of a WireGuard link are left to readWireGuard.
func linkOf(present netlink.Link) (l tunnel.Link) {
	a, fits := present.Attrs(), true
	switch present := present.(type) {
	case *netlink.Vxlan:
		l, fits = vxlanOf(present)
	case *netlink.Iptun:
		l, fits = ipipOf(present)
	}
	l.Name = a.Name
	if !fits || present.Type() != l.Encap().String() {
		return tunnel.Link{Name: a.Name}
	}
	l.MTU, l.Down = a.MTU, a.RawFlags&unix.IFF_UP == 0
	l.Altered = l.Altered || a.RawFlags&linkFlags != flagsOf(l.Encap()) || a.MasterIndex != 0
	return l
}

// canChangeInPlace reports whether the kernel can turn old into l without creating the link again.
func canChangeInPlace(old, l tunnel.Link) bool {
	if old.MTU == 0 { // see [tunnel.Link.MTU]
		return false
	}
	return l.Encap() != tunnel.VXLAN || canChangeVXLANInPlace(old, l)
}

// putLink changes a link in place if the kernel can, because a new link has no routes.
func (k *Kernel) putLink(old *tunnel.Link, l tunnel.Link) error {
	if old != nil && !canChangeInPlace(*old, l) {
		if err := ignoreMissing(k.removeLink(*old)); err != nil {
			return err
		}
		old = nil
	}
	switch l.Encap() {
	case tunnel.VXLAN:
		return k.putVXLAN(old, l)
	case tunnel.IPIP:
		return k.putIPIP(old, l)
	default:
		return k.putWireGuard(old, l)
	}
}

// attrsOf returns the attributes of a new link.
func attrsOf(l tunnel.Link, flags net.Flags) netlink.LinkAttrs {
	attrs := netlink.NewLinkAttrs()
	attrs.Name, attrs.MTU, attrs.Flags = l.Name, l.MTU, flags
	return attrs
}

func (k *Kernel) createLink(l netlink.Link) error {
	switch err := k.nl.LinkAdd(l); {
	case errors.Is(err, unix.EOPNOTSUPP):
		return fmt.Errorf("%w: %s (%w); run \"modprobe %[2]s\" on the node, or install a kernel with that module", tunnel.ErrUnsupported, l.Type(), err)
	case err != nil:
		return err
	case l.Attrs().Index == 0: // the library has looked the link up, and it was gone
		return tunnel.ErrNoLink
	}
	k.names[l.Attrs().Index] = l.Attrs().Name
	return nil
}

// changeLink sets a link up, with the attributes of its kind. It builds its own message: LinkModify of
// the library sends attributes that cannot change, and the kernel refuses them.
func (k *Kernel) changeLink(old, l tunnel.Link, ofKind ...*nl.RtAttr) error {
	link, err := k.lookUpLink(l.Name)
	if err != nil {
		return err
	}
	req := nl.NewNetlinkRequest(unix.RTM_NEWLINK, unix.NLM_F_ACK)
	msg := nl.NewIfInfomsg(unix.AF_UNSPEC)
	msg.Index, msg.Flags, msg.Change = int32(link.Index), flagsOf(l.Encap()), linkFlags
	req.AddData(msg)
	req.AddData(nl.NewRtAttr(unix.IFLA_MASTER, nl.Uint32Attr(0)))
	if old.MAC != l.MAC { // even the same address would flush the neighbours
		req.AddData(nl.NewRtAttr(unix.IFLA_ADDRESS, l.MAC[:]))
	}
	if ofKind != nil {
		info := nl.NewRtAttr(unix.IFLA_LINKINFO, nil)
		info.AddRtAttr(nl.IFLA_INFO_KIND, nl.NonZeroTerminated(l.Encap().String()))
		data := info.AddRtAttr(nl.IFLA_INFO_DATA, nil)
		for _, attr := range ofKind {
			data.AddChild(attr)
		}
		req.AddData(info)
	}
	if _, err := req.Execute(unix.NETLINK_ROUTE, 0); err != nil {
		return err
	}
	if old.MTU == l.MTU {
		return nil
	}
	return k.nl.LinkSetMTU(link, l.MTU) // the kernel refuses an MTU beside attributes of VXLAN
}

// explainPortError adds cause and remedy if a link cannot have its port.
func explainPortError(err error, l tunnel.Link) error {
	if errors.Is(err, unix.EADDRINUSE) {
		return fmt.Errorf("another program has UDP port %d (%w); stop that program, or change %sPort in the IPAMConfiguration", l.Port, err, l.Encap())
	}
	return err
}

func (k *Kernel) removeLink(l tunnel.Link) error {
	link, err := k.lookUpLink(l.Name)
	if err != nil {
		return err
	}
	k.removeNexthopRoutes(l.Name)
	delete(k.names, link.Index)
	return k.nl.LinkDel(link)
}
