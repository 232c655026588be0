// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// SysctlDir is the usual directory of the network's sysctls. Container runtimes mount it read-only.
const SysctlDir = "/proc/sys/net"

// readSysctl returns "" for a sysctl that cannot be read. A write then tells the reason.
func (k *Kernel) readSysctl(path string) string {
	text, _ := os.ReadFile(filepath.Join(k.sysctlDir, path))
	return strings.TrimSpace(string(text))
}

func (k *Kernel) readSysctls(want []tunnel.Sysctl) (have []tunnel.Sysctl) {
	for _, s := range want {
		have = append(have, tunnel.Sysctl{Path: s.Path, Value: k.readSysctl(s.Path)})
	}
	return have
}

// HaveSysctlsChanged reports whether a sysctl differs from want.
func (k *Kernel) HaveSysctlsChanged(want []tunnel.Sysctl) bool {
	return !slices.Equal(k.readSysctls(want), want)
}

// writeExistingFile is like os.WriteFile, but neither creates nor truncates the file.
func writeExistingFile(path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

func (k *Kernel) writeSysctl(s tunnel.Sysctl) error {
	if k.readSysctl(s.Path) == s.Value { // a write of "all" would reset the value of every interface
		return nil
	}
	err := writeExistingFile(filepath.Join(k.sysctlDir, s.Path), s.Value)
	switch {
	case err == nil:
		return nil
	case isAny(err, unix.EROFS, fs.ErrPermission) || k.readSysctl("ipv4/ip_forward") == "":
		return fmt.Errorf("%w; sysctl-dir must name a writable mount of the host's %s, as in the manifests", err, SysctlDir)
	case strings.HasPrefix(s.Path, "ipv6/") && k.readSysctl("ipv6/conf/all/forwarding") == "":
		return fmt.Errorf("%w: IPv6; boot the node without ipv6.disable=1", tunnel.ErrUnsupported)
	case errors.Is(err, fs.ErrNotExist):
		return tunnel.ErrNoLink
	}
	return err
}
