// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/allod/allod/test/fixture"
)

const (
	ipv4Cluster      = "ipv4"
	dualStackCluster = "dualstack"

	// patience is the longest wait for a step of the set-up, on a busy machine.
	patience = 10 * time.Minute
)

// The pod CIDRs are those of the release's default pool and of the manual's IPv6 pool.
var (
	podCIDRs     = map[fixture.Family]string{fixture.IPv4: "10.64.0.0/16", fixture.IPv6: "fd00:64::/104"}
	serviceCIDRs = map[fixture.Family]string{fixture.IPv4: "10.96.0.0/16", fixture.IPv6: "fd00:96::/112"}
)

// cluster is two nodes and a client on a [fixture.Underlay], which drops packets with the IP of a
// pod. The first node also runs the control plane, because the API server must reach pods.
type cluster struct {
	*runner
	name     string
	families []fixture.Family
	logDir   string
	keyDir   string // has the keys and kubeconfigs. The nodes and the client all see it.

	client    fixture.Station // runs kubectl and the suite, in another subnet than the nodes
	nodes     []*node
	processes []*fixture.Process
}

func (r *runner) newCluster(families []fixture.Family) *cluster {
	name := ipv4Cluster
	if len(families) > 1 {
		name = dualStackCluster
	}
	return &cluster{
		runner: r, name: name, families: families,
		logDir: filepath.Join(r.logDir, name), keyDir: filepath.Join(r.workspace.Dir, name),
	}
}

// start returns when both nodes have registered. They are not ready, because they have no CNI
// plugin yet. The caller stops the cluster, also after an error.
func (c *cluster) start(ctx context.Context) error {
	if err := errors.Join(os.Mkdir(c.logDir, 0o755), os.Mkdir(c.keyDir, 0o700)); err != nil {
		return err
	}
	underlay, err := c.workspace.NewUnderlay(ctx, c.name)
	if err != nil {
		return err
	}
	c.client = underlay.Outside
	for _, name := range []string{"node-a", "node-b"} {
		if err := c.bootNode(ctx, underlay, name); err != nil {
			return fmt.Errorf("boot %s: %w", name, err)
		}
	}
	if err := c.writeCredentials(); err != nil {
		return err
	}
	if err := c.startControlPlane(ctx); err != nil {
		return err
	}
	for _, n := range c.nodes {
		if err := c.joinNode(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// stop saves the logs of the nodes and kills every process. The network namespaces are removed
// with the workspace.
func (c *cluster) stop() error {
	var errs []error
	for _, n := range c.nodes {
		errs = append(errs, n.saveLogs(c.logDir), n.runtime.Stop())
	}
	for _, p := range c.processes {
		p.Kill()
	}
	return errors.Join(errs...)
}

// launch starts a program on a node. It must run until the cluster stops.
func (c *cluster) launch(n *node, args ...string) error {
	name := n.name + "-" + filepath.Base(args[0])
	cmd := n.runtime.Command(context.Background(), args...)
	cmd.Env = []string{systemPath}
	p, err := fixture.Launch(cmd, filepath.Join(c.logDir, name+".log"))
	if err != nil {
		return err
	}
	p.Name = name
	c.processes = append(c.processes, p)
	return nil
}

// checkProcesses returns an error if a program of Kubernetes has ended.
func (c *cluster) checkProcesses() error {
	for _, p := range c.processes {
		if err := p.Ended(); err != nil {
			return err
		}
	}
	return nil
}

// joinCIDRs returns the CIDRs of the cluster's families, as the flags of Kubernetes take them.
func (c *cluster) joinCIDRs(cidrs map[fixture.Family]string) string {
	var list []string
	for _, f := range c.families {
		list = append(list, cidrs[f])
	}
	return strings.Join(list, ",")
}

const systemPath = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// useLoopbackDNS is a script for a mount namespace with an empty /run. It replaces the machine's
// name servers with the loopback address. /etc/resolv.conf is often a link into /run.
const useLoopbackDNS = `
echo 'nameserver 127.0.0.1' >/run/loopback-resolv.conf
target=$(readlink -m /etc/resolv.conf)
case $target in /run/*) mkdir -p "$(dirname "$target")"; touch "$target";; esac
mount --bind /run/loopback-resolv.conf "$target"
`

// enterClient empties /run except for the cluster's keys, which are in the working directory.
const enterClient = `
keys=$(pwd -P)
mount -t tmpfs tmpfs /run
mkdir -p "$keys"
mount --no-canonicalize --bind . "$keys"
cd "$keys"
mount -t proc proc /proc
` + useLoopbackDNS + `exec "$@"`

// newClientCommand returns a program that the caller must start in the client's network namespace.
// It gets a PID namespace of its own, so that all its children end with it.
func (c *cluster) newClientCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", slices.Concat([]string{"-euc", enterClient, "sh"}, args)...)
	cmd.Dir = c.keyDir
	cmd.Env = []string{systemPath, "HOME=" + c.keyDir, "KUBECONFIG=" + c.adminKubeconfig()}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// runKubectl runs kubectl on the client with this standard input, and returns its standard output.
func (c *cluster) runKubectl(ctx context.Context, input string, args ...string) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	cmd := c.newClientCommand(ctx, slices.Concat([]string{c.programs.kubectl}, args)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &stdout, &stderr
	if err := c.client.Do(cmd.Run); err != nil {
		return nil, fmt.Errorf("kubectl %s: %w\n%s%s", strings.Join(args, " "), err, &stdout, &stderr)
	}
	return stdout.Bytes(), nil
}

// await calls try until it succeeds. It gives up at once if a program of Kubernetes has ended.
func (c *cluster) await(ctx context.Context, try func() error) error {
	var last error
	err := wait.PollUntilContextTimeout(ctx, time.Second, patience, true, func(context.Context) (bool, error) {
		last = try()
		return last == nil, c.checkProcesses()
	})
	if err != nil {
		return errors.Join(last, err)
	}
	return nil
}

// awaitKubectl repeats kubectl until it succeeds.
func (c *cluster) awaitKubectl(ctx context.Context, input string, args ...string) error {
	return c.await(ctx, func() error {
		_, err := c.runKubectl(ctx, input, args...)
		return err
	})
}
