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

const (
	// readyTimeout limits the wait for the link. A bridge with the spanning tree protocol forwards after 30 seconds.
	readyTimeout = 40 * time.Second
	// The pause between two looks at the link doubles from firstPause to lastPause.
	firstPause = time.Millisecond
	lastPause  = 100 * time.Millisecond
)

// Link is the interface of a pod, before its main plugin has configured it.
type Link struct {
	netns, name string
	socket      *packetSocket  // nil before the first probe
	undo        []func() error // for Close, in the order of the changes
}

// NewLink returns the interface with this name in the network namespace at the path netns. It is left alone until
// the first probe.
func NewLink(netns, name string) *Link { return &Link{netns: netns, name: name} }

// Probe returns those of addrs that another machine has, each with that machine's MAC address. After an error,
// only Close may be called.
func (l *Link) Probe(ctx context.Context, addrs []netip.Addr) (map[netip.Addr]MAC, error) {
	if l.socket == nil {
		if err := l.makeReady(ctx); err != nil {
			return nil, fmt.Errorf("interface %s: %w", l.name, err)
		}
	}
	found, err := l.socket.findOwners(ctx, addrs)
	if err != nil {
		return nil, fmt.Errorf("interface %s: %w", l.name, err)
	}
	return found, nil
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

// makeReady waits until the link can send, and opens l.socket.
func (l *Link) makeReady(ctx context.Context) error {
	host, err := openRouteSocket()
	if err != nil {
		return err
	}
	l.undo = append(l.undo, host.Close)
	var pod routeSocket
	err = l.runInPod(func() (err error) {
		pod, err = openRouteSocket()
		return err
	})
	if err != nil {
		return err
	}
	l.undo = append(l.undo, pod.Close)
	index, err := pod.findIndex(l.name)
	if err != nil {
		return fmt.Errorf("the main plugin has not created it: %w", err)
	}
	link, err := pod.readLink(index)
	if err != nil {
		return err
	}
	if !link.isEthernet {
		return errors.New("it is not an Ethernet interface")
	}

	// ipvlan delivers an ARP reply by its target IP, and that of a probe is 0.0.0.0. So only the parent gets the
	// reply. The parent has the same MAC address, and is up already.
	switch {
	case link.kind == "ipvlan" && link.isLowerFar:
		if parent, err := host.readLink(link.lower); err != nil || parent.mac != link.mac {
			return errors.New("its parent is not in the network namespace of the host")
		}
		return errors.Join(awaitLink(ctx, host, link.lower), l.openSocket(link.lower, link))
	case link.kind == "ipvlan":
		index = link.lower
	case link.flags&unix.IFF_UP == 0:
		if err := l.runInPod(l.suspendIPv6); err != nil {
			return fmt.Errorf("turn IPv6 off for the probe: %w", err)
		}
		if err := pod.setFlag(index, unix.IFF_UP, true); err != nil {
			return fmt.Errorf("set it up: %w", err)
		}
		l.undo = append(l.undo, func() error { return pod.setFlag(index, unix.IFF_UP, false) })
	}
	if err := awaitLink(ctx, pod, index); err != nil {
		return err
	}
	if link.kind == "veth" && link.isLowerFar {
		// The index means another link, or none, if the peer is not on the host.
		if peer, err := host.readLink(link.lower); err == nil && peer.kind == "veth" && peer.lower == index {
			if err := awaitLink(ctx, host, link.lower); err != nil {
				return err
			}
		}
	}
	return l.runInPod(func() error { return l.openSocket(index, link) })
}

// openSocket opens l.socket for the pod's link, on that link or its parent in the namespace of the calling thread.
func (l *Link) openSocket(index int, link linkState) error {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("open a packet socket, which needs CAP_NET_RAW: %w", err)
	}
	l.closeLater(fd)
	l.socket = &packetSocket{fd: fd, index: index, own: link.mac, getsAllFrames: link.kind == "veth"}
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
			return fmt.Errorf("the main plugin has not created it: %w", err)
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
func awaitLink(ctx context.Context, s routeSocket, index int) error {
	timeout := time.After(readyTimeout)
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		link, err := s.readLink(index)
		if err != nil {
			return err
		}
		if link.flags&unix.IFF_RUNNING != 0 && !link.isBlocked {
			return nil
		}
		select {
		case <-time.After(pause):
		case <-timeout:
			return fmt.Errorf("it has no carrier, or its bridge port does not forward, after %v", readyTimeout)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
