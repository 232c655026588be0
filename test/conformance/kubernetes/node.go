// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
)

const (
	cniConfDir = "/etc/cni/net.d"
	cniBinDir  = "/opt/cni/bin"
)

//go:embed kubelet.yaml
var kubeletConfig []byte

// node is a host with its own network, mounts, processes and host name.
type node struct {
	fixture.Station
	name    string
	runtime *containerd.Server
}

// bootNode adds a host with containerd, the reference CNI plugins and the images of the specs.
func (c *cluster) bootNode(ctx context.Context, underlay *fixture.Underlay, name string) error {
	netns, err := c.workspace.NewNetns(c.name + "-" + name)
	if err != nil {
		return err
	}
	n := &node{name: name}
	n.Station, err = underlay.Join(ctx, netns, c.families...)
	if err != nil {
		return err
	}
	n.runtime, err = containerd.Start(ctx, c.workspace, containerd.Config{
		Node: netns, Bin: c.programs.containerd, CNIConf: cniConfDir, CNIBin: cniBinDir, NRI: true,
		Own:    []string{cniConfDir, cniBinDir, "/run", "/var/lib", "/var/log"},
		Shared: append(c.programs.listNodeDirs(), c.keyDir),
	})
	if err != nil {
		return err
	}
	c.nodes = append(c.nodes, n)

	script := `echo "$1" >/proc/sys/kernel/hostname` + useLoopbackDNS
	if out, err := n.runtime.Command(ctx, "sh", "-euc", script, "sh", name).CombinedOutput(); err != nil {
		return fmt.Errorf("set the host name and the name server: %w\n%s", err, out)
	}
	if err := os.CopyFS(n.path(cniBinDir), os.DirFS(c.programs.plugins)); err != nil {
		return err
	}
	return n.runtime.Import(ctx, coreDNSImage, bytes.NewReader(c.images))
}

// path returns the path under which this process sees a file of the node.
func (n *node) path(file string) string { return filepath.Join(n.runtime.Root(), file) }

// joinNode starts the kubelet and kube-proxy, and waits for the Node object.
func (c *cluster) joinNode(ctx context.Context, n *node) error {
	const configFile = "/var/lib/kubelet/config.yaml"
	if err := errors.Join(n.runtime.MakeCgroup(), n.runtime.MaskSysctls(ctx)); err != nil {
		return err
	}
	if err := os.WriteFile(n.path(configFile), kubeletConfig, 0o600); err != nil {
		return err
	}
	var ips []string
	for _, ip := range n.IPs {
		ips = append(ips, ip.String())
	}
	err := c.launch(n, c.programs.kubelet, "--config="+configFile, "--kubeconfig="+c.keyFile(n.name+".conf"),
		"--node-ip="+strings.Join(ips, ","), "--cgroup-root="+n.runtime.Cgroup, "--housekeeping-interval=30s")
	if err != nil {
		return err
	}
	if err := c.awaitKubectl(ctx, "", "get", "node", n.name); err != nil {
		return err
	}
	// The size of the conntrack table is a setting of the whole machine, and 0 leaves it alone.
	return c.launch(n, c.programs.kubeProxy, "--kubeconfig="+c.adminKubeconfig(), "--proxy-mode=iptables",
		"--cluster-cidr="+c.joinCIDRs(podCIDRs), "--conntrack-max-per-core=0", "--oom-score-adj=0")
}

// saveLogs copies the logs of containerd and of the cluster's own pods into dir.
func (n *node) saveLogs(dir string) error {
	text, err := os.ReadFile(n.runtime.LogFile())
	if err != nil {
		return err
	}
	errs := []error{os.WriteFile(filepath.Join(dir, n.name+"-containerd.log"), text, 0o644)}
	podLogs := n.path("/var/log/pods") + "/"
	files, _ := filepath.Glob(podLogs + "*-system_*/*/*.log") // The pattern is valid.
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue // The kubelet has just removed the pod.
		}
		name := strings.ReplaceAll(strings.TrimPrefix(file, podLogs), "/", "_")
		errs = append(errs, os.WriteFile(filepath.Join(dir, n.name+"-"+name), text, 0o644))
	}
	return errors.Join(errs...)
}

// checkNoPull fails if containerd was asked for an image that it did not have. The pull itself
// cannot reach a registry.
func (c *cluster) checkNoPull() error {
	for _, n := range c.nodes {
		text, err := os.ReadFile(n.runtime.LogFile())
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, "PullImage") {
				return fmt.Errorf("%s tried to pull an image: add a stand-in to images.go, or exclude the spec: %s", n.name, line)
			}
		}
	}
	return nil
}
