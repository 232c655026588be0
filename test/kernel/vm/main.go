// SPDX-License-Identifier: Apache-2.0

// Command vm runs a program in Debian's kernel under QEMU, and ends with the program's exit code.
// The processor is emulated, so the machine needs neither KVM nor kernel modules of its own.
//
//	go test -tags integration -exec vm ./test/kernel/...
//	vm sh -c 'ip link add wg0 type wireguard'
//
// ALLOD_KERNEL names the directory that `make kernel` fills. The guest gets copies of some files under
// their usual paths (see image.go). The guest must not reach the machine's files or network.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

func main() {
	code, err := run()
	if err != nil {
		fmt.Fprintln(os.Stderr, "vm:", err)
		code = 1
	}
	os.Exit(code)
}

func run() (int, error) {
	m := machine{kernel: os.Getenv("ALLOD_KERNEL")}
	flag.IntVar(&m.cpus, "cpus", 1, "number of processors")
	flag.Func("copy", "a further file or folder for the guest; can be repeated", func(path string) error {
		m.files = append(m.files, path)
		return nil
	})
	flag.Parse()
	if m.command = flag.Args(); len(m.command) == 0 {
		return 0, errors.New("usage: vm [-cpus N] [-copy PATH] PROGRAM [ARGUMENTS]")
	}
	if m.kernel == "" {
		return 0, errors.New("ALLOD_KERNEL is not set to an unpacked kernel: run `make test-kernel`")
	}
	if err := isolate(); err != nil {
		return 0, err
	}
	// go test sends SIGQUIT when the guest hangs.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	defer stop()
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGTERM), 0, 0, 0); err != nil {
		return 0, fmt.Errorf("ask for a signal at the end of the parent: %w", err)
	}
	stopServing, err := serveControlPlanes(ctx)
	if err != nil {
		return 0, err
	}
	defer stopServing()
	return m.run(ctx, os.Stdout)
}
