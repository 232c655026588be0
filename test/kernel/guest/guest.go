// SPDX-License-Identifier: Apache-2.0

// Package guest serves the tests that run in the virtual machine of test/kernel/vm. It must not
// touch the kernel of any other machine.
package guest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/allod/allod/test/fixture"
)

const (
	// Marker is a file that exists only in the guest.
	Marker = "/etc/allod-test-guest"
	// Host is QEMU's address for the loopback of test/kernel/vm. The guest reaches nothing else.
	Host = "10.0.2.2"
	// ControlPlanes is the value of lab.Options.Remote in the guest.
	ControlPlanes = "http://" + Host
)

// Check returns an error outside the guest, and if the kernel lacks a kind of tunnel link. A suite
// calls Check before its first spec.
func Check(ctx context.Context) error {
	if err := inside(); err != nil {
		return err
	}
	for _, kind := range []string{"vxlan", "ipip", "wireguard"} {
		if err := run(ctx, "modprobe", kind); err != nil {
			return fmt.Errorf("the guest's kernel has no %s links (remove the directory that ALLOD_KERNEL names to fetch it again): %w", kind, err)
		}
	}
	return nil
}

// RemoveModule unloads a kernel module, such as "wireguard" or "nf_tables", with the modules that
// use it. The module's links vanish in all namespaces. The kernel cannot load the module again
// until restore is called.
//
// RemoveModule waits while the module is in use. For nf_tables, no namespace may have a chain.
func RemoveModule(ctx context.Context, name string) (restore func() error, err error) {
	if err := inside(); err != nil {
		return nil, err
	}
	ban := filepath.Join("/etc/modprobe.d", name+".conf")
	if err := os.WriteFile(ban, []byte("install "+name+" /bin/false\n"), 0o600); err != nil {
		return nil, err
	}
	restore = func() error { return os.RemoveAll(ban) }
	if err := fixture.Retry(ctx, func(ctx context.Context) error { return unload(ctx, name) }); err != nil {
		return nil, errors.Join(err, restore())
	}
	return restore, nil
}

func unload(ctx context.Context, name string) error {
	users, err := os.ReadDir(filepath.Join("/sys/module", name, "holders"))
	if errors.Is(err, os.ErrNotExist) {
		return nil // not loaded
	}
	for _, user := range users {
		err = errors.Join(err, unload(ctx, user.Name()))
	}
	return errors.Join(err, run(ctx, "rmmod", name))
}

func inside() error {
	if _, err := os.Stat(Marker); err != nil {
		return errors.New("these tests need the kernel of a virtual machine: run `make test-kernel`")
	}
	return nil
}

func run(ctx context.Context, program, module string) error {
	if out, err := exec.CommandContext(ctx, program, module).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, module, err, out)
	}
	return nil
}
