// SPDX-License-Identifier: Apache-2.0

// Package kernel reads and writes Allod's objects in Linux: links, addresses, neighbours, peers, routes
// and their nexthops by netlink, rules by nftables, and sysctls. It plans nothing, and never changes an object
// without Allod's marks (see [tunnel.Protocol]), but for [Kernel.AnnounceGateway]. It runs no
// program, because the image has none.
//
// Everything happens in the network namespace of the calling thread.
package kernel

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	mdnetlink "github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
	"golang.zx2c4.com/wireguard/wgctrl"

	"github.com/allod/allod/tunnel"
)

// Kernel implements [tunnel.Kernel]. It is not safe for concurrent use.
type Kernel struct {
	nl *netlink.Handle
	// strict lets the kernel filter dumps of routes, so foreign routes cost next to nothing (case
	// T75). Some other calls of the library fail on such a socket.
	strict     *netlink.Handle
	socket     *socket
	sysctlDir  string
	wg         *wgctrl.Client             // nil until it is needed
	names      map[int]string             // of Allod's links as of the last Read, and of the others that were needed since
	received   map[tunnel.PublicKey]int64 // the bytes from each peer, as of the last Read
	paths      map[netip.Addr]tunnel.Path // to each peer, as of the last NarrowestPath
	netfilter  *mdnetlink.Conn            // nil until it is needed
	generation []byte                     // of nftables, as of the last HaveRulesChanged

	gateways      gatewayTable
	lastNexthopID uint32
	lacksNexthops bool
}

var _ tunnel.Kernel = (*Kernel)(nil)

// Open opens the sockets, which needs no privilege. sysctlDir is SysctlDir, or another mount of it.
func Open(sysctlDir string) (*Kernel, error) {
	k := &Kernel{sysctlDir: sysctlDir, names: map[int]string{}, gateways: gatewayTable{}}
	var err error
	if k.nl, err = openHandle(); err != nil {
		return nil, err
	}
	if k.strict, err = openHandle(); err != nil {
		k.nl.Close()
		return nil, err
	}
	if k.socket, err = openSocket(unix.NETLINK_ROUTE); err != nil {
		k.nl.Close()
		k.strict.Close()
		return nil, err
	}
	_ = k.strict.SetStrictCheck(true) // before Linux 4.20 the library filters
	return k, nil
}

// socketTimeout limits the wait for an answer of the kernel.
const socketTimeout = time.Minute

func openHandle() (*netlink.Handle, error) {
	h, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}
	_ = h.SetSocketTimeout(socketTimeout) // fails only for a time below a microsecond
	return h, nil
}

// Close closes the sockets, and leaves all objects in the kernel (case T19).
func (k *Kernel) Close() {
	k.nl.Close()
	k.strict.Close()
	k.socket.close()
	k.closeWireGuard()
	if k.netfilter != nil {
		_ = k.netfilter.Close()
	}
}

// Read implements tunnel.Kernel. If want has a link, Read also deletes the nexthop objects that no route needs.
func (k *Kernel) Read(want tunnel.State) (tunnel.State, error) {
	have := tunnel.State{Sysctls: k.readSysctls(want.Sysctls)}
	const withSenders = true
	have.Tables, have.Firewalls = readRules(want, withSenders)
	var err error
	if have.Links, err = k.readLinks(want.Links); err != nil {
		return have, fmt.Errorf("read links: %w", err)
	}
	if have.Addresses, err = k.readAddresses(); err != nil {
		return have, fmt.Errorf("read addresses: %w", err)
	}
	if have.FDB, err = k.readFDB(len(want.FDB)); err != nil {
		return have, fmt.Errorf("read FDB entries: %w", err)
	}
	if have.Neighbours, err = k.readNeighbours(len(want.Neighbours)); err != nil {
		return have, fmt.Errorf("read neighbours: %w", err)
	}
	if have.Peers, err = k.readWireGuard(have.Links, want); err != nil {
		return have, fmt.Errorf("read WireGuard peers: %w", err)
	}
	if have.Routes, err = k.readRoutes(want); err != nil {
		return have, fmt.Errorf("read routes: %w", err)
	}
	if have.RoutingRules, err = k.readRoutingRules(); err != nil {
		return have, fmt.Errorf("read routing rules: %w", err)
	}
	return have, nil
}

// Write implements tunnel.Kernel.
func (k *Kernel) Write(c tunnel.Change) (err error) {
	switch o := c.Object().(type) {
	case tunnel.Sysctl:
		return k.writeSysctl(o)
	case tunnel.Link:
		err = applyChange(c, k.putLink, k.removeLink)
	case tunnel.Address:
		err = applyChange(c, k.putAddress, k.removeAddress)
	case tunnel.FDBEntry:
		err = applyChange(c, k.putFDB, k.removeFDB)
	case tunnel.Neighbour:
		err = applyChange(c, k.putNeighbour, k.removeNeighbour)
	case tunnel.Peer:
		err = applyChange(c, k.putPeer, k.removePeer)
	case tunnel.StrayPrefix:
		err = ignoreMissing(k.removeStrayPrefix(o))
	case tunnel.Route:
		err = applyChange(c, k.putRoute, k.removeRoute)
	case tunnel.RoutingRule:
		err = applyChange(c, k.putRoutingRule, k.removeRoutingRule)
	case tunnel.Table:
		if added, removed, ok := c.SenderChanges(); ok {
			err = changeSenders(o.Family, added, removed)
		} else {
			err = applyChange(c, putTable, removeTable)
		}
	case tunnel.Firewall:
		err = applyChange(c, putFirewall, removeFirewall)
	}
	if errors.Is(err, unix.EPERM) {
		return fmt.Errorf("%w; this needs root, or the capability NET_ADMIN that the manifests give the agent", err)
	}
	return err
}

// applyChange calls put or remove for a change of a T. old is nil for a new object.
func applyChange[T tunnel.Object](c tunnel.Change, put func(old *T, o T) error, remove func(T) error) error {
	old, exists := c.Old.(T)
	o, stays := c.New.(T)
	switch {
	case !stays:
		return ignoreMissing(remove(old))
	case exists:
		return put(&old, o)
	}
	return put(nil, o)
}

func ignoreMissing(err error) error {
	if isAny(err, unix.ENOENT, unix.ESRCH, unix.ENODEV, unix.EADDRNOTAVAIL, tunnel.ErrNoLink) {
		return nil
	}
	return err
}

func isAny(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// Remove removes all objects of Allod, and returns the changes (case T57). With dryRun it only
// returns them. Without privileges it sees no rules.
func Remove(dryRun bool) ([]tunnel.Change, error) {
	k, err := Open(SysctlDir)
	if err != nil {
		return nil, err
	}
	defer k.Close()
	if dryRun {
		have, err := k.Read(tunnel.State{})
		return tunnel.Diff(have, tunnel.State{}), err
	}
	o := (&tunnel.Reconciler{Kernel: k}).Resync(tunnel.State{})
	return o.Written, errors.Join(o.Failed...)
}

// addrOf returns the zero Addr for nil.
func addrOf(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip)
	return a.Unmap()
}

func addressFamily(a netip.Addr) int {
	if a.Is4() {
		return unix.AF_INET
	}
	return unix.AF_INET6
}
