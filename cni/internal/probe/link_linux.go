// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// The pause between two looks at the link doubles from firstPause to lastPause.
const (
	firstPause = time.Millisecond
	lastPause  = 100 * time.Millisecond
)

// Link is the interface of a pod, before its main plugin has configured it.
type Link struct {
	netns, name string
	host, pod   routeSocket
	state       linkState      // as the main plugin has left it; zero until open has succeeded
	socket      *packetSocket  // set by Await
	awaitErr    error          // the result of Await
	undo        []func() error // for Close, in the order of the changes
}

// NewLink returns the interface with this name in the network namespace at the path netns. It is left alone until
// [Link.Await].
func NewLink(netns, name string) *Link { return &Link{netns: netns, name: name} }

// CheckConnected returns an error if there is no point in waiting for the link: it does not exist, is no Ethernet
// interface, or has a parent without a carrier.
func (l *Link) CheckConnected() error {
	if err := l.open(); err != nil {
		return err
	}
	if !slices.Contains([]string{"macvlan", "ipvlan", "vlan"}, l.state.kind) {
		return nil
	}
	side := l.pod
	if l.state.isLowerFar {
		side = l.host
	}
	parent, err := side.readLink(l.state.lower)
	if err == nil && parent.flags&unix.IFF_LOWER_UP == 0 {
		return errors.New("its parent has no carrier")
	}
	return err
}

// Await sets the link up, and waits until its frames reach the segment. It must succeed before the link probes or
// announces. Only the first call waits, and later calls return its result.
func (l *Link) Await(ctx context.Context, limit time.Duration) error {
	if l.socket == nil && l.awaitErr == nil {
		l.awaitErr = l.makeReady(ctx, limit)
	}
	return l.awaitErr
}

// Probe returns those of addrs that another machine has or is probing for, each with that machine's MAC address.
// If the addresses have just moved from another pod, it waits only briefly.
func (l *Link) Probe(ctx context.Context, addrs []netip.Addr, haveMoved bool) (map[netip.Addr]MAC, error) {
	return l.ask(ctx, inquiry{addrs: addrs, own: l.state.mac, haveMoved: haveMoved})
}

// FindRouters returns those of the gateways that a machine has, each with its MAC address. With hidesMAC the questions
// come from a MAC address other than the link's, so that no switch learns that one.
func (l *Link) FindRouters(ctx context.Context, gateways []netip.Addr, hidesMAC bool) (map[netip.Addr]MAC, error) {
	own := l.state.mac
	if hidesMAC {
		own = MAC{0x02, 'a', 'l', ^own[3], ^own[4], ^own[5]}
	}
	return l.ask(ctx, inquiry{addrs: gateways, own: own, isForGateways: true})
}

func (l *Link) ask(ctx context.Context, q inquiry) (map[netip.Addr]MAC, error) {
	for _, addr := range q.addrs {
		if !addr.Is6() {
			continue
		}
		if err := l.socket.joinGroups(addr); err != nil {
			return nil, err
		}
	}
	q.getsAllFrames = l.state.kind == "veth"
	return q.findOwners(ctx, l.socket)
}

// Announce makes the neighbours replace the MAC address that they have cached for each of addrs by the link's.
func (l *Link) Announce(addrs []netip.Addr) error {
	for _, addr := range addrs {
		if err := l.socket.send(encodeAnnouncement(l.state.mac, addr)); err != nil {
			return fmt.Errorf("announce %s: %w", addr, err)
		}
	}
	return nil
}

// EnableIPv6Announcements makes the pod's kernel announce the link's IPv6 addresses whenever its MAC address changes.
// Close does not undo that.
func (l *Link) EnableIPv6Announcements() error {
	return l.runInPod(func() error { return os.WriteFile(l.ipv6Sysctl("ndisc_notify"), []byte("1"), 0) })
}

// DisableDAD keeps the pod's kernel from probing the link's IPv6 addresses, which are unusable for the one or two seconds
// that this takes. Close does not undo that.
func (l *Link) DisableDAD() error {
	return l.runInPod(func() error { return os.WriteFile(l.ipv6Sysctl("accept_dad"), []byte("0"), 0) })
}

// Close puts the link back as it was. That matters, because the kernel announces the pod's address to its
// neighbours only when the main plugin sets the link up.
func (l *Link) Close() error {
	var errs []error
	for _, undo := range slices.Backward(l.undo) {
		errs = append(errs, undo())
	}
	l.undo = nil
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("restore interface %s: %w", l.name, err)
	}
	return nil
}

func (l *Link) closeLater(fd int) { l.undo = append(l.undo, func() error { return unix.Close(fd) }) }

// open reads the link's state, and opens the sockets for it, unless it has done so already.
func (l *Link) open() error {
	if l.state.index != 0 {
		return nil
	}
	err := l.runInPod(func() (err error) {
		l.pod, err = openRouteSocket()
		return err
	})
	if err != nil {
		return err
	}
	l.undo = append(l.undo, l.pod.Close)
	index, err := l.pod.findIndex(l.name)
	if err != nil {
		return err
	}
	link, err := l.pod.readLink(index)
	if err != nil {
		return err
	}
	if !link.isEthernet {
		return errors.New("it is not an Ethernet interface")
	}
	if l.host, err = openRouteSocket(); err != nil {
		return err
	}
	l.undo, l.state = append(l.undo, l.host.Close), link
	return nil
}

// makeReady waits until the link can send, and opens l.socket.
func (l *Link) makeReady(ctx context.Context, limit time.Duration) error {
	if err := l.open(); err != nil {
		return err
	}
	host, pod, link, index := l.host, l.pod, l.state, l.state.index

	// ipvlan delivers an ARP reply by its target IP, and that of a probe is 0.0.0.0. So only the parent gets the
	// reply. The parent has the same MAC address, and is up already.
	switch {
	case link.kind == "ipvlan" && link.isLowerFar:
		if parent, err := host.readLink(link.lower); err != nil || parent.mac != link.mac {
			return errors.New("its parent is not in the network namespace of the host")
		}
		return errors.Join(awaitLink(ctx, host, link.lower, limit), l.openSocket(link.lower))
	case link.kind == "ipvlan":
		index = link.lower
	case link.flags&unix.IFF_UP == 0:
		if err := l.runInPod(l.suspendIPv6); err != nil {
			return fmt.Errorf("turn IPv6 off: %w", err)
		}
		if err := pod.setFlag(index, unix.IFF_UP, true); err != nil {
			return fmt.Errorf("set it up: %w", err)
		}
		l.undo = append(l.undo, func() error { return pod.setFlag(index, unix.IFF_UP, false) })
	}
	if err := awaitLink(ctx, pod, index, limit); err != nil {
		return err
	}
	if peer, isOnHost := l.findHostPeer(); isOnHost {
		if err := awaitLink(ctx, host, peer.index, limit); err != nil {
			return err
		}
	}
	return l.runInPod(func() error { return l.openSocket(index) })
}

// findHostPeer returns the other end of the open link, if that is a veth which leads to the host.
func (l *Link) findHostPeer() (peer linkState, isOnHost bool) {
	if l.state.kind != "veth" || !l.state.isLowerFar {
		return peer, false
	}
	// The index means another link, or none, if the peer is not on the host.
	peer, err := l.host.readLink(l.state.lower)
	return peer, err == nil && peer.kind == "veth" && peer.lower == l.state.index
}

// openSocket opens l.socket for the pod's link, on that link or its parent in the namespace of the calling thread.
func (l *Link) openSocket(index int) error {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("open a packet socket, which needs CAP_NET_RAW: %w", err)
	}
	l.closeLater(fd)
	l.socket = &packetSocket{fd: fd, index: index}
	return l.socket.startReceiving()
}

// suspendIPv6 turns IPv6 off on the link until Close. Otherwise the link would get a link-local address while it
// is up, and addresses and routes from router advertisements. It must run in the pod's namespace.
func (l *Link) suspendIPv6() error {
	path := l.ipv6Sysctl("disable_ipv6")
	was, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) { // the kernel has no IPv6
		return nil
	}
	if err != nil {
		return err
	}
	l.undo = append(l.undo, func() error { return l.runInPod(func() error { return os.WriteFile(path, was, 0) }) })
	return os.WriteFile(path, []byte("1"), 0)
}

func (l *Link) ipv6Sysctl(name string) string {
	return "/proc/sys/net/ipv6/conf/" + l.name + "/" + name
}

// runOnLink is runInPod for a function that needs a socket in that namespace, and the index of the link.
func (l *Link) runOnLink(fn func(pod routeSocket, index int) error) error {
	return l.runInPod(func() error {
		pod, err := openRouteSocket()
		if err != nil {
			return err
		}
		defer pod.Close()
		index, err := pod.findIndex(l.name)
		if err != nil {
			return err
		}
		return fn(pod, index)
	})
}

// runInPod runs fn on a thread in the pod's network namespace.
func (l *Link) runInPod(fn func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		own, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			done <- err
			return
		}
		defer own.Close()
		pod, err := os.Open(l.netns)
		if err != nil {
			done <- err
			return
		}
		defer pod.Close()
		if err := unix.Setns(int(pod.Fd()), unix.CLONE_NEWNET); err != nil {
			done <- fmt.Errorf("enter the network namespace %s: %w", l.netns, err)
			return
		}
		err = fn()
		// This may be the main thread, whose namespace is the one that /proc/self shows. So the thread goes back.
		// If it cannot, it stays locked, and runs nothing else.
		if unix.Setns(int(own.Fd()), unix.CLONE_NEWNET) == nil {
			runtime.UnlockOSThread()
		}
		done <- err
	}()
	return <-done
}

// awaitLink waits until a link has a carrier and, if it is the port of a bridge, forwards. Probes that are sent
// earlier get lost, and the address would seem to be free.
func awaitLink(ctx context.Context, s routeSocket, index int, limit time.Duration) error {
	deadline := time.Now().Add(limit)
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		isLastLook := time.Now().After(deadline) // on a busy host, an earlier look may be long out of date
		link, err := s.readLink(index)
		if err != nil {
			return err
		}
		if link.flags&unix.IFF_RUNNING != 0 && !link.isBlocked {
			return nil
		}
		if isLastLook {
			return fmt.Errorf("it has no carrier, or its bridge port does not forward, after %v", limit)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
