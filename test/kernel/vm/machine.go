// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// machine is a virtual machine that runs one command.
type machine struct {
	kernel  string // directory with vmlinuz and lib/modules
	cpus    int
	files   []string // for the guest, besides the usual files
	command []string
}

var kernelFlags = []string{
	"console=ttyS0", "quiet",
	"oops=panic", "panic=-1", // a crash ends QEMU
	"no_timer_check", "tsc=reliable", "nowatchdog", // a busy host stops the guest for long moments
	"norandmaps",                                                                                // QEMU translates a library again for each new address
	"highres=off",                                                                               // the short sleeps of Go's runtime would triple the timer interrupts
	"mitigations=off", "cgroup_disable=memory", "psi=0", "init_on_alloc=0", "cryptomgr.notests", // slow under emulation
}

// run boots the machine, copies the command's output to out, and returns the command's exit code.
func (m machine) run(ctx context.Context, out io.Writer) (int, error) {
	fd, err := unix.MemfdCreate("initramfs", unix.MFD_CLOEXEC) // a killed run leaves no file
	if err != nil {
		return 0, fmt.Errorf("file for the guest's image: %w", err)
	}
	image := os.NewFile(uintptr(fd), "initramfs")
	defer image.Close()
	if err := m.writeImage(ctx, image); err != nil {
		return 0, fmt.Errorf("make the guest's image: %w", err)
	}
	cmd := exec.CommandContext(ctx, "qemu-system-x86_64",
		"-nodefaults", "-no-user-config", "-no-reboot", "-display", "none",
		"-accel", "tcg", "-cpu", "qemu64,+rdrand", "-smp", strconv.Itoa(m.cpus), "-m", "1536",
		"-kernel", filepath.Join(m.kernel, "vmlinuz"), "-initrd", "/proc/self/fd/3", "-append", strings.Join(kernelFlags, " "),
		"-netdev", "user,id=host,ipv6=off", "-device", "virtio-net-pci,netdev=host,romfile=",
		"-serial", "file:/proc/self/fd/2", "-serial", "file:/proc/self/fd/1")
	var console strings.Builder
	// The wrapper gives QEMU a pipe. QEMU would truncate a file.
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = struct{ io.Writer }{out}, &console, []*os.File{image}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // the kernel sends Pdeathsig when the thread ends
	defer runtime.UnlockOSThread()
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("run QEMU: %w\n%s", err, &console)
	}
	return exitCode(console.String())
}

// exitMarker is the last line of init.sh on the console.
var exitMarker = regexp.MustCompile(`vm: exit code (\d+)\.`)

func exitCode(console string) (int, error) {
	found := exitMarker.FindStringSubmatch(console)
	if found == nil {
		return 0, fmt.Errorf("the guest ended before its program; the console says:\n%s", console)
	}
	return strconv.Atoi(found[1])
}
