// SPDX-License-Identifier: Apache-2.0

//go:build integration

package hosts

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

// boot gives a node its own /etc, /run and /var, and starts the system bus. With a read-only /sys the programs
// know that no udev runs.
const boot = `mount --make-rprivate /
mount -t proc proc /proc
mount -t sysfs -o ro sysfs /sys
mount -t tmpfs tmpfs /run
for dir in etc var; do
	mkdir -p /run/.$dir/upper /run/.$dir/work
	mount -t overlay overlay -o lowerdir=/$dir,upperdir=/run/.$dir/upper,workdir=/run/.$dir/work /$dir
done
rm -f /etc/resolv.conf /etc/NetworkManager/system-connections/* /etc/systemd/network/* /etc/firewalld/zones/*
mkdir /run/dbus /run/systemd
dbus-uuidgen >/etc/machine-id
exec dbus-daemon --system --nofork --nopidfile --print-address`

// machine is a node with its own files and processes, so that a daemon on it changes nothing else.
type machine struct {
	*lab.Node
	first *fixture.Process // all others end with it
}

// bootMachine starts a machine until the end of the spec.
func bootMachine(ctx context.Context, name string) machine {
	GinkgoHelper()
	n := must(cluster.AddNode(ctx, name))
	cmd := exec.CommandContext(context.WithoutCancel(ctx), "sh", "-ec", boot)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS, Unshareflags: syscall.CLONE_NEWNS}
	m := machine{n, must(fixture.LaunchIn(n.Netns, cmd, filepath.Join(GinkgoT().TempDir(), "log")))}
	DeferCleanup(m.first.Kill)
	Eventually(ctx, m.first.LastLines).WithArguments(5).Should(ContainSubstring("unix:path="))
	return m
}

// shell runs a script on the machine.
func (m machine) shell(ctx context.Context, script string) (string, error) {
	cmd := exec.CommandContext(ctx, "nsenter", "--target", strconv.Itoa(m.first.PID), "--net", "--mount", "--pid", "--uts", "--wd=/", "sh", "-ec", script)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return string(out), nil
}

// startDaemon runs a command line in the background.
func (m machine) startDaemon(ctx context.Context, line string) {
	GinkgoHelper()
	must(m.shell(ctx, "setsid "+line+" </dev/null >/run/daemon.log 2>&1 &"))
	DeferCleanup(func(ctx SpecContext) { GinkgoWriter.Println(m.shell(ctx, "tail -n 30 /run/daemon.log")) })
}

func (m machine) write(path, text string) {
	GinkgoHelper()
	path = fmt.Sprintf("/proc/%d/root%s", m.first.PID, path)
	Expect(os.MkdirAll(filepath.Dir(path), 0o755)).To(Succeed())
	Expect(os.WriteFile(path, []byte(text), 0o644)).To(Succeed())
}

// followManual writes the files that the manual gives for network managers.
func (m machine) followManual() {
	GinkgoHelper()
	section := suite.ManualSection(cluster.Root, "networking.md", "NetworkManager and systemd-networkd")
	files := regexp.MustCompile("(?m)^# (/etc/\\S+)\n((?:[^#`\n].*\n)+)").FindAllStringSubmatch(section, -1)
	Expect(files).To(HaveLen(3))
	for _, file := range files {
		m.write(file[1], file[2])
	}
}
