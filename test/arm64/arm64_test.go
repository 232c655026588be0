// SPDX-License-Identifier: Apache-2.0

//go:build integration

package arm64

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

func TestReleaseServesAContainer(t *testing.T) {
	dir := t.TempDir()
	store := filepath.Join(dir, "ipam.db")
	run := func(pattern, stdin string, env []string, args ...string) string {
		t.Helper()
		found, _ := filepath.Glob(filepath.Join(os.Getenv("ALLOD_RELEASE_ARM64"), pattern))
		if len(found) != 1 {
			t.Fatalf("ALLOD_RELEASE_ARM64 has %v for %s: run `make nightly-arm64`", found, pattern)
		}
		cmd := exec.CommandContext(t.Context(), "qemu-aarch64-static", append(found, args...)...)
		cmd.Stdin, cmd.Stderr, cmd.Env = strings.NewReader(stdin), t.Output(), append(env, "ALLOD_DATASTORE_PATH="+store)
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET}
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s %q %q: %v\n%s", found[0], env, args, err, out)
		}
		return string(out)
	}
	const agent, plugin = "allod-agent_*_linux_arm64", "allod_*_linux_arm64"
	conf := fmt.Sprintf(`{"cniVersion": "1.0.0", "name": "net", "type": "ptp", "ipam": {"type": "allod", "socket": %q, "lockFile": %q,
		"datastore": {"type": "bolt", "path": %q}}}`, dir+"/socket", dir+"/lock", store)
	call := func(verb string) string {
		t.Helper()
		return run(plugin, conf, []string{"CNI_COMMAND=" + verb, "CNI_CONTAINERID=c1", "CNI_NETNS=/proc/1/ns/net", "CNI_IFNAME=eth0", "CNI_PATH=" + dir})
	}
	const pool = "{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: p}, spec: {cidr: 10.70.0.0/24, gateway: 10.70.0.1}}"
	run(agent, pool, nil, "apply", "--datastore", "bolt", "-f", "-")
	ip := regexp.MustCompile(`"address": ?"(10\.70\.0\.\d+)/24"`).FindStringSubmatch(call("ADD"))
	if ip == nil {
		t.Fatal("the result has no IP of the pool")
	}
	isAllocated := func() bool {
		return regexp.MustCompile(ip[1] + " +allocated").MatchString(run(agent, "", nil, "show", "addresses", "-A", "--datastore", "bolt"))
	}
	if !isAllocated() {
		t.Errorf("the agent does not show %s", ip[1])
	}
	if call("DEL"); isAllocated() {
		t.Errorf("%s stays allocated after its DEL", ip[1])
	}
}
