// SPDX-License-Identifier: Apache-2.0

package containers

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// Interface is a network interface with one of its addresses.
type Interface struct {
	Addr      netip.Addr
	Name      string
	Namespace uint64 // the inode of its network namespace
	Place     string // a description of that namespace: "network namespace …"
	OnHost    bool   // It is in the network namespace of this process.
	// Containers has those of the IDs passed to Look that belong to the namespace. An ID belongs to it
	// if the cgroup of a process in the namespace has the ID, or if the namespace is mounted under that name.
	Containers []string
}

// String describes the interface for people.
func (i Interface) String() string {
	if i.OnHost {
		return i.Name + " of this host"
	}
	return i.Name + " in " + i.Place
}

// NamespaceAt returns the inode of the network namespace at path.
func NamespaceAt(path string) (uint64, error) {
	var fs unix.Statfs_t
	if err := unix.Statfs(path, &fs); err != nil {
		return 0, err
	}
	if fs.Type != unix.NSFS_MAGIC {
		return 0, fmt.Errorf("%s is not a namespace", path)
	}
	var st unix.Stat_t
	err := unix.Stat(path, &st)
	return st.Ino, err
}

// interfaceKey identifies an interface on a machine.
type interfaceKey struct {
	namespace uint64
	name      string
}

// readInterfaces reads the interfaces in every network namespace that was opened. host is the
// namespace of this process.
//
// A namespace that is connected to others, but not to the host, belongs to a separate network, such
// as a test bed. Its addresses mean nothing for the host's networks. In a namespace that is
// connected to no other, only hardware interfaces count, because they may reach any network.
func (l *hostScan) readInterfaces(host uint64) {
	if _, isOpen := l.namespaces[host]; !isOpen {
		l.evidence.Unread = errors.New("no network namespace can be entered; run this as root, with all capabilities")
	}
	links := map[uint64]map[uint32]link{}    // by the inode of the namespace, then by index
	linkedIDs := map[uint64]map[int32]bool{} // for each namespace, the IDs of those that it is linked to
	for inode, s := range l.namespaces {
		if err := s.enter(); err != nil {
			l.noteUnreadNamespace(s, err)
			continue
		}
		var err error
		links[inode], linkedIDs[inode], err = listLinks()
		if err != nil {
			l.noteUnreadNamespace(s, err)
		}
	}
	connected := l.findConnected(host, linkedIDs)
	for inode, s := range l.namespaces {
		isConnected := slices.Contains(connected, inode)
		isAlone := len(linkedIDs[inode]) == 0
		for _, link := range links[inode] {
			mayReachHost := isConnected || (isAlone && !link.isVirtual)
			for _, addr := range link.addrs {
				l.evidence.Addresses[addr] = s.name
				if mayReachHost && !l.deleting[interfaceKey{inode, link.name}] {
					l.evidence.Interfaces = append(l.evidence.Interfaces, Interface{
						Addr: addr, Name: link.name, Namespace: inode, Place: s.name, OnHost: inode == host, Containers: l.residents[inode],
					})
				}
			}
		}
	}
	slices.SortFunc(l.evidence.Interfaces, func(a, b Interface) int {
		return cmp.Or(a.Addr.Compare(b.Addr), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
}

// noteUnreadNamespace records that the interfaces of s could not be read.
func (l *hostScan) noteUnreadNamespace(s openNetns, err error) {
	err = l.noteUnread(fmt.Errorf("%s: %w", s.name, err))
	l.errs = append(l.errs, err)
}

// findConnected returns host, and the namespaces that reach it through veth peers and parent interfaces.
// It searches breadth first. A namespace whose link cannot be checked counts as connected, because its
// addresses may be in use.
func (l *hostScan) findConnected(host uint64, linkedIDs map[uint64]map[int32]bool) []uint64 {
	var remaining []uint64
	for inode, ids := range linkedIDs {
		if inode != host && len(ids) > 0 {
			remaining = append(remaining, inode)
		}
	}
	connected := []uint64{host}
	for i := 0; i < len(connected); i++ { // connected grows during the loop.
		target := l.namespaces[connected[i]]
		var unlinked []uint64
		for _, inode := range remaining {
			id, err := l.namespaces[inode].idOf(target)
			if err != nil || linkedIDs[inode][id] {
				connected = append(connected, inode)
			} else {
				unlinked = append(unlinked, inode)
			}
		}
		remaining = unlinked
	}
	return connected
}

// enter moves this thread into s.
func (s openNetns) enter() error {
	if err := unix.Setns(int(s.file.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter: %w", err)
	}
	return nil
}

// idOf returns the ID by which s knows the other namespace.
func (s openNetns) idOf(other openNetns) (int32, error) {
	if err := s.enter(); err != nil {
		return 0, err
	}
	return namespaceID(other.file)
}
