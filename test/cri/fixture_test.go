// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cri

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
)

// newPodNetwork returns the settings of a node whose pods get IPs of 10.9.0.0/24, and host-local's directory.
func newPodNetwork(t *testing.T) (config containerd.Config, dataDir string) {
	t.Helper()
	node, err := workspace.NewNetns("node")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Delete() })
	if _, err := node.Run(t.Context(), "ip link set lo up"); err != nil { // containerd listens on 127.0.0.1
		t.Fatal(err)
	}
	conf, data := t.TempDir(), t.TempDir()
	list := fmt.Sprintf(`{"cniVersion":"1.0.0","name":"net","plugins":[{"type":"ptp",
		"ipam":{"type":"host-local","dataDir":%q,"ranges":[[{"subnet":"10.9.0.0/24"}]]}}]}`, data)
	if err := os.WriteFile(filepath.Join(conf, "10-net.conflist"), []byte(list), 0o600); err != nil {
		t.Fatal(err)
	}
	return containerd.Config{Node: node, CNIConf: conf, CNIBin: plugins}, data
}

// A pod with a network gets its interface from CNI in the node's namespace, and a DEL releases
// it.
func TestPodNetwork(t *testing.T) {
	config, data := newPodNetwork(t)
	s := containerd.New(t, workspace, config)
	id, err := s.RunPod(t.Context(), containerd.Pod{Namespace: "shop", Name: "web", UID: "u1", Network: true})
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.CRI.PodSandboxStatus(t.Context(), &runtimeapi.PodSandboxStatusRequest{PodSandboxId: id})
	if err != nil {
		t.Fatal(err)
	}
	ip, err := netip.ParseAddr(r.GetStatus().GetNetwork().GetIp())
	if err != nil || !netip.MustParsePrefix("10.9.0.0/24").Contains(ip) {
		t.Errorf("address %q, want one of 10.9.0.0/24", ip)
	}
	reserved := filepath.Join(data, "net", ip.String())
	if _, err := os.Stat(reserved); err != nil {
		t.Error(err)
	}
	if _, err := fixture.Ping(t.Context(), config.Node, ip); err != nil {
		t.Errorf("the node does not reach its pod: %v", err)
	}
	if err := s.RemovePod(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(reserved); !os.IsNotExist(err) {
		t.Errorf("after DEL: %v, want no %s", err, reserved)
	}
}

// After a killed test its processes and mounts end at once. The next test removes its directories
// and cgroups.
func TestKilled(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), victimEnv+"=1")
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	dir, err := bufio.NewReader(out).ReadString('\n')
	if dir = strings.TrimSpace(dir); err != nil || dir == "" {
		t.Fatalf("the victim says %q: %v", dir, err)
	}
	if pods, servers := podProcesses(t, dir), commandsWith(t, dir); len(pods) == 0 || len(servers) < 2 {
		t.Fatalf("processes of the pod %v, of the server %v; the test looks in the wrong place", pods, servers)
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	var left []string
	err = wait.PollUntilContextTimeout(t.Context(), 10*time.Millisecond, fixture.Patience, true, func(context.Context) (bool, error) {
		left = append(podProcesses(t, dir), commandsWith(t, dir)...)
		return len(left) == 0, nil
	})
	if err != nil {
		t.Errorf("processes are left: %v", left)
	}
	if mounts, err := os.ReadFile("/proc/self/mountinfo"); err != nil || bytes.Contains(mounts, []byte(dir)) {
		t.Errorf("mounts are left (%v):\n%s", err, mounts)
	}
	if err := fixture.RemoveStale(fixture.WorkspaceRoot); err != nil {
		t.Error(err)
	}
	containerd.New(t, workspace, containerd.Config{})
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("%s is left: %v", dir, err)
	}
	if cgroups := cgroupsOf(t, dir); len(cgroups) != 0 {
		t.Errorf("cgroups are left: %q", cgroups)
	}
}

func cgroupsOf(t *testing.T, dir string) []string {
	t.Helper()
	var found []string
	for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/*"} {
		dirs, err := filepath.Glob(root + "/allod-test/" + filepath.Base(dir))
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, dirs...)
	}
	return found
}

// podProcesses returns the processes in the cgroups of a workspace's pods.
func podProcesses(t *testing.T, dir string) []string {
	t.Helper()
	var found []string
	for _, cgroup := range cgroupsOf(t, dir) {
		files, err := filepath.Glob(cgroup + "/*/*/cgroup.procs")
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, _ := os.ReadFile(file)
			found = append(found, strings.Fields(string(text))...)
		}
	}
	return found
}

// commandsWith returns the processes with text in their arguments.
func commandsWith(t *testing.T, text string) []string {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, file := range files {
		if args, _ := os.ReadFile(file); bytes.Contains(args, []byte(text)) {
			found = append(found, strings.ReplaceAll(string(args), "\x00", " "))
		}
	}
	return found
}
