// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kernel/guest"
	"github.com/allod/allod/test/kube/lab"
)

// isolate moves the process into a new network namespace, so that the guest reaches only servers
// of this process. A namespace belongs to a thread, so the process starts again from that thread.
func isolate() error {
	const isolated = "vm (isolated)"
	if os.Args[0] == isolated {
		return netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}})
	}
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("make a network namespace (run `make test-kernel` as root): %w", err)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return unix.Exec(self, append([]string{isolated}, os.Args[1:]...), os.Environ())
}

// serveControlPlanes answers at guest.ControlPlanes. stop waits for the end of all control planes,
// so the guest must have ended.
func serveControlPlanes(ctx context.Context) (stop func(), err error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:80")
	if err != nil {
		return nil, err
	}
	server := http.Server{Handler: &lab.ControlPlanes{Address: guest.Host}, ReadHeaderTimeout: fixture.Patience}
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			fmt.Fprintln(os.Stderr, "vm: serve control planes:", err)
		}
	}()
	return func() { _ = server.Shutdown(context.WithoutCancel(ctx)) }, nil
}
